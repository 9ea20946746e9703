import { connect } from 'node:net';
import { startDeadline } from '../../../core/deadline.ts';
import { dialOptions } from '../../../core/dial-options.ts';
import { whyFailed } from '../../../core/system-failure.ts';
import { scaled } from '../../../core/timeout-factor.ts';
import type { ControlFact } from '../../../engine/fact.ts';
import { proxyFor } from '../../../engine/http/proxy.ts';

/** Whether this machine can reach a download URL, or its proxy. */
export interface SourceReached {
  readonly url: string;
  /** `10.0.0.9:3128`, if a proxy is used. */
  readonly proxy: string | undefined;
  /** Why the connection failed; `undefined` on success. */
  readonly failure: string | undefined;
}

/** As for the download itself. The resolver waits 5 s for each DNS server that does not answer. */
const downloadTimeoutMs = scaled(15_000);

/**
 * Tests whether this machine can connect to the hosts of some URLs, without a download.
 * Source: TCP, to the proxy if downloads go through one.
 */
export function sourcesReached(urls: readonly string[]): ControlFact<readonly SourceReached[]> {
  return {
    key: `control:reach ${urls.join(' ')}`,
    lasts: 'run',
    read: () => Promise.all(urls.map(sourceReached)),
  };
}

async function sourceReached(url: string): Promise<SourceReached> {
  try {
    const proxy = proxyFor(new URL(url));
    const { hostname, port } = proxy ?? hostAndPort(new URL(url));
    const error = await connectionError(hostname, port, downloadTimeoutMs);
    return { url, proxy: proxy?.host, failure: error && whyFailed(error) };
  } catch (error) {
    // The proxy variable is invalid.
    return { url, proxy: undefined, failure: whyFailed(error) };
  }
}

export function hostAndPort({ hostname, port, protocol }: URL): {
  readonly hostname: string;
  readonly port: number;
} {
  const defaultPort = protocol === 'http:' ? 80 : 443;
  return { hostname: hostname.replace(/^\[|\]$/g, ''), port: port === '' ? defaultPort : Number(port) };
}

export function connectionError(
  host: string,
  port: number,
  timeoutMs: number,
): Promise<NodeJS.ErrnoException | undefined> {
  return new Promise((resolve) => {
    const socket = connect({ host, port, ...dialOptions(timeoutMs) });
    const end = (failure: Error | undefined): void => {
      cancelDeadline();
      socket.destroy();
      resolve(failure);
    };
    const cancelDeadline = startDeadline(timeoutMs, () =>
      end(new Error(`no answer within ${timeoutMs / 1000} s`)),
    );
    socket.once('connect', () => end(undefined));
    socket.once('error', end);
  });
}
