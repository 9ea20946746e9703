import { type FleetError, type Problem, usageError } from '../../core/errors.ts';
import type { Host } from '../../engine/fleet.ts';
import { originOf } from './techno-tim/values.ts';

/**
 * A fault in one variable of a host. It stands where the inventory sets the variable, unless the fault names a place, and under the name
 * that the variable has there.
 */
export function variableProblem(
  host: Pick<Host, 'name' | 'vars'>,
  name: string,
  problem: Problem,
): FleetError {
  const origin = originOf(host.vars, name);
  const message =
    origin === undefined ? problem.message : problem.message.replace(`"${name}"`, `"${origin}" (${name})`);
  return usageError({ ...problem, message, host: host.name, where: problem.where ?? host.vars.where(name) });
}
