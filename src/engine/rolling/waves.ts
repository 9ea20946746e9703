import type { FleetError } from '../../core/errors.ts';
import type { Wait } from '../action.ts';
import type { Danger } from '../approval/danger.ts';
import type { ControlFact, Fact } from '../fact.ts';
import type { Host } from '../fleet.ts';
import type { Play } from '../play.ts';

/** The data that a play with `strategy: rolling` and the source of its waves (the planner) exchange. */

/** A task that would act on a host if it ran now. */
export interface Intent {
  /** Name of its step. */
  readonly step: string;
  /** False for one that only waits or reads. */
  readonly changes: boolean;
}

/** What a host's own tasks would do if they ran now, as far as that can be told. */
export interface PreviewedHost {
  readonly host: Host;
  readonly intents: readonly Intent[];
  /** Why they would fail. */
  readonly error?: FleetError;
  /** The step of the first task that would fail for good. `error` may come from a later one, in a `rescue`. */
  readonly failsIn?: string;
}

/** Hosts that are worked on at the same time. */
export interface Wave {
  /** What is done to them, in a word: `join`. */
  readonly kind: string;
  /** Inventory names. */
  readonly hosts: readonly string[];
  readonly because: string;
  /** What users may notice, as shown in a plan: `server-2's API is away for some seconds`. */
  readonly disruption: string;
}

/** How a short plan tells waves that do the same in one sentence. */
export interface WaveWords {
  /** `upgrade k3s v1.35.6+k3s1 → v1.36.3+k3s1` */
  readonly what?: string;
  /** Of all its hosts: `server`. */
  readonly role?: string;
  /** What users notice for certain. */
  readonly interrupts?: string;
  /** The dangers that none of its tasks names. */
  readonly dangers?: readonly Danger[];
}

/** A wave with all that the engine needs to carry it out. */
export interface RolloutWave extends Wave, WaveWords {
  /** What must hold before the next wave, as shown in a plan. */
  readonly awaits: readonly string[];
  readonly gates: () => readonly WaveGate[];
  /** The rollout pauses after it. */
  readonly pause?: WavePause;
  /** Why it must not begin now: the run ends before it. */
  readonly held?: FleetError;
}

/** A pause between two waves. */
export interface WavePause {
  /** What it comes after, as shown in a plan: `the servers`. */
  readonly after: string;
  /** Somebody is asked whether to continue, if anybody can be asked. */
  readonly asks: boolean;
  /** How long it lasts if nobody is asked. If `undefined`, the run ends there. */
  readonly durationMs: number | undefined;
}

/** What must hold on a host before the next wave. */
export interface WaveGate {
  /** Has failed if the wait times out. */
  readonly host: string;
  readonly wait: Wait;
  /** The host that answers: the same, or a server that speaks for the cluster. */
  readonly askedOn: string;
}

/** What is left to do. Only the first wave is carried out; then the source is asked again. */
export interface Rollout {
  readonly verdict: 'waves';
  readonly waves: readonly RolloutWave[];
  /** Hosts to which nothing is done, with the reason. */
  readonly leftOut: readonly { readonly host: string; readonly because: string }[];
  /** Nodes that are not in the inventory. They are listed and never touched. */
  readonly strangers: readonly string[];
  /** Hosts that have failed because their preview did. */
  readonly failed: readonly string[];
}

/** Nothing more may be done to any host. */
export interface Stop {
  readonly verdict: 'stop';
  readonly failed: readonly string[];
  /** Why, if the errors of the failed hosts do not say it. */
  readonly error?: FleetError;
  /** Preparing the hosts may remove the reason, so it only counts at the play's own turn. */
  readonly mayPass?: boolean;
}

/** What a source of waves decides from. */
export interface Outlook {
  readonly play: Play;
  /** Hosts that may still be worked on. */
  readonly previews: readonly PreviewedHost[];
  /** Hosts that failed since the play began. */
  readonly failed: readonly string[];
  /** Asks a host, unless the answer is known. `undefined` if it does not answer, or if the answer cannot be read. */
  ask<Value>(host: string, fact: Fact<Value>): Promise<Value | undefined>;
  control<Value>(fact: ControlFact<Value>): Promise<Value | undefined>;
}

/** Decides which hosts are next in a play with `strategy: rolling`, from the state of all of them. */
export interface WaveSource {
  /** The facts that `next` will ask for, by host, so that they are asked in the same trip as all others. */
  look(play: Play): ReadonlyMap<string, readonly Fact<unknown>[]>;
  next(outlook: Outlook): Promise<Rollout | Stop>;
  /** Whether the run continues if all hosts of this play failed before it. Default: it ends before its first change. */
  continuesWithout?(play: Play): boolean;
}
