import { lines, type ShellScript, sh } from '../../core/shell.ts';
import { scaled } from '../../core/timeout-factor.ts';
import { type Action, type Run, waitUntil } from '../../engine/action.ts';
import type { K3sNode } from '../facts/nodes.ts';
import type { NodeSettings } from '../inventory/settings.ts';
import { firstServerOf } from '../node/cluster-nodes.ts';
import { cordonScript, ownsCordon, uncordonScript } from '../node/drain-script.ts';
import type { K3sNodeView } from '../node/node.ts';
import { kubectl } from '../rules/paths.ts';
import { type Baseline, baselineOf, mergedBaseline, type Shortfall, shortfalls } from './baseline.ts';
import { workloadUnavailable } from './error-codes.ts';
import type { OpenRollout } from './facts/rollout-record.ts';
import { type WorkloadReading, workloadsFact } from './facts/workloads.ts';
import { fits, isTiedToNode } from './placement.ts';
import { shortfallText, unreadableText } from './unavailable.ts';
import {
  availablePods,
  type Pod,
  provenAfterS,
  titleOf,
  type Workload,
  type WorkloadState,
} from './workload-state.ts';

/** The scheduler tries a pod again after at most 10 s (`podMaxBackoffSeconds`). */
const unschedulableAfterS = 12;

/** A replica that was not available at the baseline is awaited only up to this age: it may be broken. */
const youngForS = 90;

/** Each is a call of kubectl, and all must end within a minute. */
const mostEvictionsPerPoll = 10;

/**
 * Adds to a drain what `kubectl drain` does not do: replicas that share the node leave it one at a time, each when the one before
 * is available again. The last one is left to `kubectl drain`.
 */
export function withReplicasMoved(
  drain: Run,
  view: K3sNodeView,
  node: K3sNode,
  rollout?: OpenRollout,
): readonly [Action, ...Action[]] {
  const { workloadGate, workloadExempt, workloadTimeoutS } = firstServerOf(view).settings;
  if (!workloadGate) return [drain];
  const { drainDeleteEmptyDir } = view.settings;
  const move = new ReplicaMove(node.name, { workloadTimeoutS, drainDeleteEmptyDir }, rollout);
  const changed = rollout?.changed.filter((host) => host !== view.host) ?? [];
  const cordon = node.unschedulable ? [] : [sh`${cordonScript(node.name)} || exit 1`];
  return [
    waitUntil({
      what: `replicas to leave ${node.name} one at a time`,
      host: drain.host,
      fact: workloadsFact(workloadExempt, false),
      holds: (reading) => move.advance(reading),
      retry: () => (move.evictions.length === 0 ? undefined : lines(...cordon, ...move.evictions.map(evict))),
      progress: () => move.progress,
      deadlineMs: workloadTimeoutS * 1000,
      isPreparation: true,
      isOptional: rollout?.goesBack,
      undo: ownsCordon(node) ? uncordonScript(node.name, true) : undefined,
      fault: (_reason, { message }) => ({
        ...workloadUnavailable({ waited: message, changed, upgrade: rollout?.upgrade }),
        host: view.host,
      }),
    }),
    drain,
  ];
}

/** The UID keeps a repeated request from evicting the pod that a StatefulSet has created under the same name. */
function evict({ namespace, name, uid }: Pod): ShellScript {
  const eviction = {
    apiVersion: 'policy/v1',
    kind: 'Eviction',
    metadata: { namespace, name },
    deleteOptions: { preconditions: { uid } },
  };
  const path = `/api/v1/namespaces/${namespace}/pods/${name}/eviction`;
  return sh`printf %s ${JSON.stringify(eviction)} | ${kubectl} create --raw ${path} -f - --request-timeout=${scaled(4)}s`;
}

/** Why the drain must wait for a workload, and the pod to evict meanwhile. */
interface Turn {
  readonly reason: string;
  readonly evicts?: Pod;
}

/** Decides from each poll which pods leave a node next. */
export class ReplicaMove {
  /** The pods to evict after the last poll. */
  evictions: readonly Pod[] = [];
  readonly #requested = new Set<string>();
  /** By UID, the most available pods that a workload has had to move. Some may have started after the baseline. */
  readonly #mostHere = new Map<string, number>();
  #start: { readonly baseline: Baseline; readonly movable: ReadonlySet<string> } | undefined;

  constructor(
    private readonly node: string,
    private readonly settings: Pick<NodeSettings, 'workloadTimeoutS' | 'drainDeleteEmptyDir'>,
    private readonly rollout: Pick<OpenRollout, 'baseline' | 'ignored'> | undefined,
  ) {}

  /** How many pods have had their turn. */
  get progress(): number {
    return this.#requested.size;
  }

