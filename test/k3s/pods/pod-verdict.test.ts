import { expect, it } from 'vitest';
import { listedPod } from '../../../src/k3s/pods/listed-pod.ts';
import { judgePod, type NodeStates, readyNodes } from '../../../src/k3s/pods/pod-verdict.ts';
import { ago, type Desired, nowS, ownedBy, served } from '../health/workload-objects.ts';

const verdictOn = (pod: Desired, lastEvent?: string, nodes: NodeStates = readyNodes) =>
  judgePod(listedPod(served('Pod', 'web', pod) as never), { nowS, nodes, lastEvent: () => lastEvent });

const waiting = (reason: string, message?: string) => ({ state: { waiting: { reason, message } } });
const running = (forS: number) => ({ state: { running: { startedAt: ago(forS) } } });
const exit = (
  exitCode: number,
  agoS: number,
  ranForS = 2,
  reason = exitCode === 0 ? 'Completed' : 'Error',
) => ({
  terminated: { exitCode, reason, finishedAt: ago(agoS), startedAt: ago(agoS + ranForS) },
});
const after = (restartCount: number, lastState: object) => ({ restartCount, lastState });
const condition = (type: string, holds: boolean, forS: number) => ({
  type,
  status: holds ? 'True' : 'False',
  lastTransitionTime: ago(forS),
});
const pod = (container: object, ...conditions: object[]): Desired => ({
  status: {
    phase: 'Running',
    conditions,
    containerStatuses: [{ image: 'registry.lan/web:2', ...container }],
  },
});
const ready = (forS: number, more: object, ...conditions: object[]) =>
  pod({ ...running(forS), ...more }, condition('Ready', true, forS), ...conditions);
const unscheduled = (message: string): Desired => ({
  spec: { nodeName: '' },
  status: { phase: 'Pending', conditions: [{ type: 'PodScheduled', status: 'False', message }] },
});

it.each<[string, Desired]>([
  [
    'the image registry.lan/web:2 cannot be pulled',
    pod(waiting('ImagePullBackOff', 'Back-off pulling image')),
  ],
  [
    'the image registry.lan/web:2 cannot be pulled: not found',
    pod(
      waiting(
        'ErrImagePull',
        'failed to resolve reference "registry.lan/web:2": registry.lan/web:2: not found',
      ),
    ),
  ],
  [
    'the image registry.lan/web:2 cannot be pulled: dial tcp: lookup registry.lan: no such host',
    pod(
      waiting(
        'ErrImagePull',
        'Head "https://registry.lan/v2/web/manifests/2": dial tcp: lookup registry.lan: no such host',
      ),
    ),
  ],
  ['it exits with code 3 (7 restarts)', pod({ ...waiting('CrashLoopBackOff'), ...after(7, exit(3, 5)) })],
  [
    'it needs more memory than its limit (1 restart)',
    pod({ ...waiting('CrashLoopBackOff'), ...after(1, exit(137, 5, 2, 'OOMKilled')) }),
  ],
  [
    'it cannot start: secret "db" not found',
    pod(waiting('CreateContainerConfigError', 'secret "db" not found')),
  ],
  [
    'it cannot be scheduled: 0/3 nodes are available: 3 Insufficient memory',
    unscheduled(
      '0/3 nodes are available: 3 Insufficient memory. preemption: 0/3 nodes are available: 3 No victims.',
    ),
  ],
  [
    'Evicted: The node was low on memory',
    { status: { phase: 'Failed', reason: 'Evicted', message: 'The node was low on memory' } },
  ],
])('a pod has failed at once if %s', (reason, desired) => {
  expect(verdictOn({ ...desired, ageS: 9 })).toMatchObject({ state: 'failed', reason, isError: true });
});

const unready = (startedS: number, unreadyS: number) =>
  pod(running(startedS), condition('Ready', false, unreadyS));
const creating = pod(waiting('ContainerCreating'));

it.each<[string, number, Desired, string, string?]>([
  ['meets the taints of a new node', 30, unscheduled('1 node(s) had untolerated taint(s)'), 'in grace'],
  ['meets taints that stay', 60, unscheduled('1 node(s) had untolerated taint(s)'), 'failed'],
  ['has not been ready yet', 500, unready(490, 500), 'in grace'],
  ['was never ready in ten minutes', 610, unready(600, 610), 'failed'],
  ['was ready, and fails its probe', 300, unready(290, 2), 'failed'],
  ['has no status', 599, {}, 'in grace'],
  ['has no status', 600, {}, 'failed'],
  ['has a time far in the future', 700, pod(running(-9000), condition('Ready', false, -9000)), 'failed'],
  ['pulls a large image', 500, creating, 'in grace', 'Pulling image "web"'],
  ['has just missed its volume', 20, creating, 'in grace', 'MountVolume.SetUp failed'],
  ['keeps missing its volume', 60, creating, 'failed', 'MountVolume.SetUp failed'],
  ['has a long grace period', 9000, { metadata: { deletionTimestamp: ago(-3000) } }, 'in grace'],
  ['does not terminate', 9000, { metadata: { deletionTimestamp: ago(600) } }, 'failed'],
])('a pod that %s, after %i s', (_what, ageS, desired, state, event) => {
  expect(verdictOn({ ...desired, ageS }, event).state).toBe(state);
});

