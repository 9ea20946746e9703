import { posix } from 'node:path';
import { argumentsOf, flag } from '../../ansible/steps/arguments.ts';
import { ifReadable } from '../../core/or-else.ts';
import type { Action } from '../../engine/action.ts';
import { askEach, type EachQuery, type Queries } from '../../engine/fact.ts';
import { hostless } from '../../engine/phrase.ts';
import { change, type HostView, type Plan, unchanged, viewOf } from '../../engine/step.ts';
import { type NodeIdentity, nodeIdentity } from '../facts/node-identity.ts';
import { type K3sNode, k3sNodes } from '../facts/nodes.ts';
import { inputOf } from '../inventory/operation-inputs.ts';
import { answeringServer, isNodeOf, type NodesByServer } from '../node/cluster-nodes.ts';
import { storageDirectoryOf } from '../node/k3s-places.ts';
import { servesApi } from '../node/readiness.ts';
import { askIdentities, writeRecords } from '../node/record-writes.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { k3sNode, observedNodeName } from '../node-view/node.ts';
import {
  type ClusterIdentity,
  identifyCluster,
  type ObservedIdentities,
} from '../planner/cluster-identity.ts';
import { withOperation } from '../planner/desired-records.ts';
import { timeOfStamp } from '../rules/stamp.ts';
import { bind, bindingWait } from './binding.ts';
import type { Unavailable } from './claim-pods.ts';
import { allClaims, type Claim, volumeOfClaim } from './facts/claims.ts';
import {
  type PinnedVolume,
  type ProvisionedVolume,
  pinnedVolumes,
  provisionedAmong,
} from './facts/pinned-volumes.ts';
import { foundDirectories } from './facts/saved-directories.ts';
import { type MeasuredDirectory, spareDirectories } from './facts/spare-directories.ts';
import {
  forNode,
  isOnNode,
  labelled,
  pathOf,
  selectedNodeOf,
  type VolumeManifest,
  withPath,
} from './facts/volume-manifest.ts';
import { replacePodsWait, unmountedWait } from './pod-waits.ts';
import { claimText } from './rules/move.ts';
import type { Directory } from './rules/saved-directory.ts';
import { type Spare, survivorOf } from './spares.ts';

const args = argumentsOf([], {
  always: flag(
    'Whether to look for such volumes also if the cluster record has no open restore. Default false.',
  ),
});

interface Observed {
  readonly identities: ObservedIdentities;
  readonly nodes: NodesByServer;
  readonly volumes: ReadonlyMap<string, readonly PinnedVolume[] | undefined>;
  /** By host. */
  readonly names?: ReadonlyMap<string, NodeIdentity | undefined>;
  readonly found?: ReadonlyMap<string, Holder['found']>;
  readonly spares?: ReadonlyMap<string, readonly MeasuredDirectory[] | undefined>;
  readonly claims?: ReadonlyMap<string, readonly Claim[] | Unavailable | undefined>;
}

/** A host of the inventory. */
export interface Holder {
  readonly host: string;
  readonly node: K3sNode | undefined;
  /** The directories of volumes that it has, by path; `undefined` if it is unreachable. */
  readonly found: ReadonlyMap<string, Directory> | undefined;
  readonly spares: readonly Spare[];
}

interface Misplaced {
  readonly volume: ProvisionedVolume;
  readonly host: string;
  readonly manifest: VolumeManifest;
}

/**
 * The volumes whose node lacks their directory or has left the inventory, while exactly one other node has it. After a restore also those
 * whose claim was made again since the snapshot, and has a newer directory.
 * @param restoredAtMs the kubelet has made a directory that is younger
 */
