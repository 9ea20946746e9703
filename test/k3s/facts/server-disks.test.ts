import { existsSync, readdirSync } from 'node:fs';
import { expect, it } from 'vitest';
import {
  classifyServer,
  hasEtcdFiles,
  hasOnlyCredentials,
  hasSqliteFiles,
  isBlank,
} from '../../../src/k3s/facts/server-data.ts';
import { restoreOnS1 } from '../rules/identities-of.ts';
import { type Disk, makeDisk } from './server-disks.ts';

const wal = { 'DB/etcd/member/wal/0.wal': 'x' };
const emptyWal = { 'DB/etcd/member/wal/': '' };
const tombstone = { ...wal, 'DB/etcd/tombstone': '' };
const sqlite = { 'DB/state.db': 'x' };
const credentials = { 'DATA/server/tls/server-ca.crt': 'ca', 'DATA/server/token': 'K10a::server:b\n' };
const config = (text: string) => ({ 'config.yaml.d/a.yaml': text });
const address = config('server: https://a:6443\n');
const env = { K3S_TOKEN: 'secret' };
const hadSqlite = { member: undefined };
const restored = (text: string): string =>
  text.replace(
    '"operation": {}',
    `"operation": ${JSON.stringify({ restore: { ...restoreOnS1, phase: 'restored' } })}`,
  );
const onSsd = { mount: '/mnt/ssd' };

const starts = undefined;
const isMissing = /my data\/server\/db is missing, and k3s would create an empty cluster\. .*fleet up/;
const isRemoved = /removed from etcd.*would create an empty cluster\. .*fleet up/;
const hasNoLog = /wal has no write-ahead log/;
const hasNoToken = /without a token to join with.*fleet up/;

