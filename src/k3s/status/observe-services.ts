import type { Problem } from '../../core/errors.ts';
import type { AnyFact, FactReader } from '../../engine/fact.ts';
import { viewOf } from '../../engine/step.ts';
import { type DnsState, dnsState } from '../addons/dns-state.ts';
import { type HelmChart, helmCharts } from '../charts/facts/helm-charts.ts';
import type { K3sNode } from '../facts/nodes.ts';
import {
  addonSetupOf,
  type ClusterWorkloads,
  clusterWorkloads,
  installsCharts,
} from '../health/facts/cluster-workloads.ts';
import type { NotRunning } from '../health/finding.ts';
import { notRunningIn } from '../health/not-running.ts';
import { firstNodeOf } from '../inventory/cluster.ts';
import { type GoneObject, goneObjects } from '../manifests/facts/gone-objects.ts';
import { type ManifestState, manifestStates } from '../manifests/facts/manifest-states.ts';
import { firstServerOf } from '../node/cluster-nodes.ts';
import { nodeToReturnTo } from '../node/second-node.ts';
import { k3sSetting } from '../node-view/written-settings.ts';
import { type LoadedCluster, viewNamed } from '../operation/loaded-cluster.ts';
import type { QueryResult } from '../operation/query-hosts.ts';
import type { NodeStates } from '../pods/pod-verdict.ts';
import { findSpares, type HostedVolume, judgeDirectories } from '../volumes/disks.ts';
import { type PinnedVolume, pinnedVolumes, provisionedAmong } from '../volumes/facts/pinned-volumes.ts';
import type { SavedDirectories } from '../volumes/facts/saved-directories.ts';
import { expectedVolumes, type LostVolume } from '../volumes/lost-volumes.ts';
import { type KeptDirectory, keptDirectories } from '../volumes/spares.ts';
import { podReleased } from '../workloads/error-codes.ts';
import { type ServedAddress, servedAddresses } from './facts/served-addresses.ts';
import type { NodeStatus } from './node-status.ts';

/** Without its values, which can be secret. */
export type ObservedChart = Pick<
  HelmChart,
  'name' | 'namespace' | 'targetNamespace' | 'chart' | 'version' | 'state' | 'reason' | 'owner' | 'isOverdue'
>;

/** The workloads of a cluster. */
export interface ObservedServices {
  readonly charts: readonly ObservedChart[];
  readonly manifests?: readonly ManifestState[];
  /** What is not shown to work. */
  readonly pods: readonly NotRunning[];
  readonly gone?: readonly GoneObject[];
  readonly addresses: readonly ServedAddress[];
  readonly dns?: DnsState | undefined;
  /** The hosts that `up` returns to their first Node. */
  readonly secondNodes?: readonly {
    readonly host: string;
    readonly first: string;
    readonly second: string;
  }[];
  readonly lostVolumes?: readonly LostVolume[];
  readonly begunAnew?: readonly HostedVolume[];
  /** What restores have set aside, and other directories that no volume owns. */
  readonly keptDirectories?: readonly KeptDirectory[];
  /** The patterns of `workload_exempt`. */
  readonly exempt?: readonly string[];
}

export interface ServicesReading {
  /** `undefined` if no API has listed them. */
  readonly services: ObservedServices | undefined;
  /** Why a reachable API did not list the workloads. */
  readonly servicesError?: string;
  readonly releasedPodWarnings?: readonly Problem[];
}

interface KnownNodes {
  /** As the API lists them. */
  readonly nodes: readonly K3sNode[];
  /** Of the inventory's hosts. */
  readonly statuses: readonly NodeStatus[];
  /** The directories that their volumes had at the last backup. */
  readonly saved: SavedDirectories['volumes'];
}

/** A directory that takes longer is shown without its size. */
const measuringS = 2;

/** What to ask one server for `observeServices`. */
export function serviceFacts(loaded: LoadedCluster, host: string): readonly AnyFact<unknown>[] {
  const server = viewNamed(loaded, host);
  const setup = addonSetupOf(server);
  return [
    clusterWorkloads(server),
    servedAddresses,
    helmCharts,
    manifestStates(setup.folder),
    goneFor(loaded, host),
    dnsState(setup),
    pinnedVolumes,
  ];
}

function goneFor({ fleet, cluster }: LoadedCluster, host: string): ReturnType<typeof goneObjects> {
  return goneObjects(viewOf(fleet.hosts.get(host) ?? firstNodeOf(cluster()), fleet));
}

/**
 * @param result of the server that was asked for `serviceFacts`
 * @param reader asks the hosts for the directories of their volumes
 */
