import { execFileSync, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { Secret } from '../../../src/core/secrets/secret.ts';
import type { ServerData } from '../../../src/k3s/facts/server-data.ts';
import { k3sNode } from '../../../src/k3s/node-view/node.ts';
import { nodePrograms } from '../../../src/k3s/preflight/rules/node-programs.ts';
import { k3sRestoreSqliteStep, k3sRestoreUnpackedStep } from '../../../src/k3s/restore/restore-sqlite.ts';
import { saveSqlite } from '../../../src/k3s/snapshots/save-sqlite.ts';
import { emptyFolder } from '../../cli/run-fleet.ts';
import { restoreOf, variablesFor } from '../restore/rules/restore-requests.ts';
import { identitiesOf, restoreOnS1, withRecordIn } from '../rules/identities-of.ts';
import { type AnyPlan, nodesOf, scriptsIn } from '../rules/inventory-of.ts';
import { dataOn, stopped } from '../rules/seen-of.ts';
import { sqliteFile } from './sqlite-file.ts';

const stamp = '20261121-003000';
const token = new Secret(`K10${'a'.repeat(64)}::server:right`);
const bootstrapKey = `/bootstrap/${createHash('sha256').update('right').digest('hex').slice(0, 12)}`;

/** A server's data on this disk. */
async function server(config = '') {
  const data = emptyFolder();
  const folder = join(data, 'server');
  mkdirSync(join(folder, 'db'), { recursive: true });
  writeFileSync(join(folder, 'db', 'state.db'), sqliteFile(`database with ${bootstrapKey}`));
  writeFileSync(join(folder, 'db', 'state.db-wal'), `${'1'.repeat(32)} log`);
  writeFileSync(join(folder, 'token'), token.reveal());
  const view = (
    await nodesOf({ servers: ['s1'], vars: { k3s_server_location: data, server_config_yaml: config } })
  )('s1');
  const snapshots = join(folder, 'db', 'snapshots');
  const save = (path = process.env.PATH) => {
    const env = { ...process.env, PATH: path };
    const { status, stderr } = spawnSync('sh', ['-c', saveSqlite(k3sNode(view), 'kept-s1').text], { env });
    return { status, stderr: stderr.toString(), names: readdirSync(snapshots) };
  };
  return { data, folder, view, snapshots, save };
}

const unpacked = (file: string, name: string): string =>
  execFileSync('tar', ['-xOf', file, name], { encoding: 'utf8' });

describe('saving SQLite while k3s runs', () => {
  it('makes one file that only root can read, and leaves nothing else', async () => {
    const { save, snapshots } = await server();
    const { names } = save();
    expect(names).toEqual([expect.stringMatching(/^kept-s1-\d{10}\.sqlite\.tar$/)]);
    const file = join(snapshots, names[0] ?? '');
    expect(statSync(file).mode & 0o777).toBe(0o600);
    expect(unpacked(file, 'state.db-wal')).toBe(`${'1'.repeat(32)} log`);
  });

  it('compresses it where the settings for etcd say so', async () => {
    const { save } = await server('etcd-snapshot-compress: true');
    expect(save().names).toEqual([expect.stringMatching(/\.sqlite\.tar\.gz$/)]);
  });

  it('copies both files again if SQLite began its log anew between them', async () => {
    const { save, snapshots, folder } = await server();
    const programs = emptyFolder();
    const log = join(folder, 'db', 'state.db-wal');
    const real = execFileSync('sh', ['-c', 'command -v cp'], { encoding: 'utf8' }).trim();
    // After the first copy of the database, the log's pages move there, and a new log begins.
    writeFileSync(
      join(programs, 'cp'),
      `#!/bin/sh
${real} "$@" || exit
[ -e ${programs}/done ] && exit 0
touch ${programs}/done; echo 'newer database' > ${folder}/db/state.db; echo 22222222222222222222222222222222 newer log > ${log}`,
    );
    chmodSync(join(programs, 'cp'), 0o755);
    const { names } = save(`${programs}:${process.env.PATH}`);
    const file = join(snapshots, names[0] ?? '');
    expect(unpacked(file, 'state.db')).toBe('newer database\n');
    expect(unpacked(file, 'state.db-wal')).toContain('newer log');
  });

  it.each([
    ['gzip', /^gzip is not installed[^\n]*\n$/],
    ['cp', /cp: (?:command )?not found\n$/],
  ])('names a missing %s, and does not blame the disk', async (missing, expected) => {
    const { save, snapshots } = await server('etcd-snapshot-compress: true');
    mkdirSync(snapshots);
    const programs = emptyFolder();
    const present = ['sh', 'gzip', ...Object.values(nodePrograms).flat()].filter((name) => name !== missing);
    for (const name of present) symlinkSync(`/usr/bin/${name}`, join(programs, name));
    expect(save(programs)).toEqual({ status: 1, stderr: expect.stringMatching(expected), names: [] });
  });

  it('fails without a database, and leaves no half snapshot', async () => {
    const { save, folder } = await server();
    renameSync(join(folder, 'db', 'state.db'), join(folder, 'db', 'state.db.migrated'));
    const { status, stderr, names } = save();
    expect([status, names]).toEqual([1, []]);
    expect(stderr).toContain('state.db');
  });
});

describe('restoring SQLite', () => {
  const identities = identitiesOf(['s1'], { restore: restoreOnS1 });
  const data: ServerData = { ...dataOn.sqlite, token, running: false };

  /** A server with a snapshot, whose database has changed since. */
  const changed = async (config?: string) => {
    const made = await server(config);
    const [name = ''] = made.save().names;
    const { folder } = made;
    writeFileSync(join(folder, 'db', 'state.db'), 'later');
    for (const [shared, file] of [
      ['tls', 'server-ca.key'],
      ['cred', 'passwd'],
    ] as const) {
      mkdirSync(join(folder, shared));
      writeFileSync(join(folder, shared, file), 'later');
    }
    symlinkSync(join(folder, 'token'), join(folder, 'node-token'));
    const record = join(made.data, 'fleet-cluster.json');
    writeFileSync(record, JSON.stringify(identities.get('s1')?.record));
    const phase = () => JSON.parse(readFileSync(record, 'utf8')).operation.restore?.phase;
    const run = (plan: AnyPlan) =>
      spawnSync('sh', ['-c', withRecordIn(made.data, scriptsIn(plan))], { encoding: 'utf8' });
    const restoring = (given?: Secret) => ({
      ...made.view,
      vars: made.view.vars.with(variablesFor(restoreOf({ name, isSqlite: true, token: given }).restore_plan)),
    });
    const unpack = (
      given?: Secret,
      moved: Partial<Pick<ServerData, 'token' | 'movedAside' | 'isHalfMoved'>> = {},
    ) => run(k3sRestoreUnpackedStep.plan({ data: { ...data, ...moved }, identities }, {}, restoring(given)));
    const restore = () =>
      run(k3sRestoreSqliteStep.plan({ identities, service: stopped, data }, {}, restoring()));
    return { ...made, name, phase, unpack, restore, aside: join(folder, `db-before-restore-${stamp}`) };
  };

  it('keeps the old database with all that k3s would find newer than the snapshot', async () => {
    const { unpack, restore, folder, aside, snapshots, name, phase } = await changed();
    expect(unpack()).toMatchObject({ status: 0 });
    expect(restore()).toMatchObject({ status: 0, stderr: '' });
    expect(readFileSync(join(folder, 'db', 'state.db'), 'utf8')).toContain(bootstrapKey);
    expect(readFileSync(join(aside, 'state.db'), 'utf8')).toBe('later');
    expect(readdirSync(aside).sort()).toEqual([
      'cred',
      'node-token',
      'state.db',
      'state.db-wal',
      'tls',
      'token',
    ]);
    expect(readdirSync(folder).sort()).toEqual([
      'db',
      `db-before-restore-${stamp}`,
      'fleet-old-tokens',
      'token',
    ]);
    expect(readdirSync(snapshots)).toEqual([name]);
    expect(phase()).toBe('restored');
  });

  it.each([0, 1, 2, 3])(
    'continues after an interruption, even if k3s has started meanwhile (%i)',
    async (broken) => {
      const { unpack, restore, folder, aside, snapshots, name } = await changed();
      unpack();
      renameSync(join(folder, 'db'), aside);
      mkdirSync(join(folder, 'db'));
      if (broken > 0) renameSync(join(aside, 'snapshots'), snapshots);
      if (broken > 1) renameSync(join(folder, 'tls'), join(aside, 'tls'));
      if (broken > 2) {
        // An empty cluster.
        mkdirSync(join(folder, 'tls'));
        for (const file of ['db/state.db', 'db/state.db-shm', 'tls/server-ca.key'])
          writeFileSync(join(folder, file), 'rogue');
      }
      expect(restore()).toMatchObject({ status: 0, stderr: '' });
      expect(readFileSync(join(folder, 'db', 'state.db'), 'utf8')).toContain(bootstrapKey);
      expect(readdirSync(join(folder, 'db')).sort()).toEqual(['snapshots', 'state.db', 'state.db-wal']);
      expect(existsSync(join(folder, 'tls'))).toBe(false);
      expect(readFileSync(join(aside, 'tls', 'server-ca.key'), 'utf8')).toBe('later');
      expect(readdirSync(snapshots)).toEqual([name]);
    },
  );

  it('unpacks a compressed snapshot, and calls half of one damaged', async () => {
    const { unpack, snapshots, name } = await changed('etcd-snapshot-compress: true');
    expect(unpack()).toMatchObject({ status: 0, stderr: '' });
    const file = join(snapshots, name);
    writeFileSync(file, readFileSync(file).subarray(0, 100));
    expect(unpack()).toMatchObject({ status: 1, stderr: expect.stringContaining('It is damaged') });
  });

  it('stops nothing for a damaged snapshot or another token', async () => {
    const { unpack, snapshots, name, folder, phase } = await changed();
    const other = unpack(new Secret('wrong'));
    expect(other.stderr).toMatch(/another token.*Nothing was changed/s);
    const file = join(snapshots, name);
    writeFileSync(file, readFileSync(file, 'latin1').replace('database', 'dat4base'), 'latin1');
    expect(unpack()).toMatchObject({
      status: 1,
      stderr: expect.stringMatching(/checksums.*Nothing was changed/s),
    });
    expect(readdirSync(folder)).not.toContain('db-unpacked-by-fleet');
    expect(phase()).toBeUndefined();
  });

  it('stops nothing for a snapshot of a damaged database, whose checksums match', async () => {
    const { unpack, save, folder, snapshots, name, phase } = await changed();
    renameSync(join(snapshots, name), join(folder, name));
    writeFileSync(join(folder, 'db', 'state.db'), sqliteFile(bootstrapKey).fill(0, 100, 200));
    renameSync(join(snapshots, save().names[0] ?? ''), join(snapshots, name));
    expect(unpack().stderr).toMatch(/no intact SQLite database.*Nothing was changed/s);
    expect(phase()).toBeUndefined();
  });

  it('keeps a restore open that has moved the database already', async () => {
    const { unpack, phase } = await changed();
    const { stderr } = unpack(new Secret('wrong'), { movedAside: [stamp] });
    expect(stderr).toContain('--back');
    expect(phase()).toBe('begun');
  });
});
