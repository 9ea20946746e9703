import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { usageError } from '../../core/errors.ts';
import { whyFailed } from '../../core/system-failure.ts';
import type { StampedEvent } from '../../engine/event.ts';
import { journalFolder } from '../../k3s/operation/journals.ts';
import { htmlReport } from '../../ui/html.ts';
import type { RunCommand } from '../command.ts';
import { exit } from '../exit-codes.ts';

/** Draws a journal as an HTML timeline. */
export const report: RunCommand = async ({ arguments: [named], flags, console }) => {
  const path = named === undefined ? lastJournal() : pathOf(named);
  const html = htmlReport(readJournal(path));
  // HTML on a terminal is useless, so it goes to a file.
  const beside = console.out.isTTY === true ? `${path.replace(/\.jsonl$/, '')}.html` : undefined;
  const out = flags.text('out') ?? beside;
  if (out === undefined) console.revealed(html);
  else {
    writePage(out, html);
    console.note(`Wrote ${out}`);
  }
  return exit.ok;
};

/** @throws FleetError FILE_UNWRITABLE */
export function writePage(path: string, html: string): void {
  try {
    // Private like the journal.
    writeFileSync(path, html, { mode: 0o600 });
  } catch (error) {
    throw usageError({
      code: 'FILE_UNWRITABLE',
      message: `cannot write ${path}: ${whyFailed(error)}`,
      fix: 'Name another file with --out.',
    });
  }
}

function lastJournal(): string {
  const names = journals();
  const last = names.at(-1);
  if (last === undefined) {
    throw usageError({
      code: 'NO_JOURNAL',
      message: `there is no run in ${journalFolder}`,
      fix: 'Run this where `fleet up` was run, or name a journal file.',
    });
  }
  return join(journalFolder, last);
}

function journals(): string[] {
  try {
    return readdirSync(journalFolder)
      .filter((name) => name.endsWith('.jsonl'))
      .sort();
  } catch {
    return [];
  }
}

/** A run can be named by its identifier. */
function pathOf(named: string): string {
  return journals().includes(`${named}.jsonl`) ? join(journalFolder, `${named}.jsonl`) : named;
}

function readJournal(path: string): StampedEvent[] {
  let text: string;
  try {
    text = readFileSync(path, 'utf8');
  } catch (error) {
    throw usageError({
      code: 'JOURNAL_UNREADABLE',
      message: `the journal ${path} cannot be read: ${whyFailed(error)}`,
      fix: `Journals are in ${journalFolder}.`,
    });
  }
  const lines = text.split('\n').filter((line) => line.trim() !== '');
  return lines.flatMap((line, index) => {
    const event = parseEvent(line);
    if (event !== undefined) return [event];
    // A killed run may leave an incomplete last line.
    if (index === lines.length - 1 && index > 0) return [];
    throw usageError({
      code: 'JOURNAL_UNREADABLE',
      message: 'this line is not an event',
      where: { file: path, line: index + 1 },
      fix: 'Name a .jsonl file that fleet wrote.',
    });
  });
}

function parseEvent(line: string): StampedEvent | undefined {
  try {
    const value: unknown = JSON.parse(line);
    const isEvent =
      typeof value === 'object' &&
      value !== null &&
      'kind' in value &&
      'at' in value &&
      typeof value.at === 'string';
    return isEvent ? (value as StampedEvent) : undefined;
  } catch {
    return undefined;
  }
}
