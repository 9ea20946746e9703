import { spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { hasRewrittenPasswords } from '../../../src/k3s/facts/rewritten-passwords.ts';
import { emptyFolder } from '../../cli/run-fleet.ts';
import { recordedServer } from '../rules/identities-of.ts';

interface Start {
  readonly server?: object;
  readonly record?: (text: string) => string | undefined;
  /** `DATA` stands for the recorded data directory, and `OTHER` for another one. */
  readonly files?: Readonly<Record<string, string>>;
  readonly args?: string;
  readonly env?: NodeJS.ProcessEnv;
}

/** Runs the guard beside a record that says that the server had a database. */
function guard({ server, record = (text) => text, files, args = 'server', env }: Start) {
  const root = emptyFolder();
  const placed = (text: string) =>
    text.replaceAll('DATA', `${root}/my data`).replaceAll('OTHER', `${root}/other`);
  const text = JSON.stringify(
    recordedServer('s1', {}, { dataDirectory: placed('DATA'), ...server }).record,
    undefined,
    2,
  );
  const all = { 'config.yaml': 'data-dir: DATA\n', 'fleet-cluster.json': record(`${text}\n`), ...files };
  for (const [name, content] of Object.entries(all)) {
    const path = /^[A-Z]/.test(name) ? placed(name) : join(root, name);
    mkdirSync(dirname(path), { recursive: true });
    if (content !== undefined) writeFileSync(path, placed(content));
  }
  copyFileSync('probes/start-guard.sh', join(root, 'guard.sh'));
  return spawnSync('sh', [join(root, 'guard.sh'), `k3s ${placed(args)}`], {
    encoding: 'utf8',
    env: { PATH: process.env.PATH, ...env },
  });
}

const etcd = { 'DATA/server/db/etcd/member/wal/0.wal': 'x' };

describe('the start guard', () => {
  it.each<[string, Start, RegExp]>([
    [
      'without its database',
      {},
      /my data\/server\/db is missing, and k3s would create an empty cluster\. To/,
    ],
    ['without its disk', { server: { mount: '/mnt/ssd' } }, /not mounted at \/mnt\/ssd\./],
    [
      'that would join on another disk',
      { server: { mount: '/mnt/ssd' }, args: 'server -s https://a' },
      /not mounted/,
    ],
    ['with an empty file for a database', { files: { 'DATA/server/db/state.db': '' } }, /is missing/],
    ['with only the name of a member', { files: { 'DATA/server/db/etcd/name': 's1' } }, /is missing/],
    [
      'whose address to join is a comment',
      { files: { 'config.yaml.d/a.yaml': '# server: https://a\n' } },
      /is missing/,
    ],
    [
      'whose flag cancels the address to join',
      { args: 'server --server=', env: { K3S_URL: 'https://a' } },
      /is missing/,
    ],
    ['that a restore holds', { server: { isHeld: true }, files: etcd }, /a restore or a rollback/],
  ])('stops a server %s, and says how to override it', (_case, start, reason) => {
    const { status, stderr } = guard(start);
    expect([status, stderr]).toEqual([78, expect.stringMatching(reason)]);
    expect(stderr).toMatch(/To start anyway, delete \S+\/fleet-cluster\.json\./);
  });

  it.each<[string, Start]>([
    ['with etcd', { files: etcd }],
    ['with SQLite', { files: { 'DATA/server/db/state.db': 'x' } }],
    ['that never had a database', { server: { hadDatabase: false } }],
    ['without a record', { record: () => undefined }],
    ['with half a record', { server: { isHeld: true }, record: (text) => text.slice(0, -10) }],
    ['with a record of a newer format', { record: (text) => text.replace('"format": 1', '"format": 2') }],
    ['that joins by a flag', { args: 'server --server https://a:6443' }],
    ['that joins by a variable', { env: { K3S_URL: 'https://a:6443' } }],
    ['that joins by a drop-in', { files: { 'config.yaml.d/a.yml': '"server": \'https://a:6443\'\r\n' } }],
    ['with an external database', { args: 'server --datastore-endpoint=postgres://a' }],
    ['without etcd', { files: { 'config.yaml.d/a.yaml': 'disable-etcd: true' } }],
    ['whose data was moved', { args: 'server -d OTHER', files: { 'OTHER/server/db/state.db': 'x' } }],
    [
      'with a config file elsewhere',
      {
        args: 'server --config OTHER/k3s.yaml',
        files: { 'OTHER/k3s.yaml': 'data-dir: OTHER # ssd', 'OTHER/server/db/state.db': 'x' },
      },
    ],
    ['whose config is JSON', { files: { ...etcd, 'config.yaml': '{"data-dir": "DATA"}' } }],
    ['whose arguments come from a variable', { args: 'server $K3S_ARGS' }],
  ])('lets a server start %s', (_case, start) => {
    expect(guard(start)).toMatchObject({ status: 0, stderr: '' });
  });
});

it.each<[string, number, boolean]>([
  ['the first start', 100, false],
  ['a rotation before the last start', 200, false],
  ['the last start', 300, true],
  ['a rotation or an edit since', 400, false],
])('cred/passwd from %s (second %i) is reported and backdated: %s', (_writer, written, isRewritten) => {
  const dataDirectory = emptyFolder();
  const seconds = {
    'cred/ipsec.psk': 100,
    'tls/service.current.key': 300,
    'cred/passwd': written,
    'etc/egress-selector-config.yaml': 300,
  };
  for (const [name, time] of Object.entries(seconds)) {
    const path = join(dataDirectory, 'server', name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, '');
    utimesSync(path, time, time);
  }
  const { stdout } = spawnSync('sh', ['-c', hasRewrittenPasswords(dataDirectory).sh.text]);
  expect(stdout.includes('yes')).toBe(isRewritten);
  expect(guard({ server: { dataDirectory, hadDatabase: false } }).status).toBe(0);
  expect(statSync(`${dataDirectory}/server/cred/passwd`).mtimeMs / 1000).toBe(isRewritten ? 100 : written);
});
