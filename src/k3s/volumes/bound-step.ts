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
import { bind, bindingWait } from './binding.ts';
import { existingPaths } from './facts/directories.ts';
import {
  type PinnedVolume,
  type ProvisionedVolume,
  pinnedVolumes,
  provisionedAmong,
} from './facts/pinned-volumes.ts';
import { forNode, isOnNode, labelled, selectedNodeOf, type VolumeManifest } from './facts/volume-manifest.ts';
import { unmountedWait } from './pod-waits.ts';
import { claimText } from './rules/move.ts';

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
  readonly paths?: ReadonlyMap<string, readonly string[] | undefined>;
}

/** A host of the inventory. */
export interface Holder {
  readonly host: string;
  readonly node: K3sNode | undefined;
  /** The directories of volumes that it has; `undefined` if it is unreachable. */
  readonly paths: readonly string[] | undefined;
}

interface Misplaced {
  readonly volume: ProvisionedVolume;
  readonly host: string;
  readonly manifest: VolumeManifest;
}

/** The volumes whose node lacks their directory or has left the inventory, while exactly one other node has it. */
export function misplacedVolumes(
  volumes: readonly ProvisionedVolume[],
  holders: readonly Holder[],
): readonly Misplaced[] {
  return volumes.flatMap((volume) => {
    const own = holders.filter(({ host, node }) =>
      isOnNode(
        volume.manifest,
        node ? labelled(node) : { name: host, labels: { 'kubernetes.io/hostname': host } },
      ),
    );
    if (own.some(({ paths }) => paths?.includes(volume.path) ?? true)) return [];
    const [holder, ...others] = holders.filter(({ paths }) => paths?.includes(volume.path));
    const manifest =
      holder?.node && others.length === 0 ? forNode(volume.manifest, labelled(holder.node)) : undefined;
    return holder === undefined || manifest === undefined ? [] : { volume, host: holder.host, manifest };
  });
}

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
    'After a restore, a local volume that has moved since the snapshot is bound to the node that has its directory.',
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
    const volumes = listedVolumes(observed).filter(
      ({ name }) => !operation.move?.volumes.some((one) => one.name === name),
    );
    if (volumes.length === 0 || (always !== true && operation.restore === undefined)) return undefined;
    const { cluster, peer } = k3sNode(host);
    // The settings of an unreachable host may refer to its facts.
    const hosts = cluster.nodes
      .map(({ name }) => name)
      .filter((name) => ifReadable(() => peer(name)) !== undefined);
    return {
      names: stable(askEach(hosts, (name) => nodeIdentity(peer(name).settings.k3sServerLocation))),
      paths: stable(askEach(hosts, existingPaths(volumes.map(({ path }) => path)))),
    } as Partial<Queries<Observed>>;
  },
  plan(observed, _args, host): Plan<Observed> {
    const answer = answeringServer(observed.nodes);
    if (answer === undefined) return unchanged('no server answers');
    const identity = identifyCluster(observed.identities);
    const misplaced =
      observed.paths === undefined
        ? []
        : misplacedVolumes(listedVolumes(observed), holdersOf(observed, answer.nodes, host));
    const earlier = (identity.shared.operation.binding?.volumes ?? [])
      .map((json) => JSON.parse(json) as VolumeManifest)
      .filter(({ metadata }) => !misplaced.some(({ volume }) => volume.name === metadata.name));
    const manifests = [...earlier, ...misplaced.map(({ manifest }) => manifest)];
    if (manifests.length === 0) return unchanged('no volume is bound to the wrong node');
    const actions: readonly Action[] = [
      // The kubelet is still ending the pods that the restored cluster does not know.
      ...misplaced.map(({ host, volume }) => ({ ...unmountedWait(host, [volume.path]), isOptional: true })),
      ...rebindActions(identity, manifests, answer.server, host.name),
    ];
    return change(
      'volumes are bound to nodes that lack their directories',
      actions as readonly [Action, ...Action[]],
      {
        does: [
          ...earlier.map((one) => `bind the volume ${one.metadata.name} to ${selectedNodeOf(one)}`),
          ...misplaced.map(
            ({ volume, host }) => `bind ${claimText(volume)} to ${host}, which has its directory`,
          ),
        ],
        imperative: true,
        after: {},
      },
    );
  },
});

/** The cluster record has the PersistentVolumes while they are created again. @param own the host of the step */
export function rebindActions(
  identity: ClusterIdentity,
  manifests: readonly VolumeManifest[],
  server: string,
  own: string,
): readonly Action[] {
  if (manifests.length === 0) return [];
  const opened = withOperation(identity, {
    binding: { format: 1, volumes: manifests.map((one) => JSON.stringify(one)) },
  });
  return [
    ...writeRecords(opened, own).actions,
    bindingWait(bind, manifests, { server, about: own }),
    ...writeRecords(withOperation(opened, { binding: undefined }), own).actions,
  ];
}

function listedVolumes({ nodes, volumes }: Observed): readonly ProvisionedVolume[] {
  return provisionedAmong(volumes.get(answeringServer(nodes)?.server ?? '') ?? []);
}

function holdersOf({ names, paths }: Observed, nodes: readonly K3sNode[], view: HostView): readonly Holder[] {
  const { cluster, peer } = k3sNode(view);
  return cluster.nodes.map((host) => {
    const identity = names?.get(host.name);
    const name = identity && observedNodeName(peer(host.name), identity);
    const node = nodes.find((one) =>
      name === undefined ? ifReadable(() => isNodeOf(viewOf(host, view.fleet), one)) : one.name === name,
    );
    return { host: host.name, node, paths: paths?.get(host.name) };
  });
}
