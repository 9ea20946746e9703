import type { FleetError } from '../core/errors.ts';
import type { Remove, Request, Run, Wait, Write } from './action.ts';
import type { Danger } from './danger.ts';
import type { AnyFact, ControlFact, FactReader } from './fact.ts';
import type { Host } from './fleet.ts';
import type { PossibleEffect } from './node-effect.ts';
import type { Play } from './play.ts';
import type { AnyChange, AnyStep, Notice } from './step.ts';

/** The data that a play with `strategy: rolling` and the source of its waves (the planner) exchange. */

/** A task that would act on a host if it ran now. */
export interface Intent {
  /** Absent for an include whose tasks are not known yet. */
  readonly step?: AnyStep;
  readonly effects: readonly PossibleEffect[];
  /** False for one that only waits or reads. */
  readonly changes: boolean;
  /** Whether it acts depends on the result of an earlier change. */
  readonly isUndecided?: true | undefined;
  /** The step's reason for its change; absent if it is undecided. */
  readonly because?: string | undefined;
  /** Absent if it is undecided. */
  readonly change?: Pick<AnyChange, 'diff' | 'shortDiff' | 'dangers'> | undefined;
}

/** What a host's tasks would do if they ran now, as far as that can be predicted. */
export interface PreviewedHost {
  readonly host: Host;
  readonly intents: readonly Intent[];
  /** Why the tasks would fail. */
  readonly error?: FleetError;
  /** The step of the first task that would fail for good. `error` may come from a later one, in a `rescue`. */
  readonly failsIn?: AnyStep | undefined;
}

/** Hosts that are worked on at the same time. */
export interface Wave {
  /** The kind of operation: `join`. */
  readonly kind: string;
  /** Inventory names. */
  readonly hosts: readonly string[];
  readonly because: string;
  /** The possible impact on users, as shown in a plan: `server-2's API is away for some seconds`. */
  readonly disruption: string;
}

/** The fields with which a short plan summarises similar waves in one sentence. */
export interface WaveSummary {
  /** `upgrade k3s v1.35.6+k3s1 → v1.36.3+k3s1` */
  readonly what?: string;
  /** The wave installs k3s on new nodes. */
  readonly installs?: true;
  readonly versions?: readonly { readonly from: string; readonly to: string }[];
  /** Users of the cluster notice nothing. */
  readonly harmless?: true;
  /** A pod is started on each of its nodes, as a test. */
  readonly startsTestPod?: true | undefined;
  /** The role of all hosts in the wave: `server`. */
  readonly role?: string;
  /** The certain impact on users. */
  readonly interrupts?: string;
  /** The dangers that none of the wave's tasks reports. */
  readonly dangers?: readonly Danger[];
}

/** A wave with all that the engine needs to carry it out. */
export interface RolloutWave extends Wave, WaveSummary {
  /** The conditions for the next wave, as shown in a plan. */
  readonly awaits: readonly string[];
  readonly gates: () => readonly WaveGate[];
  /** Runs before its first task. */
  readonly begin?: () => Promise<void>;
  /** Runs after its gates and before its pause, unless one of its hosts has failed. An error ends the run. */
  readonly settle?: () => Promise<void>;
  /** In a plan: the waves into which a run would split it now. */
  readonly parts?: readonly (readonly string[])[];
  /** A pause after the wave. */
  readonly pause?: WavePause;
  /** Why the wave must not start now: the run ends before it. */
  readonly held?: FleetError;
  /** Its hosts wait for each other, as for a quorum, so `forks` does not limit them. */
  readonly needsAllAtOnce?: boolean;
}

/** A pause between two waves. */
export interface WavePause {
  /** The hosts that the pause follows, as shown in a plan: `the servers`. */
  readonly after: string;
  /** Whether to prompt for confirmation, if the run is interactive. */
  readonly asks: boolean;
  /** The length of the pause without a prompt. If `undefined`, the run ends there. */
  readonly durationMs: number | undefined;
}

/** A condition that a host must meet before the next wave. */
export interface WaveGate {
  /** Marked as failed if the wait times out. */
  readonly host: string;
  readonly wait: Wait;
  /** The host to query: `host` itself, or a server for the state of the cluster. */
  readonly askedOn: string;
}

