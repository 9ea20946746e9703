import dns from 'node:dns';
import { once } from 'node:events';
import { connect } from 'node:net';
import { Worker } from 'node:worker_threads';
import { expect, it, onTestFinished, vi } from 'vitest';
import { dialOptions } from '../../src/core/dial-options.ts';
import { Web } from '../../src/engine/http/web.ts';
import { sourcesReached } from '../../src/k3s/preflight/facts/sources.ts';
import { parseQueueAddress } from '../../src/queue/address.ts';
import { connect as connectRedis } from '../../src/queue/redis.ts';
import { connect as connectSsh } from '../../src/ssh/connect.ts';
import { resolveTarget } from '../../src/ssh/target.ts';

/** Accepts nothing until the gate opens. Then it counts the connections, and resets them. */
const listener = `const { parentPort, workerData: { gate, accepted } } = require('node:worker_threads');
const server = require('node:net').createServer((socket) => { Atomics.add(accepted, 0, 1); socket.on('error', () => {}).once('data', () => socket.resetAndDestroy()); });
server.listen({ host: '127.0.0.1', port: 0, backlog: 1 }, () => { parentPort.postMessage(server.address().port); Atomics.wait(gate, 0, 0); });`;

/** Linux drops a SYN while the backlog is full, so the handshake takes a second. The second address refuses at once. */
async function slowServer(): Promise<{ port: number; clients: () => number }> {
  const shared = () => new Int32Array(new SharedArrayBuffer(4));
  const [gate, accepted] = [shared(), shared()];
  const worker = new Worker(listener, { eval: true, workerData: { gate, accepted } });
  const [port] = await once(worker, 'message');
  const backlog = [1, 2].map(() => connect(port, '127.0.0.1').on('error', () => {}));
  await Promise.all(backlog.map((socket) => once(socket, 'connect')));
  const answer = (_name: string, _options: object, done: (error: null, all: object[]) => void) =>
    setImmediate(() => {
      done(
        null,
        ['127.0.0.1', '127.0.0.2'].map((address) => ({ address, family: 4 })),
      );
      Atomics.store(gate, 0, 1);
      Atomics.notify(gate, 0);
    });
  const lookup = vi.spyOn(dns, 'lookup').mockImplementation(answer as never);
  vi.stubEnv('no_proxy', 'localhost');
  vi.stubEnv('https_proxy', `localhost:${port}`);
  onTestFinished(async () => {
    lookup.mockRestore();
    vi.unstubAllEnvs();
    await worker.terminate();
  });
  return { port, clients: () => Atomics.load(accepted, 0) - backlog.length };
}

it
  .runIf(process.platform === 'linux')
  .each<[string, (port: number, signal: AbortSignal) => Promise<unknown>]>([
    ['a download', (port) => new Web({ attempts: 1 }).text(`http://localhost:${port}`)],
    ['a proxy', () => new Web({ attempts: 1 }).text('https://mirror.invalid')],
    ['the check of a mirror', (port) => sourcesReached([`http://localhost:${port}`]).read()],
    ['Redis', (port) => connectRedis(parseQueueAddress(`redis://localhost:${port}`, 'test'), { emit() {} })],
    [
      'SSH',
      async (port, signal) =>
        connectSsh(await resolveTarget({ name: 'localhost', ansible_port: port }), { signal }),
    ],
  ])('%s waits for a slow handshake with the first of several addresses', async (_what, dial) => {
  const { port, clients } = await slowServer();
  const retries = new AbortController();
  const ended = dial(port, retries.signal).catch(() => {});
  await expect.poll(clients, { timeout: 4_000 }).toBeGreaterThan(0);
  retries.abort();
  await ended;
});

it.each([
  [2_000, 1_000],
  [20_000, 2_500],
  [80_000, 10_000],
])('of a timeout of %i ms, an address gets %i', (timeoutMs, expected) => {
  expect(dialOptions(timeoutMs).autoSelectFamilyAttemptTimeout).toBe(expected);
});
