import { formatBytes } from '../../core/wording.ts';
import type { UploadFlow } from './upload-flow.ts';

/** A shorter sample shows the start of TCP and of the programs on the host. */
const sampleMs = 2_000;
/** With less time left, another way saves too little. */
const muchLeftMs = 10_000;
/** Longer than the time over which a rate is averaged. */
const settledAfterMs = 6_000;
/** What an upload gains on a shared link if others stop: 1.5 if one of three does, as beside the file of another architecture. */
const sharedFromFactor = 1.4;

/** What was measured when the link proved slow. */
interface SlowLink {
  /** Of all uploads together. */
  readonly bytesPerSecond: number;
  /** Those that had begun to arrive. */
  readonly uploads: number;
  /** The upload that went on. */
  readonly lead: UploadFlow;
}

/**
 * The link from the control node, as the uploads of one file find it. All hosts get an upload until it proves slow. Then only one goes
 * on, and its host may try the URL of the file.
 */
export class Uplink {
  readonly #flows = new Map<UploadFlow, (text: string) => void>();
  #slow: SlowLink | undefined;
  /** False if each host has a slow link of its own, so that waiting for another gains nothing. */
  #isShared: boolean | undefined;
  /** Since when nothing competes with the upload that went on. */
  #aloneSince = 0;
  #download: 'untried' | 'tried' | 'works' = 'untried';

  /** Whether no host has a reason to wait for another. */
  get takesAll(): boolean {
    return this.#slow === undefined || this.#isShared === false;
  }

  /** What one upload can reach, once the link has proved slow. */
  get bytesPerSecond(): number {
    return this.#slow?.bytesPerSecond ?? 0;
  }

  /** Counts an upload while `work` runs. @param say prints a message of its host */
  async carry<Result>(
    flow: UploadFlow,
    say: (text: string) => void,
    work: () => Promise<Result>,
  ): Promise<Result> {
    this.#flows.set(flow, say);
    try {
      return await work();
    } finally {
      this.#flows.delete(flow);
    }
  }

  /** Called after each report of an upload. @param isAlone false while a download of its host receives bytes */
  judge(flow: UploadFlow, isAlone: boolean): void {
    const slow = this.#slow;
    if (slow === undefined) {
      if (flow.arrival.ageMs >= sampleMs) this.#keepOneIfSlow();
      return;
    }
    if (flow !== slow.lead || slow.uploads === 1 || this.#isShared !== undefined) return;
    if (!isAlone) this.#aloneSince = performance.now();
    if (performance.now() - this.#aloneSince < settledAfterMs) return;
    const share = slow.bytesPerSecond / slow.uploads;
    this.#isShared = flow.arrival.bytesPerSecond >= sharedFromFactor * share;
    if (!this.#isShared) this.#flows.get(flow)?.('the upload is no faster alone, so the others go on too');
  }

  #keepOneIfSlow(): void {
    const flows = [...this.#flows.keys()];
    if (flows.some(({ arrival }) => arrival.leftMs() <= muchLeftMs)) return;
    const [lead, ...others] = flows.toSorted(
      (one, other) =>
        Number(other.canDownload) - Number(one.canDownload) || other.arrival.bytes - one.arrival.bytes,
    );
    const bytesPerSecond = flows.reduce((sum, { arrival }) => sum + arrival.bytesPerSecond, 0);
    if (lead === undefined || bytesPerSecond === 0) return;
    const uploads = flows.filter(({ arrival }) => arrival.bytesPerSecond > 0).length;
    this.#slow = { bytesPerSecond, uploads, lead };
    this.#aloneSince = performance.now();
    for (const other of others) other.stop();
    const waiting = others.length === 0 ? '' : ', so the other nodes wait to copy the file from this one';
    this.#flows.get(lead)?.(`the upload is slow (${formatBytes(bytesPerSecond)}/s)${waiting}`);
  }

  /** Whether the host of this upload is to download the file now. One host tries. If that works, so may those that no peer can serve. */
  grantsDownload(flow: UploadFlow): boolean {
    if (this.#slow === undefined || !flow.canDownload || flow.isStopped || this.#download === 'tried')
      return false;
    if (this.#download === 'untried') this.#download = 'tried';
    return true;
  }

  downloadWorked(): void {
    this.#download = 'works';
  }
}
