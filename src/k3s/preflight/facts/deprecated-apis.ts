import type { ApiFact } from '../../../engine/fact.ts';
import { installedBinary } from '../../facts/binary.ts';

/** A deprecated API that clients have used since the API server started. */
export interface DeprecatedRequest {
  readonly group: string;
  readonly version: string;
  /** `cronjobs` */
  readonly resource: string;
  /** The minor version of Kubernetes 1 that removes it. */
  readonly removedIn: number;
}

const samples = /^apiserver_requested_deprecated_apis\{(.*)\} (\S+)$/gm;
const metricsDeadlineMs = 20_000;

/**
 * The deprecated APIs that clients use, from a metric of the API server. Servers that already have the desired minor version are not
 * queried, because the metrics are megabytes.
 * @param desiredMinor `v1.34`; `undefined` if only the control node knows it
 * @see https://kubernetes.io/blog/2020/09/03/warnings/#metrics
 */
export function deprecatedRequests(desiredMinor: string | undefined): ApiFact<readonly DeprecatedRequest[]> {
  return {
    key: `k3s:deprecated-requests:${desiredMinor ?? ''}`,
    read: async (api, onHost) => {
      const { version } = await onHost(installedBinary);
      if (version === undefined || `v${version.major}.${version.minor}` === desiredMinor) return [];
      return requestsIn(await api.text('/metrics', metricsDeadlineMs));
    },
    unavailable: () => [],
    volatile: true,
  };
}

function requestsIn(metrics: string): readonly DeprecatedRequest[] {
  return [...metrics.matchAll(samples)].flatMap(([, labels = '', value]): DeprecatedRequest[] => {
    const label = (name: string): string => new RegExp(`(?:^|,)${name}="([^"]*)"`).exec(labels)?.[1] ?? '';
    const [, removedIn] = /^1\.(\d+)$/.exec(label('removed_release')) ?? [];
    if (removedIn === undefined || Number(value) === 0) return [];
    const [group, version, resource] = [label('group'), label('version'), label('resource')];
    return [{ group, version, resource, removedIn: Number(removedIn) }];
  });
}
