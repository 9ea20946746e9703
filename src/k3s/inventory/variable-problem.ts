import { type FleetError, type Problem, usageError } from '../../core/errors.ts';
import type { Host } from '../../engine/fleet.ts';
import { originOf } from './techno-tim/values.ts';

/**
 * An error in one variable of a host. It points to where the inventory sets the variable, unless `problem.where` is given, and uses the
 * name that the inventory uses.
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
