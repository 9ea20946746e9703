import { FleetError } from '../../core/errors.ts';
import { whyFailed } from '../../core/system-failure.ts';

/** A response that is no success. */
export class HttpStatusError extends Error {
  constructor(
    readonly status: number,
    statusText: string,
    readonly headers: { get(name: string): string | null },
  ) {
    super(`${status} ${statusText}`.trim());
  }
}

/** A response that ended before its last byte. */
export class CutShort extends Error {
  readonly code = 'ECONNRESET';
}

/** Why a request failed, and whether the same one may succeed later. */
interface WebFailure {
  readonly reason: string;
  readonly mayPass: boolean;
  /** One of fleet's own deadlines has passed. */
  readonly isTimeout?: boolean;
}

const timeouts = ['UND_ERR_BODY_TIMEOUT', 'UND_ERR_CONNECT_TIMEOUT', 'UND_ERR_HEADERS_TIMEOUT'];

/**
 * Failures of networks and busy servers. All others stay: unknown names and schemes, certificates that are not trusted, full disks.
 * @see https://github.com/nodejs/undici/blob/v7.x/docs/docs/api/Errors.md
 */
const passing = new Set([
  'EAI_AGAIN',
  'ECONNABORTED',
  'ECONNREFUSED',
  'ECONNRESET',
  'EHOSTUNREACH',
  'ENETDOWN',
  'ENETUNREACH',
  'EPIPE',
  'ETIMEDOUT',
  'UND_ERR_SOCKET',
  ...timeouts,
]);

/** @throws FleetError if fleet itself has refused something in the course of the request */
export function webFailureOf(error: unknown): WebFailure {
  // fetch wraps every cause in a TypeError, sometimes twice.
  const inner = innermost(error);
  if (inner instanceof FleetError) throw inner;
  if (inner instanceof HttpStatusError) return { reason: inner.message, mayPass: mayPass(inner.status) };
  const refused = /^Proxy response \((\d+)\)/.exec(inner instanceof Error ? inner.message : '');
  if (refused !== null)
    return { reason: `the proxy answered ${refused[1]}`, mayPass: mayPass(Number(refused[1])) };
  const code = inner instanceof Error && 'code' in inner ? String(inner.code) : '';
  return {
    reason: inner instanceof CutShort ? inner.message : whyFailed(inner),
    mayPass: passing.has(code),
    isTimeout: timeouts.includes(code) || (inner instanceof Error && inner.name === 'TimeoutError'),
  };
}

function innermost(error: unknown): unknown {
  return error instanceof Error && !(error instanceof FleetError) && error.cause instanceof Error
    ? innermost(error.cause)
    : error;
}

function mayPass(status: number): boolean {
  return status >= 500 || status === 429 || status === 408;
}
