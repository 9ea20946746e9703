import { hasOtherNode } from './placement.ts';
import { causeOf } from './unavailable.ts';
import { availablePods, type Pod, type Workload, type WorkloadState } from './workload-state.ts';

/**
 * The pod of a workload that leaves its node only after a replacement. A pod that is released already comes first.
 * @param leaving nodes that are being removed
 */
export function surgingPod(
  workload: Workload,
  node: string,
  state: WorkloadState,
  leaving: readonly string[] = [],
): Pod | undefined {
  if (!workload.allowsSurge) return undefined;
  const own = availablePods(workload).filter(({ isReleased }) => !isReleased);
  const isLast = own.length === 1 && whyRefused(workload) === undefined;
  const pod = releasedPod(workload, node) ?? (isLast ? own[0] : undefined);
  return pod?.node === node && pod.replicaSet && !pod.isCrashLooping && hasOtherNode(pod, state, leaving)
    ? pod
    : undefined;
}

export function releasedPod({ pods }: Workload, node: string): Pod | undefined {
  return pods.find((pod) => pod.isReleased && !pod.isTerminating && pod.node === node);
}

/** Why a quota or the scheduler admits no further pod of a workload. */
export function whyRefused(workload: Workload): string | undefined {
  const pods = workload.pods.filter(
    ({ isUnschedulable, isTerminating }) => isUnschedulable && !isTerminating,
  );
  return pods.length > 0 || workload.problem !== '' ? causeOf({ ...workload, pods }) : undefined;
}
