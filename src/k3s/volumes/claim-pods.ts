import type { ApiFact } from '../../engine/fact.ts';
import type { Api } from '../../kubernetes/api-reader.ts';
import { awaitsCreation, isSlowToStart, lastEvents } from '../facts/pod-events.ts';
import { errorGraceS } from '../facts/pod-trouble.ts';
import { listedNodes } from '../workloads/facts/listed-node.ts';
import { hasEnded, type ListedPod, listedPods } from '../workloads/facts/listed-pod.ts';
import { podOf } from '../workloads/facts/pod.ts';
import { type Pod, provenAfterS } from '../workloads/workload-state.ts';
import type { MovedVolume } from './rules/move.ts';

/** The pods that use some claims, and what their state means for a move. */

export interface ClaimPod extends Pod {
  readonly claims: readonly string[];
  /** `StatefulSet shop/db`, or `Pod shop/debug` without a controller. */
  readonly workload: string;
  /** One of its containers has run. */
  readonly hasStarted: boolean;
  readonly isOnReadyNode: boolean;
}

export type Unavailable = { readonly unavailable: string };

export function claimPods(
  volumes: readonly Pick<MovedVolume, 'claim'>[],
): ApiFact<readonly ClaimPod[] | Unavailable> {
  const claims = volumes.map(({ claim }) => claim);
  return {
    key: `kubernetes:claim-pods:${claims.join(' ')}`,
    read: (api) => readClaimPods(api, claims),
    unavailable: ({ message }) => ({ unavailable: message }),
    volatile: true,
  };
}

/** Without those that have ended. */
export async function readClaimPods(api: Api, claims: readonly string[]): Promise<readonly ClaimPod[]> {
  const [all, listed] = await Promise.all([api.list(listedPods), api.list(listedNodes)]);
  const pods = all.filter((pod) => !hasEnded(pod) && pod.claims.some((claim) => claims.includes(claim)));
  const nowS = api.nowS();
  const isStuck = pods.some(
    ({ status, createdAtS }) => status && awaitsCreation(status) && isSlowToStart(createdAtS, nowS),
  );
  const around = {
    nowS,
    nodes: new Map(listed.map((node) => [node.name, node])),
    volumeAffinities: new Map(),
    sharedClaims: new Set<string>(),
    lastEvent: await lastEvents(api, isStuck),
  };
  return pods.map((pod) => ({
    ...podOf(pod, around),
    claims: pod.claims,
    workload: workloadOf(pod),
    hasStarted: hasStarted(pod),
    isOnReadyNode: around.nodes.get(pod.node)?.isReady === true,
  }));
}

/** A ReplicaSet is named after its Deployment and the hash of its template. */
export function workloadOf({
  namespace,
  name,
  owner,
  replicaSet,
}: Pick<ListedPod, 'namespace' | 'name' | 'owner' | 'replicaSet'>): string {
  if (replicaSet !== undefined)
    return `Deployment ${namespace}/${owner.name.replace(`-${replicaSet.templateHash}`, '')}`;
  return owner.kind === '' ? `Pod ${namespace}/${name}` : `${owner.kind} ${namespace}/${owner.name}`;
}

function hasStarted({ isReady, status = {} }: ListedPod): boolean {
  const containers = [...(status.initContainerStatuses ?? []), ...(status.containerStatuses ?? [])];
  return (
    isReady ||
    containers.some(({ state, lastState }) => state?.running ?? state?.terminated ?? lastState?.terminated)
  );
}

/** The workloads that must come back. A Job may end instead, and a pod that is broken already proves nothing about its copy. */
export function awaitedAmong(pods: readonly ClaimPod[]): string[] {
  const isBroken = (pod: ClaimPod): boolean =>
    pod.isOnReadyNode && !pod.isReady && (pod.isCrashLooping || (!pod.isStarting && pod.ageS > errorGraceS));
  const awaited = pods.filter(
    (pod) => !/^(?:Pod|Job) /.test(pod.workload) && !pod.isTerminating && !isBroken(pod),
  );
  return [...new Set(awaited.map(({ workload }) => workload))].sort();
}

/** `undefined` if each of these workloads has a pod on the node that is ready, and has run long enough to show that it does not crash. */
export function whyNotBack(
  awaited: readonly string[],
  pods: readonly ClaimPod[],
  node: string,
): string | undefined {
  const reasons = awaited.flatMap((workload) => {
    const own = pods.filter((pod) => pod.workload === workload);
    if (own.some((pod) => pod.node === node && pod.isAvailable && pod.runsForS >= provenAfterS)) return [];
    const pod = own.find(({ isTerminating }) => !isTerminating);
    return pod === undefined
      ? `${workload} has no pod`
      : `pod ${pod.namespace}/${pod.name}: ${pod.reason || 'it has just started'}`;
  });
  return reasons.length === 0 ? undefined : reasons.join('; ');
}
