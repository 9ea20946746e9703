import type { ErrorCode } from '../../core/declare-error.ts';
import { asFleetErrors, type FleetError } from '../../core/errors.ts';

const connectionProblems: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'CONNECTION_LOST',
  'HOST_UNREACHABLE',
  'HOST_NAME_UNRESOLVED',
  'HOST_KEY_CHANGED',
  'CONNECT_TIMED_OUT',
  'CONNECT_DROPPED',
  'PROXY_COMMAND_FAILED',
  'AUTH_FAILED',
]);

/** Whether an error means that this host is unreachable. */
export function isUnreachable(error: FleetError, host: string): boolean {
  return connectionProblems.has(error.code) && (error.host === undefined || error.host === host);
}

/** Anything that was thrown while working on a host, as an error that names the host. */
export function asHostError(thrown: unknown, host: string): FleetError {
  return asFleetErrors(thrown)[0].within({ host });
}
