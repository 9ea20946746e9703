import { type ApiWrite, asDryRun, type WriteResult } from '../../kubernetes/api-write.ts';
import { endPod } from '../pods/end-pod.ts';
import { type Refusal, refusalIn } from '../workloads/evictions.ts';
import type { Pod } from '../workloads/workload-state.ts';
import { putBack, release, withdrawal } from './rules/released-pods.ts';

/** The requests that a drain makes for single pods, and what has become of them. All functions are pure. */

/** Polls follow each other within 100 ms while pods change. */
const repeatAfterS = 1;

/** A refusal counts as final if it lasts this long: the status of a budget lags behind its pods, and a webhook may be restarting. */
export const finalAfterS = 5;

export type MovingPod = Pick<
  Pod,
  'uid' | 'namespace' | 'name' | 'resourceVersion' | 'isReady' | 'replicaSet'
>;

export interface PodRequest {
  /** `ask` is the dry run of an eviction. */
  readonly kind: 'release' | 'put back' | 'ask' | 'withdraw' | 'evict' | 'delete';
  readonly pod: MovingPod;
  /** For `evict` and `delete`: the API refuses if the pod has changed since it was read, for example by becoming ready. */
  readonly ifUnchanged?: boolean;
}

/** The results of one kind of request for one pod. Times are seconds since the first poll. */
export interface Results {
  readonly made: number;
  readonly conflicts: number;
  readonly lastAtS: number;
  /** Of the pod, when the last request was decided. */
  readonly resourceVersion: string;
  /** The answer to the last request, and since when the API refuses. */
  readonly refusal?: (Refusal & { readonly sinceS: number }) | undefined;
}

export interface Ledger {
  readonly results: ReadonlyMap<string, Results>;
  /** Decided in the last poll. They count only when their results are there. */
  readonly sent: ReadonlyMap<ApiWrite, PodRequest>;
  readonly sentAtS: number;
}

export const emptyLedger: Ledger = { results: new Map(), sent: new Map(), sentAtS: 0 };

const keyOf = (kind: PodRequest['kind'], { uid }: MovingPod): string => `${kind} ${uid}`;

export function resultsOf(
  { results }: Ledger,
  kind: PodRequest['kind'],
  pod: MovingPod,
): Results | undefined {
  return results.get(keyOf(kind, pod));
}

export function timesMade(ledger: Ledger, kind: PodRequest['kind'], pod: MovingPod): number {
  return resultsOf(ledger, kind, pod)?.made ?? 0;
}

/** The refusal of a request, if the API has repeated it for this long. */
export function lastingRefusal(results: Results | undefined, seconds: number): Refusal | undefined {
  return results?.refusal && results.lastAtS - results.refusal.sinceS >= seconds
    ? results.refusal
    : undefined;
}

export function withResults(ledger: Ledger, written: readonly WriteResult[]): Ledger {
  const { sentAtS } = ledger;
  const results = new Map(ledger.results);
  for (const { write, failure } of written) {
    const { kind, pod } = ledger.sent.get(write) ?? {};
    if (kind === undefined || pod === undefined) continue;
    const before = results.get(keyOf(kind, pod));
    const refusal = refusalIn(failure);
    results.set(keyOf(kind, pod), {
      made: (before?.made ?? 0) + Number(failure === undefined || failure.status === 404),
      conflicts: (before?.conflicts ?? 0) + Number(failure?.status === 409),
      lastAtS: sentAtS,
      resourceVersion: pod.resourceVersion,
      refusal: refusal && { ...refusal, sinceS: before?.refusal?.sinceS ?? sentAtS },
    });
    // The hand-over begins again, so that a pod that may not leave returns to its Services.
    if (kind === 'evict' && refusal !== undefined)
      for (const earlier of ['ask', 'withdraw'] as const) results.delete(keyOf(earlier, pod));
  }
  return { results, sent: new Map(), sentAtS };
}

/** Decides which requests are sent now. One is repeated at once only for a pod that has changed: a reading may not show its result yet. */
export function withSent(ledger: Ledger, requests: readonly PodRequest[], elapsedS: number): Ledger {
  const due = requests.filter(({ kind, pod }) => {
    const last = resultsOf(ledger, kind, pod);
    if (last === undefined || elapsedS - last.lastAtS >= repeatAfterS) return true;
    return last.refusal === undefined && last.resourceVersion !== pod.resourceVersion;
  });
  return {
    ...ledger,
    sentAtS: elapsedS,
    sent: new Map(due.map((request) => [{ ...writeOf(request), tolerates: 'any' }, request])),
  };
}

function writeOf({ kind, pod, ifUnchanged }: PodRequest): ApiWrite {
  const version = ifUnchanged ? pod.resourceVersion : undefined;
  switch (kind) {
    case 'release':
      return release(pod);
    case 'put back':
      return putBack(pod);
    case 'withdraw':
      return withdrawal(pod);
    case 'ask':
      return asDryRun(endPod(pod, 'evict', version));
    default:
      return endPod(pod, kind, version);
  }
}
