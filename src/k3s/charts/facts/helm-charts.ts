import type { ApiFact } from '../../../engine/fact.ts';
import { ApiFailure } from '../../../kubernetes/api-failure.ts';
import {
  type ApiObject,
  apiPath,
  type Condition,
  conditionOf,
  lastWriteS,
  secondsOf,
} from '../../../kubernetes/api-object.ts';
import type { Api } from '../../../kubernetes/api-reader.ts';
import { listEvidence } from '../../facts/deletion-evidence.ts';
import { type CheckedObject, checkDeletion } from '../../facts/deletion-verdicts.ts';
import { errorGraceS, startGraceS } from '../../pods/pod-verdict.ts';
import { isAddonOfK3s } from '../../rules/addons.ts';
import { hasFailed, retryReason } from '../chart-errors.ts';
import { withDigest } from '../desired-chart.ts';
import {
  attemptsOf,
  type HelmPod,
  helmError,
  isUnfinished,
  jobLabel,
  listHelmPods,
  noPod,
} from './helm-job-log.ts';
import { listReleases, type Release, type ReleaseInfo, releaseInfo } from './helm-releases.ts';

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
  /** Its job, or its uninstall, has taken longer than a start may. */
  readonly isOverdue?: boolean;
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
      /** The `secretDigest` of Secrets that fleet has written for charts, by name. Only `installedCharts` reads them. */
      readonly secrets: ReadonlyMap<string, string>;
    }
  | { readonly unavailable: string };

export type KnownCharts = Exclude<HelmCharts, { unavailable: string }>;

export const noCharts: KnownCharts = { charts: [], releases: new Map(), secrets: new Map() };

/** Set on the HelmCharts that fleet writes, and as a label on their Secrets. */
export const chartAnnotation = 'fleet.k3s/chart';
/** Annotation on HelmCharts whose pods fleet still has to wait for. */
export const awaitedAnnotation = 'fleet.k3s/awaited';
/** k3s deletes the job of a chart with this annotation and stops reconciling it. fleet sets it to `fleet` during a repair. */
export const unmanagedAnnotation = 'helmcharts.helm.cattle.io/unmanaged';

export const chartApiVersion = 'helm.cattle.io/v1';

/** The path of the HelmCharts in kube-system, where those of fleet are. */
export function chartsPath(
  selection: { readonly name?: string; readonly fieldSelector?: string } = {},
): string {
  return apiPath(chartApiVersion, 'helmcharts', { namespace: 'kube-system', ...selection });
}

/** What the HelmChart object alone says. */
interface ListedChart extends Omit<HelmChart, keyof Progress | 'hasSucceeded'> {
  readonly progress: Progress | undefined;
  readonly deletedAt: string | undefined;
  readonly changedAtS: number;
  /** False if its user has told k3s to leave it alone, or to store its release elsewhere. */
  readonly expectsRelease: boolean;
}

type Progress = Pick<HelmChart, 'state' | 'reason'>;

export interface ChartListing {
  readonly charts: readonly ListedChart[];
  readonly releases: ReadonlyMap<string, Release>;
  readonly pods: readonly HelmPod[];
}

/** All HelmCharts with their releases. */
export const helmCharts: ApiFact<HelmCharts> = {
  key: 'kubernetes:helm-charts',
  read: async (api) => {
    const listing = await listCharts(api);
    return { charts: await chartStates(api, listing), releases: listing.releases, secrets: new Map() };
  },
  unavailable: ({ message }) => ({ unavailable: message }),
  volatile: true,
};

/** A cluster without k3s' Helm controller has no charts. */
export async function listCharts(api: Api): Promise<ChartListing> {
  const [charts = [], releases, pods] = await Promise.all([
    api.listIfServed({ path: apiPath(chartApiVersion, 'helmcharts'), pick: listedChartOf }),
    listReleases(api),
    listHelmPods(api, jobLabel),
  ]);
  return { charts, releases, pods };
}

function listedChartOf({
  metadata,
  spec = {},
  status,
}: ApiObject<HelmChart['spec'], { readonly conditions?: readonly Condition[] }>): ListedChart {
  const { name, namespace = '', annotations = {}, creationTimestamp = '', deletionTimestamp } = metadata;
  const chart = String(spec.chart ?? '');
  const addon = annotations['objectset.rio.cattle.io/owner-name'] ?? '';
  const progress = (): Progress | undefined => {
    if (deletionTimestamp !== undefined) return { state: 'removing', reason: '' };
    if (annotations[unmanagedAnnotation] === 'fleet')
      return failed('a fleet run was interrupted while repairing the chart');
    const failure = conditionOf(status?.conditions, 'Failed');
    return failure?.status === 'True' ? failed(failure.message?.trim() ?? '') : undefined;
  };
  return {
    name,
    namespace,
    targetNamespace: String(spec.targetNamespace || namespace),
    chart,
    version: spec.version ? String(spec.version) : /-v?(\d[^/]*)\.tgz$/.exec(chart)?.[1],
    owner: annotations[chartAnnotation] ? 'fleet' : isAddonOfK3s(addon, new Set()) ? 'k3s' : 'others',
    isAwaited: Boolean(annotations[awaitedAnnotation]),
    createdAt: creationTimestamp,
    spec: withDigest(spec),
    progress: progress(),
    deletedAt: deletionTimestamp,
    changedAtS: lastWriteS(metadata),
    expectsRelease: !(unmanagedAnnotation in annotations) && (spec.driver || 'secret') === 'secret',
  };
}

