import type { Action } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { askEach } from '../../engine/fact.ts';
import { type Impact, type ImpactCheck, impactCheck } from '../../engine/impact.ts';
import type { K3sNode } from '../facts/nodes.ts';
import { firstServerOf, type ServerAnswer } from '../node/cluster-nodes.ts';
import { drainAction, forRemoval, ownsCordon, uncordonScript } from '../node/drain-script.ts';
import type { K3sNodeView } from '../node/node.ts';
import { controlledWait } from './controlled-wait.ts';
import { budgetBlocksDrain, drainStopped, workloadsUnreadable, workloadUnavailable } from './error-codes.ts';
import { dryRunFact, evictionObstacles, podGroups } from './evictions.ts';
import type { OpenRollout } from './facts/rollout-record.ts';
import { workloadsFact } from './facts/workloads.ts';
import { lossesOfRemoval, type Removal } from './forecast.ts';
import { awaitReplicas, type Move, moveReplicas, notMoved } from './move-replicas.ts';
import { titleOf, type WorkloadState } from './workload-state.ts';

/** The drain of every step: before an upgrade, a reboot, a change of role and a removal. */

interface Drain {
  /** See `drainScript`. */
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
  const drain = drainAction(view, node, purpose, server);
  const { workloadGate, workloadExempt, workloadTimeoutS } = firstServerOf(view).settings;
  if (!workloadGate || waitsForNothing) return [drain];
  const ofWave = rollout?.changed.includes(view.host) === true ? rollout : undefined;
  const { drainDeleteEmptyDir } = view.settings;
  const move: Move = {
    node: node.name,
    workloadTimeoutS,
    drainDeleteEmptyDir,
    rollout,
    leaving,
    keepsBaseline: ofWave === undefined,
  };
  const wait = {
    host: server,
    about: view.host,
    fact: workloadsFact(workloadExempt, false),
    deadlineMs: workloadTimeoutS * 1000,
    undo: ownsCordon(node) ? uncordonScript(node.name, true) : undefined,
    timedOut: (waited: string) =>
      ofWave === undefined
        ? drainStopped({ waited })
        : workloadUnavailable({
            waited,
            changed: ofWave.changed.filter((host) => host !== view.host),
            upgrade: ofWave.upgrade,
          }),
  };
  // If the workloads could never be listed, the run has warned, and there is no baseline to wait for.
  let hasBaseline = false;
  const moved = controlledWait({
    ...wait,
    what: `replicas to leave ${node.name} one at a time`,
    isOptional: ofWave?.goesBack,
    initial: notMoved,
    decide: (state, poll) => {
      const decision = moveReplicas(move, state, poll);
      hasBaseline = decision.state.start !== undefined;
      return decision;
    },
  });
  if (leaving === undefined) return [moved, drain];
  const what = `the replicas from ${node.name} to be back`;
  return [
    moved,
    drain,
    controlledWait({
      ...wait,
      what,
      initial: undefined,
      decide: (state, { reading }) => (hasBaseline ? awaitReplicas(move, reading) : { state }),
    }),
  ];
}

/** Drains a node before its Node is deleted, if its kubelet works, another node can take its pods, and `drain` is not off. */
export function drainBeforeDeletion(
  view: K3sNodeView,
  name: string,
  { server, nodes }: ServerAnswer,
  options: Omit<Drain, 'purpose' | 'server'>,
): readonly Action[] {
  const own = nodes.find((node) => node.name === name);
  const canTake = nodes.some((node) => node.name !== name && node.ready && !node.unschedulable);
  if (own?.ready !== true || !canTake || view.settings.drain === 'never') return [];
  return drainActions(view, own, { ...options, purpose: forRemoval, server });
}

/** Names the evictions that the API refuses, and the workloads that a removal interrupts or leaves without a node. */
export function drainImpact(
  view: K3sNodeView,
  name: string,
  server: string,
  removal?: Removal,
): readonly ImpactCheck[] {
  const { workloadGate, workloadExempt } = firstServerOf(view).settings;
  if (!workloadGate) return [];
  const check = impactCheck(
    { readings: askEach([server], workloadsFact(workloadExempt, false)) },
    ({ readings }): Impact => {
      const state = readings.get(server) ?? { unavailable: `${server} does not answer` };
      if ('unavailable' in state) return { warnings: [workloadsUnreadable(state)] };
      return {
        dangers: (removal === undefined ? [] : lossesOfRemoval(state, name, removal)).map(
          ({ workload, what }) => ({
            kind: 'interrupts',
            // Without the node: a pod may move to one that is removed next.
            subject: dangerSubject('workload', titleOf(workload)),
            what,
            cluster: true,
          }),
        ),
        next: removal?.drains === false ? [] : [refusedEvictions(state, name, server)],
      };
    },
  );
  return [removal === undefined ? { ...check, isMadeByRollout: true } : check];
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
