import { apiPath } from '../../kubernetes/api-object.ts';
import { type ApiWrite, create, deletion } from '../../kubernetes/api-write.ts';
import type { ListedPod } from './listed-pod.ts';

/** `force` is for a pod whose containers cannot be running, and whose kubelet would never confirm that. */
export type Ending = 'evict' | 'delete' | 'force';

/**
 * The UID keeps a repeated request from ending the pod that a StatefulSet has created under the same name. The caller reads a refusal.
 * @param resourceVersion the API refuses if the pod has changed since
 */
export function endPod(
  { namespace, name, uid }: Pick<ListedPod, 'namespace' | 'name' | 'uid'>,
  how: Ending,
  resourceVersion?: string,
): ApiWrite {
  const preconditions = resourceVersion === undefined ? { uid } : { uid, resourceVersion };
  const write =
    how === 'evict'
      ? create(apiPath('v1', 'pods', { namespace, name, subresource: 'eviction' }), {
          apiVersion: 'policy/v1',
          kind: 'Eviction',
          metadata: { namespace, name },
          deleteOptions: { preconditions },
        })
      : deletion(apiPath('v1', 'pods', { namespace, name }), preconditions);
  const body = how === 'force' ? { ...write.body, gracePeriodSeconds: 0 } : write.body;
  return { ...write, body, tolerates: 'any' };
}

/** Longhorn creates and deletes such PodDisruptionBudgets to steer evictions, also during a drain. They say nothing about a workload. */
export function isOfLonghorn(budget: string): boolean {
  return budget.startsWith('instance-manager-');
}
