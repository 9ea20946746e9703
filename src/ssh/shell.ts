import { FleetError } from '../core/errors.ts';
import { whyFailed } from '../core/system-failure.ts';
import { BatchReader } from './batch-reader.ts';
import type { ChannelEnd, ChannelOpener } from './channel.ts';
import type { Answer, BatchOptions, Become, Item, Shell } from './connection.ts';
import { scriptUnsendable, shellEnded } from './error-codes.ts';
import { commandAborted, connectionLost, OUTPUT_LIMIT_BYTES, outputTooLarge } from './errors.ts';
import { batchScript, forStdin, newNonce } from './frames.ts';
import { type Program, startProgram } from './program.ts';
import { killThrough } from './run-script.ts';
import { closeOnceOpen, type Finish, ifSettled, supervise } from './supervise.ts';

/**
 * Opens a shell over any transport. Returns at once, while the channel still opens; if that fails, the first batch rejects.
 * After a batch was killed (deadline, abort, too much output) the next one gets a fresh `sh`.
 */
export function openShell(opener: ChannelOpener, become: Become | undefined): Shell {
  return new FramedShell(opener, become);
}

class FramedShell implements Shell {
  #program: Promise<Program> | undefined;
  #reader: BatchReader | undefined;
  /** Ends the running batch. */
  #finish: Finish | undefined;
  #turn: Promise<unknown> = Promise.resolve();
  #closed = false;

  constructor(
    private readonly opener: ChannelOpener,
    private readonly become: Become | undefined,
  ) {
    this.#start().catch(() => {});
  }

  batch(items: readonly Item[], options: BatchOptions): Promise<readonly (Answer | undefined)[]> {
    // One at a time: otherwise a batch would also wait for the one before it, and its deadline would be too short.
    const run = this.#turn.then(() => this.#runBatch(items, options));
    this.#turn = run.then(ignore, ignore);
    return run;
  }

  async close(): Promise<void> {
    this.#closed = true;
    const starting = this.#program;
    if (starting === undefined) return;
    this.#program = undefined;
    const program = await ifSettled(starting);
    if (program === undefined) {
      closeOnceOpen(starting);
      return;
    }
    // End of file ends an idle `sh`; closing the channel covers one that is not idle.
    program.stdin.end();
    program.close();
    await program.ended;
  }

  #start(): Promise<Program> {
    this.#program ??= startProgram(this.opener, {
      become: this.become,
      body: 'exec sh',
      onStdout: (bytes) => this.#reader?.stdout(bytes),
      onStderr: (bytes) => this.#reader?.stderr(bytes),
    });
    return this.#program;
  }

  async #runBatch(items: readonly Item[], options: BatchOptions): Promise<readonly (Answer | undefined)[]> {
    const { host } = this.opener;
    if (this.#closed) throw connectionLost(host, new Error('its shell was closed'));
    if (options.signal?.aborted === true) throw commandAborted(host);
    if (items.length === 0) return [];
    const nonce = newNonce();
    const script = composeBatch(host, nonce, items, options.gathered);
    const answers: (Answer | undefined)[] = [];
    // An error in the caller's callback must not stop the reading: the first one is kept until the batch is over.
    const callbackErrors: unknown[] = [];
    const starting = this.#start();
    try {
      await supervise(
        this.opener,
        { ...options, kill: killThrough(this.opener, this.become) },
        () => starting,
        (program, finish) => {
          this.#reader = new BatchReader({
            nonce,
            items,
            limitBytes: OUTPUT_LIMIT_BYTES,
            onAnswer: (index, answer) => {
              answers[index] = answer;
              try {
                if (answer !== undefined) options.onAnswer?.(index, answer);
              } catch (error) {
                callbackErrors.push(error);
              }
              if (answers.length === items.length) finish();
            },
            onOverflow: () => finish(outputTooLarge(host)),
          });
          this.#finish = finish;
          this.#watch(starting, program);
          program.stdin.write(forStdin(script));
        },
      );
    } catch (error) {
      this.#program = undefined;
      throw error;
    } finally {
      this.#reader = undefined;
      this.#finish = undefined;
    }
    if (callbackErrors.length > 0) throw callbackErrors[0];
    return answers;
  }

  /** A separate method, so that the listener does not keep the scripts of a batch in memory until the shell ends. */
  #watch(starting: Promise<Program>, program: Program): void {
    program.ended.then((end) => {
      if (this.#program !== starting && !this.#closed) return;
      this.#program = undefined;
      const { host } = this.opener;
      this.#finish?.(end.lost === undefined ? this.#shellEnded(end) : connectionLost(host, end.lost));
    });
  }

  #shellEnded({ signal, code }: ChannelEnd): FleetError {
    const { host } = this.opener;
    return new FleetError({ ...shellEnded({ host, signal, status: code }), host });
  }
}

function ignore(): void {}

function composeBatch(host: string, nonce: string, items: readonly Item[], gathered?: boolean): Buffer {
  try {
    return batchScript(nonce, items, gathered);
  } catch (error) {
    throw new FleetError({
      ...scriptUnsendable({ host, reason: whyFailed(error) }),
      host,
      blame: 'fleet',
      cause: error,
    });
  }
}
