import { createHash } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  renameSync,
  symlinkSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { backupsOfCluster, chooseBackups } from '../../../src/k3s/backups/choose-backups.ts';
import { expire, planExpiry } from '../../../src/k3s/backups/expire.ts';
import { type Backup, findBackups } from '../../../src/k3s/backups/folder.ts';
import { filesOf, filesOfVolume } from '../../../src/k3s/backups/format.ts';
import { backupAgeProblem, backupRecord, newestBackup } from '../../../src/k3s/backups/last-backup.ts';
import { NewFolder } from '../../../src/k3s/backups/new-folder.ts';
import { listBackups } from '../../../src/k3s/backups/summary.ts';
import { knownTargets } from '../../../src/k3s/backups/targets.ts';
import type { OperationEvent } from '../../../src/k3s/operation/context.ts';
import { emptyFolder } from '../../cli/run-fleet.ts';
import { backupOn, database, index, indexText } from './backups.ts';

/** With files of the right sizes. */
function write(
  root: string,
  { path: _path, damaged: _damaged, ...backup }: Backup,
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
  expect(listBackups(root).backups).toEqual([
    {
      path,
      cluster: 'shop',
      createdAt: index.createdAt,
      sizeBytes: expect.any(Number),
      claims: ['shop/data-db-0', 'shop/notes'],
      failed: [],
      leftOut: [],
      isDamaged: false,
      isExpired: false,
      held: [],
      sizes: [
        { claim: 'shop/data-db-0', sizeBytes: expect.any(Number) },
        { claim: 'shop/notes', sizeBytes: index.volumes[1]?.archive.sizeBytes },
      ],
    },
  ]);
  truncateSync(join(path, 'shop_data-db-0_changes.tar.age'), 5);
  expect(listBackups(path).backups[0]?.isDamaged).toBe(true);
});

test('the record of the last backup in format 1 opens, and counts only for its cluster', () => {
  const stdout =
    '{"format":1,"cluster":"c1","createdAt":"2027-01-09T03:00:00.000Z","path":"/backup/shop/x"}\n';
  const record = backupRecord.parse({ stdout, stderr: '', code: 0 });
  const last = newestBackup([undefined, record], 'c1');
  expect([last?.path, newestBackup([record], 'c2')]).toEqual(['/backup/shop/x', undefined]);
  const problems = [undefined, 93_600, 3600].map(
    (maxAgeS) => backupAgeProblem(last, undefined, maxAgeS, new Date('2027-01-10T03:00Z'))?.message,
  );
  expect(problems).toEqual([
    undefined,
    undefined,
    'the last complete backup is 24h 00m old, and backup_max_age is 1h 00m',
  ]);
});

test('without a backup, the age counts from the beginning of the cluster', () => {
  const at = (now: string) =>
    backupAgeProblem(undefined, '2027-01-09T03:00:00Z', 3600, new Date(now))?.message;
  expect([at('2027-01-09T03:02Z'), at('2027-01-09T04:01Z')]).toEqual([
    undefined,
    'there is no complete backup, and backup_max_age is 1h 00m',
  ]);
});