/** The remaining waves. Only the first wave is carried out; then the source is asked again. */
export interface Rollout {
  readonly verdict: 'waves';
  readonly waves: readonly RolloutWave[];
  /** Hosts to which nothing is done, with the reason. */
  readonly leftOut: readonly { readonly host: string; readonly because: string }[];
  /** Nodes that are not in the inventory. They are listed and never touched. */
  readonly strangers: readonly string[];
  /** Hosts that have failed because their preview did. */
  readonly failed: readonly string[];
  readonly forecast?: Forecast | undefined;
  /** Set if the first wave may not begin yet. The source is asked again after the wait. */
  readonly blocked?: {
    /** An error ends the run. */
    readonly wait: () => Promise<void>;
    /** A later play that may remove the cause: the plays up to it run first. */
    readonly after?: Play | undefined;
  };
}

/** What becomes of workloads, in whatever order the hosts change: see the event `waves-planned`. */
export interface Forecast {
  readonly moved?: readonly string[];
  readonly interrupted?: readonly Interruption[];
  readonly mayBeInterrupted?: readonly Interruption[];
}

interface Interruption {
  readonly workload: string;
  readonly because: string;
}

/** Nothing more may be done to any host. */
export interface Stop {
  readonly verdict: 'stop';
  readonly failed: readonly string[];
  /** The reason, unless the errors of the failed hosts explain it. */
  readonly error?: FleetError;
  /** An earlier play may remove the cause, so the stop only applies when this play starts. */
  readonly mayPass?: boolean;
}

/** The input from which a `WaveSource` plans. */
export interface RolloutInput {
  readonly play: Play;
  /** Hosts that may still be worked on. */
  readonly previews: readonly PreviewedHost[];
  /** Hosts that failed since the play began. */
  readonly failed: readonly string[];
  /** Queries a host, unless the fact is cached. `undefined` if the host is unreachable, or the output cannot be parsed. */
  ask<Value>(host: string, fact: AnyFact<Value>): Promise<Value | undefined>;
  control<Value>(fact: ControlFact<Value>): Promise<Value | undefined>;
}

/** One plan or apply, as far as a `WaveSource` may use it. Its facts are never predictions. */
export interface RolloutRun extends FactReader {
  readonly isPlan: boolean;
  readonly plays: readonly Play[];
  readonly signal: AbortSignal;
  failureOf(host: string): FleetError | undefined;
  /** Once for each key. @param key default: the code */
  warn(notice: Notice, key?: string): void;
  /** Takes the locks of the cluster, which does not count as a change. @throws FleetError LOCKED */
  lock(): Promise<void>;
  /**
   * Locks a host, and acts on it as root. The actions must be idempotent. Requests are sent after the others.
   * @returns the first error, including LOCKED
   */
  perform(
    host: string,
    actions: readonly (Run | Write | Remove | Request)[],
  ): Promise<FleetError | undefined>;
  /** @throws FleetError why the gate has not opened */
  wait(gate: WaveGate): Promise<void>;
  /** Reports a wait that asks several hosts. @returns the function that reports its end */
  announceWait(wait: Pick<WaveGate, 'host'> & Pick<Wait, 'what' | 'deadlineMs'>, reason: string): () => void;
}

/** Decides which hosts are next in a play with `strategy: rolling`, from the state of all of them. */
export interface WaveSource {
  /** The facts that `next` will need, by host, so that they are queried in the same round trip as all others. */
  look(play: Play): ReadonlyMap<string, readonly AnyFact<unknown>[]>;
  /** @param run absent while the engine only looks for a refusal, before the play's turn */
  next(outlook: RolloutInput, run?: RolloutRun): Promise<Rollout | Stop>;
  /** Called before each play that is not rolling. Not in a plan. */
  beforePlay?(play: Play, run: RolloutRun): Promise<void>;
  /** Called at the end of an apply in which all plays have run, and no host has failed. An error fails the run. */
  finish?(run: RolloutRun): Promise<void>;
  /** Whether a plan has found something to wait for, so that an apply is needed even if no task changes anything. */
  readonly needsFinish?: boolean;
  /** Whether the run continues if all hosts of this play failed before it. Default: it ends before its first change. */
  continuesWithout?(play: Play): boolean;
}
