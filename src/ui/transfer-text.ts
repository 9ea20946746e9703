import { formatBytes, oneLine } from '../core/wording.ts';
import type { StampedEventOf } from './renderer.ts';

/** The rate is the average over about this time. */
const RATE_WINDOW_MS = 5_000;
/** A shorter time gives no meaningful rate. */
const SHORTEST_SAMPLE_MS = 200;

/** The recent rate of a transfer. Bytes that were there at the first report, as after a resumed download, do not count. */
export class TransferRate {
  #samples: { readonly at: number; readonly bytes: number }[] = [];

  report(bytes: number, at: number): void {
    // Fewer bytes than before: the next file, or another attempt.
    if (bytes < (this.#samples.at(-1)?.bytes ?? 0)) this.#samples = [];
    this.#samples.push({ at, bytes });
    while (at - (this.#samples[1]?.at ?? at) > RATE_WINDOW_MS) this.#samples.shift();
  }

  /** Falls while a transfer stalls. `undefined` until there are two reports. */
  bytesPerSecond(now: number): number | undefined {
    const [first, last] = [this.#samples[0], this.#samples.at(-1)];
    if (first === undefined || last === undefined || first === last) return undefined;
    const ms = now - first.at;
    return ms < SHORTEST_SAMPLE_MS ? undefined : ((last.bytes - first.bytes) * 1000) / ms;
  }
}

/** `34.0 MB of 68.0 MB, 12.0 MB/s` */
export function transferText(done: number, total: number | undefined, bytesPerSecond?: number): string {
  const of = total === undefined || total === 0 ? '' : ` of ${formatBytes(total)}`;
  return `${formatBytes(done)}${of}${bytesPerSecond === undefined ? '' : `, ${formatBytes(bytesPerSecond)}/s`}`;
}

/** Whether a transfer has ended. Its task may go on for a long time. */
export function isComplete({ done, total }: StampedEventOf<'task-progress'>): boolean {
  return done !== undefined && done === total;
}

/** The amounts of a transfer, or the text of any other progress. */
export function progressText(event: StampedEventOf<'task-progress'>, bytesPerSecond?: number): string {
  const { done, total, unit } = event;
  if (done !== undefined && unit === 'bytes') return transferText(done, total, bytesPerSecond);
  const amounts = [done, total].filter((amount) => amount !== undefined).join(' of ');
  return `${oneLine(event.text)} ${amounts}`.trimEnd();
}
