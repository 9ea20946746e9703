import { describe, expect, it } from 'vitest';
import type { Wait } from '../../../src/engine/action.ts';
import type { FactReader } from '../../../src/engine/fact.ts';
import { type AddonPod, type AddonPods, addonPods } from '../../../src/k3s/addons/addon-pods.ts';
import { k3sAddonsStep } from '../../../src/k3s/addons/addons.ts';
import { apiWith, readFrom } from '../../kubernetes/api-with.ts';
import { actionsIn, decided, nodesOf } from '../rules/inventory-of.ts';
import { waitingPod, workloads } from './workloads.ts';

const pod = (name: string, more: Partial<AddonPod> = {}): AddonPod => ({
  name,
  phase: 'Running',
  isReady: true,
  ageS: 20,
  reason: '',
  message: '',
  ...more,
});

type Observed = Extract<AddonPods, { kind: 'seen' }>;
const seen = (pods: readonly AddonPod[], available: number, more: Partial<Observed> = {}): Observed => ({
  kind: 'seen',
  enabled: ['coredns'],
  deployments: new Map([['coredns', { desired: 1, available }]]),
  charts: new Map(),
  pods,
  ...more,
});
const pulling = { phase: 'Pending', isReady: false, reason: 'ImagePullBackOff', message: 'no such host' };
const withTraefik = (isInstalled: boolean): Partial<Observed> => ({
  enabled: ['coredns', 'traefik'],
  charts: new Map([['traefik', isInstalled]]),
});
const retried = (attempts: AddonPod['attempts']): Observed =>
  seen(
    [pod('helm-install-traefik-x', { isReady: false, reason: 'CrashLoopBackOff', ageS: 90, attempts })],
    1,
    withTraefik(false),
  );

