import { isUtf8 } from 'node:buffer';
import { decodeUtf8 } from '../core/user-text.ts';
import type { Answer } from './connection.ts';
import { FrameSplitter } from './frames.ts';

interface Collected {
  readonly stdout: Buffer[];
  readonly stderr: Buffer[];
  bytes: number;
  code?: number | 'skipped';
  stdoutDone: boolean;
  stderrDone: boolean;
}

export interface BatchReaderOptions {
  readonly nonce: string;
  readonly items: readonly unknown[];
  /** Output limit for one item, stdout and stderr together. */
  readonly limitBytes: number;
  readonly onAnswer: (index: number, answer: Answer | undefined) => void;
  /** Called once, with the item that printed more than the limit. No output is collected after that. */
  readonly onOverflow: (index: number) => void;
}

/** Combines the two output streams of a running batch into one result per item. Does no I/O. */
export class BatchReader {
  readonly #items: Collected[];
  readonly #out: FrameSplitter;
  readonly #err: FrameSplitter;
  #outIndex = -1;
  #errIndex = -1;
  #answered = 0;
  #overflowed = false;

  constructor(private readonly options: BatchReaderOptions) {
    this.#items = options.items.map(() => ({
      stdout: [],
      stderr: [],
      bytes: 0,
      stdoutDone: false,
      stderrDone: false,
    }));
    this.#out = new FrameSplitter(options.nonce, {
      data: (bytes) => this.#collect(this.#outIndex, 'stdout', bytes),
      frame: (words) => this.#stdoutFrame(words),
    });
    this.#err = new FrameSplitter(options.nonce, {
      data: (bytes) => this.#collect(this.#errIndex, 'stderr', bytes),
      frame: (words) => this.#stderrFrame(words),
    });
  }

  get complete(): boolean {
    return this.#answered === this.#items.length;
  }

  stdout(chunk: Buffer): void {
    this.#out.push(chunk);
  }

  stderr(chunk: Buffer): void {
    this.#err.push(chunk);
  }

  #collect(index: number, stream: 'stdout' | 'stderr', bytes: Buffer): void {
    // Output before the first frame is not an item's: a login banner, a .bashrc that prints, a child of an earlier batch.
    const item = this.#items[index];
    if (item === undefined || this.#overflowed) return;
    item.bytes += bytes.length;
    if (item.bytes > this.options.limitBytes) {
      this.#overflowed = true;
      this.options.onOverflow(index);
      return;
    }
    item[stream].push(bytes);
  }

  #stdoutFrame(words: readonly string[]): void {
    const [first, status] = words;
    if (first === 'start' && this.#outIndex === -1) {
      this.#outIndex = 0;
      return;
    }
    const item = this.#items[this.#outIndex];
    if (item === undefined || first !== String(this.#outIndex) || status === undefined) return;
    item.code = status === 'skipped' ? 'skipped' : Number.parseInt(status, 10) & 0xff;
    item.stdoutDone = true;
    this.#outIndex += 1;
    this.#report();
  }

  #stderrFrame(words: readonly string[]): void {
    const [first] = words;
    if (first === 'start' && this.#errIndex === -1) {
      this.#errIndex = 0;
      return;
    }
    const item = this.#items[this.#errIndex];
    if (item === undefined || first !== String(this.#errIndex)) return;
    item.stderrDone = true;
    this.#errIndex += 1;
    this.#report();
  }

  #report(): void {
    for (;;) {
      const item = this.#items[this.#answered];
      if (item === undefined || !item.stdoutDone || !item.stderrDone || this.#overflowed) return;
      const index = this.#answered;
      this.#answered += 1;
      this.options.onAnswer(
        index,
        item.code === 'skipped' || item.code === undefined ? undefined : answerOf(item, item.code),
      );
      item.stdout.length = 0;
      item.stderr.length = 0;
    }
  }
}

function answerOf({ stdout, stderr }: Collected, code: number): Answer {
  const bytes = joined(stdout);
  const answer = { stdout: bytes.toString('utf8'), stderr: joined(stderr).toString('utf8'), code };
  return isUtf8(bytes) ? answer : { ...answer, exactStdout: decodeUtf8(bytes) };
}

function joined(chunks: readonly Buffer[]): Buffer {
  const [only] = chunks;
  return chunks.length === 1 && only !== undefined ? only : Buffer.concat(chunks);
}