export function misplacedVolumes(
  volumes: readonly (ProvisionedVolume & { readonly createdAtMs: number })[],
  holders: readonly Holder[],
  restoredAtMs?: number,
): readonly Misplaced[] {
  const spares = holders.flatMap((one) => one.spares);
  return volumes.flatMap((volume) => {
    const own = holders.filter(({ host, node }) =>
      isOnNode(
        volume.manifest,
        node ? labelled(node) : { name: host, labels: { 'kubernetes.io/hostname': host } },
      ),
    );
    const has = ({ found, spares }: Holder): boolean => {
      const bornS = found?.get(volume.path)?.bornS;
      if (bornS === undefined) return spares.some(({ path }) => path === volume.path);
      return bornS * 1000 <= (restoredAtMs ?? Number.POSITIVE_INFINITY);
    };
    if (own.some((one) => one.found === undefined || has(one))) return [];
    const others = holders.filter(has);
    const newer =
      others.length === 0 && restoredAtMs !== undefined
        ? survivorOf(volume, spares, volumes, volume.createdAtMs)
        : undefined;
    const holder = others.length === 1 ? others[0] : holders.find(({ host }) => host === newer?.host);
    const manifest =
      holder?.node && forNode(withPath(volume.manifest, newer?.path ?? volume.path), labelled(holder.node));
    return holder === undefined || manifest === undefined ? [] : { volume, host: holder.host, manifest };
  });
}

/** A directory that is not measured in time is judged by the files until then. */
const measuresForS = 20;

const stable = <Value>(query: EachQuery<Value>): EachQuery<Value> => ({
  ...query,
  isContext: true,
  isStable: true,
});

/**
 * Runs on any one host. An ordinary `fleet up` changes nothing here: a directory may be missing only because its disk is not mounted,
 * while another node has an old copy that somebody has made by hand.
 */
export const k3sVolumesBoundStep = k3sStep<typeof args, Observed>({
  name: 'k3s_volumes_bound',
  nodeEffect: 'live',
  summary:
    'After a restore, a local volume that was moved or made again since the snapshot is bound to the directory that has its data.',
  does: hostless('bind moved volumes to their nodes'),
  args,
  examples: ['- k3s_volumes_bound:\n  run_once: true\n'],
  look({ always }, host) {
    const node = k3sNode(host);
    // In `fleet up`, these are the queries of `k3s_volumes`.
    const own = servesApi(node) && !inputOf(host, 'reports_drift') ? [host.name] : [];
    const servers = always === true ? node.servers : own;
    return {
      identities: stable(askIdentities(node)),
      nodes: stable(askEach(servers, k3sNodes)),
      volumes: stable(askEach(servers, pinnedVolumes)),
    };
  },
  followUp(observed, { always }, host) {
    const { operation } = identifyCluster(observed.identities).shared;
    const server = answeringServer(observed.nodes)?.server;
    const isDue = always === true || operation.restore !== undefined;
    // `fleet backup restore` decides that itself, because it also knows the copies.
    if (server === undefined || !isDue || inputOf(host, 'only_joins')) return undefined;
    const volumes = listedVolumes(observed);
    const owned = volumes.map(({ path }) => path);
    const parents = [
      ...new Set([storageDirectoryOf(k3sNode(host)), ...owned.map((path) => posix.dirname(path))]),
    ];
    const { cluster, peer } = k3sNode(host);
    // The settings of an unreachable host may refer to its facts.
    const hosts = cluster.nodes
      .map(({ name }) => name)
      .filter((name) => ifReadable(() => peer(name)) !== undefined);
    return {
      names: stable(askEach(hosts, (name) => nodeIdentity(peer(name).settings.k3sServerLocation))),
      found: stable(
        askEach(hosts, (name) =>
          foundDirectories(
            peer(name).settings.k3sServerLocation,
            volumes.map(({ path }) => ({ path })),
          ),
        ),
      ),
      spares: stable(askEach(hosts, spareDirectories({ parents, owned, paths: [], withinS: measuresForS }))),
      claims: stable(askEach([server], allClaims)),
    } as Partial<Queries<Observed>>;
  },
  plan(observed, _args, host): Plan<Observed> {
    const answer = answeringServer(observed.nodes);
    if (answer === undefined) return unchanged('no server answers');
    const identity = identifyCluster(observed.identities);
    const { restore, move, binding } = identity.shared.operation;
    const holders = holdersOf(observed, answer.nodes, host);
    const recorded = (binding?.volumes ?? []).map((json) => JSON.parse(json) as VolumeManifest);
    // The record has the labels and the reclaim policy, which a claim does not tell.
    const rebuilt = volumesOfLostClaims(observed, holders).filter(
      ({ name }) => !recorded.some(({ metadata }) => metadata.name === name),
    );
    const volumes = [...listedVolumes(observed), ...rebuilt].filter(
      ({ name }) => observed.found !== undefined && !move?.volumes.some((one) => one.name === name),
    );
    const misplaced = misplacedVolumes(volumes, holders, restore && timeOfStamp(restore.stamp));
    const redirected = misplaced.filter(({ volume, manifest }) => pathOf(manifest) !== volume.path);
    const earlier = recorded.filter(
      ({ metadata }) => !misplaced.some(({ volume }) => volume.name === metadata.name),
    );
    const manifests = [...earlier, ...misplaced.map(({ manifest }) => manifest)];
    if (manifests.length === 0) return unchanged('no volume is bound to the wrong node');
    const actions: readonly Action[] = [
      // The kubelet is still ending the pods that the restored cluster does not know.
      ...misplaced.map(({ host, volume }) => ({ ...unmountedWait(host, [volume.path]), isOptional: true })),
      ...rebindActions(
        identity,
        manifests,
        { server: answer.server, own: host.name },
        redirected.map(({ volume, host }) => replacePodsWait(answer.server, [volume], { host })),
      ),
    ];
    return change(
      'volumes are bound to nodes that lack their directories',
      actions as readonly [Action, ...Action[]],
      {
        does: [
          ...earlier.map((one) => `bind the volume ${one.metadata.name} to ${selectedNodeOf(one)}`),
          ...misplaced.map(
            ({ volume, host, manifest }) =>
              `bind ${claimText(volume)} to ${host}, which has its ${pathOf(manifest) === volume.path ? 'directory' : `newer directory ${pathOf(manifest)}`}`,
          ),
        ],
        imperative: true,
        after: {},
      },
    );
  },
});

