import { type ShellScript, sh } from '../../../core/shell.ts';
import { scaled } from '../../../core/timeout-factor.ts';
import type { Fact } from '../../../engine/fact.ts';
import { binaryPath, kubectl } from '../../rules/paths.ts';
import { versionFilter } from '../../rules/version-line.ts';

/** A deprecated API that clients have used since the API server started. */
export interface DeprecatedRequest {
  readonly group: string;
  readonly version: string;
  /** `cronjobs` */
  readonly resource: string;
  /** The minor version of Kubernetes 1 that removes it. */
  readonly removedIn: number;
}

const metric = 'apiserver_requested_deprecated_apis';

/**
 * The deprecated APIs that clients use, from a metric of the API server. Servers that already have the desired minor version are not
 * queried, because the metrics are megabytes.
 * @param desiredMinor `v1.34`; `undefined` if only the control node knows it
 * @see https://kubernetes.io/blog/2020/09/03/warnings/#metrics
 */
export function deprecatedRequests(desiredMinor: string | undefined): Fact<readonly DeprecatedRequest[]> {
  return {
    key: `k3s:deprecated-requests:${desiredMinor ?? ''}`,
    sh: metricsUnless(desiredMinor),
    parse: ({ stdout }) =>
      stdout.split('\n').flatMap((line): DeprecatedRequest[] => {
        const [, labels, value] = /^[a-z_]+\{(.*)\} (\S+)$/.exec(line) ?? [];
        if (labels === undefined || Number(value) === 0) return [];
        const label = (name: string): string =>
          new RegExp(`(?:^|,)${name}="([^"]*)"`).exec(labels)?.[1] ?? '';
        const [, removedIn] = /^1\.(\d+)$/.exec(label('removed_release')) ?? [];
        if (removedIn === undefined) return [];
        const [group, version, resource] = [label('group'), label('version'), label('resource')];
        return [{ group, version, resource, removedIn: Number(removedIn) }];
      }),
    volatile: true,
  };
}

function metricsUnless(desiredMinor: string | undefined): ShellScript {
  const versionPrefix = desiredMinor === undefined ? 'no version' : `${desiredMinor}.`;
  return sh`if [ -x ${binaryPath} ]; then
  case "$(${binaryPath} --version 2> /dev/null | ${versionFilter})" in
    ${versionPrefix}*) ;;
    *) ${kubectl} get --raw /metrics --request-timeout=${scaled(20)}s 2> /dev/null | sed -n ${`/^${metric}{/p`} ;;
  esac
fi; true`;
}
