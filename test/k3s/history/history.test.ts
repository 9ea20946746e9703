import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { maxEntries, publicEntry } from '../../../src/k3s/history/history.ts';
import { createPalette } from '../../../src/ui/color.ts';
import { historyTable, lastChangeLine } from '../../../src/ui/history-table.ts';
import { tableText } from '../../../src/ui/table.ts';
import { Servers } from './servers.ts';

const format1 = readFileSync(join(import.meta.dirname, 'history-1.json'), 'utf8');
let servers: Servers;
const outcomes = (): readonly string[] =>
  servers.entries.map(({ serial, outcome }) => `${serial} ${outcome}`);
const table = (): string => tableText(historyTable(servers.entries.map(publicEntry)), createPalette(false));

beforeEach(() => {
  servers = new Servers();
});

test('a file of format 1 opens', () => {
  servers.files.set('b', format1);
  expect(table().split('\n')).toEqual([
    'SERIAL  STARTED                  OUTCOME    COMMAND  K3S           USER        COMMIT                   REPOSITORY',
    '1       2026-12-01 09:00:00 UTC  succeeded  up       v1.33.4+k3s1  ana@laptop  4be1f0a9c3d2 (modified)  git.invalid/team/infra',
    '2       2026-12-02 10:00:00 UTC  pending    restart  -             ben@desk    -                        -',
  ]);
});

test('text from a server cannot control the terminal', () => {
  servers.files.set('a', format1.replace('ben@desk', '\\u001b[2J'));
  expect(table() + servers.entries.map(publicEntry).map(lastChangeLine)).not.toContain('\u001b');
});

test('each run that changes something has its outcome; a killed one is pending until the next', async () => {
  for (const status of ['changed', 'failed', 'unchanged', 'killed'] as const)
    await servers.change(undefined, { status });
  expect(outcomes()).toEqual(['1 succeeded', '2 failed', '3 pending']);
  await servers.change();
  expect(outcomes().slice(2)).toEqual(['3 interrupted', '4 succeeded']);
});

test('a server that missed the end of a run does not hide it, and catches up', async () => {
  const recorder = await servers.recorder();
  await recorder.begin(servers.run, 'first');
  servers.down.add('a').add('c');
  await recorder.end(servers.run, 'changed');
  servers.down.clear();
  expect(outcomes()).toEqual(['1 succeeded']);
  await servers.change();
  expect(new Set(servers.files.values()).size).toBe(1);
});

test('copies that have diverged lose no entry', async () => {
  servers.down.add('a');
  await servers.change();
  servers.down.add('b').add('c').delete('a');
  await servers.change();
  servers.down.clear();
  await servers.change();
  expect(outcomes()).toEqual(['1 succeeded', '1 succeeded', '2 succeeded']);
});

test.each([
  ['empty', ''],
  ['cut off', format1.slice(0, 99)],
  ['null', 'null'],
  ['wrong about a commit', format1.replace(/4be1\w+/, '--output=x')],
])('a copy that is %s is replaced from the others', async (_name, content) => {
  servers.files.set('a', content).set('b', format1);
  await servers.change();
  expect(servers.codes).toEqual(['HISTORY_DAMAGED']);
  servers.down.add('b').add('c');
  expect(servers.entries).toHaveLength(3);
});

test('a newer format stops up, does not stop start, and is never overwritten', async () => {
  servers.files.set('a', '{"format":2}');
  await expect(servers.change()).rejects.toMatchObject({ code: 'HISTORY_FORMAT' });
  await servers.change(undefined, { command: 'start' });
  await servers.change(undefined, { olderCommit: 'allow' });
  expect([...servers.files]).toEqual([['a', '{"format":2}']]);
});

test('old entries are dropped, except that of the applied commit', async () => {
  servers.files.set('a', format1);
  for (let run = 0; run < 2 * maxEntries; run += 1) await servers.change();
  expect(JSON.parse(servers.files.get('a') ?? '').entries).toHaveLength(maxEntries + 1);
  expect([outcomes()[0], outcomes().at(-1)]).toEqual(['1 succeeded', `${2 + 2 * maxEntries} succeeded`]);
});

test('no file stays on a host that has no k3s after the run', async () => {
  servers.withoutK3s.add('b');
  await servers.change(undefined, { status: 'failed' });
  expect([...servers.files.keys()]).toEqual(['a', 'c']);
});

test('a full disk does not stop the run', async () => {
  servers.full.add('a');
  await servers.change();
  expect([servers.codes, outcomes()]).toEqual([['HISTORY_NOT_SAVED'], ['1 succeeded']]);
});

test('names the run that has followed one which still believes to have the locks', async () => {
  await servers.change();
  const sleeper = await servers.recorder();
  await sleeper.begin(servers.run, 'sleeper');
  expect(await sleeper.successor(servers.run)).toBeUndefined();
  await servers.change();
  expect(await sleeper.successor(servers.run)).toContain(`run ${servers.entries[2]?.run}`);
});
