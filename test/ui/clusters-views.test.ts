import { Ajv } from 'ajv';
import { describe, expect, test } from 'vitest';
import type { ErrorCode } from '../../src/core/declare-error.ts';
import { eventJsonSchema } from '../../src/engine/event.ts';
import { ClustersJson } from '../../src/ui/clusters-json.ts';
import { ClustersLines } from '../../src/ui/clusters-lines.ts';
import type { ClustersView } from '../../src/ui/clusters-view.ts';
import { createPalette } from '../../src/ui/color.ts';
import { diskFull, row, windowClosed } from './clusters-rows.ts';
import { Collected } from './collect.ts';
import { recordedRun } from './recorded-run.ts';

const palette = createPalette(false);

/** A clock that a test sets. */
function clock(): { now: () => number; pass: (seconds: number) => void } {
  let at = new Date(2026, 10, 20, 12, 0, 0).getTime();
  return {
    now: () => at,
    pass: (seconds) => {
      at += seconds * 1000;
    },
  };
}

/** Four clusters: one is changed, one fails on a host, one is postponed, and the rule stops the last. */
async function rollout(view: ClustersView, pass: (seconds: number) => void): Promise<void> {
  view.begin(['shop-1', 'shop-2', 'shop-3', 'shop-4']);
  view.working('shop-1');
  pass(65);
  view.ended(row('shop-1', { state: 'changed' }));
  view.paused('wave 1 of 2', new Date(2026, 10, 20, 12, 11, 5));
  pass(600);
  view.working('shop-2');
  for (const event of recordedRun) view.event('shop-2', event);
  pass(12);
  view.ended(row('shop-2', { state: 'failed', fault: diskFull }));
  view.ended(row('shop-3', { state: 'postponed', fault: windowClosed }));
  view.stopped('1 cluster has failed');
  await view.end();
}

describe('several clusters in a log', () => {
  test('have a line for each begin and end, errors in full, and a summary that says what to do next', async () => {
    const out = new Collected();
    const { now, pass } = clock();
    await rollout(new ClustersLines({ command: 'up', palette, out, now }), pass);
    expect(out.text).toBe(`fleet up: 4 clusters
shop-1: started
shop-1: changed (1m 05s)
paused after wave 1 of 2: continues at 12:11, in 10m 00s
shop-2: started
shop-2: FAILED (12s)
  error[DISK_FULL] server3, Install k3s v1.33.1+k3s1: no room for 68 MB under /usr/local/bin
    at: playbooks/site.yml:12:5
    fix: Free some space: df -h /usr/local/bin
shop-3: postponed: the next maintenance window opens on Sunday at 02:00
stopping because 1 cluster has failed: no further cluster is started

warning[EVEN_SERVERS] shop-2, server2: two servers have no quorum to lose
Postponed clusters
  OUTSIDE_WINDOW  shop-3
Failed clusters
  DISK_FULL  shop-2
Stopped because 1 cluster has failed (1 changed, 1 postponed, 1 failed, 1 not started, 11m 17s)
  next: run the same command again to continue (3 clusters left)
`);
  });

  test('show failures and the summary alone with --quiet', async () => {
    const out = new Collected();
    const { now, pass } = clock();
    await rollout(new ClustersLines({ command: 'up', palette, out, now, quiet: true }), pass);
    expect(out.text).toMatch(/^shop-2: FAILED/);
    expect(out.text).not.toMatch(/begins|shop-1|paused|stopping/);
    expect(out.text).toContain('Stopped because 1 cluster has failed');
  });

  test.each([
    [false, 'Checked 2 clusters (1 to change, 1 ok, 0.0s)\n'],
    [true, ''],
  ])('end a plan without failures with one line, or with none if quiet (%s)', async (quiet, text) => {
    const out = new Collected();
    const view = new ClustersLines({
      command: 'plan',
      palette,
      out,
      quiet,
      planOnly: true,
      now: () => 0,
    });
    view.begin(['a', 'b']);
    view.ended(row('a'));
    view.ended(row('b', { state: 'changed' }));
    await view.end();
    expect(out.text).toBe(text);
  });

  test('count a cluster that was interrupted as not finished', async () => {
    const out = new Collected();
    const view = new ClustersLines({ command: 'up', palette, out, now: () => 0 });
    view.begin(['a', 'b', 'c']);
    view.working('a');
    view.stopping();
    view.ended(row('a', { state: 'working' }));
    await view.end();
    expect(out.text).toContain('a: not finished\nInterrupted (3 not finished, 0.0s)\n');
    expect(out.text).toContain('to continue (3 clusters left)');
  });

  test('cannot fake a line by a name or a message', async () => {
    const out = new Collected();
    const view = new ClustersLines({ command: 'up', palette, out });
    view.begin(['a\nshop-9: changed']);
    view.working('a\nshop-9: changed');
    const fault = { code: 'X' as ErrorCode, message: 'it broke\u001b[2J' };
    view.ended(row('a\nshop-9: changed', { state: 'failed', fault }));
    await view.end();
    expect(out.text).not.toMatch(/^shop-9|\u001b/m);
  });
});

describe('several clusters as JSON lines', () => {
  const isEvent = new Ajv({ formats: { 'date-time': true } }).compile(eventJsonSchema());

  async function linesOf(act: (view: ClustersJson) => Promise<void>): Promise<Record<string, unknown>[]> {
    const out = new Collected();
    await act(new ClustersJson({ command: 'up', out }));
    const lines = out.text.trimEnd().split('\n');
    for (const line of lines)
      expect(isEvent(JSON.parse(line)), `${line}: ${JSON.stringify(isEvent.errors)}`).toBe(true);
    return lines.map((line) => JSON.parse(line) as Record<string, unknown>);
  }

  test('have the events of the runs with their cluster in front', async () => {
    const events = await linesOf((view) => rollout(view, () => {}));
    const own = events.filter(
      ({ cluster, kind }) => cluster === 'shop-2' && !String(kind).startsWith('cluster'),
    );
    expect(own).toEqual(recordedRun.map((event) => ({ cluster: 'shop-2', ...event })));
    expect(Object.keys(own[0] ?? {})[0]).toBe('cluster');
  });

  test('tell each end with its error, and count up', async () => {
    const events = await linesOf((view) => rollout(view, () => {}));
    const whole = events.filter(({ kind }) => String(kind).startsWith('cluster'));
    expect(whole.map(({ sequence }) => sequence)).toEqual(whole.map((_, at) => at + 1));
    expect(whole).toContainEqual(
      expect.objectContaining({
        kind: 'cluster-finished',
        cluster: 'shop-2',
        state: 'failed',
        error: diskFull,
      }),
    );
  });

  test.each([
    ['done', (view: ClustersView) => view.ended(row('b'))],
    ['failed', (view: ClustersView) => view.ended(row('b', { state: 'failed' }))],
    ['stopped', (view: ClustersView) => view.stopped('1 cluster failed')],
    ['stopped', (view: ClustersView) => view.paused('wave 1 of 2')],
    ['interrupted', (view: ClustersView) => view.stopping()],
  ])('end with the status %s', async (status, act) => {
    const events = await linesOf(async (view) => {
      view.begin(['a', 'b']);
      view.ended(row('a'));
      act(view);
      await view.end();
    });
    expect(events.at(-1)).toMatchObject({
      kind: 'clusters-finished',
      status,
      well: status === 'done' ? 2 : 1,
    });
  });
});
