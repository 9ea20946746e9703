import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Decrypter, Encrypter, generateIdentity, identityToRecipient } from 'age-encryption';
import { describe, expect, test } from 'vitest';
import { Secret } from '../../../src/core/secrets/secret.ts';
import { verifyBackups } from '../../../src/index.ts';
import { type Backup, findBackups } from '../../../src/k3s/backups/folder.ts';
import { type BackupIndex, filesOf } from '../../../src/k3s/backups/format.ts';
import { OpenFiles } from '../../../src/k3s/backups/open-files.ts';
import { sealToken } from '../../../src/k3s/snapshots/sealed-token.ts';
import { emptyFolder, fleet } from '../../cli/run-fleet.ts';
import { gnuVersions, lacksTars, localNode, unpack } from './local-node.ts';

/** `format-1/` has a backup of the first fleet that wrote any. In `grown` and `shrunk`, a file with holes changed under GNU tar. */
const original = join(import.meta.dirname, 'format-1');
const identityFile = join(original, 'key.txt');
const identity = readFileSync(identityFile, 'utf8').trim();
const claims = ['busy', 'grown', 'quiet', 'shrunk'].map((name) => `default/${name}`);

function copied(): Backup {
  const root = emptyFolder();
  cpSync(original, root, { recursive: true });
  return findBackups(root).backups[0] as Backup;
}

function editIndex({ path }: Backup, edit: (index: BackupIndex) => void): void {
  const index = JSON.parse(readFileSync(join(path, 'backup.json'), 'utf8'));
  edit(index);
  writeFileSync(join(path, 'backup.json'), JSON.stringify(index));
}

/** As if `save` had written that: only the key shows it. */
function replace(backup: Backup, name: string, bytes: Uint8Array | string): void {
  writeFileSync(join(backup.path, name), bytes);
  const sums = { sizeBytes: bytes.length, sha256: createHash('sha256').update(bytes).digest('hex') };
  editIndex(backup, (index) => Object.assign(filesOf(index).find((file) => file.name === name) ?? {}, sums));
}

async function rewrite(backup: Backup, name: string, edit: (plain: Buffer) => Buffer): Promise<void> {
  const [decrypter, encrypter] = [new Decrypter(), new Encrypter()];
  decrypter.addIdentity(identity);
  encrypter.addRecipient(await identityToRecipient(identity));
  const plain = Buffer.from(await decrypter.decrypt(readFileSync(join(backup.path, name))));
  replace(backup, name, await encrypter.encrypt(edit(plain)));
}

const verify = (path: string, ...more: string[]) => fleet(['backup', 'verify', path, ...more]);

describe.skipIf(lacksTars())('a backup of format 1', () => {
  // As `cksum` has printed them on the node.
  const letters = ['2715464726 ./a', '2454254050 ./b', '2475711845 ./c', '2526747376 ./d', '2537797239 ./e'];
  const withHoles = (sum: string) => [...letters, `${sum} ./holes`, `${sum} ./link`, '2164743594 ./z'];
  const files = [
    ['1864731933 ./log', '3343033395 ./table'],
    withHoles('138660644'),
    ['3343033395 ./table'],
    withHoles('2023253588'),
  ];

  test.each(gnuVersions)('is restored by %s', async (tar) => {
    const [backup, node, open] = [copied(), await localNode(tar), new OpenFiles({ identityFile })];
    const found: string[][] = [];
    for (const saved of backup.volumes) {
      const { archive, secondPass } = open.contentOf({ backup, saved });
      const parts = {
        archive: archive.read(),
        keep: secondPass?.keep.read(),
        changes: secondPass?.changes.read(),
      };
      const script = "find . -type f | sort | xargs cksum | cut -d ' ' -f 1,3";
      found.push(
        execFileSync('sh', ['-c', script], { cwd: await unpack(node, parts), encoding: 'utf8' })
          .trim()
          .split('\n'),
      );
    }
    expect(found).toEqual(files);
  });
});

test('a good backup passes with and without its key, and nothing is written', () => {
  const { path } = copied();
  const [names, home] = [readdirSync(path), emptyFolder()];
  const { out, err, code } = verify(join(path, '../..'));
  expect([code, out, err]).toEqual([
    0,
    `${path}: checksums match, 4 volumes\n`,
    expect.stringContaining('--identity'),
  ]);
  const env = { HOME: home, TMPDIR: home };
  expect(fleet(['backup', 'verify', path, '--identity', identityFile], { cwd: home, env })).toEqual({
    code: 0,
    out: `${path}: can be restored, 4 volumes\n`,
    err: '',
  });
  expect([readdirSync(path), readdirSync(home)]).toEqual([names, []]);
});

test('--quiet prints nothing for an intact backup', () => {
  expect(verify(copied().path, '--quiet')).toEqual({ code: 0, out: '', err: '' });
});

