import type { Readable } from 'node:stream';
import type { DeclaredProblem } from '../core/declare-error.ts';
import type { Secret } from '../core/secrets/secret.ts';
import type { AskedOfMany, ShellScript } from '../core/shell.ts';

/** The result of a script. Both streams are raw text, and must be escaped before they reach a terminal. */
export interface Answer {
  readonly stdout: string;
  /** For text that is written back: stdout as `decodeUtf8` reads it. Only in a batch, and only if it is not UTF-8. */
  readonly exactStdout?: string;
  readonly stderr: string;
  /** The exit status, 0 to 255. */
  readonly code: number;
}

/** The user that commands run as, if it is not the login user. */
export interface Become {
  readonly method: 'sudo' | 'doas' | 'su';
  readonly user: string;
  readonly password?: Secret;
}

/** One script of a batch. */
export interface Item {
  readonly script: ShellScript;
  /** Set if `script` is one of many similar queries: adjacent items of the same kind then run in one subshell. */
  readonly ofMany?: AskedOfMany;
  /** If this script fails, the later `mustSucceed` scripts of the batch do not run, and their results are `undefined`. */
  readonly mustSucceed?: boolean;
  /** Skipped after a failed `mustSucceed` script, but its own failure skips nothing. */
  readonly needsSuccess?: true;
  /**
   * Runs at the same time as the items before it, except for a first item without this flag. Its result keeps its place. Only for a
   * batch of queries.
   */
  readonly overlaps?: true;
}

export interface BatchOptions {
  /** Timeout for the whole batch. When it expires, the batch is killed on the host and the call rejects with `COMMAND_TIMED_OUT`. */
  readonly deadlineMs: number;
  /** Called once per item as soon as its result is complete. */
  readonly onAnswer?: (index: number, answer: Answer) => void;
  /**
   * The host sends all output at once after the last script: a hundred small packets cost both ends more than most queries.
   * Only for scripts that leave nothing running, since a process that keeps their output open would delay all of it.
   */
  readonly gathered?: boolean;
  readonly signal?: AbortSignal;
}

/**
 * One open `sh` on a host, which runs as root (or as the user of `Become`) for the whole run and gets its scripts over one channel.
 * A batch is sent whole before its first script runs and costs one round trip; frames carry a random nonce, so no
 * output can forge one. Every script runs in a separate subshell, with stdin from /dev/null.
 */
export interface Shell {
  /** The results in the order of the items; `undefined` for an item that did not run because an earlier one failed. */
  batch(items: readonly Item[], options: BatchOptions): Promise<readonly (Answer | undefined)[]>;
  close(): Promise<void>;
}

export interface RunOptions {
  readonly deadlineMs: number;
  readonly become?: Become;
  /** Sent to the script's stdin, followed by end of file. A stream is sent with back-pressure. */
  readonly stdin?: string | Uint8Array | Readable;
  /** If it returns a promise, the output pauses until that resolves. It must not reject. */
  readonly onStdout?: (chunk: Buffer) => unknown;
  readonly signal?: AbortSignal;
}

/** One authenticated connection to one host, kept for the whole run. All failures are `FleetError`s that name the host. */
export interface Connection {
  readonly host: string;
  readonly loginUser: string;
  /** Runs one script on a separate channel: for uploads and downloads beside the open shell. */
  run(script: ShellScript, options: RunOptions): Promise<Answer>;
  openShell(become: Become | undefined): Promise<Shell>;
  /** Resolves when the connection has ended: with the reason, unless `close()` ended it. */
  readonly closed: Promise<Error | undefined>;
  close(): Promise<void>;
  /** Present if other runs share the connection. Ends this run's shells and scripts, resolves `closed`, and keeps the login. */
  release?(): Promise<void>;
}

/** A warning for the user. */
export interface Notice extends DeclaredProblem {
  readonly host: string;
}
