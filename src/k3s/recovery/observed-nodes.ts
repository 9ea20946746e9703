import type { DeclaredProblem } from '../../core/declare-error.ts';
import { commaParts } from '../../core/words.ts';
import type { AnyFact } from '../../engine/fact.ts';
import { type EtcdHealth, etcdHealth } from '../facts/etcd-health.ts';
import { type EtcdMembers, etcdMembers } from '../facts/etcd-members.ts';
import { inUse, isStopped } from '../facts/in-use.ts';
import { nodeIdentity } from '../facts/node-identity.ts';
import { type K3sNode, k3sNodes } from '../facts/nodes.ts';
import { type NextToken, nextToken, oldTokens } from '../facts/old-tokens.ts';
import { serverIdentity } from '../facts/server-identity.ts';
import { addressOf } from '../inventory/server-addresses.ts';
import { isLoopback } from '../network/rules/address-kinds.ts';
import { whyNotReady } from '../node/facts/ready.ts';
import { usesCustomCni } from '../node/readiness.ts';
import { nodeNameOf, observedNodeName } from '../node-view/node.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { k3sSetting } from '../node-view/written-settings.ts';
import { type LoadedCluster, nodeViewOf } from '../operation/loaded-cluster.ts';
import type { QueryResult } from '../operation/query-hosts.ts';
import { type ClusterIdentity, hostsThatAre, identifyCluster } from '../planner/cluster-identity.ts';
import type { ServerTokens } from '../planner/outdated-token.ts';
import type { GoneMachine } from '../restore/rules/recovery-decision.ts';
import { lostCluster } from '../snapshots/lost-cluster.ts';

/** The state from which `fleet recover` and `fleet status` find the cure of a cluster. */

export interface ObservedNode {
  readonly host: string;
  readonly node: string;
  readonly isInstalled: boolean;
  readonly isStopped: boolean;
  readonly isNodeReady: boolean;
}

/** `isReady`: its API works. */
export interface ObservedServer extends ObservedNode, ServerTokens {
  readonly health: EtcdHealth | undefined;
  readonly etcd: EtcdMembers;
  readonly nextToken?: NextToken | undefined;
  /** The stamps under which its database is moved aside. */
  readonly movedAside: readonly string[];
}

export interface ObservedNodes {
  readonly identity: ClusterIdentity;
  readonly servers: readonly ObservedServer[];
  readonly agents: readonly ObservedNode[];
  /** The hosts that are unreachable, or were not queried. */
  readonly silent: readonly (GoneMachine & { readonly isServer: boolean })[];
  /** Set if every server is an empty machine, and agents have joined a cluster. */
  readonly lost?: DeclaredProblem | undefined;
  /** `undefined` if no API of the cluster works. */
  readonly nodes: readonly K3sNode[] | undefined;
}

function factsOf({ role, settings }: K3sNodeView) {
  const folder = settings.k3sServerLocation;
  return {
    ofNode: { service: inUse(role, settings.systemdDir), name: nodeIdentity(folder) },
    ofServer: {
      identity: serverIdentity(settings),
      nodes: k3sNodes,
      health: etcdHealth(folder),
      etcd: etcdMembers(folder),
      oldTokens: oldTokens(folder),
      nextToken: nextToken(folder),
    },
  };
}

export function recoveryFacts(node: K3sNodeView): readonly AnyFact<unknown>[] {
  const { ofNode, ofServer } = factsOf(node);
  return Object.values(node.role === 'server' ? { ...ofNode, ...ofServer } : ofNode);
}

/** @param results with `recoveryFacts`, by host */
export function observedNodes(
  loaded: LoadedCluster,
  results: ReadonlyMap<string, QueryResult>,
): ObservedNodes {
  const all = loaded.cluster().nodes.map((host) => {
    const node = nodeViewOf(loaded, host);
    const { ofNode, ofServer } = factsOf(node);
    const of = <Value>(fact: AnyFact<Value>): Value | undefined => results.get(host.name)?.of(fact);
    const listed = of(ofServer.nodes);
    const nodes = listed !== undefined && 'nodes' in listed ? listed.nodes : undefined;
    return { host, node, of, ofServer, nodes, service: of(ofNode.service), name: of(ofNode.name) };
  });
  const servers = all.filter(({ node }) => node.role === 'server');
  const identity = identifyCluster(
    new Map(servers.map(({ host, of, ofServer }) => [host.name, of(ofServer.identity)])),
  );
  const current = hostsThatAre(identity, 'current');
  const nodes = servers.find(({ host, nodes }) => nodes && current.includes(host.name))?.nodes;
  const common = ({ node, name, service }: (typeof all)[number]): ObservedNode => {
    const own = observedNodeName(node, name);
    return {
      host: node.host,
      node: own,
      isInstalled: service?.state !== 'absent',
      isStopped: service !== undefined && service.state !== 'absent' && isStopped(service),
      isNodeReady:
        whyNotReady(
          nodes?.find((one) => one.name === own),
          service,
          usesCustomCni(node),
        ) === undefined,
    };
  };
  // A server whose data is unknown must not be taken for one without data.
  const answers = ({ node, service, of, ofServer }: (typeof all)[number]): boolean =>
    service !== undefined && (node.role === 'agent' || of(ofServer.identity) !== undefined);
  const names = new Map(all.map(({ host, name }) => [host.name, name]));
  return {
    identity,
    nodes,
    lost: lostCluster(loaded, identity, (host) => names.get(host)),
    servers: servers.filter(answers).map((server): ObservedServer => {
      const { of, ofServer } = server;
      const data = identity.servers.find(({ host }) => host === server.host.name);
      const health = of(ofServer.health);
      return {
        ...common(server),
        isReady: server.nodes !== undefined && (health?.revision === undefined || health.hasLeader),
        health,
        etcd: of(ofServer.etcd) ?? { members: [], isLive: false, addresses: [], movedFrom: undefined },
        token: data?.token,
        oldTokens: of(ofServer.oldTokens) ?? [],
        nextToken: of(ofServer.nextToken),
        movedAside: data?.movedAside ?? [],
      };
    }),
    agents: all.filter((one) => one.node.role === 'agent' && answers(one)).map(common),
    silent: all
      .filter((one) => !answers(one))
      .map(({ host, node }) => ({
        host: host.name,
        node: nodeNameOf(node, host.name),
        addresses: [...new Set([addressOf(host), ...commaParts(k3sSetting(node, 'node-ip') ?? '')])].filter(
          (one) => !isLoopback(one),
        ),
        isServer: node.role === 'server',
      })),
  };
}
