import { tolerates } from '../inventory/charts/known/scheduling.ts';
import { selects, selectsNode } from '../rules/selectors.ts';
import type { Pod, PodHost, Workload, WorkloadState } from './workload-state.ts';

/** Kubernetes removes these taints a moment after a node is uncordoned or Ready again. */
const passingTaint = /^node\.kubernetes\.io\/(?:unschedulable|not-ready|unreachable)$/;

/** Whether selectors, volumes and taints allow a pod on a node. Only the scheduler knows about resources and other pods. */
export function fits(pod: Pod, node: PodHost): boolean {
  return (
    selects({ matchLabels: pod.nodeSelector }, node.labels) &&
    pod.affinities.every((terms) => selectsNode(terms, node)) &&
    tolerates(
      pod,
      node.taints.filter(({ key }) => !passingTaint.test(key)),
    )
  );
}

/** Whether the replacement of a pod can start only when its node is back, or when the other replicas have left that node too. */
export function isTiedToNode(pod: Pod, { pods }: Workload, { nodes }: WorkloadState): boolean {
  const sharesVolume = pod.singleNodeClaims.some((claim) =>
    pods.some((other) => other.uid !== pod.uid && other.singleNodeClaims.includes(claim)),
  );
  const own = nodes.get(pod.node);
  const isAlternative = (node: PodHost): boolean =>
    node !== own && node.isReady && node.cordonedBy !== 'user' && fits(pod, node);
  return sharesVolume || (own !== undefined && fits(pod, own) && ![...nodes.values()].some(isAlternative));
}
