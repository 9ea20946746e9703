import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { admission } from '../../../src/k3s/history/operation-table.ts';
import { identifyCluster } from '../../../src/k3s/planner/cluster-identity.ts';
import { makeDisk } from './server-disks.ts';

const recordText = readFileSync(new URL('cluster-record-1.json', import.meta.url), 'utf8');
const rollbackText = readFileSync(new URL('../rollback/rollback-record-1.json', import.meta.url), 'utf8');

const afterStart = { 'server/db/reset-flag': '', 'server/db/etcd/config': 'election-timeout: 5000\n' };
const afterReset = {
  ...afterStart,
  'server/db/etcd/config': 'election-timeout: 5000\nforce-new-cluster: true\n',
};

/** A server with these files, and no record unless they have one. */
function observe(files: Readonly<Record<string, string>>) {
  const placed = Object.entries(files).map(([name, text]) => [name.replace(/^server/, 'DATA/server'), text]);
  const server = makeDisk({ record: () => undefined, files: Object.fromEntries(placed) }).report();
  return { server, identity: identifyCluster(new Map([['s1', server]])) };
}

describe('the cluster record', () => {
  it('opens in format 1', () => {
    expect(observe({ 'fleet-cluster.json': recordText }).server.record).toEqual(JSON.parse(recordText));
  });

  it.each(['', '\0\0\0', recordText.slice(0, 99), '[]', '{"format": 1}'])(
    'is damaged as %j, which refuses nothing',
    (text) => {
      const { server, identity } = observe({ 'fleet-cluster.json': text, 'server/db/state.db': 'x' });
      expect([server.unreadable, admission('up', identity).refusal]).toEqual(['damaged', undefined]);
    },
  );

  it('of a newer format refuses changes', () => {
    const { identity } = observe({ 'fleet-cluster.json': '{"format": 2}' });
    expect(admission('up', identity).refusal?.code).toBe('CLUSTER_RECORD_FORMAT');
  });
});

it('reports a reset that k3s has not started on', () => {
  const etcd = { 'server/db/etcd/member/wal/0.wal': 'x' };
  expect(observe({ ...etcd, ...afterStart }).server.isJustReset).toBe(false);
  expect(observe({ ...etcd, ...afterReset }).server.isJustReset).toBe(true);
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
  ])('%s', (_case, files, operation) => {
    const { identity } = observe({ ...files, 'server/db/etcd/member/wal/0.wal': 'x' });
    expect(identity.shared.operation).toEqual(operation);
  });
});
