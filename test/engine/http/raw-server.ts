import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { createSecureContext, TLSSocket } from 'node:tls';
import { onTestFinished } from 'vitest';
import type { Certificate } from '../../fleet/release-server.ts';

export interface Peer {
  readonly socket: Socket;
  /** What the client has sent for this request. */
  readonly request: string;
  /** The TCP connection, below TLS. */
  readonly tcp: Socket;
}

export type Reply = (peer: Peer) => void;

export interface RawServer {
  readonly origin: string;
  readonly requests: readonly string[];
  readonly connections: readonly Socket[];
}

/** A server, until the test ends, that writes whatever its replies write. The last reply repeats. */
export async function rawServer(replies: readonly Reply[], certificate?: Certificate): Promise<RawServer> {
  const requests: string[] = [];
  const connections: Socket[] = [];
  const secureContext = certificate && createSecureContext({ key: certificate.key, cert: certificate.cert });
  const server = createServer({ noDelay: true }, (tcp) => {
    connections.push(tcp.on('error', () => {}));
    const socket = secureContext ? new TLSSocket(tcp, { isServer: true, secureContext }) : tcp;
    socket.on('error', () => {});
    socket.on('data', (bytes) => {
      const request = bytes.toString('latin1');
      requests.push(request);
      (replies[requests.length - 1] ?? replies.at(-1))?.({ socket, request, tcp });
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    for (const connection of connections) connection.destroy();
    server.close();
  });
  const { port } = server.address() as AddressInfo;
  return { origin: `${certificate ? 'https' : 'http'}://127.0.0.1:${port}`, requests, connections };
}

/** Acts as a proxy that hands every fault of a server on this machine on to the client. */
export const relay: Reply = ({ socket, request, tcp }) => {
  const beyond = connect({ port: Number(/:(\d+)/.exec(request)?.[1]), host: '127.0.0.1', noDelay: true });
  if (request.startsWith('CONNECT')) socket.write('HTTP/1.1 200 OK\r\n\r\n');
  else beyond.write(request, 'latin1');
  socket.removeAllListeners('data').pipe(beyond).pipe(socket);
  socket.on('close', () => beyond.destroy());
  beyond.on('error', () => tcp.resetAndDestroy());
};
