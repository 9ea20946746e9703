import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { Duplex, type Readable, type Writable } from 'node:stream';
import { proxyStart } from './control-node.ts';

/** How much of a ProxyCommand's stderr is kept for the error. */
const STDERR_LIMIT = 2048;

/** A `ProxyCommand` as a byte stream: the command's stdin and stdout are the connection, see ssh_config(5). */
export class ProxyCommandStream extends Duplex {
  readonly #child: ChildProcessByStdio<Writable, Readable, Readable>;
  #stderrText = '';

  /** @param command already expanded (%h, %p, %r) */
  constructor(command: string, platform = process.platform) {
    super({ allowHalfOpen: false, emitClose: true });
    const { file, args, options } = proxyStart(command, platform);
    this.#child = spawn(file, args, { ...options, stdio: ['pipe', 'pipe', 'pipe'] });
    this.#child.stdout.on('data', (chunk: Buffer) => {
      if (!this.push(chunk)) this.#child.stdout.pause();
    });
    this.#child.stderr.on('data', (chunk: Buffer) => {
      if (this.#stderrText.length < STDERR_LIMIT) this.#stderrText += chunk.toString('utf8');
    });
    // A broken pipe is followed by `close`, once the command's stderr with the reason has been read.
    this.#child.stdin.on('error', () => {});
    this.#child.on('error', (error) => {
      this.#stderrText ||= error.message;
      this.destroy(error);
    });
    this.#child.on('close', () => this.destroy());
  }

  /** The beginning of the command's stderr. */
  get stderrText(): string {
    return this.#stderrText;
  }

  override _read(): void {
    this.#child.stdout.resume();
  }

  override _write(chunk: Buffer, _encoding: BufferEncoding, done: (error?: Error | null) => void): void {
    this.#child.stdin.write(chunk, () => done());
  }

  override _final(done: (error?: Error | null) => void): void {
    this.#child.stdin.end(done);
  }

  override _destroy(error: Error | null, done: (error?: Error | null) => void): void {
    const { pid, exitCode, signalCode } = this.#child;
    // The whole process group, because the command may be a pipeline. Windows has none.
    if (pid !== undefined && exitCode === null && signalCode === null) {
      try {
        process.kill(-pid, 'SIGTERM');
      } catch {
        this.#child.kill();
      }
    }
    done(error);
  }
}
