import type { Problem } from '../core/errors.ts';
import type { Secret } from '../core/secret.ts';
import type { ShellScript } from '../core/shell.ts';
import type { DangerKind } from './approval/danger.ts';
import type { ControlFact, Fact } from './fact.ts';

/** All that can be done to a host. */
export type Action = Run | Write | Remove | Upload | Wait | Reboot | Save | Collect | Pause;

/** Runs a script as the step's user. A non-zero exit fails the step unless `anyExit`. */
export interface Run {
  readonly kind: 'run';
  /** What it does, as `fleet plan` shows it: `restart k3s`. Never contains a secret. */
  readonly what: string;
  readonly script: ShellScript;
  /** Another host to run it on, such as a server of the cluster. Default: the step's own. */
  readonly host?: string;
  /** Default: the step's deadline. */
  readonly deadlineMs?: number;
  /** An exit status other than 0 is no failure. */
  readonly anyExit?: true;
  /**
   * The script first checks what its step has seen, and ends with `changedMeanwhile` if that is no longer so. Then nothing has failed: the
   * step looks again and decides anew. For all that deletes.
   */
  readonly checksFirst?: true;
  /**
   * For work that must not be interrupted, such as a package transaction: it runs as a job that outlives the connection. After a
   * reconnect fleet waits for its end, and so does the next run.
   */
  readonly survives?: true;
  /**
   * What a person must know of before agreeing to it. `none` is for scripts that only delete what fleet or k3s made for themselves.
   * Default: `removes` if a word in the script says so.
   */
  readonly danger?: DangerKind | 'none';
}

/** The exit status of a script with `checksFirst`. EX_TEMPFAIL in sysexits.h. */
export const changedMeanwhile = 75;

/** Writes a small file: a temporary file beside it, with its final owner and mode from the start, is flushed and renamed. */
export interface Write {
  readonly kind: 'write';
  readonly path: string;
  /** The content, or a question to the control node that is asked only if the file is written (an install script to fetch). */
  readonly content: string | Secret | Uint8Array | { readonly fact: ControlFact<string> };
  /** Octal text, `0644`. */
  readonly mode: string;
  readonly owner: string;
  readonly group: string;
  /** The file keeps the group that its directory gives it (setgid) instead of `group`. For a directory that does not exist yet. */
  readonly inheritsGroup?: boolean;
  /** `owner` and `group` are those of the step's user, which a new file mostly has without a `chown`. */
  readonly isUsersOwn?: true;
  /** Overwrites the file in place if it cannot be replaced, as a bind mount cannot. */
  readonly unsafeWrites?: boolean;
  /** Keeps the old file beside it as `PATH.NUMBER.YYYY-MM-DD@HH:MM:SS~`. */
  readonly backup?: boolean;
  /** Returns a script that checks the temporary file (`visudo -cf …`). If it fails, nothing is written. */
  readonly validate?: (temporaryPath: string) => ShellScript;
}

/** Removes a file, a link or (with `recursive`) a folder. A path that does not exist is no failure. */
export interface Remove {
  readonly kind: 'remove';
  readonly path: string;
  readonly recursive?: true;
  /** `none` for what fleet made for itself. Default: `removes`. */
  readonly danger?: 'none';
}

/** Where the content of an upload comes from. */
export type UploadSource =
  | { readonly from: 'file'; readonly path: string; readonly sha256?: string }
  /** Downloaded into the control node's cache, and verified against the published sums. */
  | {
      readonly from: 'release';
      readonly url: string;
      readonly sums: { readonly url: string; readonly name: string };
    };

/**
 * Sends a large file over a channel of its own. It arrives beside its place, its sha256 is verified there, and it is renamed.
 * After a lost connection sending continues at the same byte.
 */
export interface Upload {
  readonly kind: 'upload';
  readonly source: UploadSource;
  readonly path: string;
  readonly mode: string;
  readonly owner: string;
  readonly group: string;
  /** Returns a script that checks the received file. If it fails, with a reason, the file is not put in place. */
  readonly validate?: (stagedPath: string) => ShellScript;
  readonly pace?: UploadPace;
  /**
   * Facts that ask for the sum of this file, in the form of `sha256sum`. The upload answers them, so that the host reads a large
   * file once.
   */
  readonly summedFor?: readonly Fact<unknown>[];
  /** Set if other hosts get the same file: they can pass it on to each other. */
  readonly spread?: UploadSpread;
}

