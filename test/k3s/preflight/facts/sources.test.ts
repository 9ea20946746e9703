import dns from 'node:dns';
import { createServer } from 'node:net';
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { sourcesReached } from '../../../../src/k3s/preflight/facts/sources.ts';

const server = createServer();
const isOpen = (): number => (server.address() as { port: number }).port;

beforeAll(() => new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve)));
afterEach(() => vi.unstubAllEnvs());
afterAll(() => new Promise((resolve) => server.close(resolve)));

test('a connection is all that it takes', async () => {
  const open = `http://127.0.0.1:${isOpen()}/releases`;
  const [here, nowhere] = await sourcesReached([open, 'http://127.0.0.1:1/releases']).read();
  expect(here).toEqual({ url: open, proxy: undefined, failure: undefined });
  expect(nowhere?.failure).toBe('nothing listens there');
});

test('a lookup may take the 5 s for which the resolver waits for a dead DNS server', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const { lookup } = dns;
  const slow = vi.spyOn(dns, 'lookup').mockImplementation((...args: unknown[]) => {
    setTimeout(() => Reflect.apply(lookup, dns, ['127.0.0.1', ...args.slice(1)]), 5000);
  });
  onTestFinished(() => {
    slow.mockRestore();
    vi.useRealTimers();
  });
  const reached = sourcesReached([`http://localhost:${isOpen()}/releases`]).read();
  await vi.advanceTimersByTimeAsync(5000);
  expect(await reached).toMatchObject([{ failure: undefined }]);
  expect(slow).toHaveBeenCalled();
});

test('the proxy is tested if downloads go through one', async () => {
  vi.stubEnv('https_proxy', `127.0.0.1:${isOpen()}`);
  vi.stubEnv('no_proxy', '127.0.0.0/8');
  const [through, spared] = await sourcesReached([
    'https://mirror.example.org/k3s',
    'https://127.0.0.1:1/k3s',
  ]).read();
  expect(through).toMatchObject({ proxy: `127.0.0.1:${isOpen()}`, failure: undefined });
  expect(spared).toMatchObject({ proxy: undefined, failure: 'nothing listens there' });
  vi.stubEnv('https_proxy', 'socks5://127.0.0.1:1');
  const [refused] = await sourcesReached(['https://mirror.example.org/k3s']).read();
  expect(refused?.failure).toMatch(/https_proxy names a socks5 proxy/);
});
