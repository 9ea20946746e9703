import { FleetError } from '../../core/errors.ts';
import { retry } from '../../core/retry.ts';
import { withHiddenParts } from '../../core/secrets/secret.ts';
import { downloadFailed } from './error-codes.ts';
import { misreadEntry, proxyFor, type WebProxy } from './proxy.ts';
import { HttpStatusError, webFailureOf } from './web-failure.ts';

/** Credentials for a server. */
export interface Access {
  /** Sent only to this server, not to the target of a redirect. */
  headers(): Promise<Readonly<Record<string, string>>>;
  /** Called with the challenge of a 401 response. @returns whether `headers` has something new to try */
  challenged(challenge: string): Promise<boolean>;
}

export interface WebOptions {
  /** PEM files with CAs to trust besides the default ones, for mirrors with a private CA. */
  readonly caFiles?: readonly string[];
  /** Consecutive attempts without progress. Default 6. */
  readonly attempts?: number;
  /** The first pause after a failure; each one after it is twice as long. Default 500. */
  readonly firstPauseMs?: number;
  /** For each attempt as a whole. Default: none, as long as bytes keep coming. */
  readonly deadlineMs?: number;
  /** How long a server may send nothing. Default 60,000. */
  readonly idleMs?: number;
  /** The mode of downloaded files. Default 0644. */
  readonly fileMode?: number;
  /** Follows the advice to check the connection, in the `fix` of the error. */
  readonly fix?: string;
  /** Called before each retry, with the reason and the delay. */
  readonly onRetry?: (text: string) => void;
}

const longestPauseMs = 120_000;
/** How long a request is retried without progress. */
export const retryTimeoutMs = 5 * 60_000;

/** Hooks that a request can use between attempts. */
interface RetryHooks {
  readonly access?: Access;
  /** How many bytes have arrived: as long as they grow, attempts do not run out. */
  readonly progress?: () => number;
  /** Whether curl can make the same request without a password or a form. */
  readonly isPlain?: boolean;
}

/** Called for a request, and for each redirect that it follows. Without path and query, which may hold a signature. */
export type OnOrigin = (origin: string) => void;

/** Retries a request after transient failures, honouring `Retry-After`. @throws FleetError DOWNLOAD_FAILED */
export async function withRetries<Result>(
  url: string,
  options: WebOptions,
  attempt: (onOrigin: OnOrigin) => Promise<Result>,
  { access, progress = () => 0, isPlain = access === undefined }: RetryHooks = {},
): Promise<Result> {
  const { attempts = 6, firstPauseMs = 500, onRetry = () => {} } = options;
  let furthest = progress();
  let hasAuthenticated = false;
  let since = Date.now();
  let failedAttempts = 0;
  let last = URL.canParse(url) ? new URL(url) : undefined;
  const tracked = (): Promise<Result> =>
    attempt((origin) => {
      last = new URL(origin);
    });
  return retry(tracked, async (cause) => {
    const { isTransient, ...failure } = webFailureOf(cause);
    const { status, headers } = cause instanceof HttpStatusError ? cause : {};
    if (status === 401 && access !== undefined && !hasAuthenticated) {
      hasAuthenticated = await access.challenged(headers?.['www-authenticate'] ?? '');
      if (hasAuthenticated) return 0;
    }
    const now = progress();
    if (now > furthest) {
      failedAttempts = 0;
      since = Date.now();
      // A token may expire during a large download.
      hasAuthenticated = false;
    }
    failedAttempts += 1;
    furthest = Math.max(furthest, now);
    const asked = secondsOf(headers?.['retry-after']) * 1000;
    const own = firstPauseMs * 2 ** (failedAttempts - 1);
    const pauseMs = Math.min(longestPauseMs, Math.max(asked, own));
    const isTooLate = Date.now() + pauseMs - since > retryTimeoutMs;
    const proxy = last && proxyFor(last);
    const redirect = last && last.origin !== new URL(url).origin ? last.origin : undefined;
    const place = placeOf(url, redirect, proxy);
    if (!isTransient || failedAttempts >= attempts || isTooLate) {
      const problem = downloadFailed({
        ...failure,
        url,
        place,
        redirect,
        hasProxy: proxy !== undefined,
        attempts: failedAttempts,
        status,
        isPlain,
        caFile: options.caFiles?.[0],
        misread: last && proxy && misreadEntry(last),
        advice: options.fix,
      });
      throw new FleetError({ ...problem, cause });
    }
    onRetry(`${place}: ${failure.reason}; the next attempt is in ${Math.ceil(pauseMs / 1000)} s`);
    return pauseMs;
  });
}

/** `retry-after` is a number of seconds or a date. Anything else counts as 0. */
function secondsOf(header: string | undefined): number {
  if (header === undefined) return 0;
  const seconds = /^\d+$/.test(header.trim()) ? Number(header) : (Date.parse(header) - Date.now()) / 1000;
  return Number.isNaN(seconds) ? 0 : Math.max(0, seconds);
}

/** The address, the server that it has redirected to, and the proxy on the way there. */
function placeOf(url: string, redirect: string | undefined, proxy: WebProxy | undefined): string {
  const shown = `${shownAddress(url)}${redirect === undefined ? '' : `, redirected to ${redirect}`}`;
  return proxy === undefined ? shown : `${shown} through the proxy ${proxy.origin} (${proxy.variable})`;
}

/** Without passwords and tokens in its query. */
export function shownAddress(url: string): string {
  return String(withHiddenParts(url));
}
