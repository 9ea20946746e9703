import { FleetError } from '../core/errors.ts';
import type { ChannelOpener } from './channel.ts';
import type { Become } from './connection.ts';
import { outputSuffix } from './errors.ts';

interface Attempt {
  readonly host: string;
  readonly loginUser: string;
  readonly method: Become['method'];
  readonly user: string;
}

/**
 * English error messages of sudo, sudo-rs, su, doas and PAM, with their fixes. `testCommand` is a command that reproduces the error.
 * Versions: docs/reference/other-programs.md.
 */
const REFUSALS: readonly (readonly [RegExp, (attempt: Attempt, testCommand: string) => string])[] = [
  [
    /must have a tty|must be run from a terminal|must be a tty|tty is required/i,
    ({ host, loginUser }) => `Remove \`requiretty\` for ${loginUser} from the sudoers of ${host}.`,
  ],
  [
    /expired|no longer valid|required to change your password|is your account locked|account is locked/i,
    ({ host, loginUser, method, user }) => {
      const account = method === 'su' ? user : loginUser;
      return `The account ${account} on ${host} is locked or has expired, or its password has expired: check with \`chage -l ${account}\` and \`passwd -S ${account}\` as root.`;
    },
  ],
  [
    /not in the sudoers|may not run sudo|not allowed to (run|execute)|not permitted|afraid I can't do that/i,
    ({ host, loginUser, method, user }, testCommand) =>
      `Allow it in ${method === 'doas' ? '/etc/doas.conf' : `the sudoers (\`visudo\`)`} of ${host}, or log in as a user who may become ${user}; \`${testCommand}\` as ${loginUser} reproduces the error.`,
  ],
  [
    /\b(sudo|doas|su)\b[^\n]*(not found|no such file)/i,
    ({ host, method, user }) =>
      `Install ${method} on ${host}, set ansible_become_method to an installed one (sudo, doas, su), or log in as ${user}.`,
  ],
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
  const testCommand =
    method === 'sudo' ? `sudo -u ${user} id` : method === 'doas' ? `doas -u ${user} id` : `su ${user} -c id`;
  const refusal = REFUSALS.find(([pattern]) => pattern.test(output));
  if (refusal === undefined && isWrongPassword(become, how, output)) {
    return new FleetError({
      code: 'BECOME_PASSWORD_WRONG',
      host,
      message: `${method} on ${host} refused the password of ${method === 'su' ? user : loginUser}${outputSuffix(output)}`,
      fix: `Correct ansible_become_password of ${host} (the password of ${method === 'su' ? user : loginUser}${method === 'su' ? '' : ', not of root'}); test it with \`${testCommand}\` as ${loginUser}.`,
    });
  }
  if (refusal === undefined && isMissingPassword(become, how, output)) {
    return new FleetError({
      code: 'BECOME_PASSWORD_MISSING',
      host,
      message: `${method} on ${host} asks ${loginUser} for a password to become ${user}${outputSuffix(output)}`,
      fix: `Set ansible_become_password of ${host} (a vault or an environment variable keeps it out of the file), or let ${loginUser} become ${user} without one.`,
    });
  }
  return new FleetError({
    code: 'BECOME_FAILED',
    host,
    message: `${loginUser} could not become ${user} with ${method} on ${host}${outputSuffix(output)}`,
    fix:
      refusal?.[1]({ host, loginUser, method, user }, testCommand) ??
      `Try \`${testCommand}\` as ${loginUser} on ${host}, and allow it there.`,
  });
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
