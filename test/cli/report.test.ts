import { mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { recordedRun } from '../ui/recorded-run.ts';
import { emptyFolder, fleet } from './run-fleet.ts';

const journal = recordedRun.map((event) => `${JSON.stringify(event)}\n`).join('');

test('the last run is written as an HTML page', () => {
  const cwd = emptyFolder();
  mkdirSync(join(cwd, '.fleet', 'journal'), { recursive: true });
  writeFileSync(join(cwd, '.fleet', 'journal', '20261120-115959-0000.jsonl'), 'not this one');
  writeFileSync(join(cwd, '.fleet', 'journal', '20261120-120000-ab12.jsonl'), journal);
  expect(fleet(['report', '--out', 'run.html'], { cwd })).toMatchObject({ code: 0, out: '' });
  const path = join(cwd, 'run.html');
  expect(readFileSync(path, 'utf8')).toContain('<title>fleet up: failed</title>');
  expect(statSync(path).mode & 0o777).toBe(0o600);
  expect(fleet(['report', '--out', 'no/run.html'], { cwd })).toMatchObject({
    code: 64,
    err: expect.stringContaining('cannot write no/run.html: no such file or directory'),
  });
  expect(fleet(['report', '20261120-120000-ab12'], { cwd }).out).toContain('<!doctype html>');
});

test('on a terminal the page is written to a file beside the journal', () => {
  const cwd = emptyFolder();
  writeFileSync(join(cwd, 'run.jsonl'), journal);
  const onTerminal = `exec script -qec "$(printf "'%s' " "$@")" /dev/null`;
  const { code, out } = fleet(['report', 'run.jsonl'], { cwd, within: onTerminal });
  expect([code, out.trim()]).toEqual([0, 'Wrote run.html']);
  expect(readFileSync(join(cwd, 'run.html'), 'utf8')).toContain('<!doctype html>');
});

test('a journal that ends in the middle of a line can be shown', () => {
  const cwd = emptyFolder();
  writeFileSync(join(cwd, 'run.jsonl'), journal.slice(0, -40));
  expect(fleet(['report', 'run.jsonl'], { cwd })).toMatchObject({ code: 0, err: '' });
});

test('a file that is not a journal is refused, with its line', () => {
  const cwd = emptyFolder();
  writeFileSync(join(cwd, 'x.jsonl'), 'hello\nworld\n');
  expect(fleet(['report', 'x.jsonl'], { cwd })).toMatchObject({
    code: 64,
    err: expect.stringContaining('x.jsonl:1'),
  });
  expect(fleet(['report', 'none.jsonl'], { cwd }).code).toBe(64);
  expect(fleet(['report'], { cwd })).toMatchObject({ code: 64, err: expect.stringContaining('NO_JOURNAL') });
});

test('after --all the page has every cluster of that command, and no earlier run', () => {
  const cwd = emptyFolder();
  mkdirSync(join(cwd, '.fleet', 'journal'), { recursive: true });
  for (const [run, invocation] of [
    ['20261120-115900-ffffff-old', '20261120-115900-000000'],
    ['20261120-120000-000001-north', '20261120-120000-bbbbbb'],
    ['20261120-120001-cccccc-alone', undefined],
    ['20261120-120002-dddddd-south', '20261120-120000-bbbbbb'],
  ]) {
    const events = recordedRun.map((event) =>
      event.kind === 'run-started' ? { ...event, run, invocation } : event,
    );
    writeFileSync(
      join(cwd, '.fleet', 'journal', `${run}.jsonl`),
      events.map((event) => JSON.stringify(event)).join('\n'),
    );
  }
  const { out } = fleet(['report'], { cwd });
  expect(out).toContain('<title>fleet up --all: failed</title>');
  expect([...out.matchAll(/<summary><b>([^<]*)/g)].map(([, name]) => name)).toEqual(['north', 'south']);
});
