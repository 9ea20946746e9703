import { describe, expect, test } from 'vitest';
import { whyNotRunning } from '../../../src/k3s/backups/await-pods.ts';
import { pauseLimitS } from '../../../src/k3s/backups/copy-volumes.ts';
import { probedPod } from '../../../src/k3s/backups/facts.ts';
import { declaredNodes, formerNodes } from '../../../src/k3s/backups/lost-nodes.ts';
import { needsOf, type Situation, volumesOfSnapshot } from '../../../src/k3s/backups/needs.ts';
import type { ClaimPod } from '../../../src/k3s/volumes/claim-pods.ts';
import { backupOn, database, index, machine } from './backups.ts';

describe('a volume of agent-1 needs', () => {
  const named = { claims: [database.claim] };
  const gone = { isGone: () => true };
  const remade = { backups: [backupOn(1, { volumes: [{ ...database, name: 'pvc-earlier' }] })] };
  test.each<[string, Parameters<typeof machine>[1], Partial<Situation>, string]>([
    ['nothing while it has data', 'data', {}, ''],
    ['a restore without its directory', 'missing', {}, 'restore on agent-1'],
    ['a restore without a file', 'empty', {}, 'restore on agent-1'],
    [
      'nothing if it was empty in the backup too',
      'empty',
      { backups: [backupOn(1, { volumes: [{ ...database, files: 0 }] })] },
      '',
    ],
    ['a decision if it has begun anew', 'data', { begunAnew: [database.name] }, 'begun anew on agent-1'],
    ['its data set aside if it is named', 'data', named, 'restore on agent-1, aside'],
    ['its node while that is only unreachable', 'down', {}, 'unreachable on agent-1'],
    ['its node even if it is named', 'down', named, 'unreachable on agent-1'],
    ['another node if its own is gone', 'down', gone, 'restore on undefined'],
    [
      'only a binding to the node that has its directory',
      'down',
      { ...gone, machines: [machine('agent-2', 'data')] },
      'bind on agent-2',
    ],
    ['no copy of an earlier claim of its name', 'missing', remade, 'lost on agent-1'],
    ['that copy if it is named', 'data', { ...remade, ...named }, 'restore on agent-1, aside'],
    ['no copy if it is excluded', 'missing', { isExcluded: () => true }, 'lost on agent-1'],
    [
      'an older copy if the newest backup has none',
      'missing',
      { backups: [backupOn(2, { volumes: [] }), backupOn(1)] },
      'restore on agent-1',
    ],
  ])('%s', (_name, content, more, expected) => {
    const situation = {
      backups: [backupOn(1)],
      machines: [machine('agent-1', content)],
      isGone: () => false,
      claims: [],
      isExcluded: () => false,
      begunAnew: [],
      ...more,
    };
    const shown = needsOf([database], situation).map(
      (need) => `${need.next} on ${need.on?.node}${'setsAside' in need && need.setsAside ? ', aside' : ''}`,
    );
    expect(shown.join()).toBe(expected);
  });
});

test('the snapshot of an incomplete backup has the volumes that failed', () => {
  const newest = backupOn(2, { volumes: [], failed: [database.claim] });
  expect(volumesOfSnapshot(newest, [newest, backupOn(1)])).toEqual([database]);
});

test('a Node is former only if no host has it, and an empty machine has its name only until a restore', () => {
  const server = machine('server-1', 'missing');
  expect(formerNodes(index, [server, machine('agent-1', 'down')], true)).toEqual([]);
  expect(formerNodes(index, [server, machine('pi', 'missing', false)], false)).toEqual(['agent-1']);
  expect(formerNodes(index, [server, machine('agent-1', 'missing', false)], false)).toEqual([]);
  expect(formerNodes(index, [server, machine('agent-1', 'missing', false)], true)).toEqual(['agent-1']);
});

test('--gone takes an unreachable host, or a Node that no host has', () => {
  const machines = [machine('server-1', 'data'), { ...machine('agent-1', 'down'), node: 'pi' }];
  expect(declaredNodes(['agent-1', 'old'], machines, ['old'])).toEqual(['pi', 'old']);
  expect(() => declaredNodes(['server-1'], machines, [])).toThrow('is reachable');
  expect(() => declaredNodes(['agent1'], machines, [])).toThrow('is not a host');
});

test.each([
  [{}, true, 60],
  [{ livenessProbe: {} }, true, 16.8],
  [{ livenessProbe: { failureThreshold: 1 } }, true, 0.5],
  [{ livenessProbe: { periodSeconds: 1, timeoutSeconds: 5, failureThreshold: 2 } }, true, 8],
  [{ startupProbe: { failureThreshold: 2 } }, false, 8.8],
  [{ startupProbe: { failureThreshold: 2 } }, true, 60],
])('a sidecar with %j (started: %s) may pause for %d s', (probes, started, limitS) => {
  const pod = probedPod({
    metadata: { uid: 'u', name: 'db-0', namespace: 'shop' },
    spec: {
      nodeName: 'agent-1',
      initContainers: [{ name: 'side', ...probes }],
      volumes: [{ name: 'v', persistentVolumeClaim: { claimName: 'data' } }],
    },
    status: { initContainerStatuses: [{ name: 'side', started }] },
  } as never);
  expect(pod?.claims).toEqual(['shop/data']);
  expect(pauseLimitS(pod ? [pod] : [])).toBeCloseTo(limitS);
});

test.each<[string, Partial<ClaimPod>, number]>([
  ['a pod that runs', {}, 0],
  ['one that has just started', { runsForS: 1 }, 1],
  ['one that ends', { isTerminating: true }, 1],
  ['one that crashes', { isAvailable: false }, 1],
  ['one that also needs a lost volume', { isAvailable: false, claims: ['a', 'lost'] }, 0],
  ['an old, broken one of another claim', { isReady: false, claims: ['b'] }, 0],
  ['a starting one of another claim', { isReady: false, isStarting: true, claims: ['b'] }, 1],
])('the restore waits for %s: %j gives %d reasons', (_name, more, reasons) => {
  const workload = 'StatefulSet shop/db';
  const pod = {
    workload,
    claims: ['a'],
    isAvailable: true,
    isReady: true,
    runsForS: 9,
    ageS: 900,
    ...more,
  } as ClaimPod;
  expect(
    whyNotRunning([pod], { restored: ['a'], others: ['b'], missing: ['lost'], workloads: [workload] }),
  ).toHaveLength(reasons);
});
