import type { ApiFact } from '../../engine/fact.ts';
import type { Api } from '../../kubernetes/api-reader.ts';
import { hasEnded } from '../pods/listed-pod.ts';
import { lastEvents } from '../pods/pod-events.ts';
import { errorGraceS } from '../pods/pod-verdict.ts';
import { listedNodes } from '../workloads/facts/listed-node.ts';
import { listedPods, podOf } from '../workloads/facts/pod.ts';
import { type Pod, provenAfterS } from '../workloads/workload-state.ts';
import type { MovedVolume } from './rules/move.ts';

/** The pods that use some claims, and what their state means for a move. */

export type Unavailable = { readonly unavailable: string };

export function claimPods(
  volumes: readonly Pick<MovedVolume, 'claim'>[],
): ApiFact<readonly Pod[] | Unavailable> {
  const claims = volumes.map(({ claim }) => claim);
  return {
    key: `kubernetes:claim-pods:${claims.join(' ')}`,
    read: (api) => readClaimPods(api, claims),
    unavailable: ({ message }) => ({ unavailable: message }),
    volatile: true,
  };
}

/** Without those that have ended. */
export async function readClaimPods(api: Api, claims: readonly string[]): Promise<readonly Pod[]> {
  const [all, listed] = await Promise.all([api.list(listedPods), api.list(listedNodes)]);
  const pods = all.filter((pod) => !hasEnded(pod) && pod.claims.some((claim) => claims.includes(claim)));
  const nodes = new Map(listed.map((node) => [node.name, node]));
  const around = { nowS: api.nowS(), nodes, lastEvent: await lastEvents(api, pods) };
  return pods.map((pod) => podOf(pod, around));
}

/** The workloads that must come back. A Job may end instead, and a pod that is broken already proves nothing about its copy. */
export function awaitedAmong(pods: readonly Pod[]): string[] {
  const isBroken = (pod: Pod): boolean =>
    pod.node !== '' &&
    pod.lostNode === undefined &&
    !pod.isReady &&
    (pod.isCrashLooping || (!pod.isStarting && pod.ageS > errorGraceS));
  const awaited = pods.filter(
    (pod) => !/^(?:Pod|Job) /.test(pod.workload) && !pod.isTerminating && !isBroken(pod),
  );
  return [...new Set(awaited.map(({ workload }) => workload))].sort();
}

/** `undefined` if each of these workloads has a pod on the node that is ready, and has run long enough to show that it does not crash. */
export function whyNotBack(
  awaited: readonly string[],
  pods: readonly Pod[],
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
