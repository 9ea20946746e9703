import type { DeclaredProblem } from '../core/declare-error.ts';
import type { Secret } from '../core/secrets/secret.ts';
import type { ShellScript } from '../core/shell.ts';
import type { ApiWrites, WriteResult } from '../kubernetes/api-write.ts';
import type { Answer } from '../ssh/connection.ts';
import type { DangerKind, DangerSubject } from './danger.ts';
import type { AnyFact, ControlFact, Fact, FactReader } from './fact.ts';

/** The closed set of operations on a host. */
export type Action = Run | Request | Write | Remove | Upload | Wait | Reboot | Save | Collect | Pipe | Pause;

/** Runs a script as the step's user. A non-zero exit fails the step unless `anyExit`. */
export interface Run {
  readonly kind: 'run';
  /** The description, as `fleet plan` shows it: `restart k3s`. Never contains a secret. */
  readonly what: string;
  readonly script: ShellScript;
  /** Another host to run it on, such as a server of the cluster. Default: the step's host. */
  readonly host?: string;
  /** Default: the step's deadline. */
  readonly deadlineMs?: number;
  /** A non-zero exit status is not a failure. */
  readonly anyExit?: true;
  /**
   * The script first verifies the facts that its step observed, and exits with `changedMeanwhile` if they have changed. That is not a
   * failure: the step queries and plans again. Use it for every deletion.
   */
  readonly checksFirst?: true;
  /**
   * For work that must not be interrupted, such as a package transaction: it runs as a job that outlives the connection. After a
   * reconnect fleet waits for its end, and so does the next run.
   */
  readonly survives?: true;
  /** For long work that can be ended and begun again, such as a drain: the next run ends it, instead of waiting for it. */
  readonly restartable?: true;
  /**
   * The danger to show before approval. `none` is for scripts that only delete internal files of fleet or k3s. Default: detected from the
   * commands in the script.
   */
  readonly danger?: DangerKind | 'none';
  /** For built-in scripts that are or may be a danger: it identifies the script in approvals and saved plans. Default: `what`. */
  readonly subject?: DangerSubject;
  /**
   * The data of applications that it deletes: `the claim shop/db`. The engine performs it only in a run with `mayDeleteData`, whatever
   * plan was approved.
   */
  readonly deletesData?: readonly string[];
  /** For a script that continues after a loss: finds that loss in its output. */
  readonly warningIn?: (answer: Answer) => DeclaredProblem | undefined;
  /** Explains a non-zero exit with a fact of the same host. */
  readonly onFailure?: AfterFailure;
  /** See `plural` of a danger. */
  readonly plural?: string;
  /** It only serves another action of its change, so plans that differ in it are equal. */
  readonly isPreparation?: true;
}

interface AfterFailure {
  readonly evidence: AnyFact<readonly string[]>;
  /** Returns the text of the error, instead of the script's stderr. */
  readonly explain: (answer: Answer, evidence: readonly string[]) => string;
}

/**
 * Sends writes to Kubernetes' API through a host. After a conflict, such as a failed precondition, the step queries and plans again.
 * Plans are compared by its subject, so a `resourceVersion` in a write makes none stale.
 */
export interface Request
  extends Pick<Run, 'what' | 'host' | 'subject' | 'deletesData' | 'plural' | 'isPreparation'> {
  readonly kind: 'request';
  readonly writes: ApiWrites;
  /** On the host. Default: that of the admin. */
  readonly kubeconfig?: string;
  /** Default: `removes` if a write deletes. */
  readonly danger?: DangerKind | 'none';
}

/** The actions that their step describes in words. */
export function isDescribed(action: Action): action is Run | Request {
  return action.kind === 'run' || action.kind === 'request';
}

export function isPreparation(action: Action): boolean {
  return 'isPreparation' in action && action.isPreparation === true;
}

/** The exit status of a script with `checksFirst`. EX_TEMPFAIL in sysexits.h. */
export const changedMeanwhile = 75;

/** Writes a small file: a temporary file beside it, with its final owner and mode from the start, is flushed and renamed. */
export interface Write {
  readonly kind: 'write';
  readonly path: string;
  /** The content, or a fact of the control node that is read only if the file is written (an install script to fetch). */
  readonly content: string | Secret | Uint8Array | { readonly fact: ControlFact<string> };
  /** For content with a random part: the rest of it, by which plans are compared. */
  readonly comparedAs?: Secret | undefined;
  /** Octal text, `0644`. */
  readonly mode: string;
  readonly owner: string;
  readonly group: string;
  /** The file keeps the group that its directory gives it (setgid) instead of `group`. For a directory that does not exist yet. */
  readonly inheritsGroup?: boolean;
  /** `owner` and `group` are those of the step's user, which a new file usually has without a `chown`. */
  readonly isUsersOwn?: true;
  /** Overwrites the file in place if it cannot be replaced, such as a bind mount. */
  readonly unsafeWrites?: boolean;
  /** Keeps the old file beside it as `PATH.NUMBER.YYYY-MM-DD@HH:MM:SS~`. */
  readonly backup?: boolean;
  /** Returns a script that checks the temporary file (`visudo -cf …`). If it fails, nothing is written. */
  readonly validate?: (temporaryPath: string) => ShellScript;
}

