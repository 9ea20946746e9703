import { connect } from 'node:net';
import { whyFailed } from '../../../core/system-failure.ts';
import { scaled } from '../../../core/timeout-factor.ts';
import type { ControlFact } from '../../../engine/fact.ts';
import { proxyFor } from '../../../engine/http/proxy.ts';

export { proxyFor };

/** Whether this machine can reach a source of downloads, or the proxy for it. */
export interface SourceReached {
  readonly url: string;
  /** `10.0.0.9:3128`, if a proxy is used. */
  readonly proxy: string | undefined;
  /** The reason; `undefined` if it answers. */
  readonly failure: string | undefined;
}

const patienceMs = scaled(2000);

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
    const { hostname, port } = proxy ?? endOf(new URL(url));
    return { url, proxy: proxy?.host, failure: await connectionFailure(hostname, port) };
  } catch (error) {
    // The variable with the proxy is wrong.
    return { url, proxy: undefined, failure: whyFailed(error) };
  }
}

function endOf({ hostname, port, protocol }: URL): { readonly hostname: string; readonly port: number } {
  const usual = protocol === 'http:' ? 80 : 443;
  return { hostname: hostname.replace(/^\[|\]$/g, ''), port: port === '' ? usual : Number(port) };
}

function connectionFailure(host: string, port: number): Promise<string | undefined> {
  return new Promise((resolve) => {
    const socket = connect({ host, port });
    const end = (failure: string | undefined): void => {
      clearTimeout(patience);
      socket.destroy();
      resolve(failure);
    };
    const patience = setTimeout(() => end(`no answer within ${patienceMs / 1000} s`), patienceMs);
    socket.once('connect', () => end(undefined));
    socket.once('error', (error) => end(whyFailed(error)));
  });
}
