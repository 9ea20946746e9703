import { tolerates } from '../inventory/charts/known/scheduling.ts';
import { selects, selectsNode } from '../rules/selectors.ts';
import type { Pod, PodHost, Workload, WorkloadState } from './workload-state.ts';

/** Kubernetes removes these taints a moment after a node is uncordoned or Ready again. */
const passingTaint = /^node\.kubernetes\.io\/(?:unschedulable|not-ready|unreachable)$/;

/** Whether selectors, volumes and taints allow a pod on a node. Only the scheduler knows about resources and other pods. */
export function fits(
  pod: Pick<Pod, 'nodeSelector' | 'affinities' | 'tolerations'>,
  node: Pick<PodHost, 'name' | 'labels' | 'taints'>,
): boolean {
  return (
    selects({ matchLabels: pod.nodeSelector }, node.labels) &&
    pod.affinities.every((terms) => selectsNode(terms, node)) &&
    tolerates(
      pod,
      node.taints.filter(({ key }) => !passingTaint.test(key)),
    )
  );
}

/**
 * Whether the replacement of a pod can start only when its node is back, or when the other replicas have left that node too.
 * @param leaving nodes that are being removed
 */
export function isTiedToNode(
  pod: Pod,
  { pods }: Pick<Workload, 'pods'>,
  state: WorkloadState,
  leaving: readonly string[] = [],
): boolean {
  const sharesVolume = pod.singleNodeClaims.some((claim) =>
    pods.some((other) => other.uid !== pod.uid && other.singleNodeClaims.includes(claim)),
  );
  const own = state.nodes.get(pod.node);
  const mayReturn = own !== undefined && fits(pod, own);
  return sharesVolume || ((mayReturn || leaving.length > 0) && !hasOtherNode(pod, state, leaving));
}

export function hasOtherNode(pod: Pod, { nodes }: WorkloadState, leaving: readonly string[]): boolean {
  return [...nodes.values()].some((node) => !leaving.includes(node.name) && canTake(node, pod));
}

/** Whether the replacement of a pod may run on another node, if fleet does not cordon that. */
export function canTake(node: PodHost, pod: Pod): boolean {
  return node.name !== pod.node && node.isReady && node.cordonedBy !== 'user' && fits(pod, node);
}

export function hasPassingTaint({ taints }: PodHost): boolean {
  return taints.some(({ key }) => passingTaint.test(key));
}
