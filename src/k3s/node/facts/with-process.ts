import { combined } from '../../../engine/combined-facts.ts';
import type { AnyFact, ApiFact } from '../../../engine/fact.ts';
import { type StartState, startState } from '../../facts/start.ts';
import type { Role } from '../../rules/paths.ts';

/** The k3s process state and a cluster query result, taken at the same time. */
export interface WithProcess<Value> {
  readonly process: StartState;
  readonly value: Value;
}

/** Queries a fact together with the k3s process state, so that a wait for the API detects that k3s has exited. */
export function withProcess<Value>(role: Role, fact: AnyFact<Value>): ApiFact<WithProcess<Value>> {
  return combined('cluster', { process: startState(role), value: fact });
}
