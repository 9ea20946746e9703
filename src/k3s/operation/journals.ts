import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDict } from '../../core/dict.ts';
import { usageError } from '../../core/errors.ts';
import { orElse } from '../../core/or-else.ts';
import { whyFailed } from '../../core/system-failure.ts';
import type { StampedEvent } from '../../engine/event.ts';
import { journalLineInvalid, journalUnreadable, noJournal } from './error-codes.ts';

/** Relative to the working directory. */
export const journalFolder = '.fleet/journal';

/** The journal of the last run and, after `--all`, those of the other runs of that command, oldest first. */
export function lastJournals(): readonly string[] {
  const names = journals();
  const last = names.at(-1);
  if (last === undefined) {
    throw usageError(noJournal({ directory: journalFolder }));
  }
  const invocation = invocationIn(last);
  // An invocation begins with its time, like the names of the journals, and its runs start later.
  const since = invocation?.replace(/-[^-]*$/, '') ?? last;
  return names
    .filter((name) => name === last || (name > since && invocationIn(name) === invocation))
    .map((name) => join(journalFolder, name));
}

function invocationIn(name: string): string | undefined {
  const [first = ''] = orElse(() => readFileSync(join(journalFolder, name), 'utf8'), '').split('\n', 1);
  const event = parseEvent(first);
  return event?.kind === 'run-started' ? event.invocation : undefined;
}

function journals(): string[] {
  const names = orElse(() => readdirSync(journalFolder), []);
  return names.filter((name) => name.endsWith('.jsonl')).sort();
}

/** A run can be named by its identifier. */
export function journalPath(named: string): string {
  return journals().includes(`${named}.jsonl`) ? join(journalFolder, `${named}.jsonl`) : named;
}

export function readJournal(path: string): StampedEvent[] {
  let text: string;
  try {
    text = readFileSync(path, 'utf8');
  } catch (error) {
    throw usageError(journalUnreadable({ path, reason: whyFailed(error), directory: journalFolder }));
  }
  const lines = text.split('\n').filter((line) => line.trim() !== '');
  return lines.flatMap((line, index) => {
    const event = parseEvent(line);
    if (event !== undefined) return [event];
    // A killed run may leave an incomplete last line.
    if (index === lines.length - 1 && index > 0) return [];
    throw usageError({ ...journalLineInvalid(), where: { file: path, line: index + 1 } });
  });
}

function parseEvent(line: string): StampedEvent | undefined {
  const value: unknown = orElse(() => JSON.parse(line), undefined);
  const isEvent = isDict(value) && 'kind' in value && typeof value.at === 'string';
  return isEvent ? (value as StampedEvent) : undefined;
}
