import { FleetError } from '../core/errors.ts';
import { slowHostAdvice } from '../core/timeout-factor.ts';
import type { ChannelEnd, ChannelOpener } from './channel.ts';

/**
 * After a refused login, no caller connects to the host for this long. sshd 9.8 and newer count 5 s of penalty for each refusal, and
 * block an address while it has more than 15 s (PerSourcePenalties in sshd_config(5)).
 */
export const REFUSED_FOR_MS = 6_000;

/** A host's output for an error message, cut to a few lines. */
function excerpt(text: string, limit = 400): string {
  const trimmed = text.replaceAll('\r', '').trim();
  return trimmed.length <= limit ? trimmed : `${trimmed.slice(0, limit)}…`;
}

/** `; output: …`, or nothing if there is no text. */
export function outputSuffix(text: string): string {
  const quoted = excerpt(text);
  return quoted === '' ? '' : `; output: ${quoted}`;
}

export function connectionLost(host: string, cause?: Error): FleetError {
  // Unanswered keepalives: "Keepalive timeout" from ssh2, "Timeout, server … not responding" from ssh.
  const advice = /timeout/i.test(cause?.message ?? '') ? ` ${slowHostAdvice}` : '';
  return new FleetError({
    code: 'CONNECTION_LOST',
    host,
    message: `the connection to ${host} was lost${cause === undefined ? '' : ` (${cause.message})`}`,
    fix: `Check that the host is up and reachable, then run again: finished steps are not repeated.${advice}`,
    cause,
  });
}

export function commandTimedOut(host: string, deadlineMs: number): FleetError {
  return new FleetError({
    code: 'COMMAND_TIMED_OUT',
    host,
    message: `a command on ${host} did not finish within ${deadlineMs / 1000} s and was killed`,
    fix: `Check on the host why the command hangs. ${slowHostAdvice}`,
  });
}

export function commandAborted(host: string): FleetError {
  return new FleetError({
    code: 'COMMAND_ABORTED',
    host,
    message: `a command on ${host} was interrupted and killed`,
    fix: 'Run again: finished steps are not repeated.',
  });
}

/** Output limit for one script, stdout and stderr together. */
export const OUTPUT_LIMIT_BYTES = 16 * 2 ** 20;

export function outputTooLarge(host: string): FleetError {
  return new FleetError({
    code: 'OUTPUT_TOO_LARGE',
    host,
    message: `a script on ${host} printed more than ${OUTPUT_LIMIT_BYTES / 2 ** 20} MiB and was killed`,
    fix: 'Let the script write to a file on the host, or print less.',
  });
}

export function noShell(opener: ChannelOpener, end: ChannelEnd, text: string): FleetError {
  const how = end.signal ?? (end.code === undefined ? 'without a status' : `with status ${end.code}`);
  return new FleetError({
    code: 'SHELL_UNUSABLE',
    host: opener.host,
    message: `the login of ${opener.loginUser} on ${opener.host} did not start a POSIX shell: the session ended ${how}${outputSuffix(text)}`,
    fix: `Give ${opener.loginUser} a login shell that runs commands (see \`getent passwd ${opener.loginUser}\`), or set ansible_user to another account.`,
  });
}
