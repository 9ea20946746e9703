import { writeFileSync } from 'node:fs';
import { usageError } from '../../core/errors.ts';
import { whyFailed } from '../../core/system-failure.ts';
import { journalPath, lastJournals, readJournal } from '../../k3s/operation/journals.ts';
import { htmlReport } from '../../ui/html.ts';
import type { RunCommand } from '../command.ts';
import { exit } from '../exit-codes.ts';
import { pageUnwritable } from './error-codes.ts';

/** Draws the journals of one command as an HTML timeline. */
export const report: RunCommand = async ({ arguments: [named], flags, console }) => {
  const paths = named === undefined ? lastJournals() : [journalPath(named)];
  const html = htmlReport(...paths.map(readJournal));
  const path = paths.at(-1) ?? '';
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
    throw usageError(pageUnwritable({ path, reason: whyFailed(error) }));
  }
}
