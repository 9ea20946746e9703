import type { LimitFunction } from 'p-limit';
import type { FleetError } from '../core/errors.ts';
import type { KeyedDigests } from '../core/keyed-digest.ts';
import type { Secret } from '../core/secret.ts';
import type { Approval } from './approval/approval.ts';
import type { EmitEvent } from './event.ts';
import type { ActionClock } from './facts/action-clock.ts';
import type { Foresight } from './facts/foresight.ts';
import type { Fleet } from './fleet.ts';
import type { ControlAnswers } from './hosts/control-answers.ts';
import type { HostSession } from './hosts/host-session.ts';
import type { Task, TaskBecome } from './play.ts';
import type { Intent } from './rolling/waves.ts';
import type { CheckArgs } from './step.ts';
import type { Barrier } from './tasks/meeting.ts';

/** What a task leaves for `register`: plain data, `changed` and `failed` among it. */
export type TaskResult = Record<string, unknown>;

/** What a run keeps of one host from play to play. */
export interface HostState {
  /** Facts about the host: weaker than the variables of plays, stronger than the inventory's. */
  facts: Readonly<Record<string, unknown>>;
  /** From `include_vars`: stronger than the variables of plays and tasks. */
  readonly included: Record<string, unknown>;
  /** Registered, or set by `set_fact`: stronger than all of these. */
  readonly variables: Record<string, unknown>;
  /** Names of results that are not there yet, because check mode does not make their change. */
  readonly awaited: Set<string>;
  failed?: FleetError;
  readonly counts: { unchanged: number; changed: number; skipped: number; failed: number; ignored: number };
}

export function newHostState(): HostState {
  return {
    facts: {},
    included: {},
    variables: {},
    awaited: new Set(),
    counts: { unchanged: 0, changed: 0, skipped: 0, failed: 0, ignored: 0 },
  };
}

/** What all hosts of a run share. */
export interface RunContext {
  readonly runId: string;
  readonly mode: 'plan' | 'apply';
  /** The value of `ansible_check_mode`. A preview has `mode: 'plan'` and keeps the value of its run. */
  readonly checkMode: boolean;
  readonly fleet: Fleet;
  readonly emit: EmitEvent;
  readonly checkArgs: CheckArgs;
  /** The session with a host, as the user that the task asks for. */
  readonly sessionOf: (host: string, become: TaskBecome | undefined) => HostSession;
  readonly stateOf: (host: string) => HostState;
  /** Without the hosts that take no part in the run. */
  readonly knownStates: () => ReadonlyMap<string, HostState>;
  readonly control: ControlAnswers;
  readonly signal: AbortSignal;
  /** Takes the lock of a host before the first change to it. @throws FleetError LOCKED */
  readonly beforeChange: (session: HostSession) => Promise<void>;
  readonly clock: ActionClock;
  /** What check mode expects of a host. */
  readonly foresightOf: (host: string) => Foresight;
  /** Whether actions on a host may change the files of the control node. */
  readonly isControlNode: (host: string) => boolean;
  /** See `RunOptions.oneByOne`. */
  readonly oneByOne?: true;
  /** Takes the lock of a host again that was rebooted by this run. */
  readonly afterReboot: (host: string) => Promise<void>;
  /** The tasks that are running now, as `host: task`. */
  readonly running: Set<string>;
  readonly extraVars: Readonly<Record<string, unknown>>;
  /** Set in a preview, where nothing at all is done. Called for each task that would act. */
  readonly onIntent?: (intent: Intent) => void;
  /** Of these dangers, those that the approved plan did not name. Absent in a run without an approved plan. */
  readonly unapproved?: Approval['unnamed'];
  /** Makes the digests of planned changes. Absent if nobody compares them. */
  readonly digests?: KeyedDigests;
  /** Opens vault text that a step finds on the control node. */
  readonly decrypt?: (ciphertext: string) => Secret;
  /** `--step`: asks whether to run a task. */
  readonly confirmTask?: (name: string) => Promise<boolean>;
  /** Asks whether a paused rollout continues. Absent if nobody can be asked. */
  readonly confirmPause?: (query: string) => Promise<boolean>;
}

/** What the hosts of one batch share. */
export interface BatchShared {
  /**
   * `run_once`: the results that all hosts share, `undefined` if check mode has none. One for each time that hosts come to the
   * task.
   */
  readonly once: Map<Task, Promise<TaskResult | undefined>[]>;
  readonly throttles: Map<Task, LimitFunction>;
  /** The answers to `--step`, and the conditions that end a play, in the same form. */
  readonly wanted: Map<Task, Promise<boolean>[]>;
  readonly meeting: Barrier;
  /** Lets at most `--forks` hosts make changes at the same time, also where all of them have begun the play. */
  readonly forks: LimitFunction;
  /** After `meta: end_play` or `end_batch` no host begins another task. */
  ended: false | 'batch' | 'play';
  /** Too many hosts failed, or one did with `any_errors_fatal`: no host begins another task. */
  fatal: boolean;
  /** Hosts of the batch that failed so far. */
  failures: number;
}