test('changed bytes and a missing file fail without the key, and each claim is named', async () => {
  const { path } = copied();
  const file = join(path, 'default_quiet.tar.age');
  writeFileSync(file, readFileSync(file).fill(7, 30, 34));
  rmSync(join(path, 'default_busy_keep.age'));
  for (const key of [[], ['--identity', identityFile]]) {
    const { out, err, code } = verify(path, ...key);
    expect([code, out]).toEqual([1, `${path}: FAILED, would not bring back default/busy, default/quiet\n`]);
    expect(err).toMatch(
      /default\/busy, is damaged: it is missing.*default\/quiet, is damaged: its checksum differs/s,
    );
  }
});

test('a wrong key fails, and so does a directory without a backup', async () => {
  const { path } = copied();
  const other = join(emptyFolder(), 'other.txt');
  writeFileSync(other, await generateIdentity());
  expect(verify(path, '--identity', other)).toMatchObject({
    code: 64,
    err: expect.stringContaining('PASSPHRASE_WRONG'),
  });
  expect(verify(path, '--passphrase-file', other).code).toBe(64);
  expect(verify(emptyFolder())).toMatchObject({ code: 64, err: expect.stringContaining('has no backup') });
});

test('an incomplete backup fails unless a newer one follows', async () => {
  const backup = copied();
  const newer = join(backup.path, '../later');
  cpSync(backup.path, newer, { recursive: true });
  editIndex(backup, (index) =>
    Object.assign(index, { failed: ['default/lost'], createdAt: '2027-01-01T03:00:00Z' }),
  );
  expect((await verifyBackups(backup.path)).errors).toMatchObject([
    { message: expect.stringContaining('default/lost') },
  ]);
  expect(await verifyBackups(join(backup.path, '..'))).toEqual({
    backups: [
      { path: backup.path, isGood: true, isDecrypted: false, claims, lostClaims: ['default/lost'] },
      { path: newer, isGood: true, isDecrypted: false, claims, lostClaims: [] },
    ],
    errors: [],
  });
});

describe('with right checksums, only the key finds', () => {
  const without = (text: string) => (plain: Buffer) =>
    Buffer.from(plain.toString('latin1').replace(text, ''), 'latin1');
  const snapshot = (backup: Backup) => backup.snapshot?.name ?? '';
  const otherToken = async () =>
    sealToken(new Secret('another-token'), { recipients: [await identityToRecipient(identity)] });

  test.each<[string, (backup: Backup) => Promise<void>, string, string[]]>([
    [
      'an archive that ends early',
      (one) => rewrite(one, 'default_quiet.tar.age', (plain) => plain.subarray(0, 3072)),
      'it ends too early',
      ['default/quiet'],
    ],
    [
      'a spoilt header',
      (one) => rewrite(one, 'default_busy_changes.tar.age', (plain) => plain.fill(1, 1024, 1028)),
      'a header is missing or damaged',
      ['default/busy'],
    ],
    [
      'a list that lacks a file',
      (one) => rewrite(one, 'default_busy_keep.age', without('./table\0')),
      'it has 2 entries, which are not the 3',
      ['default/busy'],
    ],
    [
      'a list with a file that no archive has',
      (one) =>
        rewrite(one, 'default_busy_keep.age', (plain) => Buffer.concat([plain, Buffer.from('./other\0')])),
      'the first pass lacks a file',
      ['default/busy'],
    ],
    [
      'a list with a file that tar has torn',
      (one) =>
        rewrite(one, 'default_grown_keep.age', (plain) => Buffer.concat([plain, Buffer.from('./holes\0')])),
      'the first pass lacks a file',
      ['default/grown'],
    ],
    [
      'the second pass of another volume',
      async (one) =>
        replace(
          one,
          'default_busy_changes.tar.age',
          readFileSync(join(one.path, 'default_grown_changes.tar.age')),
        ),
      'it has 4 entries, which are not the 3',
      ['default/busy'],
    ],
    [
      'a file that was cut before its checksum was taken',
      async (one) =>
        replace(
          one,
          'default_quiet.tar.age',
          readFileSync(join(one.path, 'default_quiet.tar.age')).subarray(0, 5000),
        ),
      'it cannot be decrypted',
      ['default/quiet'],
    ],
    [
      'a snapshot without a database',
      (one) => rewrite(one, snapshot(one), (plain) => plain.fill(0, 512, 530)),
      'k3s could not restore it',
      [],
    ],
    [
      'another token',
      async (one) => replace(one, one.token.name, await otherToken()),
      'it is not the token of the snapshot',
      [],
    ],
  ])('%s', async (_name, spoil, reason, lostClaims) => {
    const backup = copied();
    await spoil(backup);
    expect((await verifyBackups(backup.path)).errors).toEqual([]);
    const { backups, errors } = await verifyBackups(backup.path, { identityFile });
    expect(backups).toMatchObject([{ isGood: false, isDecrypted: true, lostClaims }]);
    expect(errors[0]).toMatchObject({ code: 'BACKUP_DAMAGED', message: expect.stringContaining(reason) });
  });
});
