import type { Action } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';
import type { ShortDiff } from '../../engine/diff.ts';
import { type ApiFact, askEach } from '../../engine/fact.ts';
import { type Impact, type ImpactCheck, impactCheck } from '../../engine/impact.ts';
import type { ApiWrite } from '../../kubernetes/api-write.ts';
import type { K3sNode } from '../facts/nodes.ts';
import { firstServerOf, type ServerAnswer } from '../node/cluster-nodes.ts';
import { importsInCluster } from '../node/import-watch.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { controlledWait } from '../workloads/controlled-wait.ts';
import {
  budgetBlocksDrain,
  drainStopped,
  workloadsUnreadable,
  workloadUnavailable,
} from '../workloads/error-codes.ts';
import { dryRunFact, evictionObstacles, podGroups } from '../workloads/evictions.ts';
import type { OpenRollout } from '../workloads/facts/rollout-record.ts';
import { withServingPods } from '../workloads/facts/serving-pods.ts';
import { type WorkloadReading, workloadsFact } from '../workloads/facts/workloads.ts';
import {
  afterMoves,
  lossesOfRemoval,
  movesOfRemoval,
  type Removal,
  warningOf,
} from '../workloads/forecast.ts';
import { titleOf, type WorkloadState, withoutSurge } from '../workloads/workload-state.ts';
import { hasLeader, type Lease, withLease } from './controller-manager.ts';
import { drainAction } from './drain-script.ts';
import { awaitReplicas, moveReplicas, notMoved } from './move-replicas.ts';
import { putBackWait } from './put-back.ts';
import { cordon, forRemoval, markDrained, ownsCordon, uncordon } from './rules/cordon.ts';
import type { Move } from './turns.ts';

/** The drain of every step: before an upgrade, a reboot, a change of role and a removal. */

interface Drain {
  /** See `markDrained`. */
  readonly purpose: string;
  /** Default: the step's host. */
  readonly server: string | undefined;
  readonly rollout?: OpenRollout | undefined;
  /** For a removal: all nodes that leave the cluster. The drain then ends when the replicas are back. */
  readonly leaving?: readonly string[];
  /** For `--gone`: only `kubectl drain` runs. */
  readonly waitsForNothing?: boolean;
}

export function drainActions(
  view: K3sNodeView,
  node: K3sNode,
  { purpose, server, rollout, leaving, waitsForNothing }: Drain,
): readonly [Action, ...Action[]] {
  const { name } = node;
  const putBack = putBackWait(name, ownsCordon(node), { server, about: view.host });
  const request = (what: string, write: ApiWrite): Action => ({
    kind: 'request',
    what,
    host: server,
    writes: [write],
    isPreparation: true,
  });
  const evictions = [
    putBack,
    drainAction(view, node, server),
    request(`mark ${name} as drained`, markDrained(name, purpose)),
  ] as const;
  const drain: readonly [Action, ...Action[]] = ownsCordon(node)
    ? [request(`cordon ${name}`, cordon(name)), ...evictions]
    : evictions;
  const { workloadGate, workloadTimeoutS } = firstServerOf(view).settings;
  if (!workloadGate || waitsForNothing) return drain;
  const ofWave = rollout?.changed.includes(view.host) === true ? rollout : undefined;
  const { drainDeleteEmptyDir } = view.settings;
  const move: Move = {
    node: name,
    workloadTimeoutS,
    drainDeleteEmptyDir,
    rollout,
    leaving,
    keepsBaseline: ofWave === undefined,
  };
  const wait = {
    host: server,
    about: view.host,
    fact: drainedWorkloads(view),
    deadlineMs: workloadTimeoutS * 1000,
    delay: importsInCluster(view),
    beforeUndo: putBack,
    undo: [uncordon(name, ownsCordon(node))],
    timedOut: (waited: string) =>
      ofWave === undefined
        ? drainStopped({ waited })
        : workloadUnavailable({
            waited,
            changed: ofWave.changed.filter((host) => host !== view.host),
            upgrade: ofWave.upgrade,
          }),
  };
  let firstLease: Lease | undefined;
  let isLed = false;
  const moved = controlledWait({
    ...wait,
    fact: withLease(withServingPods(wait.fact)),
    what: `replicas to leave ${name} one at a time`,
    isOptional: ofWave?.goesBack,
    initial: notMoved,
    decide: (state, poll) => {
      // Without a Lease in the first reading, a cluster has no leader election.
      if (!('unavailable' in poll.reading)) {
        firstLease ??= poll.reading.lease;
        isLed ||= hasLeader(firstLease, poll);
        if (!isLed) return { state, waitsFor: 'kube-controller-manager has not renewed its Lease yet' };
      }
      return moveReplicas(move, state, poll);
    },
  });
  if (leaving === undefined) return [moved, ...drain];
  const what = `the replicas from ${name} to be back`;
  return [
    moved,
    ...drain,
    controlledWait({
      ...wait,
      what,
      initial: undefined,
      decide: (_state, { reading }) => awaitReplicas(move, reading),
    }),
  ];
}