const oom = (agoS: number, ranForS: number) => exit(137, agoS, ranForS, 'OOMKilled');
const powerCut = (agoS: number) => exit(255, agoS, 40, 'Unknown');
const rebooted = (agoS: number) => condition('PodReadyToStartContainers', true, agoS);
const noSandbox = condition('PodReadyToStartContainers', false, 5);

it.each<[string, Desired, string, boolean]>([
  ['has exited once', pod({ state: exit(1, 10) }, condition('Ready', false, 10)), 'in grace', false],
  [
    'has exited once, a minute ago',
    pod({ state: exit(1, 60) }, condition('Ready', false, 60)),
    'failed',
    false,
  ],
  ['has exited twice', pod({ state: exit(1, 1), restartCount: 1 }), 'failed', false],
  ['has ended twice with code 0', pod({ state: exit(0, 1), restartCount: 1 }), 'failed', false],
  ['ends with code 0, and runs again', ready(1, after(4, exit(0, 40))), 'failed', false],
  ['ends with code 0 every hour', ready(1, after(900, exit(0, 2, 3600))), 'works', true],
  ['has just restarted once', ready(2, after(1, exit(1, 3))), 'in grace', false],
  ['has restarted twice, and runs', ready(25, after(2, exit(1, 35))), 'works', true],
  ['was killed for memory 900 times', ready(25, after(900, oom(26, 30))), 'failed', true],
  ['is killed for memory every 15 minutes', ready(25, after(900, oom(26, 900))), 'failed', true],
  ['has not run for ten minutes since', ready(599, after(900, oom(600, 30))), 'failed', true],
  ['has run for ten minutes since', ready(600, after(900, oom(601, 30))), 'works', true],
  ['has crashed after a month', ready(2, after(7, oom(3, 30 * 86_400))), 'works', true],
  ['has had its ninth power cut', ready(2, after(9, powerCut(30))), 'works', true],
  [
    'waits after a power cut',
    pod({ state: powerCut(30), restartCount: 9 }, condition('Ready', false, 9)),
    'in grace',
    false,
  ],
  [
    'was stopped for a reboot',
    pod({ state: exit(143, 30), restartCount: 9 }, noSandbox, condition('Ready', false, 9)),
    'in grace',
    false,
  ],
  ['is back from a reboot', ready(2, after(9, exit(143, 30)), rebooted(3)), 'works', true],
  ['has missed the API after a reboot', ready(25, after(10, exit(1, 26)), rebooted(30)), 'works', true],
  ['keeps crashing after a reboot', ready(25, after(14, exit(1, 65)), rebooted(140)), 'failed', true],
  [
    'loses its sandbox over and over',
    pod({ ...waiting('CrashLoopBackOff'), ...after(30, exit(143, 100)) }, rebooted(99)),
    'failed',
    false,
  ],
])('a pod that %s', (_what, desired, state, isAvailable) => {
  expect(verdictOn(desired)).toMatchObject({ state, isAvailable });
});

const ofJob = (init: object, main: object = waiting('PodInitializing'), restartPolicy?: string): Desired => ({
  metadata: ownedBy('Job', 'backup'),
  spec: { restartPolicy: 'OnFailure', initContainers: [{ name: 'first', restartPolicy }] },
  status: { initContainerStatuses: [{ name: 'first', ...init }], containerStatuses: [main] },
});

it.each<[string, Desired, string]>([
  ['works in an init container for an hour', ofJob(running(3590)), 'works'],
  ['has retried it', ofJob({ ...running(2), ...after(1, exit(1, 3)) }), 'works'],
  ['waits to retry it', ofJob({ ...waiting('CrashLoopBackOff'), ...after(2, exit(1, 3)) }), 'in grace'],
  ['goes on to its main container', ofJob({ state: exit(0, 5, 3500) }), 'in grace'],
  ['does not get to its main container', ofJob({ state: exit(0, 600) }), 'failed'],
  ['runs without being ready', ofJob({ state: exit(0, 3000) }, running(2999)), 'works'],
  ['runs nothing but a sidecar', ofJob(running(3590), undefined, 'Always'), 'failed'],
])('the pod of a Job that %s', (_what, desired, state) => {
  expect(verdictOn(desired).state).toBe(state);
});

it.each([
  [new Map([['agent-1', { isReady: false }]]), 'the node agent-1 is not ready'],
  [new Map(), 'the node agent-1 has been deleted'],
])('a pod that was ready last names its lost node (%#)', (nodes, reason) => {
  const lost = { state: 'failed', reason, lostNode: 'agent-1', isAvailable: false };
  expect(verdictOn(ready(3000, {}), undefined, nodes)).toMatchObject(lost);
});
