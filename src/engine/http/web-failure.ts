import type { IncomingHttpHeaders } from 'node:http';
import { FleetError } from '../../core/errors.ts';
import { whyFailed } from '../../core/system-failure.ts';

/** A response with an error status. */
export class HttpStatusError extends Error {
  constructor(
    readonly status: number,
    statusText: string,
    readonly headers: IncomingHttpHeaders,
  ) {
    super(`${status} ${statusText}`.trim());
  }
}

/** A failure that fleet has found itself. Its message is the reason. */
export class WebError extends Error {
  constructor(
    reason: string,
    readonly kind: Omit<WebFailure, 'reason'> = { isTransient: false },
  ) {
    super(reason);
  }
}

export function timedOut(afterMs: number): WebError {
  return new WebError(`nothing arrived for ${afterMs / 1000} s`, { isTransient: true, isTimeout: true });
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

/**
 * Transient failures of networks and busy servers. All others are permanent: unknown host names and schemes, untrusted certificates, full
 * disks.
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
  'ETIMEDOUT',
]);

/** @throws FleetError if fleet itself has refused something in the course of the request */
export function webFailureOf(error: unknown): WebFailure {
  const inner = innermost(error);
  if (inner instanceof FleetError) throw inner;
  if (inner instanceof WebError) return { reason: inner.message, ...inner.kind };
  if (inner instanceof HttpStatusError)
    return { reason: inner.message, isTransient: isTransientStatus(inner.status) };
  const code = codeOf(inner);
  return {
    // The codes of Node's HTTP parser.
    reason: code.startsWith('HPE_') ? `the answer is not valid HTTP (${whyFailed(inner)})` : whyFailed(inner),
    isTransient: transientCodes.has(code),
    isUntrusted: untrusted.test(code),
    isTimeout: code === 'ETIMEDOUT' || (inner instanceof Error && inner.name === 'TimeoutError'),
  };
}

export function codeOf(error: unknown): string {
  return error instanceof Error && 'code' in error ? String(error.code) : '';
}

/** Node wraps the reason of an abort, and the failures of a name's several addresses. */
function innermost(error: unknown): unknown {
  if (error instanceof FleetError || !(error instanceof Error)) return error;
  const inner = error instanceof AggregateError ? error.errors[0] : error.cause;
  return inner instanceof Error ? innermost(inner) : error;
}

export function isTransientStatus(status: number): boolean {
  return status >= 500 || status === 429 || status === 408;
}
