import { FleetError } from '../core/errors.ts';
import type { ChannelOpener } from './channel.ts';
import type { Become } from './connection.ts';
import { said } from './faults.ts';

/** Who wants to become whom, where. */
interface Attempt {
  readonly host: string;
  readonly loginUser: string;
  readonly method: Become['method'];
  readonly user: string;
}

/**
 * What sudo, sudo-rs, su, doas and PAM say in English, and what to do then. `byHand` is the command that shows the same.
 * Versions: "Other programs" in docs/architecture.md.
 */
const REFUSALS: readonly (readonly [RegExp, (attempt: Attempt, byHand: string) => string])[] = [
  [
    /must have a tty|must be run from a terminal|must be a tty|tty is required/i,
    ({ host, loginUser }) => `Remove \`requiretty\` for ${loginUser} from the sudoers of ${host}.`,
  ],
  [
    /expired|no longer valid|required to change your password|is your account locked|account is locked/i,
    ({ host, loginUser, method, user }) => {
      const account = method === 'su' ? user : loginUser;
      return `The account ${account} of ${host} or its password has expired, or it is locked: \`chage -l ${account}\` and \`passwd -S ${account}\` show it there as root.`;
    },
  ],
  [
    /not in the sudoers|may not run sudo|not allowed to (run|execute)|not permitted|afraid I can't do that/i,
    ({ host, loginUser, method, user }, byHand) =>
      `Allow it in ${method === 'doas' ? '/etc/doas.conf' : `the sudoers (\`visudo\`)`} of ${host}, or log in as a user who may become ${user}; \`${byHand}\` as ${loginUser} shows the same.`,
  ],
  [
    /\b(sudo|doas|su)\b[^\n]*(not found|no such file)/i,
    ({ host, method, user }) =>
      `Install ${method} on ${host}, set ansible_become_method to an installed one (sudo, doas, su), or log in as ${user}.`,
  ],
];

/**
 * Why the login user could not become another, and which setting to change.
 * @param how `asked`: for a password that is not set
 * @param text the host's output
 */
export function becomeProblem(
  opener: ChannelOpener,
  become: Become | undefined,
  how: 'refused' | 'asked' | 'wrong-password',
  text: string,
): FleetError {
  const { host, loginUser } = opener;
  const { method = 'sudo', user = 'root' } = become ?? {};
  const heard = maskPassword(text, become);
  const byHand =
    method === 'sudo' ? `sudo -u ${user} id` : method === 'doas' ? `doas -u ${user} id` : `su ${user} -c id`;
  const refusal = REFUSALS.find(([pattern]) => pattern.test(heard));
  if (refusal === undefined && isWrongPassword(become, how, heard)) {
    return new FleetError({
      code: 'BECOME_PASSWORD_WRONG',
      host,
      message: `${method} on ${host} refused the password of ${method === 'su' ? user : loginUser}${said(heard)}`,
      fix: `Correct ansible_become_password of ${host} (the password of ${method === 'su' ? user : loginUser}${method === 'su' ? '' : ', not of root'}); \`${byHand}\` as ${loginUser} tries it by hand.`,
    });
  }
  if (refusal === undefined && isMissingPassword(become, how, heard)) {
    return new FleetError({
      code: 'BECOME_PASSWORD_MISSING',
      host,
      message: `${method} on ${host} asks ${loginUser} for a password to become ${user}${said(heard)}`,
      fix: `Set ansible_become_password of ${host} (a vault or an environment variable keeps it out of the file), or let ${loginUser} become ${user} without one.`,
    });
  }
  return new FleetError({
    code: 'BECOME_FAILED',
    host,
    message: `${loginUser} could not become ${user} by ${method} on ${host}${said(heard)}`,
    fix:
      refusal?.[1]({ host, loginUser, method, user }, byHand) ??
      `Try \`${byHand}\` as ${loginUser} on ${host}, and allow it there.`,
  });
}

function isWrongPassword(become: Become | undefined, how: string, heard: string): boolean {
  if (how === 'wrong-password') return true;
  return (
    become?.password !== undefined &&
    /authentication failure|incorrect|authentication failed|sorry, try again/i.test(heard)
  );
}

function isMissingPassword(become: Become | undefined, how: string, heard: string): boolean {
  if (how === 'asked') return true;
  return (
    become?.password === undefined &&
    /password|authentication (is )?(required|failure)|interactive|conversation/i.test(heard)
  );
}

/** A terminal may echo its input, and an error must not contain a password. */
export function maskPassword(text: string, become: Become | undefined): string {
  const password = become?.password?.reveal();
  return password === undefined || password === '' ? text : text.replaceAll(password, '[secret]');
}
