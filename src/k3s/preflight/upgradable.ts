import { count, nameList } from '../../core/wording.ts';
import { askEach } from '../../engine/fact.ts';
import { type HostView, type Plan, refuseWith, unchanged } from '../../engine/step.ts';
import { type InstalledBinary, installedBinary } from '../facts/binary.ts';
import type { InUse } from '../facts/in-use.ts';
import type { Kept } from '../facts/kept.ts';
import { type NodeIdentity, nodeIdentity } from '../facts/node-identity.ts';
import { type K3sNode, k3sNodes } from '../facts/nodes.ts';
import { inputOf } from '../inventory/operation-inputs.ts';
import { type NodesByServer, nodeListWithVotes } from '../node/cluster-nodes.ts';
import { observedNodeName } from '../node-view/node.ts';
import { nodeStep } from '../node-view/node-step.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { askRelease, inDataFolder } from '../node-view/queries.ts';
import { type K3sVersion, parseVersion, upgradeProblem } from '../rules/version.ts';
import { clusterStateUnknown, nodesUnhealthy, servicesDown } from './error-codes.ts';
import { isUnfinished, progressFacts } from './unfinished-upgrade.ts';

/** How many nodes a message names. */
const maxListedNodes = 5;

type ByHost<Value> = ReadonlyMap<string, Value | undefined>;

interface Observed {
  readonly wanted: K3sVersion;
  readonly nodes: NodesByServer;
  readonly identities: ByHost<NodeIdentity>;
  readonly binaries: ByHost<InstalledBinary>;
  readonly kept: ByHost<Kept>;
  readonly services: ByHost<InUse>;
}

/** Requires a healthy cluster, so that problems after the upgrade can be attributed to it. */
export const k3sUpgradableStep = nodeStep<Observed>({
  name: 'k3s_upgradable',
  k3s: { report: { errorsFrom: 'version' } },
  summary:
    'Every node is Ready and every etcd member votes, except where an upgrade to k3s_version was interrupted, and k3s_version is at most one minor version ahead of the servers. Changes nothing.',
  readsOnly: true,
  look(node, host) {
    // The node steps query the same facts, so these cost no round trip.
    const hosts = [...node.servers, ...agentsInRun(node, host)];
    return {
      wanted: askRelease(node),
      nodes: askEach(node.servers, k3sNodes),
      identities: askEach(hosts, inDataFolder(node, nodeIdentity)),
      binaries: askEach(hosts, installedBinary),
      kept: askEach(hosts, (name) => progressFacts(node.peer(name)).kept),
      services: askEach(hosts, (name) => progressFacts(node.peer(name)).service),
    };
  },
  plan(observed, view, host): Plan<Observed> {
    const interrupted = interruptedHosts(observed, view);
    const result = nodeListWithVotes(host, observed.nodes);
    if (result === undefined) return planWithoutApi(observed, view, interrupted);
    const { nodes } = result;
    for (const node of nodes.filter((one) => one.controlPlane)) {
      const running = parseVersion(node.version);
      const problem = running === undefined ? undefined : upgradeProblem(running, observed.wanted);
      if (problem !== undefined) return refuseWith(problem);
    }
    const exempt = interrupted.map((name) =>
      observedNodeName(view.peer(name), observed.identities.get(name)),
    );
    const unhealthy = nodes.filter((node) => !isHealthy(node) && !exempt.includes(node.name));
    if (unhealthy.length > 0) return refuseWith(nodesUnhealthy({ nodes: unhealthy }));
    return nodes.every(isHealthy)
      ? unchanged(`${count(nodes.length, 'node')} Ready`)
      : continues(interrupted);
  },
});

/** The play has only the servers, so `fleet upgrade` names the agents that `--limit` includes. */
function agentsInRun({ cluster }: K3sNodeView, host: HostView): readonly string[] {
  return inputOf(host, 'upgrade_agents') ?? cluster.agents.map(({ name }) => name);
}

/** The hosts that may be unhealthy because an upgrade to the desired version was interrupted. */
function interruptedHosts(
  { wanted, binaries, kept, services }: Observed,
  { servers }: K3sNodeView,
): readonly string[] {
  const unfinished = [...services].flatMap(([name, service]) =>
    isUnfinished({ binary: binaries.get(name), kept: kept.get(name), service }, wanted) ? [name] : [],
  );
  // Two etcd members need each other for the quorum, and k3s restarts when it has lost that.
  const hasLostQuorum = servers.length === 2 && servers.some((name) => unfinished.includes(name));
  const restarted = hasLostQuorum ? servers.filter((name) => services.get(name)?.state === 'activating') : [];
  return [...new Set([...unfinished, ...restarted])];
}

/** Without Node objects, the services show the health of the other hosts. */
function planWithoutApi(
  { services }: Observed,
  { servers }: K3sNodeView,
  interrupted: readonly string[],
): Plan<Observed> {
  if (!servers.some((name) => interrupted.includes(name))) return refuseWith(clusterStateUnknown());
  const down = [...services].flatMap(([name, service]) => {
    const state = service?.state ?? 'unreachable';
    // An agent cannot finish its start without a server.
    const waits = state === 'activating' && !servers.includes(name);
    const isExpected = interrupted.includes(name) || waits || state === 'active' || state === 'absent';
    return isExpected ? [] : [{ host: name, state }];
  });
  return down.length === 0 ? continues(interrupted) : refuseWith(servicesDown({ services: down }));
}

function continues(hosts: readonly string[]): Plan<Observed> {
  return unchanged(`the interrupted upgrade of ${nameList(hosts, maxListedNodes)} continues`);
}

export function isHealthy({ ready, etcdVoter }: K3sNode): boolean {
  return ready && etcdVoter !== false;
}
