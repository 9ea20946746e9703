import type { SecureContext } from 'node:tls';
import type { Dispatcher, ProxyAgent } from 'undici';
import type { DialOptions } from '../../core/dial-options.ts';
import { kept } from '../../core/once-per.ts';
import { proxyFor, type WebProxy } from './proxy.ts';

interface Connecting extends DialOptions {
  readonly timeout: number;
  readonly secureContext: SecureContext;
}

/** Sends each request, and each one that a redirect leads to, directly or through the proxy that the environment names for it. */
export async function dispatcherByEnvironment(
  idleTimeoutMs: number,
  connect: Connecting,
): Promise<Dispatcher> {
  const undici = await import('./undici.ts');
  const timeouts = { headersTimeout: idleTimeoutMs, bodyTimeout: idleTimeoutMs };
  const tunnels = new Map<string, ProxyAgent>();
  const tunnelOf = ({ origin, authorization }: WebProxy): ProxyAgent =>
    kept(
      tunnels,
      `${origin} ${authorization}`,
      () =>
        new undici.ProxyAgent({
          ...timeouts,
          uri: origin,
          token: authorization,
          requestTls: connect,
          proxyTls: connect,
          // Otherwise the proxy has undici's five minutes to answer CONNECT.
          clientFactory: (proxy, options) => new undici.Pool(proxy, { ...options, ...timeouts }),
        }),
    );
  return new undici.Agent({ ...timeouts, connect }).compose((dispatch) => (request, handler) => {
    const target = new URL(String(request.origin));
    const proxy = proxyFor(target);
    if (proxy === undefined) return dispatch(request, handler);
    if (target.protocol === 'https:') return tunnelOf(proxy).dispatch(request, handler);
    // Proxies usually refuse a tunnel to another port than 443.
    const { origin, authorization } = proxy;
    const headers = {
      ...(request.headers as Record<string, string>),
      host: target.host,
      ...(authorization === undefined ? {} : { 'proxy-authorization': authorization }),
    };
    return dispatch({ ...request, origin, path: `${target.origin}${request.path}`, headers }, handler);
  });
}
