import type { ErrorCode } from '../../core/declare-error.ts';
import type { Problem } from '../../core/errors.ts';
import type { StampedEvent } from '../event.ts';

/** The fields of an error that are shown and appear in events. */
export type ShownProblem = Omit<Problem, 'blame'>;

/** Errors of starting a shell on a host, after the SSH connection is made. */
const loginCodes: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'BECOME_FAILED',
  'BECOME_PASSWORD_MISSING',
  'BECOME_PASSWORD_WRONG',
  'CHANNEL_REFUSED',
  'LOGIN_HANGS',
  'SHELL_UNUSABLE',
]);

/** As in Ansible, such an error fails the first task that needs the shell. It is shown without that task, which is not its cause. */
export function isFailedLogin(error: Pick<Problem, 'code'> | undefined): boolean {
  return error !== undefined && loginCodes.has(error.code);
}

function withoutTaskIfLogin(problem: ShownProblem): ShownProblem {
  return isFailedLogin(problem) ? { ...problem, step: undefined } : problem;
}

/** The error that an event reports, if it counts as a failure of the run: one that is rescued does not. */
export function problemIn(event: StampedEvent): ShownProblem | undefined {
  if (event.kind === 'run-failed') return event.error;
  if (event.kind === 'host-failed') return withoutTaskIfLogin({ host: event.host, ...event.error });
  if (event.kind !== 'task-finished' || event.status !== 'failed' || event.rescued === true) return undefined;
  return event.error && withoutTaskIfLogin({ ...event.error, host: event.host, step: event.task });
}
