import { FleetError } from '../../core/errors.ts';
import { viewOf } from '../../engine/step.ts';
import { installedBinary } from '../facts/binary.ts';
import type { RollbackRecord } from '../facts/cluster-record.ts';
import { etcdClusterMinor } from '../facts/etcd-history.ts';
import { inUse, isStopped } from '../facts/in-use.ts';
import { installation } from '../facts/installation.ts';
import { nodeIdentity } from '../facts/node-identity.ts';
import { type K3sNode, k3sNodes } from '../facts/nodes.ts';
import { mergeCopies } from '../history/history.ts';
import { historyCopy, type StoredEntry } from '../history/history-file.ts';
import { answeringServer, isNodeOf } from '../node/cluster-nodes.ts';
import { observedNodeName } from '../node-view/node.ts';
import { k3sSetting } from '../node-view/written-settings.ts';
import { admit } from '../operation/admit.ts';
import type { OperationContext } from '../operation/context.ts';
import { type LoadedCluster, nodeViewOf, refuseLimit } from '../operation/loaded-cluster.ts';
import { queryHosts } from '../operation/query-hosts.ts';
import { type ClusterIdentity, hostsThatAre } from '../planner/cluster-identity.ts';
import { agentsUnreachable } from '../restore/error-codes.ts';
import { presentServers, withoutHosts } from '../restore/participants.ts';
import type { K3sVersion } from '../rules/version.ts';
import { noClusterYet } from '../snapshots/error-codes.ts';
import { hasExternalDatastore, queryServers, type ServerState } from '../snapshots/server-states.ts';
import { nodesOutsideInventory } from './error-codes.ts';

/** A host that has k3s, and takes part in a rollback. */
export interface ObservedNode {
  readonly host: string;
  /** The name of its Node. */
  readonly name: string;
  /** Of its binary; `undefined` if that does not run. */
  readonly version: K3sVersion | undefined;
  readonly isStopped: boolean;
  /** Its containers are not those of k3s' containerd, so a rollback does not end them. */
  readonly hasOwnRuntime: boolean;
}

export interface ObservedCluster {
  readonly servers: readonly (ServerState & { readonly etcdMinor: number | undefined })[];
  readonly identity: ClusterIdentity;
  readonly nodes: readonly ObservedNode[];
  /** Hosts without k3s. */
  readonly skippedHosts: readonly string[];
  /** Nodes of no host in the inventory. Empty if the API is down. */
  readonly unmanaged: readonly K3sNode[];
  readonly isExternal: boolean;
  readonly record: RollbackRecord | undefined;
  readonly history: readonly StoredEntry[];
}

/** Needs no API. @throws FleetError for an unreachable host that is not in `gone` */
export async function observeCluster(
  loaded: LoadedCluster,
  gone: readonly string[],
  context: OperationContext,
): Promise<ObservedCluster> {
  refuseLimit(loaded, { operation: 'restore' });
  const states = presentServers(loaded, await queryServers(loaded, context), gone);
  admit('rollback', states.identity);
  const hosts = await queryHosts(loaded, context, withoutHosts(loaded, gone).cluster().nodes, (host) => {
    const { role, settings } = nodeViewOf(loaded, host);
    const isServer = role === 'server';
    return {
      installed: installation(role, settings.systemdDir),
      binary: installedBinary,
      service: inUse(role, settings.systemdDir),
      identity: nodeIdentity(settings.k3sServerLocation),
      nodes: isServer ? k3sNodes : undefined,
      history: isServer ? historyCopy : undefined,
      etcdMinor: isServer ? etcdClusterMinor(settings.k3sServerLocation) : undefined,
    };
  });
  const namesOf = (some: typeof hosts): string[] => some.map(({ host }) => host.name);
  const unreachable = hosts.filter(({ result }) => result.failed !== undefined);
  const reason = unreachable[0]?.result.failed?.message;
  if (reason !== undefined) throw new FleetError(agentsUnreachable({ agents: namesOf(unreachable), reason }));
  const inOtherRole = namesOf(hosts.filter(({ facts }) => facts.installed?.otherRole));
  if (inOtherRole.length > 0) throw new FleetError(nodesOutsideInventory({ nodes: inOtherRole }));

  const withK3s = hosts.filter(({ facts }) => facts.service?.state !== 'absent');
  const servers = withK3s.flatMap(({ host, facts: { etcdMinor } }) =>
    states.servers.filter((state) => state.host.name === host.name).map((state) => ({ ...state, etcdMinor })),
  );
  if (servers.length === 0) throw new FleetError(noClusterYet());
  const nodes = withK3s.map(({ host, facts: { identity, binary, service } }): ObservedNode => {
    const node = nodeViewOf(loaded, host);
    return {
      host: host.name,
      name: observedNodeName(node, identity),
      version: binary?.version,
      isStopped: service !== undefined && isStopped(service),
      hasOwnRuntime:
        k3sSetting(node, 'docker') === 'true' || k3sSetting(node, 'container-runtime-endpoint') !== undefined,
    };
  });
  const stale = hostsThatAre(states.identity, 'stale');
  const ofCluster = hosts.filter(({ host }) => !stale.includes(host.name));
  const registered =
    answeringServer(new Map(ofCluster.map(({ host, facts }) => [host.name, facts.nodes])))?.nodes ?? [];
  const views = loaded.cluster().nodes.map((host) => viewOf(host, loaded.fleet));
  return {
    servers,
    identity: states.identity,
    nodes,
    skippedHosts: namesOf(hosts.filter((one) => !withK3s.includes(one))),
    unmanaged: registered.filter(
      (one) => !nodes.some(({ name }) => name === one.name) && !views.some((view) => isNodeOf(view, one)),
    ),
    isExternal: hasExternalDatastore(states),
    record: states.identity.shared.operation.rollback,
    history: mergeCopies(new Map(hosts.map(({ host, facts }) => [host.name, facts.history]))),
  };
}
