import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { scaled } from '../../../src/core/timeout-factor.ts';
import type { Delay } from '../../../src/engine/action.ts';
import type { FactReader } from '../../../src/engine/fact.ts';
import type { ImageImport } from '../../../src/k3s/facts/image-import.ts';
import { importsBeforeStart, importsInCluster, importsOnNode } from '../../../src/k3s/node/import-watch.ts';
import { k3sNode } from '../../../src/k3s/node-view/node.ts';
import { passTime } from '../../core/pass-time.ts';
import { nodesOf } from '../rules/inventory-of.ts';

beforeEach(() => void vi.useFakeTimers({ toFake: ['Date'] }));
afterEach(() => void vi.useRealTimers());

type Imports = Readonly<Record<string, ImageImport | Promise<never>>>;

const running = (readBytes: number, archive = 'apps.tar'): ImageImport => ({
  kind: 'running',
  archive,
  readBytes,
  sizeBytes: 200,
});
const settling: ImageImport = { kind: 'settling', archive: 'apps.tar', remainingS: 30 };
const never = new Promise<never>(() => {});

/** Watches from a1, in a cluster of s1, a1 and a2. */
async function watching(watchOf = importsInCluster, vars: Record<string, unknown> = { airgap_dir: '/srv' }) {
  const node = k3sNode((await nodesOf({ agents: ['a1', 'a2'], vars }))('a1'));
  const watch = watchOf(node);
  const asked: string[] = [];
  const askWith = (imports: Imports) =>
    (async (host: string) => {
      asked.push(host);
      return imports[host] ?? { kind: 'idle' };
    }) as FactReader['askAgain'];
  const after = async (seconds: number, imports: Imports = {}): Promise<Delay | undefined> => {
    passTime(seconds);
    await watch.update(askWith(imports));
    return watch.current;
  };
  return { node, asked, askWith, after };
}

it('an import on any node delays a wait for pods, until they have been retried', async () => {
  const { after } = await watching();
  expect(await after(0)).toBeUndefined();
  expect(await after(2, { a2: running(50) })).toEqual({
    reason: 'k3s on a2 is importing apps.tar (25%); the timeout is paused',
    isStalled: false,
  });
  expect((await after(2, { s1: running(0), a2: running(60) }))?.reason).toContain('like 1 other node;');
  expect((await after(2, { a2: settling }))?.reason).toContain('k3s on a2 has just imported apps.tar');
  expect(await after(2)).toBeUndefined();
});

it('a start depends on the node and the servers, and a test pod on its node', async () => {
  const start = await watching(importsBeforeStart);
  expect(await start.after(0, { a1: settling })).toBeUndefined();
  expect(start.asked).toEqual(['a1', 's1']);
  const pod = await watching(importsOnNode);
  expect(await pod.after(0, { a1: settling })).toMatchObject({ isStalled: false });
  expect(pod.asked).toEqual(['a1']);
});

it('an import stalls after two minutes without progress, and may resume', async () => {
  const { after } = await watching();
  await after(0, { a2: running(10) });
  expect(await after(scaled(120), { a2: running(11) })).toMatchObject({ isStalled: false });
  expect(await after(scaled(120), { a2: running(11) })).toEqual({
    reason: expect.stringMatching(/^k3s on a2 is importing apps.tar \(5%\), but has made no progress/),
    isStalled: true,
  });
  expect(await after(2, { a2: running(11), s1: running(1) })).toMatchObject({ isStalled: false });
  expect(await after(2, { a2: running(11, 'next.tar') })).toMatchObject({ isStalled: false });
});

it('an import may start over, but not without end', async () => {
  const { after } = await watching();
  for (const readBytes of [90, 10, 20, 5, 4])
    expect(await after(2, { a2: running(readBytes) })).toMatchObject({ isStalled: false });
  await after(2);
  expect(await after(2, { a2: running(4) })).toEqual({
    reason: expect.stringContaining('keeps starting over'),
    isStalled: true,
  });
});

it('one restart of k3s may repeat any number of archives', async () => {
  const { after } = await watching();
  for (const archive of 'abcdeabcde')
    expect(await after(2, { a2: running(10, archive) })).toMatchObject({ isStalled: false });
});

it('a host that stops answering neither blocks the wait nor pauses it for ever', async () => {
  const { after, asked } = await watching(importsOnNode);
  await after(0, { a1: settling });
  expect(await after(2, { a1: never })).toMatchObject({ isStalled: false });
  expect(await after(30)).toBeUndefined();
  expect(asked).toHaveLength(2);
});

it('no host is queried without airgap_dir, and one without archives only once', async () => {
  const online = await watching(importsInCluster, {});
  await online.after(0);
  expect(online.asked).toEqual([]);
  const { after, asked } = await watching(importsOnNode);
  await after(0, { a1: { kind: 'no archives' } });
  await after(10);
  expect(asked).toEqual(['a1']);
});

it('waits that run at the same time share their queries', async () => {
  const { node, after, askWith, asked } = await watching(importsBeforeStart);
  await after(0, { s1: running(10) });
  const other = importsBeforeStart(node.peer('a2'));
  await other.update(askWith({}));
  expect(other.current?.reason).toContain('k3s on s1 is importing');
  expect(asked).toEqual(['a1', 's1', 'a2']);
});
