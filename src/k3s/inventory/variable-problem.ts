import { type FleetError, type Problem, usageError } from '../../core/errors.ts';
import type { Host } from '../../engine/fleet.ts';
import { originOf } from './techno-tim/values.ts';

/** A variable as errors name it. */
export interface VariableName {
  readonly name: string;
  /** The variable of techno-tim's playbook that the inventory sets instead. */
  readonly origin?: string;
}

export function variableName({ vars }: Pick<Host, 'vars'>, name: string): VariableName {
  return { name, origin: originOf(vars, name) };
}

/** An error in one variable of a host. It points to where the inventory sets the variable, unless `problem.where` is given. */
export function variableProblem(
  host: Pick<Host, 'name' | 'vars'>,
  name: string,
  problem: Problem,
): FleetError {
  return usageError({ ...problem, host: host.name, where: problem.where ?? host.vars.where(name) });
}
