import { execFileSync, spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { expect, test } from 'vitest';
import { authorityAt } from '../../../src/k3s/restore/old-server.ts';
import type { RunOnNode } from '../../../src/kubernetes/relay.ts';
import { socketThrough } from '../../../src/kubernetes/socket-through.ts';

const runHere: RunOnNode = async (script, { stdin, onStdout }) => {
  const shell = spawn('sh', ['-c', script.text]);
  (stdin as NodeJS.ReadableStream).pipe(shell.stdin.on('error', () => {}));
  shell.stdout.on('data', (chunk) => onStdout?.(chunk));
  await once(shell, 'close');
  return {} as never;
};

test('a node finds the CA of a server that runs, and none once that is off', async () => {
  const request =
    'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=k3s -keyout - -out -';
  const pem = execFileSync('openssl', request.split(' '), { stdio: ['ignore', 'pipe', 'ignore'] });
  const server = createServer({ key: pem, cert: pem }, ({ url }, response) =>
    response.end(`the CA at ${url}`),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const ask = () =>
    authorityAt(socketThrough(runHere, '127.0.0.1', port, 10_000), `https://127.0.0.1:${port}`);
  expect(await ask()).toBe(createHash('sha256').update('the CA at /cacerts').digest('hex'));
  await once(server.close(), 'close');
  expect(await ask()).toBeUndefined();
});
