import { agentWaves, pendingAgents } from './agent-waves.ts';
import type {
  ClusterPlan,
  ClusterWave,
  ClusterWaves,
  DesiredCluster,
  ObservedCluster,
  Policy,
  RefusedCluster,
} from './cluster-plan.ts';
import {
  type ClusterView,
  hasJoined,
  hostsOf,
  isHealthy,
  type NodeView,
  repairRank,
  viewOf,
} from './cluster-view.ts';
import {
  clusterWithoutServer,
  hostsShareNodeName,
  hostsUnavailable,
  serverFailed,
  serversUnreachable,
} from './error-codes.ts';
import { whyNotAuthorities } from './expired-certificates.ts';
import { whyNotOneCluster } from './identity.ts';
import { inPlaceWaves } from './in-place-waves.ts';
import { isRefused, refused } from './refusal.ts';
import { withMaintenanceHold, withPauses } from './rollout-time.ts';
import { noApi } from './server-refusals.ts';
import { type ServerWaves, serverWaves } from './server-waves.ts';
import { whyNotVersions } from './skew.ts';
import { noDisruption } from './wave-builder.ts';

/**
 * Plans the waves in which the nodes of a cluster change: no quorum is lost, no second cluster is created, and no agent is newer
 * than a server. If there is no safe order, it refuses. A pure function that is called again after each wave, so only the first
 * wave is ever carried out.
 * @throws FleetError K3S_VERSION_FORM or BATCH_SIZE for an invalid version or batch size
 */
export function planCluster(desired: DesiredCluster, observed: ObservedCluster, policy: Policy): ClusterPlan {
  const view = viewOf(desired, observed, policy);
  const withoutUnreachable = (): ClusterPlan =>
    planCluster(desired, observed, { ...policy, tolerateDown: true });
  const waves =
    policy.inPlace === true
      ? (whyNotServersReached(view) ?? inPlaceWaves(view))
      : (whyNotInventory(view) ??
        whyNotReached(view, withoutUnreachable) ??
        whyNotContinue(view) ??
        whyNotOneCluster(view) ??
        whyNotAuthorities(view) ??
        whyNotVersions(view) ??
        convergingWaves(view));
  if (isRefused(waves)) return waves;
  return {
    verdict: 'waves',
    waves: withMaintenanceHold(view, withPauses(view, [...waves, ...liveWave(view, workedOnIn(waves))])),
    leftOut: leftOut(view),
    strangers: view.strangers.map(({ name }) => name),
  };
}

/** The waves that converge every node to the inventory. */
function convergingWaves(view: ClusterView): readonly ClusterWave[] | RefusedCluster {
  const servers = serverWaves(view);
  if (isRefused(servers)) return servers;
  const agents = servers.isPartial ? [] : agentWavesAfter(view, servers);
  if (isRefused(agents)) return agents;
  const restarting =
    view.policy.joinsTogether === true
      ? withJoinsMerged(servers.waves, agents)
      : [...servers.waves, ...agents];
  const waves = [...checkWave(view, workedOnIn(restarting)), ...inRepairOrder(view, restarting)];
  return [...uncordonWave(view, workedOnIn(waves)), ...waves];
}

/** Agents may go before servers if nodes only restart, because then no wave needs an earlier one. */
function inRepairOrder(view: ClusterView, waves: readonly ClusterWave[]): readonly ClusterWave[] {
  const rank = ({ hosts: [host = ''] }: ClusterWave): number => repairRank(view, host);
  const isFree =
    waves.every(({ kind }) => kind === 'restart') &&
    view.servers.every((one) => isHealthy(view, one)) &&
    !view.agents.some(({ observed }) => observed?.followsServers);
  return isFree ? waves.toSorted((a, b) => rank(a) - rank(b)) : waves;
}

/** Hosts with a wave are checked in it. The check needs the API. */
function checkWave(view: ClusterView, busy: ReadonlySet<string>): readonly ClusterWave[] {
  const hosts = hostsOf(
    all(view).filter(
      ({ workable, host }) => workable && view.policy.unchecked?.includes(host) && !busy.has(host),
    ),
  );
  if (hosts.length === 0 || view.nodes === undefined) return [];
  const because = 'an earlier run has changed them, and they have not passed their check';
  return [{ kind: 'check', hosts, because, gates: [{ kind: 'ready', hosts }], ...noDisruption() }];
}

function agentWavesAfter(
  view: ClusterView,
  { waves, apis }: ServerWaves,
): readonly ClusterWave[] | RefusedCluster {
  const touched = workedOnIn(waves);
  const [first] = pendingAgents(view, touched);
  const hasApi = apis.length > 0 || view.desired.hasOutsideServers === true;
  return first === undefined || hasApi ? agentWaves(view, touched) : noApi(first);
}

