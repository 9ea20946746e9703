import { deferred } from '../../core/deferred.ts';
import { Arrival } from './arrival.ts';

const firstWindowBytes = 256 * 1024;
/** SSH's own window. A larger one limits nothing. */
const sshWindowBytes = 2 * 1024 * 1024;
const queueMs = 1_000;

/**
 * An upload that can be held or stopped at short notice. SSH takes 2 MiB for each upload before anything has arrived, and on a slow link
 * every command would wait behind them. So only about a second of data is under way.
 */
export class UploadFlow {
  arrival: Arrival;
  /** Whether the host could download the file itself. */
  canDownload = false;
  #windowBytes = firstWindowBytes;
  /** The time until the host first reports an arrival. */
  #roundTripMs: number | undefined;
  #isHeld = false;
  #isStopped = false;
  #changed = deferred<void>();

  /** @param onReport called after each report of the host */
  constructor(
    private readonly sizeBytes: number,
    private readonly onReport: () => void,
  ) {
    this.arrival = new Arrival(sizeBytes);
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** Also after a lost connection. */
  begin(haveBytes: number): void {
    this.arrival = new Arrival(this.sizeBytes);
    this.arrival.report(haveBytes);
  }

  report(arrivedBytes: number, canDownload: boolean): void {
    const { arrival } = this;
    this.canDownload = canDownload;
    if (arrivedBytes > arrival.bytes) this.#roundTripMs ??= arrival.ageMs;
    arrival.report(arrivedBytes);
    const window = (arrival.bytesPerSecond * Math.max(queueMs, 2 * (this.#roundTripMs ?? 0))) / 1000;
    this.#windowBytes =
      window >= sshWindowBytes ? Number.POSITIVE_INFINITY : Math.max(firstWindowBytes, Math.ceil(window));
    this.onReport();
    this.#wake();
  }

  hold(isHeld: boolean): void {
    this.#isHeld = isHeld;
    this.#wake();
  }

  /** The host keeps what has arrived. */
  stop(): void {
    this.#isStopped = true;
    this.#wake();
  }

  /** Passes the chunks on as they may be sent. @param from the offset of the first one in the file */
  async *admit(chunks: AsyncIterable<Buffer>, from: number): AsyncGenerator<Buffer> {
    let sent = from;
    for await (const chunk of chunks) {
      for (let at = 0; at < chunk.length; ) {
        if (this.#isStopped) return;
        const room = this.#isHeld ? 0 : this.arrival.bytes + this.#windowBytes - sent;
        if (room <= 0) {
          await this.#changed.promise;
          continue;
        }
        const piece = chunk.subarray(at, Math.min(chunk.length, at + room));
        at += piece.length;
        sent += piece.length;
        yield piece;
      }
    }
  }

  #wake(): void {
    this.#changed.resolve();
    this.#changed = deferred<void>();
  }
}
