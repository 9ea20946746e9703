import type { Notice } from '../../engine/step.ts';
import type { Forecast } from '../../engine/waves.ts';
import type { MovedVolumes } from '../volumes/rules/move.ts';
import type { Disruption } from './disruption.ts';
import { sharedServiceInterrupted } from './error-codes.ts';
import { hasOtherNode, isTiedToNode } from './placement.ts';
import { surgingPod } from './surging-pod.ts';
import { availablePods, type Pod, titleOf, type Workload, type WorkloadState } from './workload-state.ts';

/** What a plan says about workloads. It depends on where pods run, so it is a danger, which can make a saved plan stale, only for a removal. */

/**
 * What becomes of the workloads that run on only one node, in whatever order the nodes change.
 * @param upgradesServer an upgraded server rolls out the add-ons of its version
 */
export function forecastOf(
  state: WorkloadState,
  disruptions: readonly Disruption[],
  upgradesServer: boolean,
): Required<Forecast> & { readonly warnings: readonly Notice[] } {
  const byNode = new Map(disruptions.map((one) => [one.node, one]));
  const fates = state.workloads.flatMap((workload) => {
    const [node = '', ...others] = nodesServing(workload);
    const disruption = others.length === 0 ? byNode.get(node) : undefined;
    if (disruption === undefined) return [];
    const isMoved = disruption.drains !== 'no' && surgingPod(workload, node, state) !== undefined;
    return { workload, isMoved, because: isMoved ? undefined : whyInterrupted(workload, disruption, state) };
  });
  const interrupted = fates.flatMap(({ workload, because }) => (because ? { workload, because } : []));
  return {
    moved: fates.flatMap(({ workload, isMoved }) => (isMoved ? titleOf(workload) : [])),
    interrupted: interrupted.map(({ workload, because }) => ({ workload: titleOf(workload), because })),
    mayBeInterrupted: (upgradesServer ? state.workloads.filter(isReplacedInPlace) : []).map((workload) => ({
      workload: titleOf(workload),
      because: 'k3s itself rolls out a new CoreDNS or ServiceLB, if the version has one',
    })),
    warnings: interrupted.flatMap(({ workload, because }) => warningOf(workload, because)),
  };
}

/** Their rollouts end a pod before the next is ready (`maxUnavailable: 1`). A pod of ServiceLB is the only one for its node's address. */
function isReplacedInPlace({ name, desired }: Workload): boolean {
  return (name === 'kube-system/coredns' && desired === 1) || name.startsWith('kube-system/svclb-');
}

/** Empty unless other workloads depend on this one. */
export function warningOf(workload: Workload, because: string): readonly Notice[] {
  const { provides } = workload;
  return provides ? [sharedServiceInterrupted({ provides, workload: titleOf(workload), because })] : [];
}

/** The nodes that have an available pod of a workload. */
export function nodesServing(workload: Workload): readonly string[] {
  return [...new Set(availablePods(workload).map(({ node }) => node))];
}

function whyInterrupted(
  workload: Workload,
  { node, drains, reboots }: Pick<Disruption, 'node' | 'drains' | 'reboots'>,
  state: WorkloadState,
): string | undefined {
  const isEvicted = drains !== 'no' && workload.kind !== 'DaemonSet';
  if (!isEvicted && !reboots) return undefined;
  const pods = availablePods(workload);
  if (workload.hasStandby === true)
    return isEvicted ? undefined : 'an operator decides when another pod takes over';
  if (workload.desired < 2 && pods.length < 2) return 'there is only one replica';
  if (pods.length < 2) return `${pods.length === 0 ? 'no' : 'only one'} replica is available`;
  if (!isEvicted) return `all replicas are on ${node}, which is not drained`;
  return pods.every((pod) => isTiedToNode(pod, workload, state))
    ? `all replicas are tied to ${node}`
    : undefined;
}

/** Nodes that are removed from the cluster. */
export interface Removal {
  readonly leaving: readonly string[];
  /** Their replicas are moved one at a time. */
  readonly drains: boolean;
  /** The volumes that leave the node before its drain. */
  readonly moves?: readonly MovedVolumes[];
}

/** For a plan: the pods of these volumes count as being on their new nodes. Their budgets still decide whether they can be evicted. */
export function afterMoves(state: WorkloadState, moves: readonly MovedVolumes[] = []): WorkloadState {
  const moveOf = ({ singleNodeClaims }: Pod): MovedVolumes | undefined =>
    moves.find(({ volumes }) => volumes.some(({ claim }) => singleNodeClaims.includes(claim)));
  return {
    ...state,
    workloads: state.workloads.map((one) => ({
      ...one,
      pods: one.pods.map((pod) => ({ ...pod, node: moveOf(pod)?.to.node ?? pod.node })),
    })),
    budgets: state.budgets.map((one) => ({
      ...one,
      pods: one.pods.map((pod) => (moveOf(pod) ? { ...pod, affinities: [] } : pod)),
    })),
  };
}

/** The workloads whose last replica leaves a node that is removed only after its replacement is ready. */
export function movesOfRemoval(
  state: WorkloadState,
  node: string,
  { leaving, drains }: Removal,
): readonly string[] {
  return drains ? state.workloads.filter((one) => surgingPod(one, node, state, leaving)).map(titleOf) : [];
}

/** The workloads on a node that its removal interrupts, or leaves without a node: `what` is the line of the plan. */
export function lossesOfRemoval(
  state: WorkloadState,
  node: string,
  { leaving, drains }: Removal,
): readonly { readonly workload: Workload; readonly what: string; readonly because: string }[] {
  const awaited = new Set(state.nodes.get(node)?.drainBaseline.map(({ uid }) => uid));
  return state.workloads.flatMap((workload) => {
    const here = workload.pods.filter((pod) => pod.node === node && !pod.isTerminating);
    if (workload.kind === 'DaemonSet' || here.length === 0 || (drains && awaited.has(workload.uid)))
      return [];
    if (here.some((pod) => !hasOtherNode(pod, state, leaving)))
      return {
        workload,
        what: `leave pods of ${titleOf(workload)} without a node`,
        because: 'no other node can take its pods',
      };
    const serving = nodesServing(workload);
    if (!serving.every((name) => leaving.includes(name)) || (drains && serving.length > 1)) return [];
    if (drains && surgingPod(workload, node, state, leaving) !== undefined) return [];
    // Its pods are down already.
    if (state.nodes.get(node)?.isReady !== true) return [];
    const because =
      whyInterrupted(workload, { node, drains: 'yes', reboots: false }, state) ??
      (drains ? undefined : 'its replicas are not moved one at a time');
    return because === undefined
      ? []
      : { workload, what: `interrupt ${titleOf(workload)}: ${because}`, because };
  });
}
