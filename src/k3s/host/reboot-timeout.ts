import { whole } from '../../ansible/steps/arguments.ts';
import { defaultOf } from '../inventory/variables.ts';

const defaultS = defaultOf('reboot_timeout');

/** The argument `reboot_timeout` of the steps that may reboot a host. */
export const rebootTimeout = whole(`Seconds that the reboot may take. Default ${defaultS}.`, { minimum: 1 });

export function rebootDeadlineMs(timeoutS: number = defaultS): number {
  return timeoutS * 1000;
}
