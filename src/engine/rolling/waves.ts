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

/** What a host's tasks would do if they ran now, as far as that can be predicted. */
export interface PreviewedHost {
  readonly host: Host;
  readonly intents: readonly Intent[];
  /** Why the tasks would fail. */
  readonly error?: FleetError;
  /** The step of the first task that would fail for good. `error` may come from a later one, in a `rescue`. */
  readonly failsIn?: string;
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
  /** A pause after the wave. */
  readonly pause?: WavePause;
  /** Why the wave must not start now: the run ends before it. */
  readonly held?: FleetError;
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
  ask<Value>(host: string, fact: Fact<Value>): Promise<Value | undefined>;
  control<Value>(fact: ControlFact<Value>): Promise<Value | undefined>;
}

/** Decides which hosts are next in a play with `strategy: rolling`, from the state of all of them. */
export interface WaveSource {
  /** The facts that `next` will need, by host, so that they are queried in the same round trip as all others. */
  look(play: Play): ReadonlyMap<string, readonly Fact<unknown>[]>;
  next(outlook: RolloutInput): Promise<Rollout | Stop>;
  /** Whether the run continues if all hosts of this play failed before it. Default: it ends before its first change. */
  continuesWithout?(play: Play): boolean;
}
