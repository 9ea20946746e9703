import type { PullProgress } from '../airgap/pull-context.ts';
import { formatDuration } from '../core/duration-text.ts';
import { formatBytes } from '../core/wording.ts';
import type { Sink } from './renderer.ts';

const redrawnEveryMs = 200;

/** Shows the progress of downloads: one line that is redrawn on a terminal, otherwise a line per finished file. */
export class PullBoard {
  readonly #isInteractive: boolean;
  readonly #files = new Map<string, PullProgress>();
  readonly #begunAt = performance.now();
  /** Bytes of a file that an earlier run had fetched; they do not count for the speed. */
  readonly #before = new Map<string, number>();
  #drawnAt = 0;
  #isDrawn = false;

  constructor(
    private readonly console: {
      readonly err: Sink & { readonly isTTY?: boolean; readonly columns?: number };
      note(text: string): void;
    },
    private readonly isQuiet: boolean,
  ) {
    this.#isInteractive = console.err.isTTY === true && process.env.TERM !== 'dumb' && !process.env.CI;
  }

  show(progress: PullProgress): void {
    if (this.isQuiet) return;
    this.#files.set(progress.path, progress);
    if (progress.state === 'waiting') return;
    if (!this.#before.has(progress.path)) this.#before.set(progress.path, progress.doneBytes);
    if (progress.state !== 'loading') {
      this.#clear();
      const size = formatBytes(progress.doneBytes);
      this.console.note(
        `${progress.path}  ${size}${progress.state === 'done' ? '' : ', already downloaded'}`,
      );
    } else if (this.#isInteractive && performance.now() - this.#drawnAt > redrawnEveryMs) this.#draw();
  }

  end(): void {
    this.#clear();
  }

  #draw(): void {
    this.#clear();
    this.#drawnAt = performance.now();
    const all = [...this.#files.values()];
    const loading = all.filter(({ state }) => state === 'loading');
    const done = all.reduce((sum, { doneBytes }) => sum + doneBytes, 0);
    // Files of unknown size are estimated at the average of the others.
    const sizes = all.flatMap(({ totalBytes }) => (totalBytes === undefined ? [] : [totalBytes]));
    const knownBytes = sizes.reduce((sum, size) => sum + size, 0);
    const total = Math.max(done, (knownBytes / Math.max(1, sizes.length)) * all.length);
    const about = sizes.length < all.length ? 'about ' : '';
    const before = [...this.#before.values()].reduce((sum, bytes) => sum + bytes, 0);
    const perMs = (done - before) / (this.#drawnAt - this.#begunAt);
    const left = perMs > 0 && total > done ? `, ${formatDuration((total - done) / perMs)} left` : '';
    const names = loading.map(({ path }) => path.slice(path.lastIndexOf('/') + 1)).join(' ');
    const text = `${formatBytes(done)} of ${about}${formatBytes(total)}, ${formatBytes(perMs * 1000)}/s${left}  ${names}`;
    this.console.err.write(text.slice(0, (this.console.err.columns ?? 80) - 1));
    this.#isDrawn = true;
  }

  #clear(): void {
    if (this.#isDrawn) this.console.err.write('\r\u001b[K');
    this.#isDrawn = false;
  }
}