/** A disk, its state and its files for fleet, and the reason for which the guard stops k3s. */
// biome-ignore format: one disk a line
const disks: readonly (readonly [string, Disk, string, RegExp | undefined])[] = [
  ['etcd', { files: wal }, 'current etcd', starts],
  ['etcd beside an old state.db', { files: { ...wal, ...sqlite } }, 'current etcd', starts],
  ['etcd that a restore holds', { server: { isHeld: true }, files: wal }, 'current etcd', /a restore or a rollback/],
  ['SQLite', { server: hadSqlite, files: sqlite }, 'current sqlite', starts],
  ['SQLite that a restore has put in the place of etcd', { server: { isHeld: true }, record: restored, files: sqlite }, 'current sqlite', /a restore/],
  ['an external database', { files: { ...credentials, ...config('datastore-endpoint: postgres://a') } }, 'current credentials', starts],
  ['disable-etcd', { files: { ...credentials, ...config('disable-etcd: true') } }, 'current credentials', starts],
  ['disable-etcd, and the backup of its member', { files: { ...credentials, ...config('server: https://a\ndisable-etcd: true'), 'DB/etcd-backup-1/name': 's1' } }, 'current credentials', starts],
  ['an external database beside state.db', { server: hadSqlite, files: { ...credentials, ...sqlite, ...config('datastore-endpoint: postgres://a') } }, 'current sqlite', starts],
  ['CAs for a new external database', { files: { 'DATA/server/tls/server-ca.crt': 'ca', ...config('datastore-endpoint: postgres://a') } }, 'current blank', starts],
  ['damaged etcd, and no record', { record: () => undefined, files: emptyWal }, 'empty etcd', starts],
  ['nothing yet', { server: { hadDatabase: false } }, 'empty blank', starts],
  ['nothing, and no record', { record: () => undefined }, 'empty blank', starts],
  ['CAs for a new cluster', { record: () => undefined, files: { 'DATA/server/tls/server-ca.crt': 'ca' } }, 'empty blank', starts],
  ['the credentials of a refused join', { server: { hadDatabase: false }, files: credentials }, 'empty credentials', starts],

  ['nothing any more', {}, 'missing blank', isMissing],
  ['only credentials and backups', { files: { ...credentials, 'DB/snapshots/a': 'x', 'DB/etcd-old-1/name': 'x' } }, 'missing credentials', isMissing],
  ['only the name of a member', { files: { 'DB/etcd/name': 's1' } }, 'missing blank', isMissing],
  ['disable-etcd turned off', { args: 'server --disable-etcd=false' }, 'missing blank', isMissing],
  ['no disk', { server: onSsd }, 'unmounted blank', /not mounted at \/mnt\/ssd\. Mount it/],
  ['no disk, and an old copy beneath it', { server: { mount: 'DATA' }, files: wal }, 'unmounted etcd', /not mounted at .*my data, and k3s would start on an old copy/],
  ['no disk, and its data in another place', { server: onSsd, files: wal }, 'current etcd', starts],
  ['no disk, and a server to join', { server: onSsd, files: address, env }, 'unmounted blank', /not mounted/],

  ['a tombstone', { files: tombstone }, 'removed blank', isRemoved],
  ['a tombstone and cluster-init', { files: { ...tombstone, ...config('cluster-init: true') }, env }, 'removed blank', isRemoved],
  ['a tombstone beside state.db', { server: hadSqlite, files: { ...tombstone, ...sqlite } }, 'removed blank', isRemoved],
  ['a tombstone beside state.db.migrated', { files: { ...tombstone, 'DB/state.db.migrated': 'x' } }, 'removed blank', isRemoved],
  ['a tombstone, an address and no token', { files: { ...tombstone, ...address } }, 'removed blank', hasNoToken],
  ['a tombstone, an address and a token', { files: { ...tombstone, ...address }, env }, 'removed blank', starts],

  ['an empty member/wal', { files: emptyWal }, 'damaged etcd', hasNoLog],
  ['only a temporary file in member/wal', { files: { 'DB/etcd/member/wal/0.tmp': 'x' } }, 'damaged etcd', hasNoLog],
  ['an empty member/wal beside SQLite', { server: hadSqlite, files: { ...emptyWal, ...sqlite } }, 'damaged etcd', hasNoLog],
  ['an empty member/wal, and a server to join', { files: { ...emptyWal, ...address }, env }, 'damaged etcd', starts],
  ['a member without member/wal', { files: { 'DB/etcd/member/snap/db': 'x' } }, 'damaged etcd', isMissing],
  ['only the state.db from before etcd', { files: sqlite }, 'damaged etcd', isMissing],
  ['only state.db.migrated', { files: { ...credentials, ...config('cluster-init: true'), 'DB/state.db.migrated': 'x' } }, 'damaged etcd', isMissing],
  ['an empty state.db', { server: hadSqlite, files: { ...credentials, 'DB/state.db': '' } }, 'damaged sqlite', isMissing],

  ['a join by flags', { args: 'server --server https://a:6443 --token secret' }, 'missing blank', starts],
  ['a join by short flags', { args: 'server -s https://a:6443 -t secret' }, 'missing blank', starts],
  ['a join by flags with one dash', { args: 'server -server https://a:6443 -token=-secret' }, 'missing blank', starts],
  ['a join by variables', { env: { ...env, K3S_URL: 'https://a:6443' } }, 'missing blank', starts],
  ['a join by a drop-in', { files: { 'config.yaml.d/a.yml': '"server": \'https://a:6443\'\r\ntoken: "#1"\r\n' } }, 'missing blank', starts],
  ['a join in JSON', { files: config('{"server": "https://a:6443", "token": "secret"}') }, 'missing blank', starts],
  ['a token on the line below its key', { files: config('server: https://a\ntoken:\n  secret') }, 'missing blank', starts],
  ['a token file', { files: { ...address, 'OTHER/token': 'secret\n' }, env: { K3S_TOKEN_FILE: 'OTHER/token' } }, 'missing blank', starts],
  ['a token file at a relative path', { files: address, args: 'server --token-file token' }, 'missing blank', starts],
  ['an address, and only server/token', { files: { ...credentials, ...address } }, 'missing credentials', hasNoToken],
  ['an address, and only an agent-token', { files: address, args: 'server --agent-token secret' }, 'missing blank', hasNoToken],
  ['an empty token that overrides the variable', { files: config('token:\nserver: https://a'), env }, 'missing blank', hasNoToken],
  ['a token of null', { files: config('server: https://a\ntoken: null') }, 'missing blank', hasNoToken],
  ['an empty token file beside a token', { files: { ...address, 'OTHER/token': ' \n' }, args: 'server --token-file OTHER/token', env }, 'missing blank', hasNoToken],
  ['a missing token file', { files: config('server: https://a\ntoken-file: OTHER/token'), env }, 'missing blank', hasNoToken],
  ['an address that is a comment', { files: config('# server: https://a\n'), env }, 'missing blank', isMissing],
  ['an address that a later drop-in empties', { files: { 'config.yaml.d/a.yml': 'server: https://a', 'config.yaml.d/b.yaml': 'server: ""' }, env }, 'missing blank', isMissing],
  ['an address that a flag empties', { args: 'server --server=', env: { ...env, K3S_URL: 'https://a' } }, 'missing blank', isMissing],
];

it.each(disks)('a server with %s', async (_name, disk, expected, refusal) => {
  const { report, guard } = makeDisk(disk);
  const data = classifyServer(await report());
  const predicates = {
    etcd: hasEtcdFiles,
    sqlite: hasSqliteFiles,
    credentials: hasOnlyCredentials,
    blank: isBlank,
  };
  const files = Object.entries(predicates).flatMap(([name, holds]) => (holds(data) ? name : []));
  expect([data.state, ...files].join(' ')).toBe(expected);
  const { status, stderr } = guard();
  expect([status, stderr]).toEqual(refusal === undefined ? [0, ''] : [78, expect.stringMatching(refusal)]);
  if (refusal !== undefined) expect(stderr).toMatch(/To start anyway, delete \S+\/fleet-cluster\.json\./);
  expect(stderr).not.toContain('secret');
});

it.each([
  ['a tombstone', tombstone],
  ['an empty member/wal', emptyWal],
])(
  'the guard renames member/wal before a join with %s, so that k3s cannot create a cluster',
  (_name, files) => {
    const refused = makeDisk({ files });
    refused.guard();
    expect(existsSync(`${refused.dataDirectory}/server/db/etcd/member/wal`)).toBe(true);
    const { guard, dataDirectory } = makeDisk({ files: { ...files, ...address }, env });
    expect([guard().status, guard().status]).toEqual([0, 0]);
    expect(readdirSync(`${dataDirectory}/server/db/etcd/member`)).toEqual([
      expect.stringMatching(/^wal-old-\d+$/),
    ]);
  },
);
