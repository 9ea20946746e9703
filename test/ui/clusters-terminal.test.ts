import { expect, onTestFinished, test } from 'vitest';
import type { ErrorCode } from '../../src/core/declare-error.ts';
import { ClustersTerminal } from '../../src/ui/clusters-terminal.ts';
import { createPalette } from '../../src/ui/color.ts';
import { row } from './clusters-rows.ts';
import { EmulatedTerminal } from './emulated-terminal.ts';
import { numbered, started, taskOn, waiting } from './large-run.ts';
import { recordedRun, stamp } from './recorded-run.ts';

const start = new Date(2026, 10, 20, 12, 0, 0).getTime();
const diskFull = { code: 'DISK_FULL' as ErrorCode, message: 'no room for 68 MB', fix: 'Free some space.' };

function clusters(amount: number) {
  const terminal = new EmulatedTerminal();
  const view = new ClustersTerminal({
    command: 'up',
    palette: createPalette(false),
    screen: terminal.stream,
    now: () => start,
  });
  view.begin(numbered(amount, 'shop-'));
  onTestFinished(() => view.end());
  return { terminal, view };
}

test('counts the clusters that are done, failed, postponed and to go', async () => {
  const { terminal, view } = clusters(100);
  for (const name of numbered(12)) view.ended(row(name, { state: 'changed' }));
  view.ended(row('b', { state: 'failed' }));
  for (const name of ['c', 'd']) view.ended(row(name, { state: 'postponed' }));
  await terminal.showing(
    /\* fleet up {2}12 of 100 clusters done · 1 failed · 2 postponed · 85 to go · 0.0s$/,
  );
});

test('shows what a running cluster waits for', async () => {
  const { terminal, view } = clusters(2);
  view.working('shop-1');
  await terminal.showing(/shop-1 {2}0.0s {2}starting/);
  for (const event of recordedRun.slice(0, 3)) view.event('shop-1', event);
  await terminal.showing(/2 of 3 hosts reached/);
  const upTo = recordedRun.findIndex((event) => event.kind === 'task-waiting');
  for (const event of recordedRun.slice(3, upTo + 1)) view.event('shop-1', event);
  await terminal.showing(/batch 1 of 3 · 1 changed .*waiting.*it\s+is\s+NotReady/s);
});

test('puts a waiting cluster first, and shows the bytes and the rate of a transfer', async () => {
  const { terminal, view } = clusters(2);
  const at = (ms: number) => ({ at: new Date(start + ms).toISOString(), sequence: 1 });
  const sent = {
    kind: 'task-progress',
    ...taskOn('a', 'download k3s'),
    text: '',
    total: 9e6,
    unit: 'bytes',
  } as const;
  for (const name of ['shop-1', 'shop-2']) view.working(name);
  view.event('shop-1', { ...sent, done: 0, ...at(-2000) });
  view.event('shop-1', { ...sent, done: 4e6, ...at(0) });
  for (const event of stamp([waiting('a'), started('b')])) view.event('shop-2', event);
  expect((await terminal.showing(/waiting/)).slice(1)).toEqual([
    '    shop-2  0.0s  a: waiting up to 5m for a to be Ready: it is NotReady',
    '    shop-1  0.0s  a: 4.0 MB of 9.0 MB, 2.0 MB/s · download k3s',
  ]);
});

test('fits the screen with 50 running clusters, and keeps the ends of long names', async () => {
  const { terminal, view } = clusters(300);
  for (const name of numbered(50, `customer-${'x'.repeat(60)}-`)) view.working(name);
  const lines = await terminal.showing(/and 39 more clusters: 39 running$/);
  expect(lines).toHaveLength(13);
  expect(lines[1]).toMatch(/^ {4}customer-x+…x+-1 {2}0.0s/);
});

test('shows until when a pause lasts, until the next cluster begins', async () => {
  const { terminal, view } = clusters(2);
  view.paused('wave 1 of 2', new Date(start + 750_000));
  await terminal.showing(/paused after wave 1 of 2: continues at 12:12, in 12m 30s/);
  view.paused('wave 1 of 2', new Date(start + 86_400_000));
  await terminal.showing(/continues at 2026-11-21 12:00, in 24h 00m/);
  view.working('shop-2');
  expect(await terminal.showing(/shop-2/)).toHaveLength(2);
});

test('says on a line of its own why it stops, and what the next Ctrl-C does', async () => {
  const { terminal, view } = clusters(2);
  view.working('shop-1');
  view.stopped('3 clusters have failed');
  await terminal.showing(/\n\* Stopping after the running clusters, because 3 clusters have failed\.$/);
  view.stopping();
  await terminal.showing(/\n\* Stopping after the running clusters\. Press Ctrl-C again to stop them too\.$/);
  for (const event of stamp([{ kind: 'interrupted', running: [] }])) view.event('shop-1', event);
  await terminal.showing(/\n\* Stopping after the running actions\. Press Ctrl-C again to stop at once\.$/);
});

test('reports a failure at once, and leaves only that and the summary', async () => {
  const { terminal, view } = clusters(2);
  view.working('shop-1');
  view.ended(row('shop-1', { state: 'failed', fault: diskFull }));
  await terminal.showing(/^shop-1: FAILED\n {2}error\[DISK_FULL\].*\n {4}fix: Free some space.\n\* fleet up/);
  view.ended(row('shop-2'));
  await view.end();
  const text = (await terminal.lines()).join('\n');
  expect(text).toMatch(/1 of 2 clusters failed.*\n.*run the same command again/);
  expect(text).not.toContain('clusters done');
});

test('draws nothing during a prompt, and reports a failure after the answer', async () => {
  const { terminal, view } = clusters(2);
  view.working('shop-1');
  await terminal.showing(/starting/);
  await view.aside(async () => {
    view.ended(row('shop-1', { state: 'failed', fault: diskFull }));
    expect(await terminal.lines()).toEqual([]);
  });
  await terminal.showing(/shop-1: FAILED/);
});
