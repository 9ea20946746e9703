import type { PullProgress } from '../airgap/pull-context.ts';
import { formatDuration } from '../core/duration-text.ts';
import { kept } from '../core/once-per.ts';
import { TransferRate } from '../core/transfer-rate.ts';
import { count, formatBytes, oneLine } from '../core/wording.ts';
import type { Palette } from './color.ts';
import type { Frame, LiveContent, Row, Summary } from './live-content.ts';
import { completeFileLine, isComplete } from './stage-lines.ts';
import { transferText } from './transfer-text.ts';

/** Downloads on a terminal: the bytes, rate and remaining time of all files, and a row for each file that is not complete. */
export class PullBoard implements LiveContent {
  readonly #files = new Map<string, PullProgress>();
  readonly #rates = new Map<string, TransferRate>();
  readonly #begunAt: number;

  constructor(
    private readonly palette: Palette,
    private readonly now: () => number,
  ) {
    this.#begunAt = now();
  }

  report(progress: PullProgress): void {
    this.#files.set(progress.path, progress);
    if (progress.state !== 'loading') this.#rates.delete(progress.path);
    else kept(this.#rates, progress.path, () => new TransferRate()).report(progress.doneBytes, this.now());
  }

  frame(): Frame {
    const files = [...this.#files.values()];
    if (files.length === 0)
      return { title: 'Looking up the files to download', details: [this.#clock()], rows: [], noun: 'file' };
    return {
      title: `Downloading ${count(files.length, 'file')}`,
      details: this.#totals(files),
      rows: files.filter((file) => !isComplete(file)).map((file) => this.#row(file)),
      noun: 'file',
    };
  }

  /** `undefined` if no file was asked for. */
  summary(outcome: 'done' | 'failed'): Summary | undefined {
    const files = [...this.#files.values()];
    if (files.length === 0) return undefined;
    const complete = files.filter(isComplete);
    const verb = files.some(({ state }) => state !== 'there already') ? 'Downloaded' : 'Found';
    const part = complete.length === files.length ? '' : `${complete.length} of `;
    return {
      title: `${verb} ${part}${count(files.length, 'file')}`,
      details: [formatBytes(sum(complete.map(({ doneBytes }) => doneBytes))), this.#clock()],
      rows: complete.map((file) => ({ state: 'done', text: completeFileLine(file) })),
      noun: 'file',
      outcome,
    };
  }

  #totals(files: readonly PullProgress[]): readonly string[] {
    const done = sum(files.map(({ doneBytes }) => doneBytes));
    // Files of unknown size are estimated at the average of the others.
    const sizes = files.flatMap(({ totalBytes }) => totalBytes ?? []);
    const total = Math.max(done, (sum(sizes) / Math.max(1, sizes.length)) * files.length);
    const of =
      sizes.length === 0 ? '' : ` of ${sizes.length < files.length ? 'about ' : ''}${formatBytes(total)}`;
    const rate = sum([...this.#rates.values()].map((one) => one.bytesPerSecond(this.now()) ?? 0));
    return [
      `${formatBytes(done)}${of}`,
      ...(rate > 0 ? [`${formatBytes(rate)}/s`] : []),
      ...(rate > 0 && total > done ? [`${formatDuration(((total - done) / rate) * 1000)} left`] : []),
    ];
  }

  #row({ path, state, doneBytes, totalBytes }: PullProgress): Row {
    const name = oneLine(path.slice(path.lastIndexOf('/') + 1));
    if (state === 'waiting') return { name, state: 'queued', text: this.palette.dim('queued') };
    const rate = this.#rates.get(path)?.bytesPerSecond(this.now());
    return { name, state: 'running', text: transferText(doneBytes, totalBytes, rate) };
  }

  #clock(): string {
    return this.palette.dim(formatDuration(this.now() - this.#begunAt));
  }
}

function sum(amounts: readonly number[]): number {
  return amounts.reduce((total, amount) => total + amount, 0);
}