/** Removes a file, a link or (with `recursive`) a directory. A missing path is not a failure. */
export interface Remove {
  readonly kind: 'remove';
  readonly path: string;
  readonly recursive?: true;
  /** `none` for fleet's internal files. Default: `removes`. */
  readonly danger?: 'none';
}

export type UploadSource =
  | { readonly from: 'file'; readonly path: string; readonly sha256?: string }
  /** Made from a file while it is sent, such as a plain text that must not reach the disk. `size` and `sha256` are those of the result. */
  | {
      readonly from: 'stream';
      readonly path: string;
      readonly sha256: string;
      readonly size: number;
      readonly read: () => AsyncIterable<Buffer>;
    }
  /** Downloaded into the control node's cache, and verified against the published checksums. */
  | {
      readonly from: 'release';
      readonly url: string;
      readonly sums: { readonly url: string; readonly name: string };
    };

/**
 * Sends a large file over a separate channel. It is staged beside its destination, verified by sha256 and renamed. After a lost
 * connection the upload resumes at the same byte.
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
   * Facts that query this file's checksum, in `sha256sum` format. The upload supplies their value, so that the host reads a large file
   * only once.
   */
  readonly summedFor?: readonly Fact<unknown>[];
  /** Set if other hosts get the same file: they can fetch it from each other. */
  readonly spread?: UploadSpread;
}

/** Settings for peer-to-peer distribution of a file. */
interface UploadSpread {
  /** The address at which other hosts reach this one. For a name, the address that ssh reached is used. */
  readonly address: string;
  /** How many hosts may need the file, including this one. */
  readonly peers: number;
  /** If set, every host gets an upload until the link from the control node proves slow. */
  readonly onSlowLink?: {
    /** Set if the host may then download the file itself. */
    readonly url?: string | undefined;
    /** Replaces `does` of the change when the file is there. */
    readonly did?: ((origin: Origin) => string) | undefined;
  };
}

/** Where a host has got a file from. */
export type Origin = { readonly from: 'control' | 'url' } | { readonly from: 'host'; readonly host: string };

/** Limits uploads, so that they leave bandwidth for others. */
export interface UploadPace {
  /** How many uploads run at the same time, over all hosts. */
  readonly atOnce: number;
  /** Over all hosts together. Default: no limit. */
  readonly bytesPerSecond?: number;
}

export interface WaitProblem extends DeclaredProblem {
  readonly host?: string;
  readonly cause?: unknown;
}

