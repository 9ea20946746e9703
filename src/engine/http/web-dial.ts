import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { connect, isIP, type Socket } from 'node:net';
import { connect as connectTls, type SecureContext } from 'node:tls';
import { dialOptions } from '../../core/dial-options.ts';
import { scaled } from '../../core/timeout-factor.ts';
import type { WebProxy } from './proxy.ts';
import { isTransientStatus, timedOut, WebError } from './web-failure.ts';

/** The times are not scaled yet. */
export interface Dialing {
  readonly secureContext: SecureContext;
  readonly idleMs: number;
  readonly deadlineMs?: number;
  /** Aborted at the deadline. */
  readonly signal?: AbortSignal;
}

const connectTimeoutMs = 15_000;

/** The connection for a request to `target`. For plain HTTP it ends at the proxy, because proxies usually tunnel only to port 443. */
export async function dial(target: URL, proxy: WebProxy | undefined, dialing: Dialing): Promise<Socket> {
  const first = proxy === undefined ? target : new URL(proxy.origin);
  const options = dialOptions(scaled(Math.min(connectTimeoutMs, dialing.deadlineMs ?? connectTimeoutMs)));
  const tcp = connect({ host: hostOf(first), port: portOf(first), noDelay: true, ...options });
  await step(tcp, tcp, 'connect', dialing);
  const socket = first.protocol === 'https:' ? await secured(tcp, first, dialing) : tcp;
  if (proxy === undefined || target.protocol === 'http:') return socket;
  await openTunnel(socket, target, proxy, dialing);
  return secured(socket, target, dialing);
}

export function proxyHeaders({ authorization }: WebProxy): Record<string, string> {
  return authorization === undefined ? {} : { 'proxy-authorization': authorization };
}

async function openTunnel(socket: Socket, target: URL, proxy: WebProxy, dialing: Dialing): Promise<void> {
  const path = `${target.hostname}:${portOf(target)}`;
  const headers = { host: path, connection: 'keep-alive', ...proxyHeaders(proxy) };
  const asking = request({ method: 'CONNECT', path, headers, createConnection: () => socket }).end();
  const [{ statusCode = 0 }] = (await step(socket, asking, 'connect', dialing, dialing.idleMs)) as [
    IncomingMessage,
  ];
  if (statusCode >= 200 && statusCode < 300) return;
  socket.destroy();
  throw new WebError(`the proxy answered ${statusCode}`, { isTransient: isTransientStatus(statusCode) });
}

async function secured(socket: Socket, server: URL, dialing: Dialing): Promise<Socket> {
  const host = hostOf(server);
  // SNI allows no IP address (RFC 6066, section 3).
  const servername = isIP(host) === 0 ? host : undefined;
  const secure = connectTls({ socket, host, servername, secureContext: dialing.secureContext });
  await step(secure, secure, 'secureConnect', dialing);
  return secure;
}

/** Waits for an event, and closes the socket if it does not come. @returns the arguments of the event */
async function step(
  socket: Socket,
  emitter: NodeJS.EventEmitter,
  event: string,
  { signal, idleMs }: Dialing,
  timeoutMs: number = Math.min(connectTimeoutMs, idleMs),
): Promise<unknown[]> {
  // Node throws an error without a listener at the process. One between two steps shows in the later step.
  for (const one of [socket, emitter]) one.on('error', () => {});
  const timer = setTimeout(() => emitter.emit('error', timedOut(scaled(timeoutMs))), scaled(timeoutMs));
  try {
    return await once(emitter, event, { signal });
  } catch (error) {
    socket.destroy();
    throw error;
  } finally {
    clearTimeout(timer);
  }
}

function hostOf({ hostname }: URL): string {
  return hostname.replace(/^\[|\]$/g, '');
}

function portOf({ port, protocol }: URL): number {
  return Number(port || (protocol === 'https:' ? 443 : 80));
}
