import { SharedLogins } from '../ssh/shared-logins.ts';
import type { Invocation } from './command.ts';

/** The logins of a command, which end with it. */
export function loginsOf({ logins }: Pick<Invocation, 'logins'>): SharedLogins {
  logins.shared ??= new SharedLogins();
  return logins.shared;
}
