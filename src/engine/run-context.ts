import type { LimitFunction } from 'p-limit';
import type { FleetError } from '../core/errors.ts';
import type { Approval } from './approval/approval.ts';
import type { EmitEvent } from './event.ts';
import type { ActionClock } from './facts/action-clock.ts';
import type { PredictedFacts } from './facts/predicted-facts.ts';
import type { ControlFacts } from './hosts/control-facts.ts';
import type { HostSession } from './hosts/host-session.ts';
import type { Locks } from './locks/locks.ts';
import type { Play, Task, TaskBecome } from './play.ts';
import type { Intent } from './rolling/waves.ts';
import type { RunOptions } from './run-options.ts';
import type { Barrier } from './tasks/barrier.ts';
import type { HostvarsWatch } from './tasks/hostvars-watch.ts';

/** The value for `register`: plain data, including `changed` and `failed`. */
export type TaskResult = Record<string, unknown>;

/** The state of one host, kept from play to play. */
export interface HostState {
  /** Gathered facts. They override inventory variables, and play variables override them. */
  facts: Readonly<Record<string, unknown>>;
  /** From `include_vars`. They override play and task variables. */
  readonly included: Record<string, unknown>;
  /** From `register` and `set_fact`. They override `facts` and `included`. */
  readonly variables: Record<string, unknown>;
  /** Names of results that are unknown, because check mode does not make their change. */
  readonly awaited: Set<string>;
  /** Grows with each change of `facts`, `included` or `variables`: see `variablesChanged`. */
  revision: number;
  failed?: FleetError;
  readonly counts: { unchanged: number; changed: number; skipped: number; failed: number; ignored: number };
}

export function newHostState(): HostState {
  return {
    facts: {},
    included: {},
    variables: {},
    awaited: new Set(),
    revision: 0,
    counts: { unchanged: 0, changed: 0, skipped: 0, failed: 0, ignored: 0 },
  };
}

/** Must follow every change of a host's variables, so that values that were rendered before it are not used again. */
export function variablesChanged({ stateOf, hostvars }: RunContext, host: string): void {
  stateOf(host).revision += 1;
  hostvars.changed(host);
}

/** State shared by all hosts of a run. */
export interface RunContext
  extends Pick<
    RunOptions,
    | 'fleet'
    | 'checkArgs'
    | 'signal'
    | 'oneByOne'
    | 'digests'
    | 'summarize'
    | 'decrypt'
    | 'confirmTask'
    | 'confirmPause'
    | 'promptInput'
  > {
  readonly runId: string;
  readonly mode: 'plan' | 'apply';
  /** The value of `ansible_check_mode`. A preview has `mode: 'plan'` and keeps the value of its run. */
  readonly checkMode: boolean;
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
  /** The predicted facts of a host in check mode. */
  readonly predictionsOf: (host: string) => PredictedFacts;
  /** Whether actions on a host may change the files of the control node. */
  readonly isControlNode: (host: string) => boolean;
  /** The tasks that are running now, as `host: task`. */
  readonly running: Set<string>;
  readonly extraVars: Readonly<Record<string, unknown>>;
  /** Set in a preview, where nothing at all is done. Called for each task that would act. */
  readonly onIntent?: (intent: Intent) => void;
  /** Returns the dangers that the approved plan did not list. Absent in a run without an approved plan. */
  readonly unapproved?: Approval['unnamed'];
}

/** State shared by the hosts of one batch. */
export interface BatchShared {
  /** `run_once`: the results that all hosts share, `undefined` if check mode has none. One entry for each time the task is reached. */
  readonly once: Map<Task, Promise<TaskResult | undefined>[]>;
  readonly throttles: Map<Task, LimitFunction>;
  /** The `--step` confirmations and the conditions of `end_play` and `end_batch`, stored like `once`. */
  readonly decisions: Map<Task, Promise<boolean>[]>;
  readonly barrier: Barrier;
  /** Lets at most `--forks` hosts make changes at the same time, even if all hosts have started the play. */
  readonly forks: LimitFunction;
  /** After `meta: end_play` or `end_batch` no host begins another task. */
  ended: false | 'batch' | 'play';
  /** Too many hosts failed, or one did with `any_errors_fatal`: no host begins another task. */
  fatal: boolean;
  /** Hosts of the batch that failed so far. */
  failures: number;
  /** From `playVariables`, with the number of failures at that time. */
  latest?: { readonly failures: number; readonly variables: Play['vars'] };
}
