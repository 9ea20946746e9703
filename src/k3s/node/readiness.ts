import type { Wait } from '../../engine/action.ts';
import { askEach, type Queries } from '../../engine/fact.ts';
import type { HostView } from '../../engine/step.ts';
import { type NodeIdentity, nodeIdentity } from '../facts/node-identity.ts';
import {
  agentNode,
  apiReady,
  type K3sNode,
  type K3sNodes,
  k3sNodes,
  nodeNamed,
  unreportedNode,
} from '../facts/nodes.ts';
import { type StartState, startState } from '../facts/start.ts';
import { k3sNode, observedNodeName } from '../node-view/node.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { inDataFolder } from '../node-view/queries.ts';
import { k3sSetting } from '../node-view/written-settings.ts';
import {
  answeringServer,
  type NodesByServer,
  nodeListWithVotes,
  serverOf,
  withConfirmedVote,
} from './cluster-nodes.ts';
import { type K3sProcess, whyNotReady } from './facts/ready.ts';
import { mayBeReady } from './facts/start-probes.ts';
import { withProcess } from './facts/with-process.ts';
import { importsBeforeStart } from './import-watch.ts';
import { brief, startFailure, startProgress, withAdvice } from './start-failure.ts';
import { failsWithK3s } from './start-fault.ts';
import { rejectionIn, stoppedService, waitOnApi, waitUnlessBlocked } from './wait-obstacles.ts';

/** The nodes as each server reports them, and the state of k3s on the servers. */
export interface ObservedServers {
  readonly nodes: NodesByServer;
  readonly names: ReadonlyMap<string, NodeIdentity | undefined>;
  readonly services: ReadonlyMap<string, StartState | undefined>;
}

export function askServers(node: K3sNodeView): Queries<ObservedServers> {
  const { servers } = node;
  return {
    nodes: askEach(servers, k3sNodes),
    names: askEach(servers, inDataFolder(node, nodeIdentity)),
    services: askEach(servers, startState('server')),
  };
}

/** The nodes from a server's API. A server also counts as not ready if its k3s process contradicts its Node status. */
export function currentNodes(observed: ObservedServers, host: HostView): readonly K3sNode[] | undefined {
  const processes = new Map(
    [...observed.services].map(([server, service]) => [nodeNameOn(observed, host, server), service]),
  );
  return nodeListWithVotes(host, observed.nodes)?.nodes.map((node) => {
    const process = processes.get(node.name);
    const isReady = process === undefined || whyNotReady(node, process) === undefined;
    return isReady ? node : { ...node, ready: false };
  });
}

/** The Kubernetes name of another server. */
export function nodeNameOn({ names }: ObservedServers, host: HostView, server: string): string {
  return observedNodeName(k3sNode(host).peer(server), names.get(server));
}

/**
 * `true`, or why a node is not ready. The etcd member of a server must vote, which Ready does not include. Without
 * flannel a registered node is enough, because another network plugin may be installed later.
 * @param process k3s on the node's host; with it, the node must have reported since k3s started
 */
export function nodeIsReady(
  node: K3sNodeView,
  name: string,
  observed: K3sNodes | undefined,
  mustVote = false,
  process?: K3sProcess,
): true | string {
  if (observed === undefined) return 'no server answers';
  if ('unavailable' in observed) return `the API does not answer: ${brief(observed.unavailable)}`;
  const found = observed.nodes.find((candidate) => candidate.name === name);
  const why = whyNotReady(found, process, usesCustomCni(node));
  if (why !== undefined || found === undefined) return why ?? '';
  const isMember =
    mustVote || (observed.nodes.some((other) => other.etcdVoter !== undefined) && holdsEtcd(node));
  if (node.role === 'server' && withConfirmedVote(found).etcdVoter === false)
    return 'its etcd member does not vote yet';
  // A new node is Ready before its etcd member is reported.
  if (isMember && found.etcdVoter === undefined) return 'its etcd member is not reported yet';
  return true;
}

/** Whether a server has an etcd member if its cluster uses etcd. */
export function holdsEtcd(node: K3sNodeView): boolean {
  return node.role === 'server' && k3sSetting(node, 'disable-etcd') !== 'true';
}