function drainedWorkloads(view: K3sNodeView): ApiFact<WorkloadReading> {
  const { workloadExempt, workloadSurge } = firstServerOf(view).settings;
  const fact = workloadsFact(workloadExempt, false);
  if (workloadSurge) return fact;
  return {
    ...fact,
    key: `${fact.key}:without-surge`,
    read: async (api, onHost) => {
      const reading = await fact.read(api, onHost);
      return 'unavailable' in reading ? reading : withoutSurge(reading);
    },
  };
}

/** Whether its kubelet works, another node can take its pods, and `drain` is not off. */
export function isDrainedBeforeDeletion(view: K3sNodeView, name: string, nodes: readonly K3sNode[]): boolean {
  return (
    view.settings.drain !== 'never' &&
    nodes.some((node) => node.name === name && node.ready) &&
    nodes.some((node) => node.name !== name && node.ready && !node.unschedulable)
  );
}

/** Empty unless `isDrainedBeforeDeletion`. */
export function drainBeforeDeletion(
  view: K3sNodeView,
  name: string,
  { server, nodes }: ServerAnswer,
  options: Omit<Drain, 'purpose' | 'server'>,
): readonly Action[] {
  const own = nodes.find((node) => node.name === name);
  if (own === undefined || !isDrainedBeforeDeletion(view, name, nodes)) return [];
  return drainActions(view, own, { ...options, purpose: forRemoval, server });
}

/** Names the evictions that the API refuses, and the workloads that a removal moves, interrupts or leaves without a node. */
export function drainImpact(
  view: K3sNodeView,
  name: string,
  server: string,
  removal?: Removal,
): readonly ImpactCheck[] {
  if (!firstServerOf(view).settings.workloadGate) return [];
  const check = impactCheck(
    { readings: askEach([server], drainedWorkloads(view)) },
    ({ readings }): Impact => {
      const reading = readings.get(server) ?? { unavailable: `${server} does not answer` };
      if ('unavailable' in reading) return { warnings: [workloadsUnreadable(reading)] };
      const state = afterMoves(reading, removal?.moves);
      const losses = removal === undefined ? [] : lossesOfRemoval(state, name, removal);
      const moved = removal === undefined ? [] : movesOfRemoval(state, name, removal);
      return {
        shortDiff: moved.map(movedItem),
        warnings: losses.flatMap(({ workload, because }) => warningOf(workload, because)),
        dangers: losses.map(({ workload, what }) => ({
          kind: 'interrupts',
          // Without the node: a pod may move to one that is removed next.
          subject: dangerSubject('workload', titleOf(workload)),
          what,
          cluster: true,
        })),
        next: removal?.drains === false ? [] : [refusedEvictions(state, name, server)],
      };
    },
  );
  return [removal === undefined ? { ...check, isMadeByRollout: true } : check];
}

function movedItem(workload: string): ShortDiff {
  const line = `${workload} is moved, with the new pod ready first`;
  return { subject: workload, before: workload, after: line, syntax: 'item' };
}

function refusedEvictions(state: WorkloadState, name: string, server: string): ImpactCheck {
  const groups = podGroups(state, [name]);
  const queries = Object.fromEntries(
    groups.map((group) => [group.key, askEach([server], dryRunFact(group))]),
  );
  return impactCheck(queries, (answers) => ({
    warnings: evictionObstacles(
      state,
      groups,
      groups.map(({ key }) => answers[key]?.get(server)),
    ).map((one) => budgetBlocksDrain(one)),
  }));
}
