import type { DeclaredProblem } from '../../core/declare-error.ts';
import { FleetError } from '../../core/errors.ts';
import { isLocked } from '../../engine/locks/lock-errors.ts';
import type { Play } from '../../engine/play.ts';
import { stepsOf } from '../../engine/tasks/entries.ts';
import type { Rollout, RolloutInput, RolloutRun, RolloutWave, Stop } from '../../engine/waves.ts';
import { rolledBack } from '../node/error-codes.ts';
import type { Policy } from '../planner/cluster-plan.ts';
import { type ClusterView, hasBegun, hostsOf } from '../planner/cluster-view.ts';
import { type ReplicaHosts, splitBatch } from '../planner/split-batch.ts';
import { repairOrder } from '../workloads/changed-nodes.ts';
import type { Disruption } from '../workloads/disruption.ts';
import { nodeCheckFailed, workloadsUnchecked } from '../workloads/error-codes.ts';
import { forecastOf, nodesServing } from '../workloads/forecast.ts';
import { changedNodes, isOnlyReverted, whyNotChange } from '../workloads/gate-state.ts';
import { canTake } from '../workloads/placement.ts';
import { surgingPod } from '../workloads/surging-pod.ts';
import type { WorkloadGate } from '../workloads/workload-gate.ts';
import { availablePods, type Workload, type WorkloadState } from '../workloads/workload-state.ts';
import { changesIn, disruptionsIn, downNodes, stopsK3s } from './disruptions.ts';
import { checksNode, converges } from './pending-work.ts';

/** The planner's waves, and the way to plan them again. */
interface Planned {
  readonly rollout: Rollout;
  readonly view: ClusterView;
  readonly replan: (changes: Partial<Policy>) => Rollout | Stop;
}

function hasFailedCheck(error: FleetError): boolean {
  // It is the cause of the error of a rollback that has failed too.
  const problems = [rolledBack.detailsOf(error)?.failure ?? error, error.cause ?? {}];
  return problems.some((problem) => nodeCheckFailed.detailsOf(problem) !== undefined);
}

/** Whether the failure of a host shows that the change does harm, so that no other host may get it. */
export function stopsRollout(error: FleetError | undefined): boolean {
  return error !== undefined && (error.code === 'WORKLOAD_UNAVAILABLE' || hasFailedCheck(error));
}

/** Records the checks of a wave in which a host has failed, before the run stops. */
export function noteFailures(gate: WorkloadGate, { failed }: RolloutInput, run: RolloutRun): Promise<void> {
  return gate.noteChecks((host) => {
    const error = failed.includes(host) ? run.failureOf(host) : undefined;
    return error && (hasFailedCheck(error) ? 'failed' : 'aborted');
  });
}