/**
 * The cluster record has the PersistentVolumes while they are created again.
 * @param own the host of the step
 * @param afterwards what follows before the record is closed
 */
export function rebindActions(
  identity: ClusterIdentity,
  manifests: readonly VolumeManifest[],
  { server, own }: { readonly server: string; readonly own: string },
  afterwards: readonly Action[],
): readonly Action[] {
  if (manifests.length === 0) return [];
  const opened = withOperation(identity, {
    binding: { format: 1, volumes: manifests.map((one) => JSON.stringify(one)) },
  });
  return [
    ...writeRecords(opened, own).actions,
    bindingWait(bind, manifests, { server, about: own }),
    ...afterwards,
    ...writeRecords(withOperation(opened, { binding: undefined }), own).actions,
  ];
}

type Volumes = Parameters<typeof misplacedVolumes>[0];

function listedVolumes({ nodes, volumes }: Observed): Volumes {
  return (volumes.get(answeringServer(nodes)?.server ?? '') ?? []).flatMap((one) =>
    provisionedAmong([one]).map((volume) => ({ ...volume, createdAtMs: Date.parse(one.createdAt ?? '') })),
  );
}

/** A move deletes the PersistentVolume for a while, and a snapshot may be of that time. */
function volumesOfLostClaims({ claims }: Observed, holders: readonly Holder[]): Volumes {
  const directories = holders.flatMap(({ spares }) => spares.map(({ path }) => path));
  return [...(claims?.values() ?? [])]
    .flatMap((listed) => (listed === undefined || 'unavailable' in listed ? [] : listed))
    .flatMap((claim) => (claim.isLost && volumeOfClaim(claim, directories, '/')) || [])
    .map((volume) => ({ ...volume, createdAtMs: Number.POSITIVE_INFINITY }));
}

function holdersOf(
  { names, found, spares }: Observed,
  nodes: readonly K3sNode[],
  view: HostView,
): readonly Holder[] {
  const { cluster, peer } = k3sNode(view);
  return cluster.nodes.map((host) => {
    const identity = names?.get(host.name);
    const name = identity && observedNodeName(peer(host.name), identity);
    const node = nodes.find((one) =>
      name === undefined ? ifReadable(() => isNodeOf(viewOf(host, view.fleet), one)) : one.name === name,
    );
    return {
      host: host.name,
      node,
      found: found?.get(host.name),
      spares: (spares?.get(host.name) ?? []).map((one) => ({ ...one, host: host.name })),
    };
  });
}