export async function observeServices(
  loaded: LoadedCluster,
  result: QueryResult,
  reader: FactReader,
  known: KnownNodes,
): Promise<ServicesReading> {
  const server = viewNamed(loaded, result.host);
  const setup = addonSetupOf(server);
  const workloads = readingOf(result, clusterWorkloads(server));
  if ('unavailable' in workloads) return { services: undefined, servicesError: workloads.unavailable };
  const releasedPodWarnings = releasedPodsIn(workloads);
  const without = (servicesError: string): ServicesReading => ({
    services: undefined,
    servicesError,
    releasedPodWarnings,
  });
  const addresses = readingOf(result, servedAddresses);
  if ('unavailable' in addresses) return without(addresses.unavailable);
  const charts = readingOf(result, helmCharts);
  if ('unavailable' in charts) return without(charts.unavailable);
  const manifests = readingOf(result, manifestStates(setup.folder));
  if ('unavailable' in manifests) return without(manifests.unavailable);
  const gone = readingOf(result, goneFor(loaded, result.host));
  if ('unavailable' in gone) return without(gone.unavailable);
  const volumes = result.of(pinnedVolumes);
  if (volumes === undefined) return without('it has not listed the volumes');
  const nodeNames = new Map(known.statuses.map(({ host, node }) => [host, node]));
  const expected = expectedVolumes(volumes, known.nodes, nodeNames);
  const hosted = expected.flatMap(({ host, ...volume }) => (host === undefined ? [] : { ...volume, host }));
  // Any host may own the directory of a volume whose host is unknown.
  const owned = volumes.flatMap(({ name, dataPath }) =>
    hosted.some((one) => one.name === name) ? [] : (dataPath ?? []),
  );
  const parents = provisionedAmong(volumes).map(({ path }) => ({ path }));
  const hosts = known.statuses.flatMap(({ host, error }) => (error === undefined ? host : []));
  const [judged, spares] = await Promise.all([
    judgeDirectories(loaded, reader, hosted, { saved: known.saved, pinned: volumes }),
    findSpares(loaded, reader, hosts, [...hosted, ...parents], measuringS),
  ]);
  const missing = judged.filter(({ loss }) => loss === 'missing');
  return {
    services: {
      manifests: manifests.manifests,
      charts: installsCharts(server) ? charts.charts.map(withoutValues) : [],
      pods: notRunningIn(workloads, nodeStates(known)),
      gone,
      addresses,
      dns: result.of(dnsState(setup)),
      lostVolumes: expected.filter(
        (one) => one.host === undefined || missing.some(({ name }) => name === one.name),
      ),
      begunAnew: judged.filter(({ loss }) => loss === 'begun anew'),
      keptDirectories: keptDirectories(
        spares.filter(({ path }) => !owned.includes(path)),
        volumes,
      ),
      secondNodes: secondNodes(loaded, known, volumes),
      exempt: firstServerOf(server).settings.workloadExempt,
    },
    releasedPodWarnings,
  };
}

function readingOf<Value>(
  result: QueryResult,
  fact: AnyFact<Value>,
): Value | { readonly unavailable: string } {
  return result.of(fact) ?? { unavailable: result.errorOf(fact)?.message ?? 'no answer' };
}

function secondNodes(
  loaded: LoadedCluster,
  { nodes, statuses }: KnownNodes,
  volumes: readonly PinnedVolume[],
): ObservedServices['secondNodes'] {
  const { fleet } = loaded;
  const byName = new Map(nodes.map((node) => [node.name, node]));
  return statuses.flatMap(({ host, node, error }) => {
    const [known, own] = [fleet.hosts.get(host), byName.get(node)];
    const first =
      known && own && error === undefined
        ? nodeToReturnTo(viewOf(known, fleet), own, nodes, volumes)
        : undefined;
    const isNamed = first !== undefined && k3sSetting(viewNamed(loaded, host), 'node-name') !== undefined;
    return first === undefined || isNamed ? [] : { host, first: first.name, second: node };
  });
}

/** The API still shows a node as ready for 40 s after its k3s has ended. */
function nodeStates({ nodes, statuses }: KnownNodes): NodeStates {
  const down = new Set(statuses.flatMap(({ node, ready }) => (ready === false ? node : [])));
  return new Map(nodes.map(({ name, ready }) => [name, { isReady: ready && !down.has(name) }]));
}

function releasedPodsIn({ pods }: ClusterWorkloads): readonly Problem[] {
  return pods
    .filter(({ releasedHash, isTerminating }) => releasedHash !== '' && !isTerminating)
    .map(({ namespace, name, node }) => podReleased({ pod: `${namespace}/${name}`, node }));
}

function withoutValues(found: HelmChart): ObservedChart {
  const { name, namespace, targetNamespace, chart, version, state, reason, owner, isOverdue } = found;
  return { name, namespace, targetNamespace, chart, version, state, reason, owner, isOverdue };
}
