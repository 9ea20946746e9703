import { groupBy } from '../../core/grouping.ts';
import { formatBytes } from '../../core/wording.ts';
import type { FileSystem } from '../../engine/hosts/file-systems.ts';
import { tolerates } from '../inventory/charts/known/scheduling.ts';
import type { NodeSettings } from '../inventory/settings.ts';
import type { ListedPod } from '../pods/listed-pod.ts';
import { selectsNode } from '../rules/selectors.ts';
import type { ListedNode } from '../workloads/facts/listed-node.ts';
import { fits } from '../workloads/placement.ts';
import type { Scheduling } from './claim-users.ts';
import type { NoTarget, Obstacle } from './error-codes.ts';
import type { DirectorySize } from './facts/directories.ts';
import type { PinnedVolume, ProvisionedVolume } from './facts/pinned-volumes.ts';
import { affinityOf, forNode } from './facts/volume-manifest.ts';
import { groupsOf, type VolumeGroup } from './groups.ts';
import { type MoveEnd, oldCopyPath, type PlannedMove } from './rules/move.ts';
import { whyNotBeside } from './scheduling.ts';

/** Decides which volumes move together, and where. All functions are pure. */

export interface LeavingVolume extends ProvisionedVolume {
  readonly size: DirectorySize;
  /** See `fixedPaths`. */
  readonly isFixed: boolean;
  readonly isMounted: boolean;
}

export interface Source extends MoveEnd {
  readonly volumes: readonly LeavingVolume[];
  readonly hasGnuTar: boolean;
}

export interface LiveSource extends Source {
  readonly settings: Pick<NodeSettings, 'drain' | 'drainForce' | 'drainDeleteEmptyDir'>;
}

/** A host of the inventory that stays. */
export type Candidate =
  | { readonly host: string; readonly unusable: string }
  | (MoveEnd & {
      readonly hasGnuTar: boolean;
      /** Those of the volumes' directories and old copies that it has. */
      readonly paths: readonly string[];
      /** By the path of each volume. `reserveBytes`: with less, its kubelet evicts pods. */
      readonly fileSystems: ReadonlyMap<string, (FileSystem & { readonly reserveBytes: number }) | undefined>;
    });

export type Target = Extract<Candidate, MoveEnd>;

export interface ClusterState extends Scheduling {
  readonly pinned: readonly PinnedVolume[];
}

interface Group<From = Source> extends VolumeGroup<LeavingVolume> {
  readonly source: From;
}

export type Choice =
  | { readonly moves: readonly PlannedMove[] }
  | { readonly obstacle: Obstacle }
  | { readonly noTarget: NoTarget };

/** For volumes whose pods must be evicted. */
export function chooseTargets(
  sources: readonly LiveSource[],
  candidates: readonly Candidate[],
  cluster: ClusterState,
): Choice {
  const [obstacle] = groupsOn(sources, cluster).flatMap((group) => obstacleOf(group, cluster) ?? []);
  return obstacle === undefined ? placeVolumes(sources, candidates, cluster) : { obstacle };
}

function groupsOn<From extends Source>(
  sources: readonly From[],
  cluster: Scheduling,
): readonly Group<From>[] {
  return sources.flatMap((source) =>
    groupsOf(source.volumes, cluster).map((group) => ({ ...group, source })),
  );
}

/** The groups with the fewest possible nodes choose first, and among those the largest. */
export function placeVolumes(
  sources: readonly Source[],
  candidates: readonly Candidate[],
  cluster: ClusterState,
): Exclude<Choice, { readonly obstacle: Obstacle }> {
  const groups = groupsOn(sources, cluster);
  const nodes = new Map(cluster.nodes.map((node) => [node.name, node]));
  const placed = new Map<Group, Target>();
  const optionsOf = (group: Group): readonly (Option | Unfit)[] => {
    const targetOf = new Map(
      [...placed].flatMap(([{ pods }, { node }]) => pods.map((pod) => [pod, node] as const)),
    );
    const others = cluster.pods
      .filter((pod) => !group.pods.includes(pod))
      .map((pod) => ({ ...pod, node: targetOf.get(pod) ?? pod.node }));
    return candidates.map((candidate) => assess(group, candidate, { cluster, nodes, placed, others }));
  };
  const ranked = groups
    .map((group) => ({
      group,
      choices: optionsOf(group).filter((one) => 'target' in one).length,
      bytes: bytesOf(group.volumes, true),
    }))
    .sort((one, other) => one.choices - other.choices || other.bytes - one.bytes);
  for (const { group } of ranked) {
    const options = optionsOf(group);
    const [best] = options.filter((one) => 'target' in one).sort(byPreference);
    if (best === undefined)
      return {
        noTarget: {
          host: group.source.host,
          volumes: group.volumes,
          unfit: options.filter((one) => 'reason' in one),
        },
      };
    placed.set(group, best.target);
  }
  return { moves: [...placed].map(([group, target]) => moveOf(group, target)) };
}

