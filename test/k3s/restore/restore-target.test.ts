import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { identifyCluster } from '../../../src/k3s/planner/cluster-identity.ts';
import { otherDatastore } from '../../../src/k3s/restore/error-codes.ts';
import {
  nameOnServer,
  refuseOtherDatastore,
  snapshotNamed,
  targetFor,
} from '../../../src/k3s/restore/restore-target.ts';
import type { ServerState } from '../../../src/k3s/snapshots/server-states.ts';
import { emptyFolder, fleet } from '../../cli/run-fleet.ts';
import { identitiesOf, restoreOnS1 } from '../rules/identities-of.ts';
import { dataOn } from '../rules/seen-of.ts';

const now = new Date('2026-11-21T00:30:00Z');

function server(name: string, files: readonly string[]): ServerState {
  return {
    host: { name },
    installed: { args: ['server'] },
    snapshots: { folder: '/snapshots', files: files.map((file) => ({ name: file, sizeBytes: 1, at: now })) },
  } as unknown as ServerState;
}

function statesOf(servers: readonly ServerState[], operation = {}) {
  return {
    stores: servers.map((one) => ({ ...one, etcdMinor: undefined })),
    identity: identifyCluster(identitiesOf(['s1', 's2'], operation)),
  };
}

const restoreTargetOf = (snapshot: string, states: ReturnType<typeof statesOf>) =>
  targetFor(snapshotNamed({ snapshot }), states, now);

describe('the server for a restore', () => {
  const servers = statesOf([server('s1', ['weekly-s1-1']), server('s2', ['nightly-s2-1'])]);

  it('is the one that has the snapshot', () => {
    expect(restoreTargetOf('nightly-s2-1', servers)).toMatchObject({
      target: { host: { name: 's2' } },
      stamp: '20261121-003000',
      isRestored: false,
    });
  });

  it('is the first server for a file of this machine', () => {
    const file = join(emptyFolder(), 'nightly-x-1');
    writeFileSync(file, 'x');
    expect(restoreTargetOf(file, servers)).toMatchObject({
      target: { host: { name: 's1' } },
      snapshot: 'nightly-x-1',
      file,
    });
  });

  it.each([
    ['weekly', 'restored', 's2', '20261120-000000', true],
    ['weekly', 'begun', 's2', '20261120-000000', false],
    ['nightly', 'restored', 's1', '20261120-000000', false],
    ['weekly', 'started', 's2', '20261121-003000', false],
  ])(
    'of %s, while that of weekly is %s on s2, is %s with the stamp %s',
    (name, phase, host, stamp, isRestored) => {
      const restore = { ...restoreOnS1, stamp: '20261120-000000', snapshot: 'weekly', on: 's2', phase };
      const states = statesOf([server('s1', ['weekly', 'nightly']), server('s2', ['weekly'])], { restore });
      expect(restoreTargetOf(name, states)).toMatchObject({
        target: { host: { name: host } },
        stamp,
        isRestored,
      });
    },
  );

  it('is an error if there is none, with the most similar name', () => {
    expect(() => restoreTargetOf('nightly-s2-2', servers)).toThrow(
      expect.objectContaining({ code: 'SNAPSHOT_UNKNOWN', fix: expect.stringContaining('nightly-s2-1') }),
    );
  });
});

describe('a snapshot of SQLite', () => {
  it('is recognized by its content if its file was renamed', () => {
    const folder = emptyFolder();
    writeFileSync(join(folder, 'state.db'), 'x');
    for (const [how, name] of [
      ['-cf', 'plain'],
      ['-czf', 'packed'],
    ] as const)
      execFileSync('tar', [how, join(folder, name), '-C', folder, 'state.db']);
    writeFileSync(join(folder, 'etcd'), 'x');
    const named = ['plain', 'packed', 'etcd'].map((name) => nameOnServer(join(folder, name), name));
    expect(named).toEqual(['plain.sqlite.tar', 'packed.sqlite.tar', 'etcd']);
  });

  it.each<[string, keyof typeof dataOn, boolean, string[]?]>([
    ['a-1.sqlite.tar', 'sqlite', false],
    ['a-1.sqlite.tar.gz', 'etcd', true],
    ['a-1', 'sqlite', true],
    ['a-1.zip', 'etcd', false],
    ['a-1.sqlite.tar', 'none', false],
    ['a-1.sqlite.tar', 'none', true, ['s1', 's2']],
    ['a-1', 'none', false, ['s1', 's2']],
  ])('%s on a server with %s: refused %s', (name, datastore, isRefused, servers = ['s1']) => {
    const node = {
      servers,
      config: {},
      own: {},
      extraArgs: [],
      settings: { extraInstallEnvs: {}, extraServiceEnvs: [] },
    };
    const target = { ...server('s1', []), data: dataOn[datastore], node } as unknown as ServerState;
    const restore = () => refuseOtherDatastore(name, target, identifyCluster(new Map()));
    if (isRefused) expect(restore).toThrow(expect.objectContaining({ code: 'OTHER_DATASTORE' }));
    else expect(restore).not.toThrow();
  });

  it.each([
    [true, true, true],
    [true, false, false],
    [false, true, false],
    [false, false, true],
  ])('SQLite %s, cluster-init %s: the advice names cluster-init: %s', (isSqlite, hasClusterInit, isNamed) => {
    const { fix } = otherDatastore({
      snapshot: 'a',
      host: 's1',
      isSqlite,
      isServerEmpty: false,
      hasClusterInit,
      hasOtherServers: false,
    });
    expect(fix?.includes('cluster-init')).toBe(isNamed);
    expect(fix).not.toContain('fleet reset');
  });

  it.each([true, false])(
    'other servers stop before they leave the inventory (empty target: %s)',
    (isServerEmpty) => {
      const details = {
        snapshot: 'a',
        host: 's1',
        isSqlite: true,
        hasClusterInit: false,
        hasOtherServers: true,
      };
      expect(otherDatastore({ ...details, isServerEmpty }).fix).toMatch(
        /fleet stop.* rename .*all servers but s1/,
      );
    },
  );
});

describe('the command line', () => {
  it('lists its subcommands', () => {
    expect(fleet(['snapshot', 'burn']).err).toContain('save, ls, get, delete, schedule, restore');
    expect(fleet(['rotate', 'tyres']).err).toContain('certs, token, encryption-keys, ca');
  });
});
