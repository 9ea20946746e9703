import type { DeclaredProblem } from '../core/declare-error.ts';
import type { Danger } from './danger.ts';
import type { ShortDiff } from './diff.ts';
import type { Queries } from './fact.ts';

/** A warning of a step. */
export type Notice = DeclaredProblem;

/** The effects of a change that its own facts do not show, such as the objects that it removes or breaks. */
export interface Impact {
  /** Only a change can have dangers. */
  readonly dangers?: readonly Danger[];
  readonly warnings?: readonly Notice[];
  /** The first becomes the verdict of the step, and the others are warnings. */
  readonly refusals?: readonly Notice[];
  /** Values for the short plan. */
  readonly shortDiff?: readonly ShortDiff[];
  /** Files that are written on the control node. */
  readonly localFiles?: readonly string[];
  /** Checks that depend on the results of this one. */
  readonly next?: readonly ImpactCheck[];
}

/** What all checks of a task have found, besides their warnings. */
export type AssessedImpact = Required<Pick<Impact, 'dangers' | 'shortDiff' | 'localFiles'>>;

/** Queries that run only after a step has decided, so that a run without changes does not pay for them. They can refuse a change, but not alter it. */
export interface ImpactCheck {
  readonly queries: Queries<Record<string, unknown>>;
  /** In a rolling play it is left out, because the source of the waves makes it once for all hosts. */
  readonly isMadeByRollout?: true;
  assess(observed: Record<string, unknown>): Impact;
}

export function impactCheck<Observed>(
  queries: Queries<Observed>,
  assess: (observed: Observed) => Impact,
): ImpactCheck {
  return { queries, assess } as ImpactCheck;
}
