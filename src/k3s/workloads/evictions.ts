import { groupBy } from '../../core/grouping.ts';
import { listed } from '../../core/words.ts';
import type { ApiFact } from '../../engine/fact.ts';
import type { ApiFailure } from '../../kubernetes/api-failure.ts';
import { endPod } from '../pods/end-pod.ts';
import type { EvictionObstacle } from './error-codes.ts';
import { isTiedToNode } from './placement.ts';
import { surgingPod } from './surging-pod.ts';
import { availablePods, type Budget, type Pod, type WorkloadState } from './workload-state.ts';

/** Asks the API whether pods can be evicted, and explains its refusals. Source: pkg/registry/core/pod/storage/eviction.go in Kubernetes. */

/** A plan covers all nodes, and each dry run passes the admission webhooks. */
const mostDryRunsInPlan = 50;

/** The API's answer if it refuses an eviction. */
export interface Refusal {
  readonly message: string;
  /** `kubectl drain` tries again: after status 429, and while the namespace is being deleted. Source: `evictPods` in kubectl. */
  readonly isRetried: boolean;
}

/** Pods for which the API has the same answer, because they have the same budgets and are all ready or all not. */
export interface PodGroup {
  readonly key: string;
  readonly budgets: readonly [Budget, ...Budget[]];
  readonly pods: readonly [Pod, ...Pod[]];
}

/** The pods on these nodes that a budget protects. The groups whose budgets have the least to spare come first. */
export function podGroups(
  { budgets }: WorkloadState,
  nodes: readonly string[],
  most: number = mostDryRunsInPlan,
): readonly PodGroup[] {
  const drained = new Set(nodes);
  const pairs = budgets.flatMap((budget) =>
    budget.pods
      .filter((pod) => drained.has(pod.node) && pod.phase !== 'Pending' && !pod.isTerminating)
      .map((pod) => ({ pod, budget })),
  );
  const covered = groupBy(pairs, ({ pod }) => pod.uid).map(([{ pod, budget }, ...more]) => {
    const own = [budget, ...more.map((one) => one.budget)] as const;
    return { pod, budgets: own, key: `${own.map(({ name }) => name)},${pod.isReady}` };
  });
  const spare = ({ budgets: [budget, second] }: PodGroup): number =>
    second !== undefined || budget.syncFailure !== undefined
      ? 0
      : budget.currentHealthy - budget.desiredHealthy;
  return groupBy(covered, ({ key }) => key)
    .map(
      ([{ pod, ...group }, ...more]): PodGroup => ({ ...group, pods: [pod, ...more.map((one) => one.pod)] }),
    )
    .sort((one, other) => spare(one) - spare(other))
    .slice(0, most);
}

/** The pod is gone or has changed, or the API is away. */
const noRefusals: readonly (number | undefined)[] = [404, 409, 503, 504, undefined];

export function refusalIn(failure: ApiFailure | undefined): Refusal | undefined {
  if (failure === undefined || noRefusals.includes(failure.status)) return undefined;
  const { message, status, reasons } = failure;
  return { message: message.trim(), isRetried: status === 429 || reasons.includes('NamespaceTerminating') };
}

export function dryRunFact({ pods: [pod] }: PodGroup): ApiFact<Refusal | undefined> {
  return {
    key: `kubernetes:eviction:${pod.uid}`,
    read: async (api) => refusalIn(await api.dryRun(endPod(pod, 'evict'))),
    unavailable: () => undefined,
    volatile: true,
  };
}

export interface Obstacle extends EvictionObstacle {
  /** No wait removes it. */
  readonly isPermanent: boolean;
}

export function refusalText(
  { namespace, name }: Pick<Pod, 'namespace' | 'name'>,
  { message }: Refusal,
): string {
  return `for pod ${namespace}/${name} the API answers "${message}"`;
}