/** Polls a fact until a condition is met. A fact of the API is also read as soon as one of its objects changes. */
export interface Wait {
  readonly kind: 'wait';
  /** The awaited condition, as shown while waiting and in the error: `agent1 to be Ready`. */
  readonly what: string;
  readonly fact: AnyFact<unknown>;
  /** The host to query. Default: the step's host. */
  readonly host?: string;
  /** Returns `true`, or why the condition is not met yet, for the error after the deadline. */
  readonly holds: (value: unknown) => true | string;
  /** Returns a reason if waiting longer is pointless. `first` is the result of the first poll. */
  readonly hopeless?: (value: unknown, first: unknown) => string | undefined;
  readonly deadlineMs: number;
  /** Default: 500, or more if the queries are slow. */
  readonly everyMs?: number;
  /** Overrules `everyMs` for the next poll. */
  readonly nextPollInMs?: () => number | undefined;
  /** Whether the host itself is waited for. Other waits end when it has been unreachable for two minutes. */
  readonly awaitsHost?: true;
  /** A cheap probe for a costly `fact`: while the probe yields `false`, `fact` is queried only every few seconds. */
  readonly glance?: AnyFact<boolean>;
  /** Derives another fact from the last poll, to save a query. For a wait that is the last action of its change. */
  readonly tells?:
    | { readonly fact: AnyFact<unknown>; readonly from: (value: unknown) => unknown }
    | undefined;
  /** Queried when the wait fails, to explain why: the last lines of a journal. */
  readonly evidence?: AnyFact<string>;
  /**
   * For a state that does not recover by itself, such as a failed job: returns a script or writes that trigger a retry. Called after each poll
   * that does not meet the condition.
   */
  readonly retry?: (value: unknown) => ShellScript | ApiWrites | undefined;
  /** The host on which `retry` and `undo` run. Default: the one that is queried, and writes have the login of `fact`. */
  readonly actsOn?: string | undefined;
  /** Receives the output of the script from `retry`. */
  readonly retried?: (answer: Answer) => void;
  /** Receives the results of the writes from `retry`. */
  readonly written?: (results: readonly WriteResult[]) => void;
  /** Asked when the wait has ended without an error. */
  readonly warnings?: () => readonly DeclaredProblem[];
  /** For a wait in stages: the deadline starts again whenever this number grows. */
  readonly progress?: () => number;
  /** Other work that the condition may depend on. Its reason is shown instead, and the deadline is paused while it makes progress. */
  readonly delay?: DelayWatch | undefined;
  /** Takes back what `retry` has done. It runs if the wait fails or is interrupted. */
  readonly undo?: ShellScript | ApiWrites | undefined;
  /** Precedes `undo`, and no interruption ends it. If it fails, its own `undo` runs instead. */
  readonly beforeUndo?: Wait | undefined;
  /** At the deadline the work continues instead of failing. */
  readonly isOptional?: boolean | undefined;
  /** For a wait whose `retry` is its purpose: plans show and compare it like a `run` with this `what`. */
  readonly does?: string;
  /** It only paces what the other actions do anyway, so plans that differ in it are equal. */
  readonly isPreparation?: true;
  /**
   * The error when the wait fails, instead of the default one. The evidence follows the reason, on lines of its own. The details of
   * `standard` have them separately: see `waitTimedOut` and `waitHopeless`.
   */
  readonly fault?: (reason: string, standard: WaitProblem) => WaitProblem;
}

/** Work on some host that holds up a wait. */
export interface Delay {
  readonly reason: string;
  /** It makes no progress, so the deadline runs. */
  readonly isStalled: boolean;
}

export interface DelayWatch {
  /** Called with each poll, before `holds`. */
  update(ask: FactReader['askAgain']): Promise<void>;
  /** As of the last update. It must end or stall at some time, or else the wait would never end. */
  readonly current: Delay | undefined;
}

/** Reboots the host and waits until it responds with a new boot id. */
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
  /** For a file with a key: other users lose their access to it and to its backup, and git ignores both. */
  readonly isPrivate?: true;
}

/** Copies a file of any size from the host to the control node. */
export interface Collect {
  readonly kind: 'collect';
  /** On the host. */
  readonly source: string;
  /** On the control node. */
  readonly path: string;
  readonly mode: string;
  /** As observed on the host when the change was planned. */
  readonly sizeBytes: number;
  readonly sha256: string;
}

/**
 * `ssh FROM … | ssh TO …`: the output of a script on one host is the input of a script on another. It passes through the control node, which
 * stores nothing. It fails unless both succeed, and begins again from its first byte if it is repeated.
 */
export interface Pipe {
  readonly kind: 'pipe';
  /** As in `Run`. */
  readonly what: string;
  /** A script that only reads, or data that the control node makes meanwhile. */
  readonly from:
    | { readonly host: string; readonly script: ShellScript }
    | { readonly read: () => AsyncIterable<Buffer> };
  readonly to: { readonly host: string; readonly script: ShellScript };
  /** An estimate of the data that the scripts handle. The deadline grows with it. */
  readonly sizeBytes: number;
  /** Set if the output has about that size. */
  readonly showsProgress?: true;
}

interface Pause {
  readonly kind: 'pause';
  /** Waits for a line on the terminal instead. The line is the output of the action. */
  readonly prompt?: { readonly text: string; readonly isPrivate: boolean };
  readonly durationMs: number;
}

export function dataDeletedBy(actions: readonly Action[]): readonly string[] {
  return actions.flatMap((action) => (isDescribed(action) && action.deletesData) || []);
}

/** Makes a wait whose condition has the type of its fact. */
export function waitUntil<Value>(
  wait: Omit<Wait, 'kind' | 'fact' | 'holds' | 'hopeless' | 'retry' | 'tells'> & {
    readonly fact: AnyFact<Value>;
    readonly holds: (value: Value) => true | string;
    readonly retry?: (value: Value) => ShellScript | ApiWrites | undefined;
    readonly hopeless?: (value: Value, first: Value) => string | undefined;
    readonly tells?:
      | { readonly fact: AnyFact<unknown>; readonly from: (value: Value) => unknown }
      | undefined;
  },
): Wait {
  return { kind: 'wait', ...wait } as Wait;
}
