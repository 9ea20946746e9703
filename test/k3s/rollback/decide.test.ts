import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { identifyCluster } from '../../../src/k3s/planner/cluster-identity.ts';
import type { Observation } from '../../../src/k3s/restore/observation.ts';
import { decideRollback } from '../../../src/k3s/rollback/decide.ts';
import { lossesWithSnapshot } from '../../../src/k3s/rollback/losses.ts';
import { mustParseVersion } from '../../../src/k3s/rules/version.ts';
import { recordedServer, restoreOnS1 } from '../rules/identities-of.ts';
import { dataOn } from '../rules/seen-of.ts';

const release = (text: string) => mustParseVersion(`v1.${text}+k3s1`);
const record = JSON.parse(readFileSync(new URL('rollback-record-1.json', import.meta.url), 'utf8'));
const saved = 'fleet-before-v1.34.1-k3s1-s1-1763682000';

interface Situation {
  server?: object;
  cluster?: object;
  agent?: string;
  isStopped?: boolean;
  snapshot?: string;
  datastoreRestored?: boolean;
}

const identityWith = (operation: object, disk: object = {}) =>
  identifyCluster(new Map([['s1', { ...recordedServer('s1', { operation }), ...disk }]]));

function clusterOf(versions: string, { server, cluster, agent, isStopped }: Situation = {}) {
  const servers = versions.split(' ');
  return {
    servers: [],
    stores: servers.map((version) => ({
      host: { name: 's' },
      binary: { version: release(version) },
      data: dataOn.etcd,
      api: true,
      snapshots: { files: [{ name: saved, at: new Date(0) }] },
      stored: [],
      ...server,
    })),
    agents: [...servers, agent ?? []].flat().map((version, index) => ({
      host: `h${index}`,
      node: `n${index}`,
      version: release(version),
      isStopped,
    })),
    identity: identityWith({ rollback: (cluster as { record?: object })?.record }),
    unmanaged: [],
    history: [],
    ...cluster,
  } as unknown as Observation;
}

const run = (command: string, outcome: string, version = '33.10') => ({
  command,
  outcome,
  k3sVersion: release(version).text,
});
const failed = run('up', 'failed', '34.1');
const down = { api: 'refused' };
const unmanaged = (more: object) => ({
  cluster: { unmanaged: [{ name: 'x', ready: true, version: 'v1.33.10+k3s1', ...more }] },
});
const begun = { cluster: { record } };
const restoring = (more: object, disk?: object) => {
  const restore = { ...restoreOnS1, snapshot: record.snapshot.name, ...more };
  return { cluster: { record, identity: identityWith({ rollback: record, restore }, disk) } };
};
const restored = restoring({ phase: 'restored' });
const started = (...history: object[]) => ({ cluster: { record: { ...record, phase: 'started' }, history } });
const external = { cluster: { record: { ...record, snapshot: undefined }, isExternal: true } };

