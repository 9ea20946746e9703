import {
  finalAfterS,
  type Ledger,
  lastingRefusal,
  type MovingPod,
  type PodRequest,
  resultsOf,
  timesMade,
} from './pod-requests.ts';

/**
 * Ends a pod whose work another has taken over. Traefik, CoreDNS and most applications stop answering at SIGTERM, which reaches them
 * before the proxies hear of an eviction. So the pod is withdrawn from its Services first.
 */

/** From the change of an EndpointSlice. Traefik applies changes every 2 s, and kube-proxy every second. */
const proxiesFollowInS = 2.5;

/** A kubelet undoes one mark every 10 s. If this many have not held, something else does, such as a webhook. */
const mostWithdrawals = 10;

/** Some pods change all the time. */
const mostConflicts = 10;

/** Time passes without an event that would wake the wait. */
export const handOverPollMs = 200;

export interface Moment {
  /** Since the first poll. */
  readonly elapsedS: number;
  readonly ledger: Ledger;
  /** See `servingPods`. */
  readonly serving: ReadonlySet<string>;
  /** Shortens a mere precaution, so that it ends before the deadline. */
  readonly limitS: (seconds: number) => number;
}

export interface HandOver {
  /** Since when the pod is seen to be in no Service. */
  readonly withdrawnAtS?: number | undefined;
  readonly request?: PodRequest | undefined;
}

/** A pure function. @param withdrawnAtS from the last poll */
export function handOver(
  pod: MovingPod,
  end: 'evict' | 'delete',
  withdrawnAtS: number | undefined,
  { elapsedS, ledger, serving, limitS }: Moment,
): HandOver {
  // A budget judges a pod that is not ready more kindly, so it is asked before.
  if (end === 'evict' && pod.isReady && timesMade(ledger, 'ask', pod) === 0)
    return { request: { kind: 'ask', pod } };
  const cannotWithdraw =
    lastingRefusal(resultsOf(ledger, 'withdraw', pod), limitS(finalAfterS))?.isRetried === false ||
    timesMade(ledger, 'withdraw', pod) >= mostWithdrawals;
  // The kubelet may have undone the mark since the reading.
  const ifUnchanged = (resultsOf(ledger, end, pod)?.conflicts ?? 0) < mostConflicts;
  const request = { kind: end, pod, ifUnchanged };
  if (pod.isReady) return { request: cannotWithdraw ? request : { kind: 'withdraw', pod } };
  if (serving.has(pod.uid)) return {};
  const sinceS = withdrawnAtS ?? elapsedS;
  return {
    withdrawnAtS: sinceS,
    request: elapsedS - sinceS < limitS(proxiesFollowInS) ? undefined : request,
  };
}