const cordonTaint = { key: 'node.kubernetes.io/unschedulable', value: '', effect: 'NoSchedule' };

/** What prevents a move to any node. */
function obstacleOf(
  { source, volumes, pods }: Group<LiveSource>,
  { nodes, pods: all }: Scheduling,
): Obstacle | undefined {
  const { host, settings } = source;
  const fixed = volumes.find(({ isFixed }) => isFixed);
  if (fixed !== undefined) return { host, volumes, cause: 'fixed', subject: fixed.path };
  const owner = all.find(({ ephemeralClaims }) =>
    volumes.some(({ claim }) => ephemeralClaims.includes(claim)),
  );
  if (owner !== undefined) return { host, volumes, cause: 'ephemeral', subject: owner.workload };
  const isReady = nodes.some(({ name, isReady }) => isReady && name === source.node);
  if (!isReady && volumes.some(({ isMounted }) => isMounted))
    return { host, volumes, cause: 'down', subject: source.node };
  const drains = settings.drain !== 'never';
  for (const pod of pods.filter(({ isTerminating }) => !isTerminating)) {
    const about = { host, volumes, subject: pod.workload };
    if (pod.owner.kind !== '' && tolerates(pod, [cordonTaint])) return { ...about, cause: 'tolerant' };
    if (drains && pod.owner.kind === '' && !settings.drainForce) return { ...about, cause: 'bare' };
    if (drains && pod.hasEmptyDir && !settings.drainDeleteEmptyDir) return { ...about, cause: 'emptyDir' };
  }
  return undefined;
}

interface Option {
  readonly target: Target;
  /** The machine has taken the place of the lost one in the inventory. */
  readonly isSuccessor: boolean;
  readonly hasOtherArchitecture: boolean;
  /** The volumes of other replicas of the same StatefulSets that it has or gets. */
  readonly siblings: number;
  readonly leftBytes: number;
}

type Unfit = NoTarget['unfit'][number];

interface Surroundings {
  readonly cluster: ClusterState;
  readonly nodes: ReadonlyMap<string, ListedNode>;
  readonly placed: ReadonlyMap<Group, Target>;
  /** Where they will run after the moves so far. */
  readonly others: readonly ListedPod[];
}

function assess(
  group: Group,
  target: Candidate,
  { cluster, nodes, placed, others }: Surroundings,
): Option | Unfit {
  const { host } = target;
  if ('unusable' in target) return { host, reason: target.unusable };
  const node = nodes.get(target.node);
  if (node === undefined) return { host, reason: 'it is not a node of the cluster yet' };
  const arriving = [...placed].flatMap(([other, to]) => (to === target ? other : []));
  const room = whyTaken(group, target) ?? roomOn(target, group, arriving);
  const reason = whyNotRun(group, node, cluster) ?? whyNotBeside(group.pods, node, others, nodes) ?? room;
  if (typeof reason === 'string') return { host, reason };
  const stemOf = ({ claim }: { readonly claim: string }): string => claim.replace(/-\d+$/, '-');
  const stems = group.volumes.map(stemOf).filter((stem) => stem.endsWith('-'));
  const held = [
    ...cluster.pinned.filter(({ terms }) => selectsNode(terms, node)),
    ...arriving.flatMap(({ volumes }) => volumes),
  ];
  const architecture = 'kubernetes.io/arch';
  return {
    target,
    isSuccessor: host === group.source.host,
    hasOtherArchitecture: node.labels[architecture] !== nodes.get(group.source.node)?.labels[architecture],
    siblings: held.filter((volume) => stems.includes(stemOf(volume))).length,
    leftBytes: reason,
  };
}

function byPreference(one: Option, other: Option): number {
  return (
    Number(other.isSuccessor) - Number(one.isSuccessor) ||
    Number(one.hasOtherArchitecture) - Number(other.hasOtherArchitecture) ||
    one.siblings - other.siblings ||
    other.leftBytes - one.leftBytes
  );
}

