import type { DeclaredProblem } from '../core/declare-error.ts';
import type { Danger } from './danger.ts';
import type { Queries } from './fact.ts';

/** A warning of a step. */
export type Notice = DeclaredProblem;

/** The objects that a change removes or breaks as a side effect. */
export interface Impact {
  /** Only a change can have dangers. */
  readonly dangers?: readonly Danger[];
  readonly warnings?: readonly Notice[];
  /** Checks that depend on the results of this one. */
  readonly next?: readonly ImpactCheck[];
}

/** Queries that run only after a step has decided, so that a run without changes does not pay for them. They cannot alter the verdict. */
export interface ImpactCheck {
  readonly queries: Queries<Record<string, unknown>>;
  assess(observed: Record<string, unknown>): Impact;
}

export function impactCheck<Observed>(
  queries: Queries<Observed>,
  assess: (observed: Observed) => Impact,
): ImpactCheck {
  return { queries, assess } as ImpactCheck;
}