/** New agents need only a running server, so they may join in the same wave as the last servers. */
function withJoinsMerged(
  servers: readonly ClusterWave[],
  agents: readonly ClusterWave[],
): readonly ClusterWave[] {
  const [last, [first, ...later]] = [servers.at(-1), agents];
  if (last?.kind !== 'join' || first?.kind !== 'join') return [...servers, ...agents];
  const both = {
    ...last,
    hosts: [...last.hosts, ...first.hosts],
    because: first.because,
    gates: [...last.gates, ...first.gates],
  };
  return [...servers.slice(0, -1), both, ...later];
}

function workedOnIn(waves: readonly ClusterWave[]): ReadonlySet<string> {
  return new Set(waves.flatMap(({ hosts }) => hosts));
}

function all(view: ClusterView): readonly NodeView[] {
  return [...view.servers, ...view.agents];
}

function whyNotInventory(view: ClusterView): RefusedCluster | undefined {
  if (view.servers.length === 0 && view.desired.hasOutsideServers !== true) {
    return refused(clusterWithoutServer());
  }
  const owners = new Map<string, string>();
  for (const { host, desired } of all(view)) {
    const other = owners.get(desired.nodeName);
    if (other !== undefined) {
      return refused(hostsShareNodeName({ host, other, node: desired.nodeName }), host);
    }
    owners.set(desired.nodeName, host);
  }
  return undefined;
}

/** @param without the plan that leaves out the hosts that cannot be reached */
function whyNotReached(view: ClusterView, without: () => ClusterPlan): RefusedCluster | undefined {
  if (view.policy.tolerateDown) return undefined;
  const unreachable = unreachableHosts(view);
  if (unreachable.length === 0) return undefined;
  const others = without();
  if (isRefused(others) && others.code === 'QUORUM_LOST') return { ...others, mayPass: undefined };
  const hosts = hostsOf(unreachable);
  // The host may also be locked by another run; its own error reports that.
  return refused(hostsUnavailable({ hosts, canBeLeftOut: !isRefused(others) }), hosts[0]);
}

/** An unreachable agent fails by itself, and counts against `max_unavailable`. */
function whyNotServersReached(view: ClusterView): RefusedCluster | undefined {
  const servers = hostsOf(unreachableHosts(view).filter(({ desired }) => desired.role === 'server'));
  if (servers.length === 0 || view.policy.tolerateDown) return undefined;
  return refused(serversUnreachable({ servers }), servers[0]);
}

function unreachableHosts(view: ClusterView): readonly NodeView[] {
  return all(view).filter(({ observed, inLimit }) => inLimit && observed === undefined);
}

/** A failed server ends the run, because the same would fail on the next one. */
function whyNotContinue(view: ClusterView): RefusedCluster | undefined {
  const failed = view.servers.find(({ host }) => view.policy.failed?.includes(host));
  return failed && refused(serverFailed({ host: failed.host }), failed.host);
}

/** Removes the cordons that an interrupted run left. Hosts with a wave are uncordoned at its end. */
function uncordonWave(view: ClusterView, busy: ReadonlySet<string>): readonly ClusterWave[] {
  const cordoned = all(view).filter(
    ({ node, workable, host }) =>
      workable && node?.cordonedByFleet === true && node.unschedulable && !busy.has(host),
  );
  if (cordoned.length === 0) return [];
  return [
    {
      kind: 'uncordon',
      hosts: hostsOf(cordoned),
      because: 'an earlier run cordoned them and was interrupted',
      gates: [{ kind: 'api', servers: hostsOf(view.servers).filter((host) => view.readyApis.has(host)) }],
      ...noDisruption('they accept new pods again'),
    },
  ];
}

/** Changes without a restart come last, because they need a working API. */
function liveWave(view: ClusterView, busy: ReadonlySet<string>): readonly ClusterWave[] {
  const live = all(view).filter(
    (one) => one.workable && one.observed?.pending === 'live' && !busy.has(one.host) && isJoined(view, one),
  );
  if (live.length === 0) return [];
  const ready = live.filter(({ node }) => node?.ready === true);
  return [
    {
      kind: 'live',
      hosts: hostsOf(live),
      because: 'the changes need no restart',
      gates: ready.length === 0 ? [] : [{ kind: 'ready', hosts: hostsOf(ready) }],
      ...noDisruption(),
    },
  ];
}

function isJoined(view: ClusterView, one: NodeView): boolean {
  return one.desired.role === 'agent' || hasJoined(view, one);
}

function leftOut(view: ClusterView): ClusterWaves['leftOut'] {
  const failed = all(view).filter(({ host }) => view.policy.failed?.includes(host));
  return [
    ...unreachableHosts(view).map(({ host }) => ({ host, because: 'it is unreachable' })),
    ...failed.map(({ host }) => ({ host, because: 'work on it failed earlier in this run' })),
  ];
}
