import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import { admission } from '../../../src/k3s/history/operation-table.ts';
import { identifyCluster } from '../../../src/k3s/planner/cluster-identity.ts';
import { ApiFailure } from '../../../src/kubernetes/api-failure.ts';
import { apiWith, type Served } from '../../kubernetes/api-with.ts';
import { makeDisk } from './server-disks.ts';

const recordText = readFileSync(new URL('cluster-record-1.json', import.meta.url), 'utf8');
const rollbackText = readFileSync(new URL('../rollback/rollback-record-1.json', import.meta.url), 'utf8');

const afterStart = { 'server/db/reset-flag': '', 'server/db/etcd/config': 'election-timeout: 5000\n' };
const afterReset = {
  ...afterStart,
  'server/db/etcd/config': 'election-timeout: 5000\nforce-new-cluster: true\n',
};

/** A server with these files, and no record unless they have one. */
async function observe(files: Readonly<Record<string, string>>) {
  const placed = Object.entries(files).map(([name, text]) => [name.replace(/^server/, 'DATA/server'), text]);
  const server = await makeDisk({ record: () => undefined, files: Object.fromEntries(placed) }).report();
  return { server, identity: identifyCluster(new Map([['s1', server]])) };
}

describe('the cluster record', () => {
  it('opens in format 1', async () => {
    expect((await observe({ 'fleet-cluster.json': recordText })).server.record).toEqual(
      JSON.parse(recordText),
    );
  });

  it.each(['', '\0\0\0', recordText.slice(0, 99), '[]', '{"format": 1}'])(
    'is damaged as %j, which refuses nothing',
    async (text) => {
      const { server, identity } = await observe({ 'fleet-cluster.json': text, 'server/db/state.db': 'x' });
      expect([server.unreadable, admission('up', identity).refusal]).toEqual(['damaged', undefined]);
    },
  );

  it('of a newer format refuses changes', async () => {
    const { identity } = await observe({ 'fleet-cluster.json': '{"format": 2}' });
    expect(admission('up', identity).refusal?.code).toBe('CLUSTER_RECORD_FORMAT');
  });
});

it('reports a reset that k3s has not started on', async () => {
  const etcd = { 'server/db/etcd/member/wal/0.wal': 'x' };
  expect((await observe({ ...etcd, ...afterStart })).server.isJustReset).toBe(false);
  expect((await observe({ ...etcd, ...afterReset })).server.isJustReset).toBe(true);
});

describe('the markers of earlier releases', () => {
  const stamp = '20261121-003000';
  const restore = (...lines: string[]) => ({
    'server/fleet-restore': `${[stamp, 'nightly 1', ...lines].join('\n')}\n`,
  });
  const open = (more: object) => ({
    restore: { stamp, snapshot: 'nightly 1', on: 's1', generation: stamp, ...more },
  });

  it.each<[string, Record<string, string>, object]>([
    ['a restore', restore('begun'), open({ phase: 'begun' })],
    ['a restore on empty servers', restore('begun', 'empty'), open({ phase: 'begun', isOnEmpty: true })],
    [
      'a restore in the middle of its reset',
      { ...restore('begun'), 'server/db/etcd-old-9999999999/name': '' },
      open({ phase: 'begun', isHalfReset: true }),
    ],
    ['a restore after its reset', { ...restore('reset'), ...afterReset }, open({ phase: 'restored' })],
    ['a restore that has started', { ...restore('reset'), ...afterStart }, open({ phase: 'started' })],
    [
      'a restore that another one has superseded',
      { ...restore('begun'), 'server/db-before-restore-20261122-000000/token': '' },
      {},
    ],
    ['a rollback', { 'k3s-rollback.json': rollbackText }, { rollback: JSON.parse(rollbackText) }],
    ['a damaged rollback', { 'k3s-rollback.json': '{"format":1' }, {}],
    [
      'a token rotation',
      { 'server/fleet-token-rotation': '/old\n' },
      { rotation: { of: 'token', phase: 'begun', on: 's1' } },
    ],
    [
      'a rotated token',
      { 'server/fleet-token-rotation': '/old\nrotated\n' },
      { rotation: { of: 'token', phase: 'loaded', on: 's1' } },
    ],
    [
      'a CA rotation',
      { 'server/fleet-ca-rotation/loaded': '' },
      { rotation: { of: 'ca', phase: 'loaded', on: 's1' } },
    ],
  ])('%s', async (_case, files, operation) => {
    const { identity } = await observe({ ...files, 'server/db/etcd/member/wal/0.wal': 'x' });
    expect(identity.shared.operation).toEqual(operation);
  });
});

describe('the API of a server', () => {
  const namespace = '/api/v1/namespaces/kube-system';
  const served = { [namespace]: '{"metadata":{"uid":"u1"}}', '/db/info': '{"members":[{"name":"m1"},{}]}' };
  const away = new ApiFailure('apiserver not ready', { status: 503 });

  async function asked(answers: Served, { isListening = true, isRecorded = false } = {}) {
    const listener = createServer().listen(0, '127.0.0.1');
    onTestFinished(() => void listener.close());
    await once(listener, 'listening');
    const { port } = listener.address() as AddressInfo;
    if (!isListening) await once(listener.close(), 'close');
    const record = { cluster: 'u1', ca: createHash('sha256').update('ca').digest('hex'), member: 'm1' };
    const api = apiWith(answers);
    const { live, member } = await makeDisk({
      record: () => (isRecorded ? JSON.stringify(record, undefined, 2) : undefined),
      files: {
        'k3s.service': '',
        'k3s.yaml': `clusters:\n- cluster:\n    server: https://127.0.0.1:${port}\n`,
        'DATA/server/tls/server-ca.crt': 'ca',
        'DB/etcd/member/wal/0.wal': 'x',
        'DB/etcd/name': 'm1',
      },
    }).report(api);
    return { live, member, requests: api.asked.length };
  }

  it.each<[string, Served, object | undefined]>([
    ['names the cluster and its members', served, { cluster: 'u1', members: ['m1'] }],
    ['may name only the cluster', { ...served, '/db/info': away }, { cluster: 'u1', members: [] }],
    ['may be away, which leaves the report of the disk', { ...served, [namespace]: away }, undefined],
  ])('%s', async (_case, answers, live) => {
    expect(await asked(answers)).toEqual({ live, member: 'm1', requests: 2 });
  });

  it.each([{ isListening: false }, { isRecorded: true }])('is not asked with %j', async (state) => {
    expect(await asked(served, state)).toEqual({ live: undefined, member: 'm1', requests: 0 });
  });
});
