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
