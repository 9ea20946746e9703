import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { Secret } from '../../../src/core/secrets/secret.ts';
import type { Fact } from '../../../src/engine/fact.ts';
import { nextDatabase } from '../../../src/k3s/facts/aside-folders.ts';
import { nodeCertificates } from '../../../src/k3s/facts/certificates.ts';
import { oldTokens } from '../../../src/k3s/facts/old-tokens.ts';
import { serverData } from '../../../src/k3s/facts/server-data.ts';
import { encryptionStatus } from '../../../src/k3s/rotation/facts/encryption.ts';
import { s3Secret } from '../../../src/k3s/snapshots/facts/s3-secret.ts';
import { snapshotFolder, storedSnapshots } from '../../../src/k3s/snapshots/facts/snapshots.ts';
import { emptyFolder } from '../../cli/run-fleet.ts';
import { readFrom } from '../../kubernetes/api-with.ts';

const now = new Date('2026-11-21T00:30:00Z');
const answer = (stdout: string) => ({ stdout, stderr: '', code: 0 });

/** The script run by this machine's sh, its answer parsed. */
function asked<Value>(fact: Fact<Value>): Value {
  return fact.parse(answer(execFileSync('sh', ['-c', fact.sh.text], { encoding: 'utf8' })));
}

describe('answers of servers', () => {
  it('snapshots, oldest first, without unfinished ones', () => {
    const { files } = snapshotFolder('/x').parse(
      answer('200 5 /x/late name-1\n100 7 /x/early-1\n300 9 /x/half.tmp\n'),
    );
    expect(files).toEqual([
      { name: 'early-1', sizeBytes: 7, at: new Date(100_000) },
      { name: 'late name-1', sizeBytes: 5, at: new Date(200_000) },
    ]);
  });

  it('old tokens, oldest first', () => {
    const tokens = oldTokens('/x').parse(answer('200 second\n100 first\n'));
    expect(tokens.map(({ token }) => token.reveal())).toEqual(['first', 'second']);
    expect(JSON.stringify(tokens)).not.toContain('second');
    expect(tokens[0]?.token).toBeInstanceOf(Secret);
  });
});

describe('files on a disk', () => {
  const dataIn = (folder: string) => asked(serverData({ k3sServerLocation: folder, systemdDir: folder }));
  const dataFolder = (): string => {
    const folder = emptyFolder();
    mkdirSync(join(folder, 'server', 'db', 'snapshots'), { recursive: true });
    return folder;
  };

  it('snapshots, and no folder', () => {
    const folder = join(dataFolder(), 'server', 'db', 'snapshots');
    writeFileSync(join(folder, "it's one-1"), 'content');
    utimesSync(join(folder, "it's one-1"), now, now);
    mkdirSync(join(folder, 'extracted'));
    expect(asked(snapshotFolder(folder))).toEqual({
      folder,
      files: [{ name: "it's one-1", sizeBytes: 7, at: now }],
    });
    expect(asked(snapshotFolder('/nonexistent'))).toEqual({ folder: '/nonexistent', files: [] });
  });

  it('the databases that restores have kept', () => {
    const folder = dataFolder();
    const kept = ['db-before-restore-20261121-003000', 'db-discarded-2', 'db/etcd-old-1'].map((name) =>
      join(folder, 'server', name),
    );
    for (const path of kept) mkdirSync(path);
    expect(dataIn(folder)).toMatchObject({
      movedAside: ['20261121-003000'],
      keptFolders: kept,
      hasClusterFiles: false,
    });
    writeFileSync(join(folder, 'server', 'db', 'state.db'), 'x');
    // An interrupted move does not count as done.
    mkdirSync(nextDatabase(folder));
    expect(dataIn(folder)).toMatchObject({ movedAside: [], isHalfMoved: true, hasClusterFiles: true });
  });

  it('a separate agent-token, and the link that k3s creates without one', () => {
    const folder = dataFolder();
    const server = join(folder, 'server');
    writeFileSync(join(server, 'token'), 'K10aa::server:one\n');
    symlinkSync('token', join(server, 'agent-token'));
    expect(dataIn(folder).agentToken).toBeUndefined();
    const other = dataFolder();
    writeFileSync(join(other, 'server', 'token'), 'K10aa::server:one\n');
    writeFileSync(join(other, 'server', 'agent-token'), 'K10aa::node:two\n');
    expect(dataIn(other).agentToken?.reveal()).toBe('K10aa::node:two');
  });

  it('certificates, separated from authorities', () => {
    const folder = dataFolder();
    const tls = join(folder, 'server', 'tls');
    mkdirSync(join(tls, 'etcd'), { recursive: true });
    const make = (name: string, days: number): void => {
      const args = ['req', '-x509', '-newkey', 'rsa:2048', '-nodes', '-subj', '/CN=x', '-days', String(days)];
      execFileSync('openssl', [...args, '-keyout', '/dev/null', '-out', join(tls, name)], {
        stdio: 'ignore',
      });
    };
    make('client-admin.crt', 300);
    make('etcd/server-client.crt', 20);
    make('server-ca.crt', 3650);
    writeFileSync(join(tls, 'broken.crt'), 'half');
    const { leaves, authorities } = asked(nodeCertificates(folder));
    const names = (list: readonly { path: string }[]) => list.map(({ path }) => path.slice(tls.length + 1));
    expect(names(leaves)).toEqual(['etcd/server-client.crt', 'client-admin.crt']);
    expect(names(authorities)).toEqual(['server-ca.crt']);
    expect(existsSync(tls) && readdirSync(tls).length).toBe(4);
  });
});

describe('answers of k3s', () => {
  it('the encryption status, or the error of k3s', () => {
    const { parse } = encryptionStatus({ dataFolder: '/x' });
    expect(
      parse(answer('{"stage":"reencrypt_finished","activekey":"k","enable":true,"hashmatch":false}')),
    ).toEqual({
      enabled: true,
      stage: 'reencrypt_finished',
      hashesMatch: false,
      hasKeys: true,
    });
    // No configuration at all is told by a null.
    expect(parse(answer('{"stage":"","activekey":""}'))).toMatchObject({ enabled: false, stage: '' });
    const failed = { stdout: '', stderr: 'level=fatal\nrefused\n', code: 1 };
    expect(parse(failed)).toEqual({ unavailable: 'refused', needsRestart: false });
    expect(parse({ ...failed, stdout: 'needs-restart\n' })).toMatchObject({ needsRestart: true });
  });

  it('snapshots in an object store, without those on disks', async () => {
    const records = Object.entries({ a: 'file:///x/a', b: 's3://bucket/b' }).map(
      ([snapshotName, location]) => ({
        spec: { snapshotName, location },
        status: { size: '7', creationTime: '2026-11-21T00:30:00Z' },
      }),
    );
    expect(await readFrom({ '/apis/k3s.cattle.io/v1/etcdsnapshotfiles': records }, storedSnapshots)).toEqual([
      { name: 'b', location: 's3://bucket/b', sizeBytes: 7, at: now },
    ]);
  });

  it('the settings of an object store, without empty ones', async () => {
    const secret = { data: { 'etcd-s3-bucket': btoa('b'), 'etcd-s3-region': '' } };
    const settings = await readFrom({ '/api/v1/namespaces/kube-system/secrets/s3': secret }, s3Secret('s3'));
    expect([...settings].map(([key, value]) => [key, value.reveal()])).toEqual([['etcd-s3-bucket', 'b']]);
  });
});