test.each<[what: string, servers: string, desired: string, Situation, decision: string]>([
  ['a finished upgrade', '34.1 34.1', '33.10', {}, 'begin'],
  ['half an upgrade', '34.1 33.10', '33.10', {}, 'begin'],
  ['the running version', '34.1', '34.1', {}, 'revert the inventory'],
  ['the version of half an upgrade', '34.1 33.10', '34.1', { snapshot: saved }, 'revert the inventory'],
  ['a newer version', '33.10', '34.1', {}, 'revert the inventory'],
  ['a newer version with its snapshot', '33.10', '34.1', { snapshot: 'before-rollback' }, 'begin'],
  ['a patch', '33.10', '33.9', { snapshot: saved }, 'ROLLBACK_NOT_NEEDED'],
  [
    'a patch with an etcd that fleet does not know',
    '45.2',
    '45.1',
    { server: { etcdMinor: 9 } },
    'ROLLBACK_NOT_NEEDED',
  ],
  ['a new etcd on all servers', '33.11 33.11', '33.10', {}, 'begin'],
  ['a new etcd on one server', '33.11 33.10', '33.10', { server: { etcdMinor: 5 } }, 'ROLLBACK_NOT_NEEDED'],
  ['a new etcd that all have run', '33.11 33.10', '33.10', { server: { etcdMinor: 6 } }, 'begin'],
  ['that patch with SQLite', '33.11', '33.10', { server: { data: dataOn.sqlite } }, 'ROLLBACK_NOT_NEEDED'],
  ['only a newer agent', '33.10', '33.10', { agent: '34.1' }, 'MINOR_DOWNGRADE'],
  [
    'the old binary, down since the upgrade',
    '33.10',
    '33.10',
    { server: down, cluster: { history: [failed] } },
    'begin',
  ],
  ['the old binary, up again', '33.10', '33.10', { cluster: { history: [failed] } }, 'revert the inventory'],
  [
    'a later outage',
    '33.10',
    '33.10',
    { server: down, cluster: { history: [failed, run('up', 'succeeded')] } },
    'revert the inventory',
  ],
  ['an unmanaged server', '34.1', '33.10', unmanaged({ controlPlane: true }), 'ROLLBACK_NODES'],
  ['a newer unmanaged agent', '34.1', '33.10', unmanaged({ version: 'v1.34.1+k3s1' }), 'ROLLBACK_NODES'],
  ['an old unmanaged agent', '34.1', '33.10', unmanaged({}), 'begin'],
  ['replaced binaries', '33.10', '33.10', begun, 'restore'],
  ['a change of mind', '33.10', '34.1', begun, 'abandon'],
  ['a change of mind after a failed restore', '33.10', '34.1', restoring({}), 'abandon'],
  [
    'a change of mind in the middle of the reset',
    '33.10',
    '34.1',
    restoring({ isHalfReset: true }),
    'ROLLBACK_UNFINISHED',
  ],
  ['a database that is just being moved', '33.10', '33.10', restoring({}, { found: [] }), 'restore'],
  ['a third version', '33.10', '33.9', begun, 'ROLLBACK_UNFINISHED'],
  ['another snapshot', '33.10', '33.10', { ...begun, snapshot: 'other' }, 'begin'],
  ['restored data', '33.10', '33.10', restored, 'start'],
  ['a late change of mind', '33.10', '34.1', restored, 'ROLLBACK_UNFINISHED'],
  ['another snapshot after the restore', '33.10', '33.10', { ...restored, snapshot: 'other' }, 'begin'],
  [
    'the loss of the restored server',
    '33.10',
    '33.10',
    restoring({ phase: 'started' }, { found: [] }),
    'begin',
  ],
  ['missing workloads', '33.10', '33.10', started(run('rollback', 'failed')), 'finish'],
  [
    'a complete rollback',
    '33.10',
    '33.10',
    { ...started(run('rollback', 'succeeded')), snapshot: saved },
    'nothing',
  ],
  ['a second upgrade', '34.1', '33.10', started(run('rollback', 'failed')), 'begin'],
  ['an external database with running nodes', '33.10', '33.10', external, 'restore'],
  [
    'one that is restored too early',
    '33.10',
    '33.10',
    { ...external, datastoreRestored: true },
    'DATASTORE_RESTORE_NEEDED',
  ],
  [
    'one that is not restored',
    '33.10',
    '33.10',
    { ...external, isStopped: true },
    'DATASTORE_RESTORE_NEEDED',
  ],
  [
    'one that is restored',
    '33.10',
    '33.10',
    { ...external, isStopped: true, datastoreRestored: true },
    'start',
  ],
])('%s: from %s to %s', (_what, servers, desired, situation, expected) => {
  const request = { ...situation, version: release(desired), now: new Date() };
  const cluster = clusterOf(servers, situation);
  const decided = () => decideRollback(cluster, request);
  if (/^[A-Z_]+$/.test(expected)) expect(decided).toThrow(expect.objectContaining({ code: expected }));
  else {
    const { next = 'revert the inventory', record: own } = decided() ?? {};
    expect(next === 'restore' && own !== cluster.identity.shared.operation.rollback ? 'begin' : next).toBe(
      expected,
    );
  }
});

test('a second snapshot for the same version keeps the version to return to', () => {
  const decision = decideRollback(clusterOf('33.10', restored), {
    version: release('33.10'),
    snapshot: 'other',
    now: new Date(),
  });
  expect(decision).toMatchObject({ next: 'restore', record: { phase: 'begun', from: 'v1.34.1+k3s1' } });
});

test('the plan names the age, the nodes and the rotations since the snapshot', () => {
  const history = [
    { command: 'rotate encryption-keys', startedAt: '2026-02-01T00:00:00Z' },
    { command: 'rotate ca', startedAt: '2026-03-02T00:00:00Z' },
  ];
  const snapshot = {
    version: release('33.10'),
    nodes: ['n0', 'old'],
    savedAt: new Date('2026-03-01'),
    hasOtherToken: false,
    isPresentSaved: false,
  };
  const losses = lossesWithSnapshot(
    clusterOf('34.1 34.1', { cluster: { history } }),
    snapshot,
    ['old'],
    new Date('2026-03-11'),
  );
  expect(losses.map(({ what }) => what)).toEqual(
    [
      /v1.33.10\+k3s1 saved 10 days ago/,
      /no snapshot of the present/,
      /volumes/,
      /since: the old CAs with their kubeconfigs, Secrets/,
      /joined .*: h1$/,
      /left .*: old$/,
    ].map((line) => expect.stringMatching(line)),
  );
});