export function servesApi(node: K3sNodeView): boolean {
  return node.role === 'server' && k3sSetting(node, 'disable-apiserver') !== 'true';
}

/**
 * Without flannel a node is NotReady until another network plugin is installed, possibly after this run. Agents inherit the
 * flannel backend from the servers.
 */
export function usesCustomCni(node: K3sNodeView): boolean {
  return k3sSetting(serverOf(node), 'flannel-backend') === 'none';
}

/** The server to query: a server queries itself, an agent the first server that responds. */
export function serverToAsk(node: K3sNodeView, self: string, nodes: NodesByServer): string {
  if (node.role === 'server') return self;
  return answeringServer(nodes)?.server ?? node.servers[0] ?? self;
}

/**
 * Waits until a node is ready, polling from the node itself.
 * @param mustVote whether its etcd member must be reported, even if no other one is
 */
export function nodeWait(node: K3sNodeView, name: string, mustVote = false): Wait {
  const { role, settings } = node;
  return waitUnlessBlocked({
    what: `${name} to be Ready${role === 'server' ? ' and, with etcd, a voter' : ''}`,
    fact: withProcess(role, role === 'server' ? k3sNodes : agentNode(settings.k3sServerLocation)),
    holds: ({ value, process }) =>
      process.ending === undefined
        ? nodeIsReady(node, name, value, mustVote, process)
        : startProgress(process),
    obstacle: ({ value, process }) =>
      process.state === 'active' ? rejectionIn(value) : stoppedService(process),
    glance: mayBeReady(role),
    delay: importsBeforeStart(node),
    tells: role === 'server' ? { fact: k3sNodes, from: ({ value }) => value } : undefined,
    deadlineMs: settings.nodeReadyTimeoutS * 1000,
    // k3s may be in a crash loop.
    ...failsWithK3s<{ readonly process: StartState }>(role, 'ready', (now, first) =>
      withAdvice(startFailure(now.process, first.process), node, name),
    ),
  });
}

export function apiWait(node: K3sNodeView): Wait {
  return waitUnlessBlocked({
    what: `the API of ${node.host} to be ready`,
    fact: apiReady,
    holds: (ready) => ready,
    obstacle: (ready) => rejectionIn({ unavailable: ready }),
    deadlineMs: node.settings.nodeReadyTimeoutS * 1000,
    delay: importsBeforeStart(node),
  });
}

/** Waits until the Node of a server has the `EtcdIsVoter` condition, so that other clients see the member too. */
export function reportWait(node: K3sNodeView, name: string): Wait {
  return waitOnApi({
    what: `the leader of etcd to report the member of ${name}`,
    fact: k3sNodes,
    holds: (result) => {
      if ('unavailable' in result) return `the API does not answer: ${brief(result.unavailable)}`;
      const found = nodeNamed(result, name);
      return (
        (found?.etcdVoter !== undefined && found.memberUnreported !== true) ||
        'the etcd leader reports members every 15 s'
      );
    },
    deadlineMs: node.settings.nodeReadyTimeoutS * 1000,
    delay: importsBeforeStart(node),
  });
}

/** The predicted node lists once this node is ready, for later steps in check mode. */
export function withReadyNode(node: K3sNodeView, name: string, nodes: NodesByServer): NodesByServer {
  return new Map(
    [...nodes].map(([server, observed]): [string, K3sNodes | undefined] => {
      const known = observed !== undefined && 'nodes' in observed ? observed.nodes : [];
      const before = known.find((other) => other.name === name);
      const others = known.filter((other) => other.name !== name);
      const isMember = holdsEtcd(node) && [before, ...others].some((other) => other?.etcdVoter !== undefined);
      const ready: K3sNode = {
        ...unreportedNode(name),
        controlPlane: node.role === 'server',
        ...withoutReport(before),
        ready: true,
        etcdVoter: isMember ? true : before?.etcdVoter,
      };
      return [server, { nodes: [...others, ready] }];
    }),
  );
}

/** The last report of a node that is expected to become ready is outdated. */
function withoutReport(node: K3sNode | undefined): Partial<K3sNode> {
  const { reported: _reported, ...rest } = node ?? ({} as Partial<K3sNode>);
  return rest;
}
