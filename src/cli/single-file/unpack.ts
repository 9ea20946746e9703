import { lstatSync, readdirSync, renameSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { cacheFolder } from '../../core/cache-folder.ts';
import { FleetError } from '../../core/errors.ts';
import { refuseForeignDirectory } from '../../core/foreign-directory.ts';
import { makeFolder } from '../../core/make-folder.ts';
import { whyFailed } from '../../core/system-failure.ts';
import { programNotUnpacked } from './error-codes.ts';
import type { Program, ProgramFile } from './program.ts';

/** The mtime of every unpacked file, so that a change is detected without reading it. Even, because some file systems round to 2 s. */
const unpackedAt = new Date('2001-01-01T00:00:00Z');
/** A run or a `--watch` of an earlier version may still need its files. */
const keptUnusedMs = 30 * 24 * 3_600_000;

/** Unpack locations, in order of preference. The second is for a home directory that is missing or read-only. */
const places: readonly (() => string)[] = [
  () => join(resolve(cacheFolder()), 'programs'),
  () => join(tmpdir(), `fleet-${process.getuid?.() ?? 'programs'}`),
];

/**
 * Returns the directory of the unpacked program. Missing and changed files are written first, each atomically, so that
 * concurrent first starts are safe.
 * @throws FleetError PROGRAM_NOT_UNPACKED
 */
export function unpackedProgram(program: Program, bytes: () => Uint8Array): string {
  const failures: string[] = [];
  for (const place of places) {
    try {
      return unpackInto(place(), program, bytes);
    } catch (error) {
      failures.push(whyFailed(error));
    }
  }
  throw new FleetError(programNotUnpacked({ reasons: failures }));
}

function unpackInto(place: string, { name, files }: Program, bytes: () => Uint8Array): string {
  const folder = join(place, name);
  makeFolder(folder, 0o700);
  for (const each of [place, folder]) refuseForeignDirectory(each);
  let from = 0;
  const outdated = files.flatMap((file) => {
    const at = from;
    from += file.bytes;
    // Runs for 500 files at every start: `join` would cost more than the stat call.
    const path = `${folder}/${file.path}`;
    return isIntact(path, file) ? [] : [{ ...file, path, at }];
  });
  if (outdated.length > 0) {
    const all = bytes();
    for (const above of new Set(outdated.map(({ path }) => dirname(path)))) makeFolder(above, 0o700);
    for (const file of outdated) writeFile(file, all.subarray(file.at, file.at + file.bytes));
    removeUnused(place, name);
  }
  markUsed(folder);
  return folder;
}

function isIntact(path: string, { bytes }: ProgramFile): boolean {
  const found = statSync(path, { throwIfNoEntry: false });
  return found?.size === bytes && found.mtimeMs === unpackedAt.getTime();
}

/** @param file with an absolute path */
function writeFile(file: ProgramFile, content: Uint8Array): void {
  const { path, mode } = file;
  const temporary = `${path}.${process.pid}.new`;
  try {
    writeFileSync(temporary, content, { mode });
    utimesSync(temporary, unpackedAt, unpackedAt);
    renameSync(temporary, path);
  } catch (error) {
    rmSync(temporary, { force: true });
    // Windows cannot replace a file that a concurrent start has just written and still has open.
    if (!isIntact(path, file)) throw error;
  }
}

function removeUnused(place: string, used: string): void {
  for (const name of readdirSync(place)) {
    const folder = join(place, name);
    const found = lstatSync(folder, { throwIfNoEntry: false });
    if (name === used || found === undefined || Date.now() - found.mtimeMs < keptUnusedMs) continue;
    try {
      rmSync(folder, { recursive: true, force: true });
    } catch {
      // The next version tries again.
    }
  }
}

function markUsed(folder: string): void {
  try {
    utimesSync(folder, new Date(), new Date());
  } catch {
    // A read-only directory cannot be cleaned up either.
  }
}
