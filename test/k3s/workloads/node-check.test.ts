import { expect, it } from 'vitest';
import { nodeReading } from '../../../src/k3s/workloads/facts/node-health.ts';
import { sandboxImage, testPodName } from '../../../src/k3s/workloads/facts/test-pod.ts';
import { type CheckState, checkNode, pressureWatchS } from '../../../src/k3s/workloads/node-check.ts';
import { ApiFailure } from '../../../src/kubernetes/api-failure.ts';
import type { ApiWrite } from '../../../src/kubernetes/api-write.ts';
import { readFrom } from '../../kubernetes/api-with.ts';
import { type Cells, eventsOf, node, podsOf, pressure, servedOf, stateOf } from './objects.ts';

const allocatable = { pods: '110', cpu: '2', memory: '4Gi' };
const less = (more: object): Cells => ({ allocatable: { ...allocatable, ...more } });
const rejected = (failureReason: string, failureMessage = 'Pod was rejected'): Cells => ({
  node: 'a',
  phase: 'Failed',
  failureReason,
  failureMessage,
});
const evicted = rejected('Evicted', 'The node was low on resource: memory.');
const pending = { phase: 'Pending', ready: 'False' };
const noSandbox = [['FailedCreatePodSandBox', 'plugin flannel failed']] as const;

interface Case {
  readonly before?: Cells;
  readonly after?: Cells;
  /** When `after` and `pod` show. */
  readonly atS?: number;
  readonly watchS?: number;
  readonly isRepeated?: boolean;
  readonly oldPods?: Cells[];
  readonly pods?: Cells[];
  /** `null` if it cannot be created. */
  readonly pod?: Cells | null;
  readonly events?: Parameters<typeof eventsOf>[1];
  /** When the readings show the pod. */
  readonly listedAtS?: number;
  /** When the import of an archive ends. */
  readonly importsForS?: number;
}

/** Polls once a second. */
async function checked({
  before,
  after = before,
  atS = 0,
  watchS = 0,
  isRepeated,
  oldPods = [],
  pods = oldPods,
  pod = {},
  events,
  importsForS = 0,
  listedAtS = 0,
}: Case) {
  const objects = (own: Cells | undefined, more: Cells[]) => [
    node('a', { allocatable, ...own }),
    ...podsOf('web', 'StatefulSet', ['a', 'a', ...more]),
  ];
  const { health } = stateOf(objects(before, oldPods)).nodes.get('a') ?? expect.unreachable();
  let state: CheckState = {};
  const writes: ApiWrite[] = [];
  for (let elapsedS = 0; elapsedS < 99; elapsedS += 1) {
    const test =
      writes.length === 0 || pod === null || elapsedS < listedAtS
        ? []
        : [
            {
              name: testPodName('a'),
              node: 'a',
              phase: 'Running',
              ...(elapsedS < atS && events ? pending : pod),
            },
          ];
    const reading = await readFrom(
      {
        ...servedOf(objects(elapsedS < atS ? before : after, [...pods, ...test]), []),
        '/api/v1/namespaces/kube-system/events': eventsOf(testPodName('a'), events ?? []),
      },
      nodeReading('a'),
    );
    const failure = pod === null ? new ApiFailure('exceeded quota', { status: 403 }) : undefined;
    const decision = checkNode(
      { before: health, watchS, podTimeoutS: 45, isRepeated, image: 'pause' },
      state,
      {
        reading,
        elapsedS,
        results: writes.map((write) => ({ write, failure })),
        delay: elapsedS < importsForS ? { reason: 'importing', isStalled: false } : undefined,
      },
    );
    state = decision.state;
    writes.push(...(decision.writes ?? []).flat());
    if (decision.waitsFor === undefined)
      return { elapsedS, writes, failure: decision.failure?.message, warning: decision.warning?.message };
  }
  return undefined;
}

