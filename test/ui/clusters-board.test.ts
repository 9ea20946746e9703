import { describe, expect, test } from 'vitest';
import { ClustersBoard } from '../../src/ui/clusters-board.ts';
import { ClustersTally } from '../../src/ui/clusters-tally.ts';
import { createPalette } from '../../src/ui/color.ts';
import { row } from './clusters-rows.ts';
import { recordedRun } from './recorded-run.ts';

const palette = createPalette(false);
const start = new Date(2026, 10, 20, 12, 0, 0).getTime();

function boardOf(clusters: number): {
  board: ClustersBoard;
  tally: ClustersTally;
  at: (seconds: number) => void;
} {
  let now = start;
  const tally = new ClustersTally();
  tally.begin(clusters);
  return {
    tally,
    board: new ClustersBoard(tally, { command: 'up', palette, now: () => now }),
    at: (seconds) => {
      now = start + seconds * 1000;
    },
  };
}

describe('clusters on the terminal', () => {
  test('count what is done, failed, postponed and to go', () => {
    const { board, tally, at } = boardOf(100);
    for (let done = 0; done < 12; done += 1) tally.ended(row(`a${done}`, { state: 'changed' }));
    tally.ended(row('b', { state: 'failed' }));
    for (const name of ['c', 'd']) tally.ended(row(name, { state: 'postponed' }));
    at(185);
    expect(board.title()).toBe(
      'fleet up  100 clusters · 12 done · 1 failed · 2 postponed · 85 to go · 3m 05s',
    );
  });

  test('show what each in work does, how far it is and how long it takes', () => {
    const { board, at } = boardOf(2);
    const upTo = recordedRun.findIndex((event) => event.kind === 'task-waiting');
    const work = board.working('shop-1');
    expect(board.rows(10)).toEqual([{ state: 'working', text: 'shop-1    0.0s  starting' }]);
    for (const event of recordedRun.slice(0, 3)) work.handle(event);
    expect(work.now()).toEqual(['2 of 3 hosts reached']);
    for (const event of recordedRun.slice(3, upTo + 1)) work.handle(event);
    at(65);
    expect(board.rows(10)).toEqual([
      {
        state: 'working',
        text: 'shop-1  1m 05s  batch 1 of 3 · 1 changed · server1: k3s service · waiting up to 5m for server1 to be Ready: it is NotReady',
      },
    ]);
  });

  test('take no more rows than the screen has', () => {
    const { board } = boardOf(300);
    for (let at = 0; at < 50; at += 1) board.working(`shop-${at}`);
    const rows = board.rows(10);
    expect(rows).toHaveLength(10);
    expect(rows.at(-1)?.text).toBe('and 41 more clusters in progress');
  });

  test('keep the end of long names', () => {
    const { board } = boardOf(1);
    board.working(`customer-${'x'.repeat(60)}-0017`);
    expect(board.rows(5)[0]?.text).toMatch(/^customer-x+…x+-0017 {2}/);
  });

  test('tell until when a pause lasts, until the next cluster begins', () => {
    const { board } = boardOf(2);
    board.paused('wave 1 of 2', new Date(start + 750_000));
    expect(board.rows(5)).toEqual([
      { state: 'waiting', text: 'paused after wave 1 of 2: continues at 12:12, in 12m 30s' },
    ]);
    board.paused('wave 1 of 2', new Date(start + 86_400_000));
    expect(board.rows(5)[0]?.text).toContain('continues at 2026-11-21 12:00, in 24h 00m');
    board.working('shop-2');
    expect(board.rows(5)).toHaveLength(1);
  });

  test('tell that they are stopping, and why', () => {
    const { board, tally } = boardOf(2);
    tally.rule = '3 clusters have failed';
    expect(board.title()).toContain('stopping because 3 clusters have failed');
    tally.isInterrupted = true;
    expect(board.title()).toContain('finishing running clusters');
  });
});
