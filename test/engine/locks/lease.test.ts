import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { HostLock, Standing } from '../../../src/engine/locks/host-lock.ts';
import { Lease, startStopwatch } from '../../../src/engine/locks/lease.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** The lease of a run on three servers and an agent, whose answers the test sets. A silent host never answers. */
function leased(successor?: string) {
  const answers: Record<string, Standing['kind'] | 'silent'> = {
    s1: 'held',
    s2: 'held',
    s3: 'held',
    a1: 'held',
  };
  const told: string[] = [];
  const lease = new Lease(90, {
    signal: new AbortController().signal,
    successor: async () => successor,
    onWaiting: () => told.push('waiting'),
    onResumed: () => told.push('resumed'),
    onLost: ({ code }) => told.push(code),
  });
  for (const host of Object.keys(answers)) {
    const beat = async () => (answers[host] === 'silent' ? new Promise(() => {}) : { kind: answers[host] });
    const takeAgain = async () => ({ kind: 'held' });
    lease.add(
      { session: { host }, isLeader: host !== 'a1', beat, revive: beat, takeAgain } as unknown as HostLock,
      startStopwatch(),
    );
  }
  const setServers = (kind: Standing['kind']) => Object.assign(answers, { s1: kind, s2: kind, s3: kind });
  const wantToAct = () =>
    void lease.confirm('a1').then(
      () => told.push('acts'),
      () => told.push('stops'),
    );
  return { answers, told, setServers, wantToAct };
}

/** The pauses between two questions take real time. */
const soon = { timeout: 20_000 };
const pass = (seconds: number) => vi.advanceTimersByTimeAsync(seconds * 1000);
const sleep = () => vi.setSystemTime(Date.now() + 100_000);

test.each(['silent', 'unreachable'] as const)(
  'one %s server among several loses nothing, also after a sleep',
  async (kind) => {
    const { answers, told, wantToAct } = leased();
    answers.s1 = kind;
    await pass(600);
    wantToAct();
    await pass(0);
    sleep();
    wantToAct();
    await pass(16);
    expect(told).toEqual(['acts', 'resumed', 'acts']);
  },
);

test.each([
  ['held', ['resumed', 'acts']],
  ['lost', ['LOCK_LOST', 'stops']],
  ['unreachable', ['LOCK_UNCONFIRMED', 'stops']],
] as const)(
  'a run that reaches only its agent waits for the servers, which are then %s',
  async (kind, end) => {
    const { told, setServers, wantToAct } = leased();
    setServers('unreachable');
    await pass(60);
    wantToAct();
    await pass(100);
    expect(told).toEqual(['waiting']);
    setServers(kind);
    await pass(25);
    await expect.poll(() => told.slice(1), soon).toEqual(end);
  },
);

test.each([
  [undefined, ['resumed', 'acts']],
  ['eve', ['LOCK_LOST', 'stops']],
])('after a reboot of all servers the record decides, which names %s', async (successor, end) => {
  const { told, setServers, wantToAct } = leased(successor);
  sleep();
  setServers('rebooted');
  wantToAct();
  await pass(1);
  await expect.poll(() => told, soon).toEqual(end);
});

test.each([
  ['held', ['resumed', 'acts']],
  ['lost', ['LOCK_LOST', 'stops']],
] as const)('a run that has taken one server gets some seconds to yield: %s', async (kind, end) => {
  const { answers, told, wantToAct } = leased();
  sleep();
  answers.s1 = 'lost';
  wantToAct();
  await pass(5);
  expect(told).toEqual([]);
  answers.s1 = kind;
  await pass(6);
  await expect.poll(() => told, soon).toEqual(end);
});
