import { execFileSync, spawnSync } from 'node:child_process';
import { lstatSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import {
  foundDirectories,
  newestDirectories,
  savedDirectories,
} from '../../../src/k3s/volumes/facts/saved-directories.ts';
import {
  type FoundDirectory,
  lossOf,
  type SavedDirectory,
  TimeSample,
} from '../../../src/k3s/volumes/rules/saved-directory.ts';

function look(path: string, saved?: SavedDirectory): FoundDirectory {
  const fact = foundDirectories('/nowhere', [{ path, saved }]);
  const { stdout, stderr } = spawnSync('sh', ['-c', fact.sh.text], { encoding: 'utf8' });
  return fact.parse({ stdout, stderr, code: 0 }).get(path) as FoundDirectory;
}

function saved(path: string): SavedDirectory {
  const sample = new TimeSample();
  for (const name of ['.', ...readdirSync(path)]) {
    const { mtimeMs, ctimeMs } = lstatSync(join(path, name));
    sample.add(Math.floor(mtimeMs / 1000), Math.floor(ctimeMs / 1000));
  }
  return { ...look(path), origin: '', writtenAtS: sample.times };
}

/** What an application does in an empty directory: it copies files from its image, and makes a database. */
const start = 'mkdir -p disk/pvc; touch -d 2020-01-01 disk/pvc/from-image; echo rows > disk/pvc/db';
const away = 'mv disk away';

describe.concurrent('after its backup, a volume', () => {
  test.for<[string, string, boolean]>([
    ['whose files are all written again', 'touch disk/pvc/*; : > disk/pvc/journal', false],
    ['whose disk is away', `${away}; mkdir -p disk/pvc`, true],
    ['that has begun anew there', `${away}; ${start}`, true],
    ['that was deleted and has begun anew', `rm -r disk/pvc; ${start}`, true],
    ['whose disk is back', `${away}; ${start}; rm -r disk; mv away disk`, false],
    ['that was copied alone to a new disk', `${away}; mkdir disk; cp -a away/pvc disk`, false],
    [
      'that was copied with its disk, and whose files are all written again',
      `${away}; cp -a away disk; touch disk/pvc/* disk/pvc`,
      false,
    ],
  ])('%s', async ([_name, script, expected], { expect, onTestFinished }) => {
    const cwd = execFileSync('mktemp', ['-d'], { encoding: 'utf8' }).trim();
    onTestFinished(() => void execFileSync('rm', ['-r', cwd]));
    const path = join(cwd, 'disk/pvc');
    execFileSync('sh', ['-c', start], { cwd });
    const before = saved(path);
    // File times lag behind the clock by a tick.
    await expect
      .poll(() => Date.now() / 1000, { timeout: 5000 })
      .toBeGreaterThan(Math.max(...before.writtenAtS) + 1.1);
    execFileSync('sh', ['-c', script], { cwd });
    expect(lossOf(look(path, before), before, before.bornS) === 'begun anew').toBe(expected);
  });
});

test.each<[string, Partial<FoundDirectory>, number, boolean]>([
  ['an older copy beneath the mount point', { bornS: 500, hasOldTimes: true }, 400, true],
  ['the copy of a move, which has made the PersistentVolume again', { bornS: 2000 }, 2010, false],
  ['a directory that was made after that move', { bornS: 2020 }, 2010, true],
  ['the same one with a new inode', { inode: '8' }, 900, false],
  ['another one whose birth is unknown', { inode: '8', bornS: 0 }, 900, true],
])('%s has begun anew: %j, %d: %s', (_name, found, createdS, expected) => {
  const before = { inode: '7', bornS: 1000, origin: '', writtenAtS: [1500] };
  expect(
    lossOf({ ...before, hasOldTimes: false, isEmpty: false, ...found }, before, createdS) === 'begun anew',
  ).toBe(expected);
});

test('the sample of times is small, has the newest, and survives a copy', () => {
  const [first, all] = [new TimeSample(), Array.from({ length: 10_000 }, (_, at) => 1000 + at)];
  for (const time of all) first.add(time, time);
  const second = new TimeSample(first.times);
  for (const time of all) second.add(time, 99_000);
  expect([first.times.length, first.times.at(-1), second.times]).toEqual([32, 10_999, first.times]);
});

test('the record of saved directories in format 1 opens, and the newest counts', () => {
  const text =
    '{"format":1,"serial":3,"volumes":{"pvc-1":{"inode":"7","bornS":1799534231,"origin":"born 1799534231","writtenAtS":[1799534240]}}}';
  const note = savedDirectories.parse({ stdout: text, stderr: '', code: 0 });
  expect(
    newestDirectories([{ format: 1, serial: 2, volumes: {} }, undefined, note]).volumes['pvc-1']?.bornS,
  ).toBe(1799534231);
});
