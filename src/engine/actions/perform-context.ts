import type { AnyFact, FactReader } from '../fact.ts';
import type { ControlFacts } from '../facts/control-facts.ts';
import type { HostSession } from '../hosts/host-session.ts';
import type { Locks } from '../locks/locks.ts';
import type { Notice } from '../step.ts';

/** The parts of a run that the actions of one batch use. */
export interface PerformContext {
  readonly session: HostSession;
  /** The hosts whose facts an action outdates. The first is the host that owns the tasks. */
  readonly hosts: readonly [string, ...string[]];
  readonly signal: AbortSignal;
  readonly locks: Locks;
  readonly control: ControlFacts;
  /** Takes the lock of a host, and has the run recorded before its first change. @throws FleetError LOCKED */
  readonly beforeChange: (session: HostSession) => Promise<void>;
  /** Reads the answer to a prompt. Absent in a non-interactive run. */
  readonly promptInput?: (text: string, isPrivate: boolean) => Promise<string>;
  /** The shortcuts that actions offer are not taken. */
  readonly oneByOne?: true;
}

/** The task that a change belongs to, as far as its actions need it. */
export interface ActingTask {
  /** For each action that has no deadline of its own. */
  readonly deadlineMs: number;
  /** See `Step.onlyFiles`. */
  readonly onlyFiles: boolean;
  readonly report: ActionReport;
  /** With secrets revealed. @throws FleetError if a template in it fails */
  environment(): Readonly<Record<string, string>>;
  /** The facts that its step queries on the host that it acts on. */
  ownFacts(): readonly AnyFact<unknown>[];
  /** The session with another host, as the task's user. */
  sessionOf(host: string): HostSession;
  /** Queries any host of the run, as the task's user. */
  readonly askInRun: FactReader['askAgain'];
}

/** Receives the progress of one change. */
export interface ActionReport {
  /** Called once, before the first action. */
  started(): void;
  waiting(what: string, reason: string, deadlineMs: number): void;
  /** A script that has not ended yet. */
  slow(script: string, deadlineMs: number): void;
  /** Called after an action that may have reported `waiting` or `slow`. */
  actionEnded(): void;
  progress(text: string, doneBytes: number, totalBytes: number | undefined): void;
  message(text: string): void;
  /** What the change has done, instead of its `does`. */
  did(phrase: string): void;
  warning(notice: Notice): void;
}
