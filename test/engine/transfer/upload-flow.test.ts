import { Readable } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { beforeEach, expect, it, vi } from 'vitest';
import { UploadFlow } from '../../../src/engine/transfer/upload-flow.ts';

const size = 32 * 1024 * 1024;
const firstWindow = 256 * 1024;
let flow: UploadFlow;
let sent: number;
let ended: Promise<void>;

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['performance'] });
  flow = new UploadFlow(size, () => {});
  flow.begin(0);
  sent = 0;
  ended = (async () => {
    for await (const piece of flow.admit(Readable.from([Buffer.alloc(size)]), 0)) sent += piece.length;
  })();
  return () => vi.useRealTimers();
});

/** @returns the bytes that are under way after this report of the host */
async function underWayAfter(ms: number, arrived: number): Promise<number> {
  vi.advanceTimersByTime(ms);
  flow.report(arrived, false);
  await nextTurn();
  return sent - arrived;
}

it('a slow link gets a second of data at a time', async () => {
  expect(await underWayAfter(100, 0)).toBe(firstWindow);
  expect(await underWayAfter(150, 125_000)).toBe(500_000);
  expect(await underWayAfter(750, 500_000)).toBe(500_000);
});

it('a fast link has no limit after the first reports', async () => {
  await underWayAfter(100, firstWindow);
  await underWayAfter(100, 2 * firstWindow);
  expect(sent).toBe(size);
});

it('a long round trip does not keep the first limit', async () => {
  expect(await underWayAfter(2000, firstWindow)).toBe(2 * firstWindow);
});

it('sends nothing while it is held, and ends when it is stopped', async () => {
  await nextTurn();
  flow.hold(true);
  expect(await underWayAfter(1000, firstWindow)).toBe(0);
  flow.stop();
  await ended;
  expect(sent).toBe(firstWindow);
});
