import { describe, expect, test } from 'vitest';
import { listedPod } from '../../../src/k3s/pods/listed-pod.ts';
import {
  type Candidate,
  chooseTargets,
  type LeavingVolume,
  type LiveSource,
} from '../../../src/k3s/volumes/choose-targets.ts';
import type { PodTemplate } from '../../../src/k3s/volumes/claim-users.ts';
import { termsOf } from '../../../src/k3s/volumes/facts/volume-manifest.ts';
import { listedNodes } from '../../../src/k3s/workloads/facts/listed-node.ts';
import { volumeOn } from './objects.ts';

const GB = 1e9;
const hostname = 'kubernetes.io/hostname';

function volume(claim: string, gigabytes = 1, more: Partial<LeavingVolume> = {}): LeavingVolume {
  const size = { usedBytes: gigabytes * GB, filledBytes: gigabytes * GB, inodes: 10 };
  return { ...volumeOn('old', claim), size, isFixed: false, isMounted: true, ...more };
}

function pod(name: string, claims: string[], spec: object = {}, kind = 'StatefulSet') {
  const ownerReferences = kind === '' ? [] : [{ kind, name, controller: true }];
  const volumes = claims.map((claimName) => ({ persistentVolumeClaim: { claimName } }));
  const metadata = { namespace: 'shop', name, labels: { app: name }, ownerReferences };
  return listedPod({ metadata, spec: { nodeName: 'old', volumes, ...spec } } as never);
}

interface Case {
  readonly volumes?: readonly LeavingVolume[];
  readonly pods?: readonly ReturnType<typeof pod>[];
  readonly templates?: readonly Partial<PodTemplate>[];
  /** Claims whose volumes stay, with their nodes. */
  readonly pinned?: Record<string, string>;
  readonly nodes?: Record<
    string,
    { labels?: object; spec?: object; ready?: string; freeGb?: number; disk?: object; host?: object }
  >;
  readonly settings?: object;
}

/** `big` has 100 GB free and `small` 50, of which their kubelets need 5. */
function chosen({
  volumes = [volume('db')],
  pods = [pod('db', ['db'])],
  templates = [],
  pinned = {},
  nodes = {},
  settings,
}: Case): string {
  const listed = ['old', 'small', 'big'].map((name) => {
    const { labels, spec, ready = 'True' } = nodes[name] ?? {};
    const status = {
      conditions: [{ type: 'Ready', status: ready }],
      allocatable: { pods: '110', cpu: '2', memory: '4Gi' },
    };
    return listedNodes.pick({
      metadata: { name, labels: { [hostname]: name, ...labels } },
      spec,
      status,
    } as never);
  });
  const candidates = Object.entries({ small: 50, big: 100 }).map(([name, free]) => {
    const { freeGb = free, disk, host } = nodes[name] ?? {};
    const fileSystem = {
      device: '8:1',
      mountPoint: '/',
      availableBytes: freeGb * GB,
      reserveBytes: 5 * GB,
      freeInodes: 1000,
      ...disk,
    };
    const fileSystems = new Map(volumes.map(({ path }) => [path, fileSystem]));
    return {
      host: name,
      node: name,
      hasGnuTar: true,
      paths: [],
      fileSystems,
      ...host,
    } as unknown as Candidate;
  });
  const defaults = { drain: 'minor', drainForce: false, drainDeleteEmptyDir: true };
  const source = {
    host: 'old',
    node: 'old',
    volumes,
    hasGnuTar: true,
    settings: { ...defaults, ...settings },
  } as LiveSource;
  const choice = chooseTargets([source], candidates, {
    nodes: listed,
    pods,
    templates: templates.map((one) => ({
      workload: 'CronJob shop/dump',
      claims: [],
      nodeSelector: {},
      tolerations: [],
      affinities: [],
      ...one,
    })),
    pinned: Object.entries(pinned).map(([claim, node]) => ({
      name: claim,
      claim: `shop/${claim}`,
      terms: termsOf(volumeOn(node, claim).manifest),
    })),
  } as never);
  if ('obstacle' in choice) return choice.obstacle.cause;
  if ('noTarget' in choice)
    return choice.noTarget.unfit.map(({ host, reason }) => `${host}: ${reason}`).join('; ');
  return choice.moves
    .map(({ volumes, to }) => `${volumes.map(({ name }) => name.slice(4)).join('+')} to ${to.host}`)
    .sort()
    .join(', ');
}

const tainted = { spec: { taints: [{ key: 'gpu', effect: 'NoSchedule' }] } };
const byApp = (app: string) => ({
  requiredDuringSchedulingIgnoredDuringExecution: [
    { topologyKey: hostname, labelSelector: { matchLabels: { app } } },
  ],
});
const requesting = (memory: string) => ({ containers: [{ resources: { requests: { memory } } }] });
const onPort = { containers: [{ ports: [{ hostPort: 5432 }] }] };
const onBig = { nodeName: 'big' };

