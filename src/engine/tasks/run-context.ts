import type { FleetError } from '../../core/errors.ts';
import type { Digests } from '../../core/secrets/keyed-digest.ts';
import type { Secret } from '../../core/secrets/secret.ts';
import type { Approval } from '../approval/approval.ts';
import type { SummarizeChange } from '../change-summary.ts';
import type { EmitEvent } from '../event.ts';
import type { ControlFacts } from '../facts/control-facts.ts';
import type { Predictions } from '../facts/predicted-facts.ts';
import type { ChangingValue, Fleet, Variables } from '../fleet.ts';
import type { ActionClock } from '../hosts/action-clock.ts';
import type { HostSession } from '../hosts/host-session.ts';
import type { Locks } from '../locks/locks.ts';
import type { TaskBecome } from '../play.ts';
import type { AnyStep, CheckArgs } from '../step.ts';
import type { Intent } from '../waves.ts';
import type { GatheredVariables, HostvarsWatch } from './hostvars-watch.ts';

/** The value for `register`: plain data, including `changed` and `failed`. */
export type TaskResult = Record<string, unknown>;

/** The state of one host, kept from play to play. */
export interface HostState extends GatheredVariables {
  /** Names of results that are unknown, because check mode does not make their change. */
  readonly awaited: Set<string>;
  /** Names of results that check mode has from predictions: see `CheckMode`. */
  readonly presumed: Set<string>;
  /** Grows with each change of `facts`, `included` or `variables`: see `variablesChanged`. */
  revision: number;
  /** See `currentScope`. */
  lastScope?: {
    readonly scope: Variables;
    /** What it was made from, besides the `variables` of the play. */
    readonly inputs: readonly unknown[];
    readonly variables: Readonly<Record<string, unknown>>;
    readonly playName: ChangingValue;
  };
  /** In check mode: it is not ready, and a run would at least wait for it. */
  needsStart?: true;
  failed?: FleetError;
  /** The error in `ansible_failed_result`. */
  rescued?: FleetError;
  readonly counts: { unchanged: number; changed: number; skipped: number; failed: number; ignored: number };
}

export function newHostState(): HostState {
  return {
    facts: {},
    included: {},
    variables: {},
    awaited: new Set(),
    presumed: new Set(),
    inHostvars: {},
    revision: 0,
    counts: { unchanged: 0, changed: 0, skipped: 0, failed: 0, ignored: 0 },
  };
}

/** Must follow every change of a host's variables, so that values that were rendered before it are not used again. */
export function variablesChanged({ stateOf, hostvars }: RunContext, host: string): void {
  const state = stateOf(host);
  state.revision += 1;
  hostvars.changed(host, state);
}

/** The options of a run that reach its tasks. */
export interface TaskOptions {
  readonly fleet: Fleet;
  readonly checkArgs: CheckArgs;
  /** Fires once for Ctrl-C: running tasks are completed, and no new one is started. */
  readonly signal: AbortSignal;
  /** Marks each planned change with a digest, so that plans can be compared. */
  readonly digests?: Digests;
  /** Describes changes for plans and logs. Without it, they show the names of the tasks. */
  readonly summarize?: SummarizeChange;
  /** Decrypts vault text that a step finds on the control node. */
  readonly decrypt?: (ciphertext: string) => Secret;
  /** `--step`: called before each task, once for all hosts. */
  readonly confirmTask?: (name: string) => Promise<boolean>;
  /** Asks whether a paused rollout continues. Absent in a non-interactive run. */
  readonly confirmPause?: (query: string) => Promise<boolean>;
  /** Reads the answer to the prompt of a `pause` task. Absent in a non-interactive run. */
  readonly promptInput?: (text: string, isPrivate: boolean) => Promise<string>;
  /**
   * Runs one task on one host at a time, on facts that are queried and variables that are rendered for that task. Slow: the reference
   * that every optimization must agree with, so each must be off with it.
   */
  readonly oneByOne?: true;
}

/** State shared by all hosts of a run. */
export interface RunContext extends TaskOptions {
  readonly runId: string;
  readonly mode: 'plan' | 'apply';
  /** The value of `ansible_check_mode`. A preview has `mode: 'plan'` and keeps the value of its run. */
  readonly checkMode: boolean;
  /**
   * Whether check mode may have left the way that Ansible's takes: see `CheckMode`. `hasLeft` makes tasks presumed from the next one on,
   * because all hosts finish the current one. `hasDoubts` is false until a host has a result that is awaited or presumed.
   */
  readonly checked: { hasLeft: boolean; isPresumed: boolean; hasDoubts: boolean };
  readonly emit: EmitEvent;
  /** The session with a host, as the user that the task asks for. */
  readonly sessionOf: (host: string, become: TaskBecome | undefined) => HostSession;
  readonly stateOf: (host: string) => HostState;
  /** `undefined` for a host that takes no part in the run. */
  readonly knownStateOf: (host: string) => HostState | undefined;
  /** The hosts that take part in the run. */
  readonly knownHosts: () => Iterable<string>;
  readonly hostvars: HostvarsWatch;
  readonly control: ControlFacts;
  readonly locks: Locks;
  /** Takes the lock of a host, and has the run recorded before its first change. @throws FleetError LOCKED */
  readonly beforeChange: (session: HostSession) => Promise<void>;
  readonly clock: ActionClock;
  /** Empty outside of check mode and previews. */
  readonly predictions: Predictions;
  /** Whether actions on a host may change the files of the control node. */
  readonly isControlNode: (host: string) => boolean;
  /** The tasks that are running now, as `host: task`. */
  readonly running: Set<string>;
  readonly extraVars: Readonly<Record<string, unknown>>;
  /** Set in a preview, where nothing at all is done. Called for each task that would act. */
  readonly onIntent?: (intent: Intent) => void;
  /** Set in a preview. Called for each task that would fail. */
  readonly onFailure?: (step: AnyStep) => void;
  /** Returns the dangers that the approved plan did not list. Absent in a run without an approved plan. */
  readonly unapproved?: Approval['unnamed'];
  /** See `Run.apply`. */
  readonly mayDeleteData?: boolean;
}
