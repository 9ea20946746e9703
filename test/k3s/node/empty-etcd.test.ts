import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import type { EtcdUse } from '../../../src/k3s/facts/etcd-history.ts';
import { k3sEmptyEtcdStep } from '../../../src/k3s/node/empty-etcd.ts';
import { emptyFolder } from '../../cli/run-fleet.ts';
import { actionsIn, decided, nodesOf, scriptsIn, settled } from '../rules/inventory-of.ts';
import { member, running } from '../rules/seen-of.ts';

const seen = (use: EtcdUse) => ({ use, service: { ...running, state: 'activating' as const }, data: member });

it('only a database that k3s cannot start with is moved, after k3s was stopped', async () => {
  const host = (await nodesOf())('s1');
  expect(decided(k3sEmptyEtcdStep, seen('used'), host).verdict).toBe('unchanged');
  expect(decided(k3sEmptyEtcdStep, seen('none'), host).verdict).toBe('unchanged');
  expect(actionsIn(decided(k3sEmptyEtcdStep, seen('empty'), host))).toEqual([
    'stop k3s',
    'move /var/lib/rancher/k3s/server/db/etcd aside',
  ]);
  expect(settled(k3sEmptyEtcdStep, seen('empty'), host).verdict).toBe('unchanged');
});

it('it is kept with the authorities and tokens of that start, and the snapshots stay', async () => {
  const folder = emptyFolder();
  const server = join(folder, 'server');
  for (const name of [
    'db/etcd/member/wal',
    'db/etcd/member/snap',
    'db/snapshots',
    'tls',
    'cred',
    'manifests',
  ])
    mkdirSync(join(server, name), { recursive: true });
  writeFileSync(join(server, 'db/etcd/config'), 'initial-cluster-state: new\n');
  writeFileSync(join(server, 'db/etcd/member/snap/db'), 'nothing of k3s');
  writeFileSync(join(server, 'token'), 'one');
  symlinkSync(join(server, 'token'), join(server, 'node-token'));
  const host = (await nodesOf({ vars: { k3s_server_location: folder } }))('s1');
  const script = scriptsIn(
    decided(k3sEmptyEtcdStep, { ...seen('empty'), service: { ...running, state: 'absent' } }, host),
  );
  execFileSync('sh', ['-c', script]);
  expect(readdirSync(server).sort()).toEqual(['db', 'manifests']);
  const [old = '', ...others] = readdirSync(join(server, 'db')).sort();
  expect([old.replace(/\d+$/, ''), others]).toEqual(['etcd-old-', ['snapshots']]);
  expect(readdirSync(join(server, 'db', old)).sort()).toEqual(['cred', 'etcd', 'node-token', 'tls', 'token']);
  expect(existsSync(join(server, 'db', old, 'etcd', 'member'))).toBe(true);
});
