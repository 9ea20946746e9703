import { linesOf } from '../../../ansible/facts/answer-lines.ts';
import { raw, type ShellScript, sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import type { Answer } from '../../../ssh/connection.ts';
import {
  annotation,
  condition,
  identity,
  jsonAt,
  kubectlGet,
  label,
  ObjectTable,
  onlyField,
  parseJson,
  type RowOf,
  stringAt,
} from '../../facts/kubectl-get.ts';
import { lastError } from '../../facts/last-error.ts';
import { isAddonOfK3s } from '../../rules/addons.ts';
import { hasFailed, retryReason } from '../chart-errors.ts';
import { attemptsOf, helmError, helmPodFields, isUnfinished } from './helm-job-log.ts';

/** A HelmChart in the cluster, with its installation state. */
export interface HelmChart {
  readonly name: string;
  /** The namespace of the HelmChart object: kube-system for the charts of fleet and k3s. */
  readonly namespace: string;
  readonly targetNamespace: string;
  /** The chart name in its repository, or the URL of its archive; empty for a chart embedded in `chartContent`. */
  readonly chart: string;
  /** `undefined` if neither the spec nor the release has a version. */
  readonly version: string | undefined;
  readonly state: 'deployed' | 'installing' | 'failed' | 'removing';
  /** The error from Helm or Kubernetes, or why Helm retries a chart that is `installing`; else empty. */
  readonly reason: string;
  readonly owner: 'fleet' | 'k3s' | 'others';
  /** Whether fleet still has to wait for the pods after the last change. */
  readonly isAwaited: boolean;
  /** Gives the order of installation. */
  readonly createdAt: string;
  /** Whether any revision of its release was ever deployed. */
  readonly hasSucceeded: boolean;
  /** `chartContent` is replaced by its `contentDigest`. */
  readonly spec: Readonly<Record<string, unknown>>;
}

/** The charts sorted by name, or the API error. */
export type HelmCharts =
  | {
      readonly charts: readonly HelmChart[];
      /** Releases by namespace and name, with the status of the newest revision. Includes releases without a HelmChart. */
      readonly releases: ReadonlyMap<string, Release>;
      /** The `secretDigest` of Secrets that fleet has written for charts, by name. */
      readonly secrets: ReadonlyMap<string, string>;
    }
  | { readonly unavailable: string };

export interface Release {
  readonly status: string;
  readonly revision: number;
  readonly hasSucceeded: boolean;
}

/** Set on the HelmCharts that fleet writes, and as a label on their Secrets. */
export const chartAnnotation = 'fleet.k3s/chart';
/** Annotation on HelmCharts whose pods fleet still has to wait for. */
export const awaitedAnnotation = 'fleet.k3s/awaited';
/** k3s deletes the job of a chart with this annotation and stops reconciling it. fleet sets it to `fleet` during a repair. */
export const unmanagedAnnotation = 'helmcharts.helm.cattle.io/unmanaged';
/** Set by k3s on the jobs of a chart and their pods, and by fleet on its HelmCharts. */
export const jobLabel = 'helmcharts.helm.cattle.io/chart';

export const chartTable = new ObjectTable(
  {
    namespace: identity.namespace,
    name: identity.name,
    target: stringAt('.spec.targetNamespace'),
    chart: stringAt('.spec.chart'),
    version: stringAt('.spec.version'),
    createdAt: stringAt('.metadata.creationTimestamp'),
    deletedAt: stringAt('.metadata.deletionTimestamp'),
    owned: annotation(chartAnnotation),
    awaited: annotation(awaitedAnnotation),
    unmanaged: annotation(unmanagedAnnotation),
    addon: annotation('objectset.rio.cattle.io/owner-name'),
    failed: condition('Failed', 'status'),
    failure: condition('Failed', 'message'),
    spec: jsonAt<HelmChart['spec']>('.spec', {}),
  },
  'chart',
);

const podTable = new ObjectTable(
  { namespace: identity.namespace, chart: label(jobLabel), ...helmPodFields, name: identity.name },
  'pod',
);

/** Prints a Helm release as JSON. It contains values that may be secret, so it must stay on the server. */
export function releaseJson(namespace: ShellScript, name: ShellScript, revision: ShellScript): ShellScript {
  return sh`${kubectlGet('secret')} -n "${namespace}" "sh.helm.release.v1.${name}.v${revision}" ${onlyField(stringAt('.data.release'))} < /dev/null | base64 -d | base64 -d | gzip -dc`;
}

const secretTable = new ObjectTable({ name: identity.name, data: stringAt('.data') });

/**
 * Defines `told NAMESPACE RELEASE REVISION`, which prints the description and the version of the chart from the beginning of a release.
 * All else stays on the server, because values can be secret. @see https://pkg.go.dev/helm.sh/helm/v4/pkg/release/v1#Release
 */
export const releaseInfoFunction: ShellScript = sh`told() {
  { ${releaseJson(sh`$1`, sh`$2`, sh`$3`)} | head -c 200000; echo; } 2> /dev/null |
    sed -nE 'h
      s/^\\{"name":"[^"]*","info":\\{("[a-z_]+":"[^"]*",)*"description":"(([^"\\\\]|\\\\.)*)".*/because \\2/p
      g
      s/^.*"chart":\\{"metadata":\\{("[a-zA-Z]+":("([^"\\\\]|\\\\.)*"|\\[[^]]*\\]),)*"version":"([^"]*)".*/version \\4/p'
}`;

/** Prints a HelmChart without its `chartContent`, followed by the sha256 of that content. */
const withoutContent = raw(`awk '{
  if (match($0, /"chartContent":"[^"]*"/)) {
    content = substr($0, RSTART + 16, RLENGTH - 17)
    print substr($0, 1, RSTART + 15) substr($0, RSTART + RLENGTH - 1)
    printf "content "; fflush()
    print content | "sha256sum"; close("sha256sum")
  } else print
}'`);

/** The newest revision of each release, and whether any was ever deployed. Reads `kubectl get secrets -L name,status,version`. */
export const newestReleases: ShellScript = raw(`awk '{
  key = $1 " " $(NF - 2)
  if ($NF + 0 > top[key] + 0) { top[key] = $NF; status[key] = $(NF - 1) }
  if ($(NF - 1) == "deployed" || $(NF - 1) == "superseded") used[key] = "used"
} END { for (key in top) print key, top[key], status[key], used[key] }'`);

/** Prints the charts for `parseHelmCharts`. Later scripts can use the function `told` and the variables `found` and `releases`. */
export const listChartsScript: ShellScript = sh`${releaseInfoFunction}
${helmError}
found=$(${kubectlGet('helmcharts.helm.cattle.io')} -A ${chartTable.output} 2>&1) || {
  case $found in *"have a resource type"*) exit 0 ;; esac
  printf '%s\\n' "$found" >&2; exit 1
}
releases=
if [ -n "$found" ]; then
printf '%s\\n' "$found" | ${withoutContent}
{
  pods=$(${kubectlGet('pods')} -A -l ${jobLabel} ${podTable.output})
  printf '%s\\n' "$pods"
  printf '%s\\n' "$pods" | awk -F '\\t' '${podTable.awk('phase')} != "Succeeded" && ${podTable.awk('exitCodes')} ~ /[1-9]/ { print ${podTable.awk('namespace')}, ${podTable.awk('name')} }' | while read -r namespace pod; do
    helm_error "$namespace" "$pod" | sed "s/^/log $namespace $pod /"
  done
} &
secrets=
case $found in *fleet-chart-*)
  secrets=$(${kubectlGet('secrets')} -n kube-system -l ${chartAnnotation} ${secretTable.output} | while read -r name data; do
    echo "secret $name $(printf %s "$data" | sha256sum)"
  done) ;;
esac
releases=$(${kubectlGet('secrets')} -A -l owner=helm -L name,status,version --no-headers 2> /dev/null | ${newestReleases})
wait
[ -z "$secrets" ] || printf '%s\\n' "$secrets"
without=$(printf '%s\\n' "$found" | awk -F '\\t' '${chartTable.awk('chart')} != "" && ${chartTable.awk('chart')} !~ /\\.tgz$/ && ${chartTable.awk('version')} == "" { printf " %s ", ${chartTable.awk('name')} }')
printf '%s\\n' "$releases" | while read -r namespace name revision status used; do
  [ -n "$revision" ] || continue
  echo "release $namespace $name $revision $status $used"
  case "$status$without" in failed* | *" $name "*) told "$namespace" "$name" "$revision" | sed "s/^/of $namespace $name /" ;; esac
done
fi`;

/** All HelmCharts with their releases. A cluster without k3s' Helm controller has none. */
export const helmCharts: Fact<HelmCharts> = {
  key: 'kubernetes:helm-charts',
  sh: listChartsScript,
  parse: parseHelmCharts,
  volatile: true,
};

export function parseHelmCharts(answer: Answer): HelmCharts {
  const { stdout, code } = answer;
  if (code !== 0) return { unavailable: lastError(answer) };
  const contents = linesOf(stdout, 'content').map((line) => line.split(' ')[0]);
  const releases = new Map<string, Release>(
    linesOf(stdout, 'release').map((line) => {
      const [namespace, name, revision, status = '', used] = line.split(' ');
      return [
        `${namespace} ${name}`,
        { revision: Number(revision), status, hasSucceeded: used === 'used' },
      ] as const;
    }),
  );
  const pods = podTable.rows(stdout);
  const charts = chartTable.rows(stdout).map((row): HelmChart => {
    const { namespace, name, target, chart, version, createdAt, deletedAt, spec } = row;
    const targetNamespace = target || namespace;
    const key = `${targetNamespace} ${name}`;
    const release = releases.get(key);
    const releaseInfo = linesOf(stdout, `of ${key}`);
    const [pod, others] = jobPods(pods, row);
    const progress = (): Pick<HelmChart, 'state' | 'reason'> => {
      const failed = (reason: string): ReturnType<typeof progress> => ({ state: 'failed', reason });
      if (deletedAt !== '') return { state: 'removing', reason: '' };
      if (row.unmanaged === 'fleet') return failed('a fleet run was interrupted while repairing the chart');
      if (row.failed === 'True') return failed(row.failure);
      const { status = '' } = release ?? {};
      const attempts = attemptsOf(pod, others);
      if (status !== 'failed' && attempts.failures === 0) {
        if (/BackOff|Err/.test(pod.waitingReason)) return failed(pod.waitingMessage || pod.waitingReason);
        return { state: status === 'deployed' ? 'deployed' : 'installing', reason: '' };
      }
      const error =
        (status === 'failed' && releaseField(releaseInfo, 'because')) ||
        linesOf(stdout, `log ${namespace} ${pod.name}`).join('\n');
      // With the policy `abort`, the job leaves a failed release alone.
      const willRetry = isUnfinished(pod) && !(status === 'failed' && spec.failurePolicy === 'abort');
      return willRetry && !hasFailed({ ...attempts, error, status })
        ? { state: 'installing', reason: retryReason(error) }
        : failed(error || pod.waitingMessage || 'Helm gives no reason');
    };
    return {
      name,
      namespace,
      targetNamespace,
      chart,
      version: version || (/-v?(\d[^/]*)\.tgz$/.exec(chart)?.[1] ?? releaseField(releaseInfo, 'version')),
      ...progress(),
      owner: row.owned !== '' ? 'fleet' : isAddonOfK3s(row.addon, new Set()) ? 'k3s' : 'others',
      isAwaited: row.awaited !== '',
      createdAt,
      hasSucceeded: release?.hasSucceeded === true,
      // The checksums are in the order of the charts that have a content.
      spec: 'chartContent' in spec ? { ...spec, chartContent: contents.shift() ?? '' } : spec,
    };
  });
  const secrets = linesOf(stdout, 'secret').map((line) => {
    const [name = '', digest = ''] = line.split(' ');
    return [name, digest] as const;
  });
  return {
    charts: charts.sort((one, other) => (one.name < other.name ? -1 : 1)),
    releases,
    secrets: new Map(secrets),
  };
}

type JobPod = RowOf<typeof podTable>;

/** The pod of a chart's job, and those of the other charts. An evicted pod stays beside its replacement. */
function jobPods(
  pods: readonly JobPod[],
  { namespace, name }: RowOf<typeof chartTable>,
): readonly [JobPod, readonly JobPod[]] {
  const own = pods.filter((pod) => pod.namespace === namespace && pod.chart === name);
  const pod = own.find(isUnfinished) ?? own.find(({ phase }) => phase === 'Succeeded') ?? own[0];
  return [pod ?? podTable.row(''), pods.filter((other) => !own.includes(other))];
}

/** A JSON-escaped field in the output of the shell function `told`. */
export function releaseField(releaseInfo: readonly string[], word: string): string | undefined {
  const [text] = linesOf(releaseInfo.join('\n'), word);
  return text && parseJson(`"${text}"`, text).trim();
}
