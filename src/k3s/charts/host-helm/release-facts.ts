import { linesOf } from '../../../ansible/facts/answer-lines.ts';
import { type ShellScript, sh } from '../../../core/shell.ts';
import type { Answer } from '../../../ssh/connection.ts';
import type { Values } from '../../inventory/charts/merged-values.ts';
import { readGoYaml } from '../../rules/config-yaml.ts';

/** An entry of `helm list`, with the values that the user supplied. */
export interface Release {
  /** `deployed`, `failed`, `pending-upgrade`, `uninstalled` … */
  readonly status: string;
  /** `NAME-VERSION`. */
  readonly chart: string;
  readonly app_version: string;
  readonly values: Values;
}

export interface ReleaseState {
  readonly release?: Release;
  /** The chart that an upgrade would install; `undefined` if it was not looked up. */
  readonly offered?: Pick<Release, 'chart' | 'app_version'>;
  readonly failure?: Answer;
}

export interface ChartSource {
  readonly reference: string;
  readonly version?: string;
  /** For `helm show` and `helm upgrade`. */
  readonly options: readonly string[];
  /** Whether the index of the repository must be downloaded first. */
  readonly needsNewIndex: boolean;
}

/** Helm 4 has no `--all`. */
const ALL_STATES: readonly string[] = [
  '--deployed',
  '--failed',
  '--pending',
  '--uninstalling',
  '--uninstalled',
];

/** Exits if there is no such release. Source: `helm list`, `helm get values`. */
export function releaseQuery(name: string, namespace: string): ShellScript {
  const filter = `^${name.replace(/[^\w-]/g, '\\$&')}$`;
  return sh`release=$("$helm" list -o json ${ALL_STATES} -n ${namespace} --filter ${filter}) || exit
printf 'release %s\\n' "$release"
case $release in *'"name":'*) ;; *) exit 0 ;; esac
values=$("$helm" get values -o json -n ${namespace} -- ${name}) || exit
printf 'values %s\\n' "$values"`;
}

/**
 * Follows `releaseQuery`. Downloads nothing if the release has exactly the requested version of a repository's chart. A new index goes
 * into a temporary directory, because a query changes nothing. Source: `helm show chart`.
 */
export function chartQuery({ reference, version, options, needsNewIndex }: ChartSource): ShellScript {
  const name = reference.split('/').at(-1);
  const [plain, withV] = ['', 'v'].map(
    (prefix) => `"chart":"${name}-${prefix}${version?.replace(/^v/, '')}"`,
  );
  const shortcut =
    version === undefined
      ? sh``
      : sh`case $release in *${plain ?? ''}* | *${withV ?? ''}*) [ -e ${reference} ] || exit 0 ;; esac`;
  const repository = needsNewIndex ? /^([^/:.][^/:]*)\/[^/]+$/.exec(reference)?.[1] : undefined;
  const update =
    repository === undefined
      ? sh``
      : sh`if [ ! -e ${reference} ]; then
    HELM_REPOSITORY_CACHE=$(mktemp -d) || exit
    export HELM_REPOSITORY_CACHE
    trap 'rm -rf "$HELM_REPOSITORY_CACHE"' EXIT
    output=$("$helm" repo update -- ${repository} 2>&1) || { printf '%s\\n' "$output" >&2; exit 1; }
  fi`;
  return sh`${shortcut}
chart=$(
  ${update}
  "$helm" show chart ${options} -- ${reference}
) || exit
printf '%s\\n' "$chart" | sed -n -E 's/^(name|version|appVersion):/chart &/p'`;
}

export function parseReleaseState(answer: Answer): ReleaseState {
  const [listed] = JSON.parse(linesOf(answer.stdout, 'release')[0] || '[]') as readonly Release[];
  const values = JSON.parse(linesOf(answer.stdout, 'values')[0] ?? 'null') as Values | null;
  const release = listed && { ...listed, values: values ?? {} };
  if (answer.code !== 0) return { release, failure: { ...answer, stdout: '' } };
  const chart = linesOf(answer.stdout, 'chart');
  if (chart.length === 0) return { release };
  const { name, version, appVersion = '' } = readGoYaml(chart.join('\n')).value as Record<string, unknown>;
  return { release, offered: { chart: `${name}-${version}`, app_version: String(appVersion) } };
}