it.each<[string, Case, string]>([
  [
    'pressure that shows late in the watch',
    { after: { conditions: [pressure('Memory')] }, atS: 20, watchS: 20 },
    'MemoryPressure (too little Memory)',
  ],
  [
    'another pressure than before',
    {
      before: { conditions: [pressure('Disk')] },
      after: { conditions: [pressure('Disk'), pressure('PID')] },
    },
    'reports PIDPressure',
  ],
  [
    'an eviction before the pressure is reported',
    { pods: [evicted] },
    'pod shop/web-2 on a: Evicted: The node was low',
  ],
  [
    'more pods than it admits',
    { after: less({ pods: '1' }) },
    'it runs 2 pods, but its kubelet admits only 1',
  ],
  [
    'no room for one more',
    { after: less({ pods: '2' }), pod: rejected('OutOfpods') },
    'OutOfpods: Pod was rejected',
  ],
  [
    'less processor than its pods request',
    { after: less({ cpu: '50m' }), pod: rejected('OutOfcpu') },
    'OutOfcpu',
  ],
  [
    'a pod that the restart has rejected',
    { after: less({ memory: '3900Mi' }), pods: [rejected('OutOfmemory')] },
    'OutOfmemory',
  ],
  ['any other refusal of the kubelet', { pod: rejected('TopologyAffinityError') }, 'TopologyAffinityError'],
  [
    'a sandbox that keeps failing',
    { pod: pending, events: noSandbox },
    'gets no sandbox: plugin flannel failed',
  ],
])('a node fails for %s', async (_, given, reason) => {
  expect((await checked(given))?.failure).toContain(reason);
});

it.each<[string, Case, number]>([
  ['a healthy node', {}, 1],
  ['one whose pod is listed late', { listedAtS: 3 }, 3],
  ['a watched one', { watchS: 20 }, 20],
  ['one that was full', { before: less({ pods: '2' }), pod: rejected('OutOfpods') }, 1],
  [
    'one that is still full with more room',
    { before: less({ pods: '1' }), after: less({ pods: '2' }), pod: rejected('OutOfpods') },
    1,
  ],
  ['one with less room, but enough', { after: less({ pods: '3', memory: '1G' }) }, 1],
  [
    'one that was under pressure',
    { before: { conditions: [pressure('Disk')] }, pod: evicted, pods: [evicted] },
    1,
  ],
  ['one that was repaired after it had failed', { isRepeated: true, pods: [evicted] }, 1],
  ['one with pods that were evicted earlier', { oldPods: [evicted] }, 1],
  [
    'one with a pod that has exceeded its own limit',
    { pods: [rejected('Evicted', 'Usage of EmptyDir volume exceeds the limit')] },
    1,
  ],
  ['one without a network plugin', { before: { ready: 'False' }, pod: pending }, 0],
  ['one whose sandbox fails only at first', { events: noSandbox, atS: 30 }, 30],
  ['one that imports its images first', { events: noSandbox, importsForS: 60, atS: 90 }, 90],
  ['one that starts pods during an import', { importsForS: 60, watchS: 20 }, 20],
])('%s passes', async (_, given, elapsedS) => {
  expect(await checked(given)).toMatchObject({ elapsedS, failure: undefined, warning: undefined });
});

it.each<[Case, string]>([
  [{ listedAtS: 99 }, 'its test pod is gone'],
  [{ pod: null }, 'cannot be created: exceeded quota'],
  [
    {
      pod: {
        ...pending,
        containerStatuses: [{ image: 'pause', state: { waiting: { reason: 'ErrImagePull' } } }],
      },
    },
    'pause cannot be pulled',
  ],
  [{ pod: pending, events: [...noSandbox, ['Pulling', '']] }, 'has not started within 45 s'],
])('%j is only a warning', async (given, reason) => {
  expect(await checked(given)).toMatchObject({
    failure: undefined,
    warning: expect.stringContaining(reason),
  });
});

it('a node that is no longer Ready does not pass', async () => {
  expect(await checked({ after: { ready: 'False' } })).toBeUndefined();
});

it('the test pod requests only the resources that the change has reduced', async () => {
  const result = await checked({ after: less({ cpu: '1900m', memory: '4194304Ki' }) });
  expect(JSON.stringify(result?.writes)).toContain('"requests":{"cpu":"1m"}');
});

it.each([
  ['"registry.lan/pause:3"\n', 'registry.lan/pause:3'],
  ["'pause'\n", 'pause'],
  ['', undefined],
])('the sandbox image in %j', (stdout, image) => {
  expect(sandboxImage('/data').parse({ stdout, stderr: '', code: 0 })).toBe(image);
});

it('the watch lasts 20 s, unless FLEET_PRESSURE_WATCH has a number', () => {
  expect([undefined, '', '0', '90'].map(pressureWatchS)).toEqual([20, 20, 0, 90]);
  expect(() => pressureWatchS('1m')).toThrow('not "1m"');
});
