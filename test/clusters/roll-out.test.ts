import { describe, expect, it } from 'vitest';
import type { Member } from '../../src/clusters/member.ts';
import { failureLimit, inOrder } from '../../src/clusters/order.ts';
import { type End, type OpenBatch, type RollOutOptions, rollOut } from '../../src/clusters/roll-out.ts';
import { parseWaves } from '../../src/clusters/waves-file.ts';
import { asFleetErrors } from '../../src/core/errors.ts';
import { membersWith, shops } from './members.ts';

/** Rolls out and notes what happens, in order. */
async function told(
  members: readonly Member[],
  waves: string,
  {
    ends = {},
    done = [],
    chosen = members,
    work = async ({ name }) => {
      notes.push(name);
      return ends[name] ?? 'done';
    },
    ...more
  }: Partial<RollOutOptions & OpenBatch> & {
    readonly ends?: Readonly<Record<string, End>>;
    readonly done?: readonly string[];
    readonly chosen?: readonly Member[];
  } = {},
  notes: string[] = [],
): Promise<string[]> {
  const file = parseWaves(waves, 'waves.yml');
  const areAllBegun = await rollOut({
    batches: inOrder(chosen, members, file),
    atOnce: file.atOnce,
    ...(file.stopAfter === undefined ? {} : { stopAfter: failureLimit(file.stopAfter, chosen.length) }),
    doneAt: ({ name }) => (done.includes(name) ? new Date(1000) : undefined),
    open: async () => ({ work }),
    pause: async (_pause, { name }, { at, isNow }) => {
      notes.push(`pause after ${name}${isNow ? '' : `, done at ${at.getTime()}`}`);
      return true;
    },
    onStopped: (rule) => void notes.push(`stopped: ${rule}`),
    signal: new AbortController().signal,
    ...more,
  });
  return [...notes, areAllBegun ? 'all begun' : 'some left'];
}

const canaryFirst = `at_once: 1
stop_after: 2
waves:
  - {clusters: tier=canary, pause: 1h}
  - {clusters: all, batch: 2, pause: 1m}
`;
const five = membersWith({ a: {}, b: { tier: 'canary' }, c: {}, d: {}, e: {} });
const canaryDone = 'pause after wave 1 of 2 (tier=canary)';

describe('a rollout over clusters', () => {
  it('takes the canary first and pauses between batches, but not at the end', async () => {
    expect(await told(five, canaryFirst)).toEqual([
      'b',
      canaryDone,
      'a',
      'c',
      'pause after wave 2 of 2 (all), batch 1 of 2',
      'd',
      'e',
      'all begun',
    ]);
  });

  it('begins no other cluster once its rule holds', async () => {
    expect(await told(five, canaryFirst, { ends: { b: 'failed', a: 'failed' } })).toEqual([
      'b',
      canaryDone,
      'a',
      'stopped: 2 clusters have failed',
      'some left',
    ]);
  });

  it('counts the failures of a wave with a rule of its own', async () => {
    const waves = canaryFirst.replace('pause: 1h', 'pause: 1h, stop_after: 1');
    expect(await told(five, waves, { ends: { b: 'failed' } })).toEqual([
      'b',
      'stopped: 1 cluster has failed',
      'some left',
    ]);
  });

  it('releases no other wave after a cluster that the workers did not start', async () => {
    expect(await told(five, canaryFirst, { ends: { a: 'not-started' } })).toEqual([
      'b',
      canaryDone,
      'a',
      'stopped: wave 2 of 2 (all), batch 1 of 2 was closed while this command did not respond',
      'some left',
    ]);
  });

  it('does not count postponed clusters as failed', async () => {
    const ends = { b: 'postponed', a: 'postponed', c: 'postponed' } as const;
    expect((await told(five, canaryFirst, { ends })).at(-1)).toBe('all begun');
  });

  it('is not stopped by failures of the last clusters', async () => {
    expect((await told(five, canaryFirst, { ends: { d: 'failed', e: 'failed' } })).slice(-2)).toEqual([
      'e',
      'all begun',
    ]);
  });

  it('continues with what is left, and with the rest of a pause', async () => {
    expect(await told(five, canaryFirst, { done: ['b', 'a'] })).toEqual([
      `${canaryDone}, done at 1000`,
      'c',
      'pause after wave 2 of 2 (all), batch 1 of 2',
      'd',
      'e',
      'all begun',
    ]);
  });

  it('stops where a pause is not answered', async () => {
    expect(await told(five, canaryFirst, { pause: async () => false })).toEqual(['b', 'some left']);
  });

  it('begins no other cluster after Ctrl-C', async () => {
    const ctrlC = new AbortController();
    const begun: string[] = [];
    const work = async ({ name }: Member): Promise<End> => {
      if (begun.push(name) === 2) ctrlC.abort();
      return 'done';
    };
    expect(await told(five, canaryFirst, { work, signal: ctrlC.signal })).toEqual([canaryDone, 'some left']);
    expect(begun).toEqual(['b', 'a']);
  });

  it('works on as many at once as it may', async () => {
    let now = 0;
    let most = 0;
    const work = async (): Promise<End> => {
      now += 1;
      most = Math.max(most, now);
      await new Promise(setImmediate);
      now -= 1;
      return 'done';
    };
    await told(shops(20), 'at_once: 4', { work });
    expect(most).toBe(4);
  });

  it('leaves out what was not chosen', async () => {
    expect(await told(five, canaryFirst, { chosen: five.slice(3) })).toEqual(['d', 'e', 'all begun']);
  });
});

describe('waves that do not fit the clusters', () => {
  const refusal = (waves: string): string[] => {
    try {
      inOrder(five, five, parseWaves(waves, 'waves.yml'));
      return [];
    } catch (error) {
      return asFleetErrors(error).map(({ message, where }) => `${where?.line}:${where?.column} ${message}`);
    }
  };

  it('are refused before the first cluster: a canary with a typing error in it would be skipped', () => {
    expect(refusal('waves:\n  - clusters: tier=canry\n  - clusters: all')).toEqual([
      '2:15 there is no cluster and no label "tier=canry"',
    ]);
  });

  it('are refused if they forget some', () => {
    expect(refusal('waves:\n  - clusters: tier=canary')).toEqual(['2:15 no wave includes a, c, d, e']);
  });
});

it('a percentage of failures is rounded up', () => {
  expect([failureLimit('5%', 3), failureLimit('5%', 200), failureLimit('3', 200)]).toEqual([1, 10, 3]);
});
