import {
  existsSync,
  mkdirSync,
  readdirSync,
  renameSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { backupsOfCluster, chooseBackups } from '../../../src/k3s/backups/choose-backups.ts';
import { type Backup, findBackups, summaryOf } from '../../../src/k3s/backups/folder.ts';
import { filesOf } from '../../../src/k3s/backups/format.ts';
import { NewFolder } from '../../../src/k3s/backups/new-folder.ts';
import { deleteBackup, isAsWritten } from '../../../src/k3s/backups/retention.ts';
import { backupAgeProblem, backupRecord, newestBackup } from '../../../src/k3s/status/last-backup.ts';
import { emptyFolder } from '../../cli/run-fleet.ts';
import { backupOn, index, indexText } from './backups.ts';

/** With files of the right sizes. */
function write(
  root: string,
  { path: _path, isDamaged: _isDamaged, ...backup }: Backup,
  text = JSON.stringify(backup),
): string {
  const path = join(root, backup.cluster.name, backup.name);
  mkdirSync(path, { recursive: true });
  writeFileSync(join(path, 'backup.json'), text);
  for (const { name, sizeBytes } of filesOf(index)) {
    writeFileSync(join(path, name), '');
    truncateSync(join(path, name), sizeBytes);
  }
  return path;
}

const ofCluster = (name: string, id: string) => ({ cluster: { ...index.cluster, name, id } });

test('backup.json in format 1 opens', () => {
  const root = emptyFolder();
  const path = write(root, backupOn(1), indexText);
  expect(findBackups(root).backups.map(summaryOf)).toEqual([
    {
      path,
      cluster: 'shop',
      createdAt: index.createdAt,
      sizeBytes: expect.any(Number),
      claims: ['shop/data-db-0', 'shop/notes'],
      failed: [],
      leftOut: [],
      isDamaged: false,
    },
  ]);
  truncateSync(join(path, 'shop_data-db-0_changes.tar.age'), 5);
  expect(findBackups(path).backups[0]?.isDamaged).toBe(true);
});

test('the record of the last backup in format 1 opens, and counts only for its cluster', () => {
  const stdout =
    '{"format":1,"cluster":"c1","createdAt":"2027-01-09T03:00:00.000Z","path":"/backup/shop/x"}\n';
  const record = backupRecord.parse({ stdout, stderr: '', code: 0 });
  const last = newestBackup([undefined, record], 'c1');
  expect([last?.path, newestBackup([record], 'c2')]).toEqual(['/backup/shop/x', undefined]);
  const problems = [undefined, 93_600, 3600].map(
    (maxAgeS) => backupAgeProblem(last, maxAgeS, new Date('2027-01-10T03:00Z'))?.message,
  );
  expect(problems).toEqual([
    undefined,
    undefined,
    'the last complete backup is 24h 00m old, and backup_max_age is 1h 00m',
  ]);
});

test.each([
  ['a newer format', indexText.replace('"format": 1', '"format": 2'), 'BACKUP_FORMAT'],
  ['half a file', indexText.slice(0, 200), 'BACKUP_DAMAGED'],
  ['a name that leaves the directory', indexText.replace('shop_notes.tar.age', '../x'), 'BACKUP_DAMAGED'],
])('an older backup does not silently replace one with %s', (_name, text, code) => {
  const root = emptyFolder();
  write(root, backupOn(1));
  write(root, backupOn(2), text);
  expect(() => backupsOfCluster(root, 'shop', undefined)).toThrow(expect.objectContaining({ code }));
  const path = write(root, backupOn(3));
  expect(backupsOfCluster(root, 'shop', undefined)[0].path).toBe(path);
});

describe('a restore takes', () => {
  const root = () => {
    const folder = emptyFolder();
    write(folder, backupOn(1, ofCluster('shop', 'old')));
    write(folder, backupOn(2, ofCluster('shop', 'new')));
    write(folder, backupOn(3, ofCluster('lab', 'lab')));
    return folder;
  };
  const idOf = (path: string, name: string, id?: string, takesNamesake = false) =>
    chooseBackups(
      backupsOfCluster(path, name, id),
      id === undefined ? undefined : { id, name, takesNamesake },
    ).newest.cluster.id;

  test('the newest of this cluster, also under a new name', () => {
    expect([idOf(root(), 'shop'), idOf(root(), 'shop', 'old'), idOf(root(), 'renamed', 'old')]).toEqual([
      'new',
      'old',
      'old',
    ]);
  });

  test('the one that the record of a server without data names, although a namesake is newer', () => {
    const { newest, earlier } = chooseBackups(backupsOfCluster(root(), 'shop', 'old'));
    expect([newest.cluster.id, earlier?.cluster.id]).toEqual(['old', 'new']);
  });

  test('that of another name only from its own directory, and only for a lost cluster', () => {
    expect(() => idOf(root(), 'renamed')).toThrow('has no backup of the cluster renamed');
    expect(idOf(join(root(), 'lab'), 'renamed')).toBe('lab');
    expect(() => idOf(join(root(), 'lab'), 'shop', 'new', true)).toThrow('another cluster');
  });

  test('that of a namesake only for named claims', () => {
    expect(() => idOf(root(), 'shop', 'third')).toThrow('fleet up has made a new one');
    expect(idOf(root(), 'shop', 'third', true)).toBe('new');
  });
});

test('--keep deletes nothing that fleet has not written', async () => {
  const root = emptyFolder();
  const [noted = '', renamed = '', plain = '', linked = ''] = [1, 2, 3, 4].map((day) =>
    write(root, backupOn(day)),
  );
  writeFileSync(join(noted, 'notes.txt'), 'mine');
  renameSync(renamed, `${renamed}-before-upgrade`);
  renameSync(linked, join(root, '.elsewhere'));
  symlinkSync(join(root, '.elsewhere'), linked);
  for (const backup of findBackups(root).backups.filter(isAsWritten)) await deleteBackup(backup);
  expect([readdirSync(noted), existsSync(plain)]).toEqual([['notes.txt'], false]);
  expect(findBackups(root).backups.map(({ isDamaged }) => isDamaged)).toEqual([false, false]);
});

test('a backup appears when it is finished, and the next deletes what a killed run has left', async () => {
  const parent = emptyFolder();
  mkdirSync(join(parent, `.unfinished-${2 ** 22 + 1}-1`));
  mkdirSync(join(parent, `.unfinished-${process.ppid}-1`));
  const { name: _name, ...content } = index;
  const names: string[] = [];
  for (const _round of [1, 2]) {
    const folder = new NewFolder(parent, { recipients: [] });
    await folder.removeOthers();
    expect(findBackups(parent).backups).toHaveLength(names.length);
    names.push((await folder.finish(content)).name);
  }
  expect(readdirSync(parent)).toEqual([`.unfinished-${process.ppid}-1`, index.name, `${index.name}-2`]);
});
