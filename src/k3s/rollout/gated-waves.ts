import type { Play } from '../../engine/play.ts';
import { stepsOf } from '../../engine/tasks/entries.ts';
import type { Rollout, RolloutInput, RolloutRun, RolloutWave, Stop } from '../../engine/waves.ts';
import type { Policy } from '../planner/cluster-plan.ts';
import type { ClusterView } from '../planner/cluster-view.ts';
import { type ReplicaHosts, splitBatch } from '../planner/split-batch.ts';
import type { Disruption } from '../workloads/disruption.ts';
import { workloadsUnchecked } from '../workloads/error-codes.ts';
import { blockingBudgets, interruptions, nodesServing } from '../workloads/forecast.ts';
import type { WorkloadGate } from '../workloads/workload-gate.ts';
import { availablePods, type WorkloadState } from '../workloads/workload-state.ts';
import { disruptionsIn, downNodes } from './disruptions.ts';

/** The planner's waves, and the way to plan them again. */
interface Planned {
  readonly rollout: Rollout;
  readonly view: ClusterView;
  readonly replan: (changes: Partial<Policy>) => Rollout | Stop;
}

/** Puts the planner's waves behind the workload gate. Workloads are listed only for a disruptive wave, or an open baseline. */
export async function gatedWaves(
  planned: Planned,
  gate: WorkloadGate,
  { play, previews }: RolloutInput,
  run: RolloutRun,
): Promise<Rollout> {
  const { rollout, view, replan } = planned;
  if (rollout.waves.length === 0 && !gate.isOpen) return rollout;
  const disruptionsOf = disruptionsIn(view, previews);
  const all = rollout.waves.flatMap(disruptionsOf);
  if (view.servers.length === 0) {
    if (all.length > 0) gate.proceedUnchecked(workloadsUnchecked({ lacks: 'server' }));
    return rollout;
  }
  if (view.nodes === undefined) {
    const hasCluster = view.servers.some(({ observed }) => (observed?.data ?? 'none') !== 'none');
    if (hasCluster) gate.proceedUnchecked(workloadsUnchecked({ lacks: 'api' }));
    // A wave of servers may bring the API back.
    const isOfAgents = view.agents.some(({ host }) => rollout.waves[0]?.hosts.includes(host));
    return isOfAgents && !gate.admits([], undefined)
      ? { ...rollout, blocked: { wait: () => gate.awaitTurn([]) } }
      : rollout;
  }
  gate.noteDown(
    downNodes(
      view,
      new Set([...view.servers.map(({ host }) => host), ...play.hosts.map(({ name }) => name)]),
    ),
  );
  if (all.length === 0 && gate.inherited === undefined) return rollout;

  const state = await gate.observe();
  const replicaHosts = state === undefined ? [] : replicaHostsOf(state, all);
  const interrupted = state && interruptions(state, all);
  for (const warning of state ? blockingBudgets(state, all) : []) run.warn(warning, warning.message);
  const held = all.filter((one) => gate.holdsBack(one)).map(({ host }) => host);
  const gated = (wave: RolloutWave): RolloutWave => withGate(wave, disruptionsOf(wave), gate);
  if (run.isPlan) {
    // The waves stay whole, because saved plans compare them.
    const waves = rollout.waves.map((wave) => ({
      ...gated(wave),
      parts: splitBatch(wave.hosts, replicaHosts),
    }));
    return { ...rollout, waves, interrupted };
  }

  const ifAny = (other: Rollout | Stop): Rollout | undefined =>
    other.verdict === 'waves' && other.waves.length > 0 ? other : undefined;
  const notHeld =
    held.length === 0
      ? undefined
      : ifAny(replan({ replicaHosts, done: [...(view.policy.done ?? []), ...held] }));
  const { waves } = notHeld ?? ifAny(replan({ replicaHosts })) ?? rollout;
  const result = { ...rollout, waves: waves.map(gated), interrupted };
  const next = waves.slice(0, 1).flatMap(disruptionsOf);
  if (next.length === 0 || gate.admits(next, state)) return result;
  // The later plays need every node installed in its role.
  const mayPostpone =
    held.length > 0 &&
    notHeld === undefined &&
    !waves.some(({ kind }) => kind === 'join' || kind === 'convert');
  return {
    ...result,
    blocked: { wait: () => gate.awaitTurn(next), after: mayPostpone ? lastCure(run.plays, play) : undefined },
  };
}

function withGate(wave: RolloutWave, disruptions: readonly Disruption[], gate: WorkloadGate): RolloutWave {
  if (disruptions.length === 0) return wave;
  const at = wave.pause === undefined ? wave.awaits.length : -1;
  return {
    ...wave,
    awaits: wave.awaits.toSpliced(at, 0, 'workloads as available as before'),
    begin: () => gate.begin(disruptions),
    settle: () => gate.settle(disruptions),
  };
}

/** Without the workloads that have a pod on a node which stays as it is. */
function replicaHostsOf({ workloads }: WorkloadState, disruptions: readonly Disruption[]): ReplicaHosts {
  const hosts = new Map(disruptions.map(({ node, host }) => [node, host]));
  return workloads
    .filter((workload) => availablePods(workload).length > 1)
    .map(nodesServing)
    .filter((nodes) => nodes.every((node) => hosts.has(node)))
    .map((nodes) => nodes.flatMap((node) => hosts.get(node) ?? []));
}

function lastCure(plays: readonly Play[], rolling: Play): Play | undefined {
  return plays
    .slice(plays.indexOf(rolling) + 1)
    .findLast((play) => stepsOf(play).some(({ k3s }) => k3s?.rollout?.mayRestoreWorkloads));
}