/** @param refusals the result of the dry run for each group */
export function evictionObstacles(
  state: WorkloadState,
  groups: readonly PodGroup[],
  refusals: readonly (Refusal | undefined)[],
): readonly Obstacle[] {
  const evictable = new Set(
    groups.flatMap(({ pods }, index) => (refusals[index] === undefined ? pods.map(({ uid }) => uid) : [])),
  );
  return groups.flatMap((group, index) => {
    const refusal = refusals[index];
    if (refusal === undefined) return tiedPods(group, state);
    const { detail, ...cause } = causeOf(group, refusal, evictable);
    if (['tight', 'unhealthy'].includes(cause.cause) && isLiftedBySurge(group, state)) return [];
    return {
      ...cause,
      budgets:
        cause.cause === 'other' || cause.cause === 'deferred' ? [] : group.budgets.map(({ name }) => name),
      nodes: [...new Set(group.pods.map(({ node }) => node))],
      reason: [detail ?? [], refusalText(group.pods[0], refusal)].flat().join('; '),
    };
  });
}

/** Whether each pod gets a replacement first, with which its budget has a pod to spare. */
function isLiftedBySurge({ budgets: [budget], pods }: PodGroup, state: WorkloadState): boolean {
  return (
    budget.currentHealthy >= budget.desiredHealthy &&
    pods.every(({ uid, node }) => state.workloads.some((one) => surgingPod(one, node, state)?.uid === uid))
  );
}

/** The API's answer does not say whether a budget will recover, so that is read from its status and its pods. */
function causeOf(
  { budgets: [budget, second] }: PodGroup,
  { isRetried, message }: Refusal,
  evictable: ReadonlySet<string>,
): Pick<Obstacle, 'cause' | 'isPermanent'> & { readonly detail?: string } {
  if (!isRetried) return { cause: second === undefined ? 'other' : 'overlap', isPermanent: true };
  // Webhooks and rate limits answer before any budget is consulted.
  if (!message.startsWith('Cannot evict pod')) return { cause: 'deferred', isPermanent: false };
  const { syncFailure, hasOperator, currentHealthy, desiredHealthy } = budget;
  if (syncFailure !== undefined)
    return { cause: 'sync', isPermanent: true, detail: `SyncFailed: ${syncFailure}` };
  const unready = budget.pods.filter(({ isReady, isTerminating }) => !isReady && !isTerminating);
  const [first] = unready;
  if (first !== undefined)
    return {
      cause: 'unhealthy',
      // The replacement of a pod that the drain evicts may be healthy.
      isPermanent:
        !hasOperator && unready.every(({ uid, isCrashLooping }) => isCrashLooping && !evictable.has(uid)),
      detail: `its pod ${first.name} is not ready: ${first.reason}`,
    };
  // An autoscaler may add a replica.
  return hasOperator
    ? {
        cause: 'operator',
        isPermanent: false,
        detail: 'an operator decides when its pods may leave a cordoned node',
      }
    : {
        cause: 'tight',
        isPermanent: false,
        detail: `it allows no disruption (healthy pods: ${currentHealthy}, required: ${desiredHealthy})`,
      };
}

/** No dry run shows this: the first evictions succeed, and their pods cannot return while the node is cordoned. */
function tiedPods(group: PodGroup, state: WorkloadState): readonly Obstacle[] {
  const [budget] = group.budgets;
  const allowed = budget.expectedPods - budget.desiredHealthy;
  const tied = availablePods(group).filter((pod) => isTiedToNode(pod, budget, state));
  return groupBy(tied, ({ node }) => node)
    .filter((pods) => pods.length > Math.max(1, allowed))
    .map((pods) => ({
      cause: 'tied',
      isPermanent: !budget.hasOperator,
      budgets: [budget.name],
      nodes: [pods[0].node],
      reason: `it lets ${allowed} of its pods be down, but ${listed(pods.map(({ name }) => name))} can run on no other node`,
    }));
}
