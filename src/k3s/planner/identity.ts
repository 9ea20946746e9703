import { listed } from '../../core/words.ts';
import { type Membership, membershipOf, type ObservedServer, severalClusters } from '../rules/membership.ts';
import type { RefusedCluster } from './cluster-plan.ts';
import {
  type ClusterView,
  hasBegun,
  hasJoined,
  hostsOf,
  type NodeView,
  needsDemotion,
} from './cluster-view.ts';
import { refused } from './refusal.ts';

/** How a server becomes part of the cluster, decided by the same rule as in its own steps. */
export function membershipIn(view: ClusterView, server: NodeView): Membership {
  return membershipOf(
    server.host,
    new Map(view.servers.map((one) => [one.host, observedServer(one)])),
    view.desired.datastore === 'external',
    view.policy.forceBootstrap,
  );
}

function observedServer({ observed }: NodeView): ObservedServer | undefined {
  return (
    observed && { datastore: observed.data, caHash: observed.caHash, running: observed.service === 'active' }
  );
}

/** Why the hosts do not form exactly one cluster, or could become two. */
export function whyNotOneCluster(view: ClusterView): RefusedCluster | undefined {
  return whySeveralClusters(view) ?? whyDataWouldBeLost(view) ?? whyNotBootstrap(view) ?? whyNotMember(view);
}

function whySeveralClusters(view: ClusterView): RefusedCluster | undefined {
  const candidates = [...view.servers, ...view.agents.filter(needsDemotion)];
  const several = severalClusters(new Map(candidates.map(({ host, observed }) => [host, observed])));
  return several && refused('TWO_CLUSTERS', several.because, several.fix);
}

function whyDataWouldBeLost(view: ClusterView): RefusedCluster | undefined {
  const { datastore } = view.desired;
  const having = (...kinds: string[]) =>
    view.servers.filter(({ observed }) => observed && kinds.includes(observed.data));
  const embedded = having('sqlite', 'etcd');
  if (datastore === 'external' && embedded.length > 0) {
    return refused(
      'DATASTORE_CHANGED',
      `${listed(hostsOf(embedded))} keep the cluster's data, but the inventory sets an external datastore: k3s does not migrate the data`,
      'Remove the datastore endpoint. Changing the datastore type needs a new cluster.',
    );
  }
  const elsewhere = having('external').filter(({ desired }) => desired.holdsEtcd);
  if (
    datastore !== 'external' &&
    elsewhere.length > 0 &&
    embedded.length === 0 &&
    !anyUnreachable(view.servers)
  ) {
    return refused(
      'DATASTORE_CHANGED',
      `the data of ${listed(hostsOf(elsewhere))} is in an external datastore, but the inventory no longer sets one`,
      "Set the datastore endpoint again, or restore a snapshot (fleet snapshot restore) if etcd's files were lost.",
    );
  }
  if (datastore === 'etcd' && !view.desired.servers.some(({ holdsEtcd }) => holdsEtcd)) {
    return refused(
      'NO_ETCD_SERVER',
      'every server of the inventory has disable-etcd',
      'Remove disable-etcd from at least one server.',
    );
  }
  const dropped = view.servers.find(
    ({ observed, desired }) =>
      observed?.data === 'etcd' && observed.pending === 'restart' && !desired.holdsEtcd,
  );
  return (
    dropped &&
    refused(
      'ETCD_DROPPED',
      `${dropped.host} is an etcd member, and disable-etcd would leave a dead member in the cluster`,
      `Run fleet remove ${dropped.host}, then let it rejoin without etcd.`,
      dropped.host,
    )
  );
}

function anyUnreachable(nodes: readonly NodeView[]): boolean {
  return nodes.some(({ observed }) => observed === undefined);
}

/** The last server cannot become an agent, and no cluster is bootstrapped while an unreachable host may have one. */
function whyNotBootstrap(view: ClusterView): RefusedCluster | undefined {
  const demoted = view.agents.filter(needsDemotion);
  if (demoted.length > 0 && (!hasBegun(view) || view.servers.length === 0)) {
    return refused(
      'LAST_SERVER',
      `the cluster's data is on ${listed(hostsOf(demoted))}, which the inventory lists under agents, and no other reachable server has joined`,
      'Keep them as servers, run fleet up so that the new servers join, then change them to agents.',
    );
  }
  if (hasBegun(view)) return undefined;
  if (view.nodes !== undefined) {
    return refused(
      'CLUSTER_ELSEWHERE',
      "an API server responds, but no reachable server in the inventory has the cluster's data",
      'Put the server that runs this cluster into the inventory, or bring it back.',
    );
  }
  if (view.policy.forceBootstrap) return undefined;
  // An external database has only one cluster, but an unreachable server may run it with a different version.
  const isShared = view.desired.datastore === 'external';
  const unreachable = [...view.servers, ...view.agents.filter(({ inLimit }) => inLimit)].filter(
    ({ observed }) => observed === undefined,
  );
  if (unreachable.length === 0) return isShared ? undefined : whyAgentsWouldBeLost(view);
  return refused(
    'CLUSTER_MAY_BE_AWAY',
    isShared
      ? `no reachable host has a cluster, but ${listed(hostsOf(unreachable))} may run one on this database, with a different k3s version`
      : `no reachable host has a cluster, but ${listed(hostsOf(unreachable))} may have one: bootstrapping could create a second cluster`,
    'Bring them back, or remove them from the inventory. If none of them was ever a server of this cluster, use --force-bootstrap.',
    unreachable[0]?.host,
  );
}

/** A new cluster has another CA, so the agents could not join it, and nothing that runs on them would be in it. */
function whyAgentsWouldBeLost({ joinedAgents, servers }: ClusterView): RefusedCluster | undefined {
  if (joinedAgents.length === 0) return undefined;
  return refused(
    'CLUSTER_DATA_LOST',
    `${listed(joinedAgents)} ${joinedAgents.length === 1 ? 'is an agent' : 'are agents'} of a cluster whose data no server has (${listed(hostsOf(servers))}): this would create a second, empty cluster`,
    "Restore the cluster from a snapshot: fleet snapshot restore FILE. To discard it, including the agents' local volumes: fleet reset, then fleet up.",
    servers[0]?.host,
  );
}

/** Refuses up front if the membership step of a server would refuse later. */
function whyNotMember(view: ClusterView): RefusedCluster | undefined {
  for (const server of view.servers) {
    if (!server.workable || (server.observed?.pending === 'nothing' && hasJoined(view, server))) continue;
    const membership = membershipIn(view, server);
    if (membership.kind === 'refused')
      return refused(membership.code, membership.because, membership.fix, server.host);
  }
  return undefined;
}
