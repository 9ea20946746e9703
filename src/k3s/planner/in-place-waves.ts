import { agentWaves } from './agent-waves.ts';
import type { ClusterWave, Gate, RefusedCluster } from './cluster-plan.ts';
import {
  type ClusterView,
  hostsOf,
  inRolloutOrder,
  isHealthy,
  isStopped,
  type NodeView,
} from './cluster-view.ts';
import { renewEtcdMembers } from './expired-certificates.ts';
import { restartProblem } from './may-server-stop.ts';
import { isRefused, mayPass, refused } from './refusal.ts';
import { reasonOf, restartImpact } from './server-waves.ts';
import { noDisruption, WaveBuilder } from './wave-builder.ts';

/**
 * The waves of a restart, rotation, restore or system upgrade. No node joins or changes its role or version. They must also run
 * where `fleet up` is refused, because halfway through them the servers differ in their CA or data.
 */
export function inPlaceWaves(view: ClusterView): readonly ClusterWave[] | RefusedCluster {
  const builder = new WaveBuilder(view);
  const refusal = renewEtcdMembers(view, builder) ?? restartServers(view, builder);
  if (refusal !== undefined) return refusal;
  const agents = agentWaves(view, new Set());
  if (isRefused(agents)) return agents;
  // Steps may refuse on a host without k3s, which ends the run.
  const withoutK3s = agents.filter(({ kind }) => kind === 'join');
  const waves = [
    ...builder.waves,
    ...agents.filter((wave) => !withoutK3s.includes(wave)),
    ...withoutK3s.map((wave): ClusterWave => ({ ...wave, kind: 'restart', because: 'k3s is not installed' })),
  ];
  const gate = gateForHealthy(view);
  return waves.map((wave) => ({ ...wave, gates: wave.gates.flatMap(gate) }));
}

/** Unhealthy servers come first, so that they vote again before a healthy one stops. */
function restartServers(view: ClusterView, builder: WaveBuilder): RefusedCluster | undefined {
  const pending = view.servers.filter(
    (one) =>
      one.workable &&
      !builder.has(one) &&
      (one.observed?.pending === 'restart' || (one.observed?.pending === 'live' && !isHealthy(view, one))),
  );
  const stopped = pending.filter((one) => isStopped(one) && one.observed?.data === 'etcd');
  const together = view.nodes === undefined ? stopped : [];
  if (together.length > 0)
    builder.up(
      'start',
      together,
      'an etcd member is not ready without a quorum',
      noDisruption('the API is already down'),
    );
  const rank = (one: NodeView): number =>
    one.observed?.installedRole === undefined ? 2 : Number(isHealthy(view, one));
  for (const one of inRolloutOrder(view, pending, rank)) {
    if (together.includes(one)) continue;
    // Without an API there is no quorum to lose, and a restart may be the repair.
    const stops = view.nodes !== undefined && one.observed?.pending === 'restart' && !isStopped(one);
    const reason = stops ? restartProblem(builder.members, one.desired.nodeName) : undefined;
    if (reason !== undefined) return mayPass(refused(reason, one.host));
    builder.up('restart', [one], reasonOf(one).because, restartImpact(builder, one));
  }
  return undefined;
}

/** A node must be as healthy after its wave as before. A play that repairs a node waits for that itself. */
function gateForHealthy(view: ClusterView): (gate: Gate) => readonly Gate[] {
  const servers = view.servers.filter((one) => isHealthy(view, one));
  const agents = view.agents.filter(
    ({ node, observed }) => node?.ready === true && observed?.service === 'active',
  );
  const healthy = new Set(hostsOf([...servers, ...agents]));
  const voters = new Set(hostsOf(servers.filter(({ node }) => node?.etcdVoter === true)));
  return (gate) => {
    const named = gate.kind === 'api' ? gate.servers : gate.hosts;
    const hosts = named.filter((host) => (gate.kind === 'voter' ? voters : healthy).has(host));
    if (hosts.length === 0) return [];
    return [gate.kind === 'api' ? { kind: 'api', servers: hosts } : { kind: gate.kind, hosts }];
  };
}
