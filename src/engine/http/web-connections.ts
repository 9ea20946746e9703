import { Agent, type ClientRequestArgs, type IncomingMessage, request } from 'node:http';
import type { Socket } from 'node:net';
import { scaled } from '../../core/timeout-factor.ts';
import { proxyFor } from './proxy.ts';
import { type Dialing, dial, proxyHeaders } from './web-dial.ts';
import { timedOut, WebError } from './web-failure.ts';

export interface WebRequest {
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
  /** Sent by POST. */
  readonly form?: Readonly<Record<string, string>>;
}

interface Route extends ClientRequestArgs {
  /** Requests with the same key can share a connection. */
  readonly key: string;
  readonly open: () => Promise<Socket>;
}

/** Below the 5 s after which Apache and Node close an unused connection. */
const keptAliveMs = 4_000;

/** Keeps connections for later requests, without keeping the process alive. Its sockets bring their TLS with them. */
class Pool extends Agent {
  override getName({ key }: Route): string {
    return key;
  }

  override createConnection(
    { open }: Route,
    done?: (error: Error | null, socket: Socket) => void,
  ): undefined {
    // After an error Node reads no socket, although its types ask for one.
    open().then((socket) => done?.(null, socket), done as (error: Error) => void);
  }
}

/** Sends single requests, each directly or through the proxy that the environment names for it. */
export class WebConnections {
  readonly #pool = new Pool({ keepAlive: true, timeout: keptAliveMs });

  /** A failure after the headers is thrown by the body of the response. */
  send(asked: WebRequest, dialing: Dialing): Promise<IncomingMessage> {
    const { url, headers, form } = asked;
    const proxy = proxyFor(url);
    const isForwarded = proxy !== undefined && url.protocol === 'http:';
    const idleMs = scaled(dialing.idleMs);
    const route: Route = {
      key: `${url.origin} ${proxy?.origin} ${proxy?.authorization}`,
      open: () => dial(url, proxy, dialing),
      agent: this.#pool,
      method: form === undefined ? 'GET' : 'POST',
      path: `${isForwarded ? url.origin : ''}${url.pathname}${url.search}`,
      headers: {
        host: url.host,
        ...headers,
        ...(isForwarded && proxyHeaders(proxy)),
        ...(form && { 'content-type': 'application/x-www-form-urlencoded;charset=UTF-8' }),
      },
      timeout: idleMs,
      signal: dialing.signal,
    };
    return new Promise((resolve, reject) => {
      const sent = request(route);
      let response: IncomingMessage | undefined;
      sent.on('response', (answer) => {
        response = answer;
        resolve(answer);
      });
      sent.on('timeout', () => sent.socket?.destroy(timedOut(idleMs)));
      sent.on('error', (error) => {
        // Node would end a body without a length as if it were whole. What follows a whole one does not matter.
        if (response?.complete === false) response.destroy(error);
        if (response !== undefined) return;
        // The server may have closed a kept connection just before the request.
        if (sent.reusedSocket && !(error instanceof WebError)) resolve(this.send(asked, dialing));
        else reject(error);
      });
      // Node closes without an error if the server switches to another protocol.
      sent.on('close', () => reject(new WebError('it sent no answer')));
      sent.end(form && new URLSearchParams(form).toString());
    });
  }
}