/** What hosts need to pass a file on. */
interface UploadSpread {
  /** The address at which other hosts reach this one. For a name, the address that ssh reached is used. */
  readonly address: string;
  /** How many hosts may need the file, including this one. */
  readonly peers: number;
}

/** Limits uploads, so that they leave bandwidth for others. */
export interface UploadPace {
  /** How many uploads run at the same time, over all hosts. */
  readonly atOnce: number;
  /** Over all hosts together. Default: no limit. */
  readonly bytesPerSecond?: number;
}

/** Asks a fact repeatedly until a condition holds. */
export interface Wait {
  readonly kind: 'wait';
  /** What it waits for, as shown while waiting and in the error: `agent1 to be Ready`. */
  readonly what: string;
  readonly fact: Fact<unknown>;
  /** The host to ask. Default: the step's own. */
  readonly host?: string;
  /** Returns `true`, or why the condition does not hold yet, for the error after the deadline. */
  readonly holds: (value: unknown) => true | string;
  /** Returns a reason if waiting longer is pointless. `first` is the first answer of this wait. */
  readonly hopeless?: (value: unknown, first: unknown) => string | undefined;
  readonly deadlineMs: number;
  /** Default: 500, or more if the answers take long. */
  readonly everyMs?: number;
  /** Whether the host itself is waited for. Other waits end when it has been out of reach for two minutes. */
  readonly awaitsHost?: true;
  /** Whether the condition may hold by now. For a costly `fact`: while this answers `false`, that is asked only every few seconds. */
  readonly glance?: Fact<boolean>;
  /** Another fact whose answer is in the last one, so that the host is not asked for it again. For a wait that ends its change. */
  readonly tells?: { readonly fact: Fact<unknown>; readonly from: (value: unknown) => unknown } | undefined;
  /** Asked when the wait fails, to explain why: the last lines of a journal. */
  readonly evidence?: Fact<string>;
  /**
   * For a state that does not end by itself, such as a failed job: the script that has it tried again. Asked after each answer for which
   * the condition does not hold.
   */
  readonly retry?: (value: unknown) => ShellScript | undefined;
  /** The error when the wait fails, instead of the usual one. */
  readonly fault?: (reason: string) => Pick<Problem, 'code' | 'message' | 'fix'>;
}

/** Reboots the host and waits until it answers with a new boot id. */
export interface Reboot {
  readonly kind: 'reboot';
  readonly because: string;
  readonly deadlineMs: number;
}

/** Writes a file on the control node. With `backup`, an existing one is kept as `PATH.bak`. */
export interface Save {
  readonly kind: 'save';
  readonly path: string;
  /**
   * A function edits the file: it gets the text that is there when it is written (`undefined` if there is no file), while other
   * programs are locked out. The file then keeps its mode and its owner.
   */
  readonly content: string | Secret | Uint8Array | ((now: Secret | undefined) => Secret);
  readonly mode: string;
  readonly backup?: boolean;
}

/** Copies a file of any size from the host to the control node. */
export interface Collect {
  readonly kind: 'collect';
  /** On the host. */
  readonly source: string;
  /** On the control node. */
  readonly path: string;
  readonly mode: string;
  /** Seen on the host before. */
  readonly sizeBytes: number;
  readonly sha256: string;
}

interface Pause {
  readonly kind: 'pause';
  readonly durationMs: number;
}

/** Makes a wait whose condition has the type of its fact. */
export function waitUntil<Value>(
  wait: Omit<Wait, 'kind' | 'fact' | 'holds' | 'hopeless' | 'retry' | 'tells'> & {
    readonly fact: Fact<Value>;
    readonly holds: (value: Value) => true | string;
    readonly retry?: (value: Value) => ShellScript | undefined;
    readonly hopeless?: (value: Value, first: Value) => string | undefined;
    readonly tells?: { readonly fact: Fact<unknown>; readonly from: (value: Value) => unknown } | undefined;
  },
): Wait {
  return { kind: 'wait', ...wait } as Wait;
}