describe("k3s' own add-ons", () => {
  const plan = async (addons: AddonPods, args: object = {}, vars: Record<string, unknown> = {}) =>
    decided(k3sAddonsStep, { addons }, (await nodesOf({ vars }))('s1'), args);

  it('that run are looked at no more', async () => {
    const running = await plan(seen([pod('coredns-1')], 1));
    expect(running).toMatchObject({
      does: ['record that the add-ons run'],
      changesNothing: true,
      after: { addons: { kind: 'ran' } },
    });
    expect((await plan({ kind: 'ran' })).verdict).toBe('unchanged');
  });

  it.each<[string, Observed, boolean]>([
    ['not installed yet', seen([], 0, { deployments: new Map() }), true],
    ['a pod that starts', seen([pod('coredns-1', { phase: 'Pending', isReady: false })], 0), true],
    ['an image that may still come', seen([pod('coredns-1', pulling)], 0), true],
    ['an image that does not come', seen([pod('coredns-1', { ...pulling, ageS: 60 })], 0), false],
    [
      'a chart whose job waits',
      seen([pod('helm-install-traefik-x', { ...pulling, ageS: 60 })], 1, {
        enabled: ['coredns', 'traefik'],
        charts: new Map([['traefik', false]]),
      }),
      false,
    ],
    ['a job that waits for its CRDs', retried({ failures: 5, areOthersBusy: true }), true],
    ['a job that keeps failing', retried({ failures: 5, areOthersBusy: false }), false],
  ])(
    'are awaited only if that can help, and named if they cannot start: %s',
    async (_name, addons, helps) => {
      expect(actionsIn(await plan(addons, { wait: true })).length).toBe(helps ? 1 : 0);
      const warning = {
        code: 'ADDON_NOT_RUNNING',
        message: expect.stringMatching(/are not running: (coredns|traefik): /),
      };
      expect(await plan(addons)).toMatchObject({ verdict: 'unchanged', ...(helps ? {} : { warning }) });
      expect('warning' in (await plan(addons))).toBe(!helps);
    },
  );

  it('are still starting while any node imports an archive', async () => {
    const host = (await nodesOf({ agents: ['a1'], vars: { airgap_dir: '/srv' } }))('s1');
    const addons = seen([pod('coredns-1', { ...pulling, ageS: 60 })], 0);
    const running = { kind: 'running', archive: 'a.tar', readBytes: 1, sizeBytes: 2 };
    const planWith = (found: object, args = {}) =>
      decided(k3sAddonsStep, { addons, imports: new Map([['a1', found]]) }, host, args);
    expect(planWith({ kind: 'idle' })).toHaveProperty('warning');
    expect(planWith(running)).not.toHaveProperty('warning');
    expect(planWith(running)).toMatchObject({ result: { starting: ['coredns'] } });

    const waiting = planWith(running, { wait: true });
    const wait = (waiting.verdict === 'change' ? waiting.actions[0] : expect.unreachable()) as Wait;
    expect(wait.holds(addons)).toBe(true);
    await wait.delay?.update((async () => running) as FactReader['askAgain']);
    expect(wait.holds(addons)).not.toBe(true);
  });

  it('do not count if they are disabled, although k3s has not deleted their files yet', async () => {
    const addons = seen([pod('coredns-1')], 1, { enabled: ['coredns', 'local-path-provisioner', 'traefik'] });
    const vars = { server_config_yaml: 'disable: [traefik, local-storage]' };
    expect(await plan(addons, {}, vars)).toMatchObject({
      because: 'coredns run',
      after: { addons: { kind: 'ran' } },
    });
  });

  it('are not awaited without a network, which is installed later', async () => {
    const addons = seen(
      [pod('coredns-1', { phase: 'Pending', isReady: false, reason: 'Unschedulable', ageS: 60 })],
      0,
    );
    const vars = { server_config_yaml: 'flannel-backend: none' };
    expect((await plan(addons, { wait: true }, vars)).verdict).toBe('unchanged');
    expect(await plan(addons, {}, vars)).toMatchObject({
      warning: { fix: expect.stringContaining('install a network plugin') },
    });
  });

  it('are fine when their user wants no replica, has renamed the chart’s workload, or has disabled all', async () => {
    const none = seen([], 0, { deployments: new Map([['coredns', { desired: 0, available: 0 }]]) });
    const chart = seen([], 1, { enabled: ['traefik'], charts: new Map([['traefik', true]]) });
    for (const addons of [none, chart]) expect(await plan(addons)).toMatchObject({ changesNothing: true });
    expect(await plan({ ...none, enabled: [] })).not.toHaveProperty('warning');
  });

  const noPodYet = new Map(['coredns', 'traefik'].map((name) => [name, { desired: 1, available: 0 }]));

  it.each<[string, Observed, readonly string[] | undefined]>([
    ['Helm runs', seen([pod('helm-install-traefik-x')], 1, withTraefik(false)), ['traefik']],
    ['no pod exists', seen([], 0, { ...withTraefik(true), deployments: noPodYet }), ['coredns', 'traefik']],
    ['a port is closed', seen([pod('svclb-traefik-1', { phase: 'Pending' })], 1), ['servicelb']],
    ['a node is down', seen([pod('svclb-traefik-1', { isReady: false })], 1), undefined],
    [
      'another is stuck',
      seen([pod('coredns-1', { ...pulling, ageS: 60 })], 0, withTraefik(false)),
      ['traefik'],
    ],
  ])('are named while they start: %s', async (_name, addons, starting) => {
    expect(await plan(addons)).toMatchObject(starting ? { result: { starting } } : { changesNothing: true });
  });

  it('are checked again with another node or another list in disable', async () => {
    const setups = [{}, { agents: ['a9'] }, { vars: { server_config_yaml: 'disable: [traefik]' } }];
    const scripts = setups.map(async (setup) =>
      JSON.stringify(
        k3sAddonsStep.look({}, (await nodesOf({ servers: ['s1'], agents: [], ...setup }))('s1')),
      ),
    );
    expect(new Set(await Promise.all(scripts)).size).toBe(3);
  });

  it('need no request once they have run', async () => {
    const api = apiWith({});
    expect(await readFrom(api, addonPods('/m', ''), () => ({ stdout: 'ran\n' }))).toEqual({ kind: 'ran' });
    expect(api.asked).toEqual([]);
  });

  it('are read from the workloads of kube-system', async () => {
    const unscheduled = { type: 'PodScheduled', reason: 'Unschedulable', message: '0/1 nodes are available' };
    const served = workloads({
      deployments: [{ metadata: { name: 'coredns' }, spec: { replicas: 1 } }],
      charts: ['traefik', 'traefik-crd'].map((name) => ({
        metadata: { name },
        status: { jobName: `helm-install-${name}` },
      })),
      jobs: [
        { metadata: { name: 'helm-install-traefik' } },
        { metadata: { name: 'helm-install-traefik-crd' }, status: { succeeded: 1 } },
      ],
      pods: [
        waitingPod('ImagePullBackOff', 'no such host'),
        { metadata: { name: 'coredns-2' }, status: { phase: 'Pending', conditions: [unscheduled] } },
      ],
    });
    const stdout = 'enabled coredns.yaml\nenabled metrics-server\n';
    expect(await readFrom(served, addonPods('/m', ''), () => ({ stdout }))).toEqual({
      kind: 'seen',
      enabled: ['coredns', 'metrics-server'],
      deployments: new Map([['coredns', { desired: 1, available: 0 }]]),
      charts: new Map([
        ['traefik', false],
        ['traefik-crd', true],
      ]),
      pods: [
        expect.objectContaining({ name: 'coredns-1', reason: 'ImagePullBackOff', message: 'no such host' }),
        expect.objectContaining({
          name: 'coredns-2',
          reason: 'Unschedulable',
          message: '0/1 nodes are available',
        }),
      ],
    });
  });
});
