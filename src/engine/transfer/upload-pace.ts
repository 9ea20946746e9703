import pLimit, { type LimitFunction } from 'p-limit';
import { kept } from '../../core/once-per.ts';
import type { UploadPace } from '../action.ts';

/** A shorter wait for another transfer is not reported. */
export const waitReportedAfterMs = 3_000;

const places = new Map<number, LimitFunction>();
const buckets = new Map<number, Bucket>();

/** Runs `work` as soon as fewer uploads than allowed are running in this process. */
export function withUploadSlot<Result>(
  pace: UploadPace | undefined,
  work: () => Promise<Result>,
  onWait: (uploadsAhead: number, atOnce: number) => void,
): Promise<Result> {
  if (pace === undefined) return work();
  const limit = kept(places, pace.atOnce, () => pLimit(pace.atOnce));
  const ahead = limit.activeCount + limit.pendingCount;
  const timer = setTimeout(onWait, waitReportedAfterMs, ahead, pace.atOnce);
  return limit(() => {
    clearTimeout(timer);
    return work();
  });
}

/** Resolves when the rate limit allows sending `bytes`. */
export async function awaitBandwidth(bytes: number, pace: UploadPace | undefined): Promise<void> {
  const rate = pace?.bytesPerSecond;
  if (rate !== undefined) await kept(buckets, rate, () => new Bucket(rate)).take(bytes);
}

/** Divides the bandwidth among the uploads, in the order in which they ask. */
class Bucket {
  readonly #bytesPerMs: number;
  /** When all bytes that were allowed so far will have been sent. */
  #freeAt = 0;

  constructor(bytesPerSecond: number) {
    this.#bytesPerMs = bytesPerSecond / 1000;
  }

  async take(bytes: number): Promise<void> {
    const now = performance.now();
    const begin = Math.max(now, this.#freeAt);
    this.#freeAt = begin + bytes / this.#bytesPerMs;
    if (begin > now) await new Promise((resolve) => setTimeout(resolve, begin - now));
  }
}