test('the record of targets in format 1 opens', () => {
  const stdout =
    '{"format":1,"targets":[{"cluster":"c1","directory":"/backup/shop","machine":"nas:/home/ops"}]}\n';
  expect(knownTargets.parse({ stdout, stderr: '', code: 0 })?.targets[0]?.directory).toBe('/backup/shop');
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

describe('--keep 1', () => {
  /** After a save on the 9th that has these volumes. @returns the codes of the warnings */
  async function keepOne(root: string, volumes = index.volumes, day = 9): Promise<string[]> {
    const events: OperationEvent[] = [];
    const context = {
      emit: (event: OperationEvent) => events.push(event),
      signal: new AbortController().signal,
    };
    const rules = { keep: 1, existing: new Set(volumes.map(({ claim }) => claim)), isExcluded: () => false };
    const newest = backupOn(day, { volumes });
    const retention = await planExpiry(join(root, 'shop'), newest, rules, context);
    write(root, { ...newest, holds: retention.holds });
    expect(await expire(retention, context)).toEqual([]);
    return events.flatMap((event) => (event.kind === 'notice' ? event.warning.code : []));
  }
  const others = index.volumes.slice(1);

  test('deletes nothing that fleet has not written', async () => {
    const root = emptyFolder();
    const [noted = '', renamed = '', plain = '', linked = ''] = [1, 2, 3, 4].map((day) =>
      write(root, backupOn(day)),
    );
    const namesake = write(root, backupOn(5, ofCluster('shop', 'another')));
    writeFileSync(join(noted, 'notes.txt'), 'mine');
    renameSync(renamed, `${renamed}-before-upgrade`);
    renameSync(linked, join(root, '.elsewhere'));
    symlinkSync(join(root, '.elsewhere'), linked);
    await keepOne(root);
    expect([readdirSync(noted), existsSync(plain), existsSync(namesake)]).toEqual([
      ['notes.txt'],
      false,
      true,
    ]);
    expect(listBackups(root).backups.map(({ isDamaged }) => isDamaged)).toEqual([false, false, false, false]);
  });

  test('leaves of an expired backup the held volume, the snapshot, its token and the index', async () => {
    const root = emptyFolder();
    const path = write(root, backupOn(1));
    expect([await keepOne(root, others, 8), await keepOne(root, others)]).toEqual([['LAST_COPY_HELD'], []]);
    const stays = [index.snapshot, index.token, ...filesOfVolume(database)].map((file) => file?.name);
    expect(readdirSync(path).sort()).toEqual(['backup.json', ...stays].sort());
    expect(listBackups(path).backups).toMatchObject([
      {
        claims: ['shop/data-db-0'],
        failed: ['shop/notes'],
        isDamaged: false,
        isExpired: true,
        held: [{ claim: 'shop/data-db-0', until: '2027-04-08T03:00:00.000Z' }],
      },
    ]);
  });

  test('does not delete an older copy for one whose bytes have changed', async () => {
    const root = emptyFolder();
    const zeros = ({ name, sizeBytes }: typeof database.archive) => ({
      name,
      sizeBytes,
      sha256: createHash('sha256').update(Buffer.alloc(sizeBytes)).digest('hex'),
    });
    const good = { volumes: [{ ...database, archive: zeros(database.archive), secondPass: undefined }] };
    const paths = [backupOn(1, good), backupOn(2, good), backupOn(3)].map((backup) => write(root, backup));
    expect(await keepOne(root, others)).toContain('BACKUP_DAMAGED');
    expect(paths.map((path) => existsSync(join(path, database.archive.name)))).toEqual([false, true, true]);
  });
});

test('a backup appears when it is finished, and the next deletes what killed runs have left', async () => {
  const parent = emptyFolder();
  const [own, running, abandoned] = ['c1-run', 'namesake-run', '4242-1'].map((name) => `.unfinished-${name}`);
  for (const name of [own, running, abandoned]) mkdirSync(join(parent, `${name}`));
  utimesSync(join(parent, `${abandoned}`), 0, 0);
  const { name: _name, snapshot: _snapshot, ...rest } = index;
  const names: string[] = [];
  for (const run of ['one', 'two']) {
    const folder = new NewFolder(parent, 'c1', run, { recipients: [] });
    await folder.removeOthers();
    expect(findBackups(parent).backups).toHaveLength(names.length);
    const content = { ...rest, volumes: [], token: { name: 'token.age', sizeBytes: 0, sha256: '' } };
    await expect(folder.finish(content)).rejects.toThrow('token.age was changed or deleted meanwhile');
    writeFileSync(join(folder.path, 'token.age'), '');
    names.push((await folder.finish(content)).name);
  }
  expect(readdirSync(parent)).toEqual([running, index.name, `${index.name}-2`]);
});
