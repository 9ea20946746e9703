import { problemOf } from '../../engine/step.ts';
import {
  type Membership,
  membershipOf,
  type ObservedServer,
  whySeveralClusters,
} from '../rules/membership.ts';
import type { RefusedCluster } from './cluster-plan.ts';
import {
  type ClusterView,
  hasBegun,
  hasJoined,
  hostsOf,
  type NodeView,
  needsDemotion,
} from './cluster-view.ts';
import {
  bootstrapWithUnreachableHosts,
  clusterElsewhere,
  datastoreAdded,
  datastoreRemoved,
  etcdDisabledEverywhere,
  etcdDisabledOnMember,
  lastServerDemoted,
} from './error-codes.ts';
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
  return whyNotSameCluster(view) ?? whyDataWouldBeLost(view) ?? whyNotBootstrap(view) ?? whyNotMember(view);
}

function whyNotSameCluster(view: ClusterView): RefusedCluster | undefined {
  const candidates = [...view.servers, ...view.agents.filter(needsDemotion)];
  const several = whySeveralClusters(new Map(candidates.map(({ host, observed }) => [host, observed])));
  return several && refused(problemOf(several));
}

function whyDataWouldBeLost(view: ClusterView): RefusedCluster | undefined {
  const { datastore } = view.desired;
  const having = (...kinds: string[]) =>
    view.servers.filter(({ observed }) => observed && kinds.includes(observed.data));
  const embedded = having('sqlite', 'etcd');
  if (datastore === 'external' && embedded.length > 0) {
    return refused(datastoreAdded({ setting: 'datastore-endpoint', servers: hostsOf(embedded) }));
  }
  const elsewhere = having('external').filter(({ desired }) => desired.holdsEtcd);
  if (
    datastore !== 'external' &&
    elsewhere.length > 0 &&
    embedded.length === 0 &&
    !anyUnreachable(view.servers)
  ) {
    return refused(datastoreRemoved({ setting: 'datastore-endpoint', servers: hostsOf(elsewhere) }));
  }
  if (datastore === 'etcd' && !view.desired.servers.some(({ holdsEtcd }) => holdsEtcd)) {
    return refused(etcdDisabledEverywhere());
  }
  const dropped = view.servers.find(
    ({ observed, desired }) =>
      observed?.data === 'etcd' && observed.pending === 'restart' && !desired.holdsEtcd,
  );
  return dropped && refused(etcdDisabledOnMember({ host: dropped.host }), dropped.host);
}

function anyUnreachable(nodes: readonly NodeView[]): boolean {
  return nodes.some(({ observed }) => observed === undefined);
}

/** The last server cannot become an agent, and no cluster is bootstrapped while an unreachable host may have one. */
function whyNotBootstrap(view: ClusterView): RefusedCluster | undefined {
  const demoted = view.agents.filter(needsDemotion);
  if (demoted.length > 0 && (!hasBegun(view) || view.servers.length === 0)) {
    return refused(lastServerDemoted({ hosts: hostsOf(demoted) }));
  }
  if (hasBegun(view)) return undefined;
  if (view.nodes !== undefined) {
    return refused(clusterElsewhere());
  }
  if (view.policy.forceBootstrap) return undefined;
  // An external database has only one cluster, but an unreachable server may run it with a different version.
  const isShared = view.desired.datastore === 'external';
  const unreachable = [...view.servers, ...view.agents.filter(({ inLimit }) => inLimit)].filter(
    ({ observed }) => observed === undefined,
  );
  if (unreachable.length === 0) return undefined;
  return refused(
    bootstrapWithUnreachableHosts({ unreachable: hostsOf(unreachable), hasExternalDatastore: isShared }),
    unreachable[0]?.host,
  );
}

/** Refuses up front if the membership step of a server would refuse later. */
function whyNotMember(view: ClusterView): RefusedCluster | undefined {
  for (const server of view.servers) {
    if (!server.workable || (server.observed?.pending === 'nothing' && hasJoined(view, server))) continue;
    const membership = membershipIn(view, server);
    if (membership.kind === 'refused') return refused(problemOf(membership), server.host);
  }
  return undefined;
}
