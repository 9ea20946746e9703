/** An HTTP/2 server on loopback that wants a client certificate, as the API does. The test says what it answers. */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createSecureServer, type Http2ServerRequest, type Http2ServerResponse } from 'node:http2';
import type { AddressInfo, Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';

export interface Asked {
  readonly method: string;
  readonly url: URL;
  readonly headers: Http2ServerRequest['headers'];
  readonly body: string;
}

/** What it returns is sent as JSON, unless it has answered itself. */
export type Answering = (asked: Asked, response: Http2ServerResponse) => unknown;

/** An authority with a certificate for the server and one for the client. */
function makeCertificates(folder: string, serverDays: number) {
  const openssl = (line: string) => execFileSync('openssl', line.split(' '), { cwd: folder, stdio: 'pipe' });
  const newKey = '-newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes';
  openssl(`req -x509 ${newKey} -subj /CN=ca -keyout ca.key -out ca.crt`);
  writeFileSync(join(folder, 'names'), 'subjectAltName=IP:127.0.0.1\n');
  for (const [name, days] of Object.entries({ server: serverDays, client: 1 })) {
    openssl(`req ${newKey} -subj /O=system:nodes/CN=system:node:${name} -keyout ${name}.key -out request`);
    openssl(`x509 -req -in request -CA ca.crt -CAkey ca.key -days ${days} -extfile names -out ${name}.crt`);
  }
  const read = (name: string) => readFileSync(join(folder, name));
  return { ca: read('ca.crt'), cert: read('server.crt'), key: read('server.key') };
}

/** @param serverDays for how long the server's certificate is valid */
export async function apiServer(answer: Answering, serverDays = 1) {
  const folder = mkdtempSync(join(tmpdir(), 'fleet-api-'));
  const asked: Asked[] = [];
  const sockets = new Set<Socket>();
  const server = createSecureServer(
    { ...makeCertificates(folder, serverDays), requestCert: true },
    async (request, response) => {
      const { method, headers } = request;
      const body = await text(request).catch(() => '');
      const one = { method, headers, body, url: new URL(request.url, 'https://api') };
      asked.push(one);
      const value = await answer(one, response);
      if (value !== undefined && !response.headersSent) response.end(JSON.stringify(value));
    },
  );
  let connections = 0;
  server.on('connection', (socket: Socket) => {
    connections += 1;
    sockets.add(socket.on('close', () => sockets.delete(socket)));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const kubeconfig = join(folder, 'kubeconfig');
  // The authority is in it, as in k3s.yaml, and the client's files are named, as in kubelet.kubeconfig.
  const writeKubeconfig = () =>
    writeFileSync(
      kubeconfig,
      `current-context: own
contexts: [{name: own, context: {cluster: own, user: own}}]
clusters:
- {name: another, cluster: {server: 'https://127.0.0.1:1'}}
- {name: own, cluster: {server: 'https://127.0.0.1:${port}', certificate-authority-data: ${readFileSync(join(folder, 'ca.crt'), 'base64')}}}
users:
- name: own
  user:
    client-certificate: ${folder}/client.crt
    client-key: ${folder}/client.key
`,
    );
  writeKubeconfig();
  const cut = () => {
    for (const socket of sockets) socket.destroy();
  };
  const stop = () => {
    server.close();
    cut();
  };
  onTestFinished(() => {
    stop();
    rmSync(folder, { recursive: true });
  });
  return {
    kubeconfig,
    asked,
    sockets,
    connections: () => connections,
    /** Ends the connections, as a killed k3s does. */
    cut,
    stop,
    /** Gives the server a new authority. @param onNode whether the node's files follow */
    rotate(onNode = true) {
      server.setSecureContext(makeCertificates(folder, serverDays));
      if (onNode) writeKubeconfig();
      cut();
    },
  };
}
