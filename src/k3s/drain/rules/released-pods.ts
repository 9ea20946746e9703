import { apiPath } from '../../../kubernetes/api-object.ts';
import { type ApiWrite, strategicPatch } from '../../../kubernetes/api-write.ts';

/**
 * Releases a pod from its ReplicaSet, which then creates another, and puts it back. A released pod keeps its other labels, so it still
 * serves, and its owner, so it is deleted with its Deployment.
 * @see https://kubernetes.io/docs/concepts/workloads/controllers/replicaset/#isolating-pods-from-a-replicaset
 */

/** The label by which a ReplicaSet tells its pods from the others of its Deployment. */
export const templateHashLabel = 'pod-template-hash';

/** Keeps the value of that label while a pod is released. */
export const releasedAnnotation = 'fleet.k3s/released-template-hash';

export interface ReplicaSetOfPod {
  /** Empty if the ReplicaSet has orphaned the pod. */
  readonly uid: string;
  readonly templateHash: string;
}

interface NamedPod {
  readonly namespace: string;
  readonly name: string;
  readonly replicaSet?: ReplicaSetOfPod | undefined;
}

/** One patch, because a ReplicaSet removes its owner reference from a pod that it controls and no longer selects. */
function membership({ namespace, name, replicaSet }: NamedPod, isMember: boolean): ApiWrite {
  const { uid, templateHash } = replicaSet ?? {};
  const metadata = {
    labels: { [templateHashLabel]: isMember ? templateHash : null },
    annotations: { [releasedAnnotation]: isMember ? null : templateHash },
    ownerReferences: uid ? [{ uid, controller: isMember }] : undefined,
  };
  return strategicPatch(apiPath('v1', 'pods', { namespace, name }), { metadata });
}

export function release(pod: NamedPod): ApiWrite {
  return membership(pod, false);
}

/** If the ReplicaSet has a pod too many then, it deletes one at once. */
export function putBack(pod: NamedPod): ApiWrite {
  return membership(pod, true);
}

/**
 * Takes a pod out of its Services while it still answers, by marking it as not ready like the node lifecycle controller does. Its
 * kubelet corrects the mark within 10 s (`syncPeriod` in pkg/kubelet/status), so nothing has to take it back.
 */
export function withdrawal({ namespace, name }: NamedPod): ApiWrite {
  const status = { conditions: [{ type: 'Ready', status: 'False', reason: 'ReplacedForDrain' }] };
  return strategicPatch(apiPath('v1', 'pods', { namespace, name, subresource: 'status' }), { status });
}