/** Puts the planner's waves behind the workload gate. Workloads are listed only for a disruptive wave, or an open baseline. */
export async function gatedWaves(
  { rollout, view, replan }: Planned,
  gate: WorkloadGate,
  input: Pick<RolloutInput, 'play' | 'previews'>,
  run: RolloutRun,
): Promise<Rollout> {
  if (rollout.waves.length === 0 && !gate.isOpen) return rollout;
  const changesOf = changesIn(view, input);
  const disruptionsOf = disruptionsIn(view, changesOf);
  const all = rollout.waves.flatMap(disruptionsOf);
  if (view.servers.length === 0) {
    if (all.length > 0) gate.proceedUnchecked(workloadsUnchecked({ lacks: 'server' }));
    return rollout;
  }
  const mayWrite = gate.isOpen || (all.length > 0 && rollout.waves[0]?.held === undefined);
  try {
    // The waves are planned again, on what the other run has left.
    if (mayWrite && (await gate.lock())) return { ...rollout, blocked: { wait: async () => {} } };
  } catch (error) {
    // No task can change anything now, and the first one reports that for its host.
    if (isLocked(error) && all.length > 0) return rollout;
    throw error;
  }
  const up = new Set(all.map(({ host }) => host));
  const refusalOf = (one: Disruption): DeclaredProblem | undefined =>
    whyNotChange(gate.state, one, up.has(one.host));
  /** Only the first wave, because it may end the refusal of the others. */
  const withRefusal = ([first, ...later]: readonly RolloutWave[]): readonly RolloutWave[] => {
    if (first === undefined) return [];
    const [refusal] = changesOf(first).flatMap((one) => refusalOf(one) ?? []);
    return [refusal === undefined ? first : { ...first, held: new FleetError(refusal) }, ...later];
  };
  if (view.nodes === undefined)
    return withoutApi({ ...rollout, waves: withRefusal(rollout.waves) }, view, gate, run);
  gate.noteDown(
    downNodes(view, new Set([...hostsOf(view.servers), ...input.play.hosts.map(({ name }) => name)])),
  );
  if (all.length === 0 && !gate.isOpen) return rollout;

  const state = await gate.observe();
  const isChecking = stepsOf(input.play).some(checksNode);
  const order = {
    unchecked: isChecking ? await uncheckedHosts(gate, view, input.previews, run) : [],
    repairOrder: converges(input.play) ? repairOrder(gate.state.inherited?.nodes ?? []) : [],
  };
  const replicaHosts = state === undefined ? [] : replicaHostsOf(state, all);
  const upgradesServer = all.some(({ host, upgrade }) => upgrade && hostsOf(view.servers).includes(host));
  const forecast = state && forecastOf(state, all, upgradesServer);
  for (const warning of forecast?.warnings ?? []) run.warn(warning, warning.message);
  if (state !== undefined)
    await gate.warnOfRefusals(
      state,
      all.flatMap(({ node, drains }) => (drains === 'no' ? [] : node)),
    );
  const held = withFollowers(
    view,
    rollout.waves
      .flatMap(changesOf)
      .filter((one) => (up.has(one.host) && gate.holdsBack(one)) || refusalOf(one) !== undefined)
      .map(({ host }) => host),
  );
  const isHeld = ({ hosts }: RolloutWave): boolean => hosts.some((host) => held.includes(host));
  const gated = (wave: RolloutWave): RolloutWave =>
    withGate(wave, disruptionsOf(wave), { gate, all, isChecking });
  const wavesWith = (changes: Partial<Policy>): readonly RolloutWave[] | undefined => {
    const other = replan({ ...order, ...changes });
    return other.verdict === 'waves' && other.waves.length > 0 ? other.waves : undefined;
  };
  if (run.isPlan) {
    // The waves stay whole, because saved plans compare them.
    const waves = withRefusal(wavesWith({}) ?? rollout.waves).map((wave) => ({
      ...gated(wave),
      parts: splitBatch(wave.hosts, replicaHosts),
    }));
    return { ...rollout, waves, forecast };
  }

  const usual = wavesWith({ replicaHosts }) ?? rollout.waves;
  const notHeld = usual.slice(0, 1).some(isHeld)
    ? wavesWith({ replicaHosts, done: [...(view.policy.done ?? []), ...held] })
    : undefined;
  const waves = notHeld === undefined ? usual : [...notHeld, ...usual.filter(isHeld)];
  const result = { ...rollout, waves: withRefusal(waves).map(gated), forecast };
  const next = waves.slice(0, 1).flatMap(disruptionsOf);
  if (next.length === 0) return result;
  // The waves are planned again, because the workloads decide how batches are split.
  if (state === undefined) return { ...result, blocked: { wait: () => gate.awaitListing(next[0]?.host) } };
  if (gate.admits(next, state)) return result;
  // The later plays need every node installed in its role.
  const mayPostpone =
    waves.slice(0, 1).some(isHeld) && !waves.some(({ kind }) => kind === 'join' || kind === 'convert');
  return {
    ...result,
    blocked: {
      wait: () => gate.awaitTurn(next),
      after: mayPostpone ? lastCure(run.plays, input.play) : undefined,
    },
  };
}

/** An agent cannot fetch the new settings of a server that is held. */
function withFollowers({ servers, agents }: ClusterView, held: readonly string[]): readonly string[] {
  if (!servers.some(({ host }) => held.includes(host))) return held;
  return [...held, ...hostsOf(agents.filter(({ observed }) => observed?.followsServers))];
}