describe('the target of a volume', () => {
  test('is the node with the most room', () => {
    expect(chosen({})).toBe('db to big');
  });

  test.each<[string, Case]>([
    ['is not Ready', { nodes: { big: { ready: 'False' } } }],
    ['is cordoned', { nodes: { big: { spec: { unschedulable: true } } } }],
    ['does not answer', { nodes: { big: { host: { unusable: 'no route' } } } }],
    ['has a taint', { nodes: { big: tainted } }],
    ['has a taint, for a claim without a pod', { nodes: { big: tainted }, pods: [] }],
    [
      'lacks a selected label',
      {
        nodes: { small: { labels: { disk: 'ssd' } } },
        pods: [pod('db', ['db'], { nodeSelector: { disk: 'ssd' } })],
      },
    ],
    [
      'does not suit a later pod',
      { pods: [], templates: [{ claims: ['shop/db'], nodeSelector: { [hostname]: 'small' } }] },
    ],
    [
      'lacks the memory',
      { pods: [pod('db', ['db'], requesting('2Gi')), pod('web', [], { ...onBig, ...requesting('2100Mi') })] },
    ],
    ['has the host port', { pods: [pod('db', ['db'], onPort), pod('web', [], { ...onBig, ...onPort })] }],
    [
      'has a pod that its pod avoids',
      { pods: [pod('db', ['db'], { affinity: { podAntiAffinity: byApp('web') } }), pod('web', [], onBig)] },
    ],
    [
      'has a pod that avoids its pod',
      { pods: [pod('db', ['db']), pod('web', [], { ...onBig, affinity: { podAntiAffinity: byApp('db') } })] },
    ],
    [
      'lacks a pod that its pod needs',
      {
        pods: [
          pod('db', ['db'], { affinity: { podAffinity: byApp('web') } }),
          pod('web', [], { nodeName: 'small' }),
        ],
      },
    ],
    ['has a directory of that name', { nodes: { big: { host: { paths: ['/storage/pvc-db'] } } } }],
    ['has too few inodes', { nodes: { big: { disk: { freeInodes: 9 } } } }],
    ['is read-only', { nodes: { big: { disk: { isReadOnly: true } } } }],
    ['has another architecture', { nodes: { big: { labels: { 'kubernetes.io/arch': 'arm64' } } } }],
    [
      'would fill the holes',
      {
        volumes: [volume('db', 1, { size: { usedBytes: GB, filledBytes: 99 * GB, inodes: 1 } })],
        nodes: { big: { host: { hasGnuTar: false } } },
      },
    ],
  ])('is not a node that %s', (_, given) => {
    expect(chosen(given)).toBe('db to small');
  });

  const two = [volume('a', 40), volume('b', 30)];
  test.each<[string, Case, string]>([
    [
      'tolerates its taint',
      {
        nodes: { big: tainted },
        pods: [pod('db', ['db'], { tolerations: [{ key: 'gpu', operator: 'Exists' }] })],
      },
      'db to big',
    ],
    ['counts earlier volumes', { volumes: [volume('a', 60), volume('b', 40)] }, 'a to big, b to small'],
    [
      'is first chosen for the volume with the fewest',
      {
        volumes: [volume('a', 44), volume('b', 40)],
        nodes: { big: { freeGb: 60 } },
        pods: [pod('b', ['b'], { nodeSelector: { [hostname]: 'big' } })],
      },
      'a to small, b to big',
    ],
    ['is that of the others of its pod', { volumes: two, pods: [pod('db', ['a', 'b'])] }, 'a+b to big'],
    [
      'is that of a volume linked by a third',
      { volumes: [...two, volume('c')], pods: [pod('x', ['a', 'c']), pod('y', ['b', 'c'])] },
      'a+b+c to big',
    ],
    [
      'is that of the others of a CronJob',
      { volumes: two, templates: [{ claims: ['shop/a', 'shop/b'] }] },
      'a+b to big',
    ],
    [
      'is that of the others of a replica that is scaled down',
      {
        volumes: ['data-db-0', 'wal-db-0', 'data-db-1'].map((claim) => volume(claim)),
        templates: [{ claimPrefixes: ['shop/data-db-', 'shop/wal-db-'] }],
      },
      'data-db-0+wal-db-0 to big, data-db-1 to small',
    ],
    [
      'has no volume of another replica',
      { volumes: [volume('data-db-0')], pinned: { 'data-db-1': 'big' } },
      'data-db-0 to small',
    ],
  ])('%s', (_, given, expected) => {
    expect(chosen(given)).toBe(expected);
  });
});

const withEmptyDir = pod('db', [], {
  volumes: [{ emptyDir: {} }, { persistentVolumeClaim: { claimName: 'db' } }],
});

test.each<[string, Case, RegExp]>([
  [
    'too large for every node',
    { volumes: [volume('db', 96)] },
    /^small: \/ has 50.0 GB free.*; big: \/ has 100.* needs 96.0 GB for volumes and 5.0 GB for the kubelet$/,
  ],
  [
    'whose pod has a volume that stays',
    { pods: [pod('db', ['db', 'raid'])], pinned: { raid: 'old' } },
    /big: it cannot mount the claim shop\/raid/,
  ],
  [
    'that ends with its pod',
    { volumes: [volume('job-tmp')], pods: [pod('job', [], { volumes: [{ name: 'tmp', ephemeral: {} }] })] },
    /^ephemeral$/,
  ],
  ['that is a mount point', { volumes: [volume('db', 1, { isFixed: true })] }, /^fixed$/],
  ['mounted on a node that is not Ready', { nodes: { old: { ready: 'Unknown' } } }, /^down$/],
  [
    'not mounted on such a node',
    { nodes: { old: { ready: 'Unknown' } }, volumes: [volume('db', 1, { isMounted: false })] },
    /^db to big$/,
  ],
  [
    'whose pod tolerates a cordon',
    { pods: [pod('db', ['db'], { tolerations: [{ operator: 'Exists' }] })] },
    /^tolerant$/,
  ],
  ['whose pod has no controller', { pods: [pod('db', ['db'], {}, '')] }, /^bare$/],
  [
    'whose pod has none, with drain_force',
    { pods: [pod('db', ['db'], {}, '')], settings: { drainForce: true } },
    /^db to big$/,
  ],
  [
    'whose pod must keep its emptyDir',
    { pods: [withEmptyDir], settings: { drainDeleteEmptyDir: false } },
    /^emptyDir$/,
  ],
])('a volume %s', (_, given, expected) => {
  expect(chosen(given)).toMatch(expected);
});