/** Reads a release or a log only for a chart that has failed, or that names no version. */
export async function chartStates(
  api: Api,
  { charts, releases, pods }: ChartListing,
): Promise<readonly HelmChart[]> {
  const states = charts.map(
    async ({ progress, deletedAt, changedAtS, expectsRelease, ...chart }): Promise<HelmChart> => {
      const release = releases.get(`${chart.targetNamespace} ${chart.name}`);
      const lacksVersion = chart.version === undefined && chart.chart !== '' && !chart.chart.endsWith('.tgz');
      const [pod, others] = jobPods(pods, chart);
      const [info, log] = await Promise.all([
        release && (release.status === 'failed' || lacksVersion)
          ? releaseInfo(api, release)
          : ({} as ReleaseInfo),
        helmError(api, pod),
      ]);
      const status = release?.status ?? '';
      const error = (status === 'failed' && info.description) || log;
      const ageS = (time: string): number => api.nowS() - (secondsOf(time) ?? api.nowS());
      const isJobOver =
        pod.phase === 'Succeeded'
          ? api.nowS() - pod.attempt.toS >= releaseLagS
          : pod === noPod && ageS(chart.createdAt) >= errorGraceS;
      return {
        ...chart,
        version: chart.version ?? info.version,
        ...(progress ??
          (release === undefined && isJobOver
            ? await withoutRelease(api, chart, expectsRelease)
            : jobProgress(chart.spec, { status, error }, pod, others))),
        isOverdue: api.nowS() - (secondsOf(deletedAt) ?? (pod.createdAtS || changedAtS)) >= startGraceS,
        hasSucceeded: release?.hasSucceeded === true,
      };
    },
  );
  return (await Promise.all(states)).sort((one, other) => (one.name < other.name ? -1 : 1));
}

/** The releases and the pods are listed at the same time, so a job that has just ended may seem to have left none. */
const releaseLagS = 5;

export const releaseMissing = 'Helm has no release of it';

/** A tool that has adopted the objects of a chart may have deleted its release on purpose. */
async function withoutRelease(
  api: Api,
  { namespace, name }: Pick<HelmChart, 'namespace' | 'name'>,
  expectsRelease: boolean,
): Promise<Progress> {
  if (!expectsRelease) return { state: 'deployed', reason: '' };
  try {
    const [checked] = await checkCharts(api, [name], namespace);
    return checked?.releaseManager ? { state: 'deployed', reason: '' } : failed(releaseMissing);
  } catch (error) {
    if (error instanceof ApiFailure) return { state: 'installing', reason: '' };
    throw error;
  }
}

/** What deleting these HelmCharts would do, and who manages them. */
export async function checkCharts(
  api: Api,
  names: readonly string[],
  namespace = 'kube-system',
): Promise<readonly CheckedObject[]> {
  if (names.length === 0) return [];
  const resource = { apiVersion: chartApiVersion, kind: 'HelmChart', plural: 'helmcharts' };
  const all = await listEvidence(api, resource, { namespace });
  const named = all.filter(({ name }) => names.includes(name));
  return (await checkDeletion(api, named)).candidates;
}

function jobProgress(
  spec: HelmChart['spec'],
  { status, error }: { readonly status: string; readonly error: string },
  pod: HelmPod,
  others: readonly HelmPod[],
): Progress {
  if (status !== 'failed' && pod.failures === 0) {
    if (pod.isStuck) return failed(pod.waitingMessage);
    return { state: status === 'deployed' ? 'deployed' : 'installing', reason: '' };
  }
  // With the policy `abort`, the job leaves a failed release alone.
  const willRetry = isUnfinished(pod) && !(status === 'failed' && spec.failurePolicy === 'abort');
  return willRetry && !hasFailed({ ...attemptsOf(pod, others), error, status })
    ? { state: 'installing', reason: retryReason(error) }
    : failed(error || pod.waitingMessage || 'Helm gives no reason');
}

function failed(reason: string): Progress {
  return { state: 'failed', reason };
}

/** The pod of a chart's job, and those of the other charts. An evicted pod stays beside its replacement. */
function jobPods(
  pods: readonly HelmPod[],
  { namespace, name }: Pick<HelmChart, 'namespace' | 'name'>,
): readonly [HelmPod, readonly HelmPod[]] {
  const own = pods.filter((pod) => pod.namespace === namespace && pod.labels[jobLabel] === name);
  const pod = own.find(isUnfinished) ?? own.find(({ phase }) => phase === 'Succeeded') ?? own[0];
  return [pod ?? noPod, pods.filter((other) => !own.includes(other))];
}