async function withoutApi(
  rollout: Rollout,
  view: ClusterView,
  gate: WorkloadGate,
  run: RolloutRun,
): Promise<Rollout> {
  const [first] = rollout.waves;
  if (!run.isPlan && first !== undefined && stopsK3s(view, first) && !(await gate.isApiDead()))
    return { ...rollout, blocked: { wait: () => gate.awaitListing(first.hosts[0]) } };
  if (hasBegun(view)) gate.proceedUnchecked(workloadsUnchecked({ lacks: 'api' }));
  // A wave of servers may bring the API back.
  const isOfAgents = view.agents.some(({ host }) => first?.hosts.includes(host));
  return isOfAgents && !gate.admits([], undefined)
    ? { ...rollout, blocked: { wait: () => gate.awaitTurn([]) } }
    : rollout;
}

/** Ends the checks that have passed, or that the step has found to be needless. @returns the hosts of the others */
async function uncheckedHosts(
  gate: WorkloadGate,
  view: ClusterView,
  previews: RolloutInput['previews'],
  run: RolloutRun,
): Promise<readonly string[]> {
  const steady = new Set(
    hostsOf(
      [...view.servers, ...view.agents].filter(
        ({ observed }) => observed !== undefined && observed.pending !== 'restart',
      ),
    ),
  );
  await gate.noteChecks((name) => {
    if (view.policy.done?.includes(name))
      return steady.has(name) && run.failureOf(name) === undefined ? 'passed' : undefined;
    const preview = previews.find(({ host, error }) => host.name === name && error === undefined);
    return steady.has(name) && preview?.intents.some(({ step }) => checksNode(step)) === false
      ? 'needless'
      : undefined;
  });
  return changedNodes(gate.state).flatMap(({ host, check }) => (check === undefined ? [] : host));
}

function withGate(
  wave: RolloutWave,
  disruptions: readonly Disruption[],
  {
    gate,
    all,
    isChecking,
  }: { readonly gate: WorkloadGate; readonly all: readonly Disruption[]; readonly isChecking: boolean },
): RolloutWave {
  if (disruptions.length === 0) return wave.kind === 'check' ? { ...wave, startsTestPod: true } : wave;
  const at = wave.pause === undefined ? wave.awaits.length : -1;
  const startsTestPod =
    disruptions.some((one) => one.check !== undefined && !isOnlyReverted(gate.state, one)) || undefined;
  return {
    ...wave,
    startsTestPod,
    awaits: wave.awaits.toSpliced(
      at,
      0,
      ...(startsTestPod ? ['a test pod and no new pressure'] : []),
      ...(gate.state.cutsPodTraffic ? [] : ['workloads as available as before']),
    ),
    begin: () => gate.begin(disruptions, all),
    settle: async () => {
      // Before the wait or a pause can end the run.
      if (isChecking) await gate.noteChecks((host) => (wave.hosts.includes(host) ? 'passed' : undefined));
      await gate.settle(disruptions);
    },
  };
}

/** Without the workloads that have a pod on a node which stays as it is. A last replica needs one of the nodes that can take it. */
function replicaHostsOf(state: WorkloadState, disruptions: readonly Disruption[]): ReplicaHosts {
  const hosts = new Map(disruptions.map(({ node, host }) => [node, host]));
  const drained = new Set(disruptions.flatMap(({ node, drains }) => (drains === 'no' ? [] : node)));
  const needed = (workload: Workload): readonly string[] => {
    const serving = nodesServing(workload);
    if (availablePods(workload).length > 1) return serving;
    const [own = ''] = serving;
    const pod = drained.has(own) ? surgingPod(workload, own, state) : undefined;
    if (pod === undefined) return [];
    return [own, ...[...state.nodes.values()].filter((node) => canTake(node, pod)).map(({ name }) => name)];
  };
  return state.workloads
    .map(needed)
    .filter((nodes) => nodes.length > 0 && nodes.every((node) => hosts.has(node)))
    .map((nodes) => nodes.flatMap((node) => hosts.get(node) ?? []));
}

function lastCure(plays: readonly Play[], rolling: Play): Play | undefined {
  return plays
    .slice(plays.indexOf(rolling) + 1)
    .findLast((play) => stepsOf(play).some(({ k3s }) => k3s?.rollout?.mayRestoreWorkloads));
}