function whyNotRun(
  { volumes, users }: Group,
  node: ListedNode,
  { pinned }: ClusterState,
): string | undefined {
  if (!node.isReady) return 'it is not Ready';
  if (node.cordonedBy !== undefined) return 'it is cordoned';
  if (node.health.pressure.length > 0) return `it has ${node.health.pressure.join(', ')}`;
  const unlabelled = volumes.find(({ manifest }) => forNode(manifest, node) === undefined);
  if (unlabelled !== undefined) return `it lacks the label ${affinityOf(unlabelled.manifest)?.key}`;
  if (users.length === 0 && !fits({ nodeSelector: {}, affinities: [], tolerations: [] }, node))
    return 'it has a taint, which a later pod may not tolerate';
  const unfit = users.find((user) => !fits(user, node));
  if (unfit !== undefined)
    return `it does not match the node selector, node affinity or tolerations of ${unfit.workload}`;
  const staying = pinned.filter(
    ({ name, isReleased }) => !isReleased && !volumes.some((volume) => volume.name === name),
  );
  for (const { workload, claims } of users) {
    const tied = staying.find(({ claim, terms }) => claims.includes(claim) && !selectsNode(terms, node));
    if (tied !== undefined)
      return `it cannot mount the claim ${tied.claim} of ${workload}, which fleet does not move`;
  }
  return undefined;
}

function whyTaken({ volumes }: Group, target: Target): string | undefined {
  const taken = volumes
    .flatMap((volume) => [volume.path, oldCopyPath(volume)])
    .find((path) => target.paths.includes(path));
  return taken && `it has ${taken} already`;
}

interface Arrival {
  readonly source: Pick<Source, 'hasGnuTar'>;
  readonly volumes: readonly LeavingVolume[];
}

/** @returns the bytes that are left on its fullest file system, or why the volumes do not fit */
export function roomOn(target: Target, group: Arrival, arriving: readonly Arrival[]): number | string {
  const deviceOf = ({ path }: LeavingVolume): string => target.fileSystems.get(path)?.device ?? '';
  let leastBytes = Number.MAX_SAFE_INTEGER;
  for (const [first] of groupBy(group.volumes, deviceOf)) {
    const fileSystem = target.fileSystems.get(first.path);
    if (fileSystem === undefined) return `the file system of ${first.path} is unknown`;
    const { mountPoint, availableBytes, reserveBytes, freeInodes, isReadOnly } = fileSystem;
    if (isReadOnly) return `${mountPoint} is read-only`;
    const sharing = [group, ...arriving].map(({ source, volumes }) => ({
      source,
      volumes: volumes.filter((one) => deviceOf(one) === deviceOf(first)),
    }));
    const bytes = sharing.reduce(
      (sum, { source, volumes }) => sum + bytesOf(volumes, source.hasGnuTar && target.hasGnuTar),
      0,
    );
    const inodes = sharing.flatMap(({ volumes }) => volumes).reduce((sum, { size }) => sum + size.inodes, 0);
    if (bytes + reserveBytes > availableBytes)
      return `${mountPoint} has ${formatBytes(availableBytes)} free, and needs ${formatBytes(bytes)} for volumes and ${formatBytes(reserveBytes)} for the kubelet`;
    if (inodes > freeInodes) return `${mountPoint} has ${freeInodes} free inodes, and needs ${inodes}`;
    leastBytes = Math.min(leastBytes, availableBytes - bytes);
  }
  return leastBytes;
}

function bytesOf(volumes: readonly LeavingVolume[], keepsHoles: boolean): number {
  return volumes.reduce((sum, { size }) => sum + (keepsHoles ? size.usedBytes : size.filledBytes), 0);
}

function moveOf({ source, volumes, pods }: Group, target: Target): PlannedMove {
  return {
    from: { host: source.host, node: source.node },
    to: { host: target.host, node: target.node },
    volumes: volumes.map(({ name, claim, path, capacity, size }) => ({
      name,
      claim,
      path,
      capacity,
      usedBytes: size.usedBytes,
    })),
    workloads: [...new Set(pods.map(({ workload }) => workload))].sort(),
    withPlainTar: [source, target].flatMap(({ host, hasGnuTar }) => (hasGnuTar ? [] : host)),
  };
}
