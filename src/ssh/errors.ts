import { FleetError } from '../core/errors.ts';
import type { ChannelEnd, ChannelOpener } from './channel.ts';
import { interruptedCommand, loginShellUnusable, lostConnection, outputOverLimit } from './error-codes.ts';

/**
 * After a refused login, no caller connects to the host for this long. sshd 9.8 and newer count 5 s of penalty for each refusal, and
 * block an address while it has more than 15 s (PerSourcePenalties in sshd_config(5)).
 */
export const REFUSED_FOR_MS = 6_000;

export function connectionLost(host: string, cause?: Error): FleetError {
  // Unanswered keepalives: "Keepalive timeout" from ssh2, "Timeout, server … not responding" from ssh.
  const isTimeout = /timeout/i.test(cause?.message ?? '');
  return new FleetError({ ...lostConnection({ host, reason: cause?.message, isTimeout }), host, cause });
}

export function commandAborted(host: string): FleetError {
  return new FleetError({ ...interruptedCommand({ host }), host });
}

/** Output limit for one script, stdout and stderr together. */
export const OUTPUT_LIMIT_BYTES = 16 * 2 ** 20;

export function outputTooLarge(host: string): FleetError {
  return new FleetError({ ...outputOverLimit({ host, limitBytes: OUTPUT_LIMIT_BYTES }), host });
}

export function noShell({ host, loginUser }: ChannelOpener, end: ChannelEnd, output: string): FleetError {
  const problem = loginShellUnusable({ host, loginUser, signal: end.signal, status: end.code, output });
  return new FleetError({ ...problem, host });
}
