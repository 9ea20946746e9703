import { spawnSync } from 'node:child_process';
import { mkdirSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';
import { hasRewrittenPasswords } from '../../../src/k3s/facts/rewritten-passwords.ts';
import { emptyFolder } from '../../cli/run-fleet.ts';
import { type Disk, makeDisk } from './server-disks.ts';

const sqliteElsewhere = { server: { member: undefined }, files: { 'OTHER/server/db/state.db': 'x' } };

// server-disks.test.ts has the disks that fleet reads too.
it.each<[string, Disk]>([
  ['with half a record', { server: { isHeld: true }, record: (text) => text.slice(0, -10) }],
  ['with a record of a newer format', { record: (text) => text.replace('"format": 1', '"format": 2') }],
  ['with an external database in a flag', { args: 'server --datastore-endpoint=postgres://a' }],
  ['with the flag --disable-etcd', { args: 'server --disable-etcd --server https://a' }],
  ['whose data was moved', { ...sqliteElsewhere, args: 'server -d OTHER' }],
  [
    'with a config file elsewhere',
    {
      ...sqliteElsewhere,
      args: 'server --config OTHER/k3s.yaml',
      files: { ...sqliteElsewhere.files, 'OTHER/k3s.yaml': 'data-dir: OTHER # ssd' },
    },
  ],
  ['whose config is at a URL', { args: 'server --config https://a/k3s.yaml' }],
  [
    'whose config is JSON',
    { files: { 'DB/etcd/member/wal/0.wal': 'x', 'config.yaml': '{"data-dir": "DATA"}' } },
  ],
  ['whose arguments come from a variable', { args: 'server $K3S_ARGS' }],
])('the start guard lets a server start %s', (_case, disk) => {
  expect(makeDisk(disk).guard()).toMatchObject({ status: 0, stderr: '' });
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
  expect(makeDisk({ server: { dataDirectory, hadDatabase: false } }).guard().status).toBe(0);
  expect(statSync(`${dataDirectory}/server/cred/passwd`).mtimeMs / 1000).toBe(isRewritten ? 100 : written);
});
