import { TransferRate } from '../../core/transfer-rate.ts';

/** How much of a file a host has, by its own reports, and how quickly that grows. */
export class Arrival {
  bytes = 0;
  readonly #rate = new TransferRate();
  #beganAt: number | undefined;

  constructor(private readonly sizeBytes: number) {}

  report(bytes: number): void {
    const now = performance.now();
    this.#beganAt ??= now;
    this.bytes = bytes;
    this.#rate.report(bytes, now);
  }

  /** Since the first report. */
  get ageMs(): number {
    return this.#beganAt === undefined ? 0 : performance.now() - this.#beganAt;
  }

  /** Of the last seconds. 0 until there are two reports. */
  get bytesPerSecond(): number {
    return this.#rate.bytesPerSecond(performance.now()) ?? 0;
  }

  /** Infinite while nothing arrives. */
  leftMs(bytesPerSecond = this.bytesPerSecond): number {
    return this.bytes >= this.sizeBytes ? 0 : (1000 * (this.sizeBytes - this.bytes)) / bytesPerSecond;
  }
}
