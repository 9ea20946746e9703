import { type Fault, type FleetError, usageError } from '../../core/errors.ts';
import type { Host } from '../../engine/fleet.ts';
import { originOf } from './techno-tim/values.ts';

/**
 * A fault in one variable of a host. It stands where the inventory sets the variable, unless the fault names a place, and under the name
 * that the variable has there.
 */
export function variableFault(host: Pick<Host, 'name' | 'vars'>, name: string, fault: Fault): FleetError {
  const origin = originOf(host.vars, name);
  const message =
    origin === undefined ? fault.message : fault.message.replace(`"${name}"`, `"${origin}" (${name})`);
  return usageError({ ...fault, message, host: host.name, where: fault.where ?? host.vars.where(name) });
}
