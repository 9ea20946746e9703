import { FleetError } from '../core/errors.ts';
import type { ChannelOpener } from './channel.ts';
import type { Become } from './connection.ts';
import {
  type BecomeRefusal,
  becomeFailed,
  becomePasswordMissing,
  becomePasswordWrong,
} from './error-codes.ts';

/**
 * English error messages of sudo, sudo-rs, su, doas and PAM. Versions: docs/reference/other-programs.md.
 */
const REFUSALS: readonly (readonly [RegExp, BecomeRefusal])[] = [
  [/must have a tty|must be run from a terminal|must be a tty|tty is required/i, 'needs-tty'],
  [
    /expired|no longer valid|required to change your password|is your account locked|account is locked/i,
    'account-locked',
  ],
  [
    /not in the sudoers|may not run sudo|not allowed to (run|execute)|not permitted|afraid I can't do that/i,
    'not-allowed',
  ],
  [/\b(sudo|doas|su)\b[^\n]*(not found|no such file)/i, 'not-installed'],
];

/**
 * The error for a failed privilege escalation, with the setting to change.
 * @param how `asked`: the host prompted for a password, but none is set
 * @param text the host's output
 */
export function becomeError(
  opener: ChannelOpener,
  become: Become | undefined,
  how: 'refused' | 'asked' | 'wrong-password',
  text: string,
): FleetError {
  const { host, loginUser } = opener;
  const { method = 'sudo', user = 'root' } = become ?? {};
  const output = maskPassword(text, become);
  const escalation = { host, loginUser, method, user, output };
  const refusal = REFUSALS.find(([pattern]) => pattern.test(output))?.[1];
  if (refusal === undefined && isWrongPassword(become, how, output))
    return new FleetError({ ...becomePasswordWrong(escalation), host });
  if (refusal === undefined && isMissingPassword(become, how, output))
    return new FleetError({ ...becomePasswordMissing(escalation), host });
  return new FleetError({ ...becomeFailed({ ...escalation, refusal }), host });
}

function isWrongPassword(become: Become | undefined, how: string, output: string): boolean {
  if (how === 'wrong-password') return true;
  return (
    become?.password !== undefined &&
    /authentication failure|incorrect|authentication failed|sorry, try again/i.test(output)
  );
}

function isMissingPassword(become: Become | undefined, how: string, output: string): boolean {
  if (how === 'asked') return true;
  return (
    become?.password === undefined &&
    /password|authentication (is )?(required|failure)|interactive|conversation/i.test(output)
  );
}

/** A terminal may echo its input, and an error must not contain a password. */
export function maskPassword(text: string, become: Become | undefined): string {
  const password = become?.password?.reveal();
  return password === undefined || password === '' ? text : text.replaceAll(password, '[secret]');
}