  /** @returns `true` if the remaining pods may be evicted together, or else why not */
  advance(reading: WorkloadReading): true | string {
    this.evictions = [];
    // The run has warned if it could not list the workloads from its start.
    if ('unavailable' in reading)
      return (this.rollout ?? this.#start) === undefined || unreadableText(reading);
    this.#start ??= {
      baseline: mergedBaseline(baselineOf(reading), this.rollout?.baseline ?? []),
      movable: this.#movablePods(reading),
    };
    const { baseline, movable } = this.#start;
    const raised = baseline.map((one) => ({
      ...one,
      available: Math.max(one.available, this.#mostHere.get(one.uid) ?? 0),
    }));
    const short = new Map(shortfalls(raised, reading).map((one) => [one.workload, one]));
    const turns = reading.workloads.flatMap((workload) => {
      const leaving = availablePods(workload).filter(
        ({ uid, node }) => node === this.node && movable.has(uid),
      );
      return this.#turnOf(workload, leaving, short.get(workload), reading) ?? [];
    });
    this.evictions = turns.flatMap(({ evicts }) => evicts ?? []).slice(0, mostEvictionsPerPoll);
    for (const { uid } of this.evictions) this.#requested.add(uid);
    return (
      turns.length === 0 ||
      turns
        .slice(0, 5)
        .map(({ reason }) => reason)
        .join('; ')
    );
  }

  /** UIDs. Pods that `kubectl drain` will refuse to evict are left to it, because it explains the refusal. */
  #movablePods(state: WorkloadState): ReadonlySet<string> {
    const blocked = new Set(
      state.budgets.flatMap(({ allowsDisruption, pods }) =>
        allowsDisruption ? [] : pods.map(({ uid }) => uid),
      ),
    );
    const pods = state.workloads
      .filter(({ kind, uid }) => kind !== 'DaemonSet' && this.rollout?.ignored.includes(uid) !== true)
      .flatMap((workload) =>
        workload.pods.filter((pod) => pod.node === this.node && !isTiedToNode(pod, workload, state)),
      )
      .filter((pod) => !pod.isCrashLooping && !blocked.has(pod.uid))
      .filter(({ hasEmptyDir }) => !hasEmptyDir || this.settings.drainDeleteEmptyDir);
    return new Set(pods.map(({ uid }) => uid));
  }

  #turnOf(
    workload: Workload,
    leaving: readonly Pod[],
    short: Shortfall | undefined,
    state: WorkloadState,
  ): Turn | undefined {
    const next = leaving.at(-1);
    const here = availablePods(workload).filter(({ node }) => node === this.node);
    if (here.length === 0 || workload.desired < 2) return undefined;
    // Pods that are tied to the node serve until the last one that moved has arrived.
    if (next === undefined && !this.#mostHere.has(workload.uid)) return undefined;
    this.#mostHere.set(workload.uid, Math.max(leaving.length, this.#mostHere.get(workload.uid) ?? 0));
    if (short !== undefined)
      return this.#needsNodeBack(workload, state) ? undefined : { reason: shortfallText([short]) };
    if (next !== undefined && here.length > 1)
      return {
        reason: `${titleOf(workload)}: the eviction of pod ${next.name} is not accepted yet`,
        evicts: next,
      };
    const successor = this.#unprovenSuccessor(workload);
    return successor && { reason: `${titleOf(workload)}: pod ${successor.name} is starting` };
  }

  /** Whether the other nodes have no room for the evicted replicas, so that waiting is pointless until this node is uncordoned. */
  #needsNodeBack({ pods }: Workload, { nodes }: WorkloadState): boolean {
    const own = nodes.get(this.node);
    const afterS = Math.min(unschedulableAfterS, this.settings.workloadTimeoutS / 2);
    const newest = pods
      .filter(({ isAvailable }) => !isAvailable)
      .sort((one, other) => one.ageS - other.ageS)[0];
    const isLeaving = pods.some(({ node, isTerminating }) => node === this.node && isTerminating);
    return (
      !isLeaving &&
      own !== undefined &&
      newest?.isUnschedulable === true &&
      newest.ageS >= afterS &&
      fits(newest, own)
    );
  }

  /** A pod that is about to serve, if no pod on another node does yet. One on this node serves while the other moves. */
  #unprovenSuccessor({ pods }: Workload): Pod | undefined {
    const others = pods.filter(({ node }) => node !== this.node);
    const limitS = this.settings.workloadTimeoutS / 2;
    if (others.some(({ isAvailable, runsForS }) => isAvailable && runsForS >= Math.min(provenAfterS, limitS)))
      return undefined;
    return [...others, ...pods.filter(({ node, isStarting }) => node === this.node && isStarting)].find(
      ({ isAvailable, isStarting, startsForS }) =>
        isAvailable || (isStarting && startsForS < Math.min(youngForS, limitS)),
    );
  }
}
