import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { type AddonPod, type AddonPods, addonPods } from '../../../src/k3s/addons/addon-pods.ts';
import { k3sAddonsStep } from '../../../src/k3s/addons/addons.ts';
import { actionsIn, decided, nodesOf } from '../rules/inventory-of.ts';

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
        charts: new Map([['traefik', true]]),
      }),
      false,
    ],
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

  it.each([
    ['by a run that may have begun the cluster a moment ago', {}, {}, false],
    ['by a plan, for which somebody waits', {}, { ansible_check_mode: true }, true],
    ['to wait for them', { wait: true }, {}, true],
  ])('are asked for %s', async (_who, args, vars, evenIfNew) => {
    const { addons } = k3sAddonsStep.look(args, (await nodesOf({ vars }))('s1'));
    const { key } = addonPods('/var/lib/rancher/k3s/server/manifests', evenIfNew);
    expect(addons).toMatchObject({ fact: { key } });
  });

  it('are starting in a cluster that has just begun, without a question to its API', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'fleet-addons-'));
    for (const name of ['manifests', 'tls']) mkdirSync(join(folder, name));
    writeFileSync(join(folder, 'manifests/coredns.yaml'), '');
    writeFileSync(join(folder, 'tls/server-ca.crt'), '');
    const asked = async () => {
      const fact = addonPods(join(folder, 'manifests'), false);
      const answer = spawnSync('sh', ['-c', String(fact.sh)], {
        encoding: 'utf8',
        env: { PATH: process.env.PATH },
      });
      return fact.parse({ ...answer, code: answer.status ?? 1 });
    };
    expect(await plan(await asked())).toEqual({ verdict: 'unchanged', because: 'still starting: coredns' });
    const before = Date.now() / 1000 - 90;
    utimesSync(join(folder, 'tls/server-ca.crt'), before, before);
    // There is no kubectl here.
    expect(await asked()).toMatchObject({ kind: 'unavailable' });
    rmSync(folder, { recursive: true });
  });

  it('are read from one answer of kubectl', () => {
    const stdout = [
      'enabled coredns.yaml',
      'enabled metrics-server',
      'now 1797732060',
      'item Deployment\tcoredns\t2026-12-20T02:00:00Z\t1\t\t\t\t\t\t\t\t',
      'item HelmChart\ttraefik\t2026-12-20T02:00:00Z\t\t\thelm-install-traefik\t\t\t\t\t\t',
      'item Pod\tcoredns-1\t2026-12-20T02:00:30Z\t\t\t\tPending\tFalse\tImagePullBackOff\t\t\tno such host',
      'item Pod\tcoredns-2\t2026-12-20T02:00:30Z\t\t\t\tPending\t\t\tUnschedulable\t0/1 nodes are available\t',
    ].join('\n');
    expect(addonPods('/m').parse({ code: 0, stdout, stderr: '' })).toEqual({
      kind: 'seen',
      enabled: ['coredns', 'metrics-server'],
      deployments: new Map([['coredns', { desired: 1, available: 0 }]]),
      charts: new Map([['traefik', true]]),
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
