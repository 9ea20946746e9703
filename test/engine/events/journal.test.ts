import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, test } from 'vitest';
import { openJournal } from '../../../src/engine/events/journal.ts';
import { newRunId } from '../../../src/engine/events/run-id.ts';

function journalFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'fleet-journal-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

const at = (minute: number): Date => new Date(Date.UTC(2026, 10, 20, 12, minute));

function write(folder: string, runs: readonly string[]): void {
  for (const run of runs) writeFileSync(join(folder, `${run}.jsonl`), '');
}

function runsOf(folder: string, cluster: string): readonly string[] {
  return readdirSync(folder).filter((name) => name.endsWith(`${cluster}.jsonl`));
}

async function journalOf(folder: string, run: string): Promise<void> {
  await openJournal(folder, run, (error) => expect.unreachable(error.message)).close();
}

test('a journal that cannot be written is reported once, and the run continues', async () => {
  const folder = journalFolder();
  writeFileSync(join(folder, 'run.jsonl'), '');
  const lost: Error[] = [];
  const journal = openJournal(folder, 'run', (error) => lost.push(error));
  for (const sequence of [1, 2]) {
    journal.append({ kind: 'look-finished', hosts: 1, facts: 1, durationMs: 1, at: '', sequence });
    await new Promise(setImmediate);
  }
  await journal.close();
  expect(lost.map(({ message }) => message)).toEqual([expect.stringContaining('EEXIST')]);
});

describe('of the journals in a folder', () => {
  it('the newest 50 of each cluster stay, and 50 of the runs without one', async () => {
    const folder = journalFolder();
    const minutes = Array.from({ length: 55 }, (_, index) => index);
    write(
      folder,
      ['shop', 'north-shop', undefined].flatMap((name) =>
        minutes.map((minute) => newRunId(name, at(minute))),
      ),
    );
    const newest = [newRunId('shop', at(58)), newRunId('shop', at(59))];
    for (const run of newest) await journalOf(folder, run);
    const shops = runsOf(folder, '-shop').filter((name) => !name.includes('north'));
    expect(shops).toHaveLength(50);
    expect(shops.slice(-2)).toEqual(newest.map((run) => `${run}.jsonl`));
    expect(shops[0]).toMatch(/^20261120-1207/);
    expect(runsOf(folder, 'north-shop')).toHaveLength(55);

    // Another process is faster.
    rmSync(join(folder, runsOf(folder, 'north-shop')[0] ?? ''));
    await journalOf(folder, newRunId('north-shop', at(59)));
    await journalOf(folder, newRunId(undefined, at(59)));
    expect(runsOf(folder, 'north-shop')).toHaveLength(50);
    expect(readdirSync(folder)).toHaveLength(150);
  });

  it('those of earlier releases, which name no cluster, go as newer ones come', async () => {
    const folder = journalFolder();
    const old = Array.from({ length: 50 }, (_, index) => `20261119-12${10 + index}00-ab12`);
    write(folder, old);
    await journalOf(folder, newRunId('shop', at(1)));
    expect(readdirSync(folder)).not.toContain(`${old[0]}.jsonl`);
    expect(readdirSync(folder)).toContain(`${old[1]}.jsonl`);
    for (let minute = 2; minute <= 50; minute += 1) await journalOf(folder, newRunId('shop', at(minute)));
    expect(readdirSync(folder)).toHaveLength(50);
    expect(runsOf(folder, '-shop')).toHaveLength(50);
  });

  it('clusters with unusual names have their own', async () => {
    const folder = journalFolder();
    const names = ['a/b', 'a b', '../a', `${'x'.repeat(300)}1`, `${'x'.repeat(300)}2`];
    const runs = names.map((name) => newRunId(name, at(1)));
    for (const run of runs) await journalOf(folder, run);
    expect(readdirSync(folder).sort()).toEqual(runs.map((run) => `${run}.jsonl`).sort());
    expect(new Set(runs.map((run) => run.slice(23))).size).toBe(names.length);
  });
});
