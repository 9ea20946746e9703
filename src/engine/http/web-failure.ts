import { FleetError } from '../../core/errors.ts';
import { whyFailed } from '../../core/system-failure.ts';

/** A response with an error status. */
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
export class TruncatedResponse extends Error {
  readonly code = 'ECONNRESET';
}

/** Why a request failed, and whether the same one may succeed later. */
interface WebFailure {
  readonly reason: string;
  readonly isTransient: boolean;
  /** One of fleet's timeouts has expired. */
  readonly isTimeout?: boolean;
  /** No trusted CA has signed the certificate of the server or proxy. */
  readonly isUntrusted?: boolean;
}

/** OpenSSL's codes for a chain of certificates that ends at no trusted CA. */
const untrusted = /SELF_SIGNED_CERT|^UNABLE_TO_(?:GET_ISSUER_CERT|VERIFY_LEAF_SIGNATURE)/;

const timeouts = ['ETIMEDOUT', 'UND_ERR_BODY_TIMEOUT', 'UND_ERR_CONNECT_TIMEOUT', 'UND_ERR_HEADERS_TIMEOUT'];

/**
 * Transient failures of networks and busy servers. All others are permanent: unknown host names and schemes, untrusted certificates, full
 * disks.
 * @see https://github.com/nodejs/undici/blob/v7.x/docs/docs/api/Errors.md
 */
const transientCodes = new Set([
  'EAI_AGAIN',
  'ECONNABORTED',
  'ECONNREFUSED',
  'ECONNRESET',
  'EHOSTUNREACH',
  'ENETDOWN',
  'ENETUNREACH',
  'EPIPE',
  'UND_ERR_SOCKET',
  ...timeouts,
]);

/** @throws FleetError if fleet itself has refused something in the course of the request */
export function webFailureOf(error: unknown): WebFailure {
  // fetch wraps every cause in a TypeError, sometimes twice.
  const inner = innermost(error);
  if (inner instanceof FleetError) throw inner;
  if (inner instanceof HttpStatusError)
    return { reason: inner.message, isTransient: isTransient(inner.status) };
  const refused = /^Proxy response \((\d+)\)/.exec(inner instanceof Error ? inner.message : '');
  if (refused !== null)
    return { reason: `the proxy answered ${refused[1]}`, isTransient: isTransient(Number(refused[1])) };
  const code = inner instanceof Error && 'code' in inner ? String(inner.code) : '';
  return {
    reason: inner instanceof TruncatedResponse ? inner.message : whyFailed(inner),
    isTransient: transientCodes.has(code),
    isUntrusted: untrusted.test(code),
    isTimeout: timeouts.includes(code) || (inner instanceof Error && inner.name === 'TimeoutError'),
  };
}

function innermost(error: unknown): unknown {
  return error instanceof Error && !(error instanceof FleetError) && error.cause instanceof Error
    ? innermost(error.cause)
    : error;
}

function isTransient(status: number): boolean {
  return status >= 500 || status === 429 || status === 408;
}
