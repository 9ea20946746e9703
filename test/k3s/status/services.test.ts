import { describe, expect, it } from 'vitest';
import type { NotRunning } from '../../../src/k3s/health/finding.ts';
import { healthOf } from '../../../src/k3s/status/health.ts';
import type { NodeStatus } from '../../../src/k3s/status/node-status.ts';
import type { ObservedCluster } from '../../../src/k3s/status/observe-cluster.ts';
import type { ObservedChart, ObservedServices } from '../../../src/k3s/status/observe-services.ts';
import { untilHealthy } from '../../../src/k3s/status/wait.ts';
import { createPalette } from '../../../src/ui/color.ts';
import { servicesText } from '../../../src/ui/status-services.ts';

const chart = (name: string, more: Partial<ObservedChart> = {}): ObservedChart => ({
  ...{ name, namespace: 'kube-system', targetNamespace: name, chart: name, version: '1.2.3' },
  ...{ state: 'deployed', reason: '', owner: 'fleet', ...more },
});

const stuck = (name: string, more: Partial<NotRunning> = {}): NotRunning => ({
  ...{ kind: 'Deployment', namespace: 'shop', name, ready: 0, wanted: 2 },
  ...{ reason: 'it exits with code 1 (3 restarts)', isStarting: false, ...more },
});

const node: NodeStatus = {
  ...{
    host: 'server-1',
    node: 'server-1',
    role: 'server',
    installed: 'v1.36.3+k3s1',
    running: 'v1.36.3+k3s1',
  },
  ...{ service: 'active', ready: true, voter: true, cordoned: false, certificateDays: 300, drift: undefined },
};

function seen(
  services: Partial<ObservedServices> = {},
  more: Partial<ObservedCluster> = {},
): ObservedCluster {
  return {
    ...{ apiAnswers: true, nodes: [node], unmanagedNodes: [], several: undefined, failures: [] },
    api: { url: 'https://10.0.0.1:6443', server: 'server-1', virtual: [], servers: [] },
    services: { charts: [], pods: [], addresses: [], ...services },
    ...more,
  };
}

function healthProblems(observed: ObservedCluster): readonly string[] {
  const { failures, starting } = healthOf(observed);
  return [...failures, ...starting];
}

const shown = (one: ObservedCluster): readonly string[] =>
  servicesText(one, createPalette(false)).split('\n');

describe('below the nodes', () => {
  it('a cluster with nothing on it has one line', () => {
    expect(shown(seen())).toEqual(['API        https://10.0.0.1:6443 on server-1']);
  });

  it('charts that are deployed share a line; those of k3s are only shown when they fail', () => {
    const charts = [
      chart('cert-manager'),
      chart('metallb'),
      chart('rancher', { state: 'failed', reason: 'context deadline exceeded' }),
      chart('traefik', { owner: 'k3s' }),
    ];
    expect(shown(seen({ charts })).slice(1)).toEqual([
      'Charts     cert-manager 1.2.3, metallb 1.2.3: deployed',
      '           rancher 1.2.3: failed: context deadline exceeded',
    ]);
  });

  it('a chart of k3s that Helm retries is shown with the cause', () => {
    const charts = [
      chart('traefik', { owner: 'k3s', state: 'installing', reason: 'Helm will retry: no CRDs' }),
    ];
    expect(shown(seen({ charts }))[1]).toBe('Charts     traefik 1.2.3: installing: Helm will retry: no CRDs');
  });

  it('pods have at most ten lines, and those that only lack a node share one', () => {
    const pods = [
      ...['a', 'b'].map((name) => stuck(name, { node: 'agent-1', reason: 'the node agent-1 is not ready' })),
      ...Array.from({ length: 11 }, (_, index) => stuck(`web-${index}`)),
      stuck('new', { isStarting: true, ready: 2 }),
    ];
    const lines = shown(seen({ pods })).slice(1);
    expect(lines).toHaveLength(11);
    expect(lines[0]).toBe('Pods       shop/a, shop/b: the node agent-1 is not ready');
    expect(lines[1]).toBe('           shop/web-0: 0 of 2 run, it exits with code 1 (3 restarts)');
    expect(lines[10]).toBe('           and 2 more workloads');
  });

  it('addresses say where a name has to lead', () => {
    const named = { namespace: 'shop', name: 'web', ageS: 5 } as const;
    const addresses = [
      { ...named, kind: 'Ingress', urls: ['https://shop.example.org'], addresses: ['10.0.0.40'] },
      { ...named, kind: 'Service', urls: ['http://10.0.0.4'], addresses: ['10.0.0.4', '10.0.0.40'] },
      { ...named, kind: 'Service', urls: [], addresses: [] },
    ] as const;
    expect(shown(seen({ addresses })).slice(1)).toEqual([
      'Addresses  shop/web: https://shop.example.org (10.0.0.40)',
      '           shop/web: http://10.0.0.4 (10.0.0.40)',
      '           shop/web: no address yet',
    ]);
  });

  it.each([
    [['server-2'], 'on server-2'],
    [[], 'on no server'],
    [undefined, 'on no reachable server'],
    [['server-1', 'server-2'], 'on server-1, server-2 at once'],
  ])('a virtual address that %j hold is %s', (heldBy, where) => {
    const api = { url: 'https://10.0.0.10:6443', virtual: [{ address: '10.0.0.10', heldBy }], servers: [] };
    expect(shown(seen({}, { api }))).toEqual([`API        https://10.0.0.10:6443 ${where}`]);
  });

  it('text of the cluster cannot fake a line or reach the terminal', () => {
    const [line] = shown(seen({ pods: [stuck('web', { reason: 'a\nPods  \u001b[31mb' })] })).slice(1);
    expect(line).toBe('Pods       shop/web: 0 of 2 run, a ⏎ Pods  \\u001b[31mb');
  });
});

describe('the verdict', () => {
  const balancer = { kind: 'Service', namespace: 'shop', name: 'web', urls: [], addresses: [] } as const;
  const lostVolumes = [{ name: 'pvc-1', claim: 'shop/data', path: '/srv/data', host: 'server-1' }];
  const vipOn = (heldBy?: string[]) => ({
    api: { url: undefined, virtual: [{ address: '10.0.0.10', heldBy }], servers: [] },
  });
  const coreDns = stuck('coredns', { namespace: 'kube-system' });
  const gone = [{ kind: 'StatefulSet', name: 'shop/db', source: 'shop.yaml', isOfChart: false }];
  const noDns = { kind: 'pending', because: 'it is starting' } as const;

  it.each<[ObservedCluster, string]>([
    [seen({ pods: [stuck('web')] }), 'shop/web: 0 of 2 run, it exits with code 1'],
    [seen({ pods: [stuck('web')], exempt: ['shop/api'] }), 'shop/web'],
    [
      seen({ dns: { kind: 'off', because: 'CoreDNS is scaled to 0', hasFailed: true } }),
      'cluster DNS has no ready pod: CoreDNS is scaled to 0',
    ],
    [seen({ dns: noDns, pods: [coreDns], exempt: ['*'] }), 'cluster DNS has no ready pod: it exits'],
    [seen({ lostVolumes }), 'shop/data: /srv/data does not exist on server-1'],
    [seen({ gone }), 'the cluster no longer has StatefulSet shop/db of the manifest shop.yaml'],
    [seen({}, vipOn([])), '10.0.0.10 is on no server'],
    [seen({ charts: [chart('traefik', { owner: 'k3s', state: 'failed', reason: 'no image' })] }), 'no image'],
    [seen({ charts: [chart('web', { state: 'installing', isOverdue: true })] }), 'the chart web'],
    [seen({ addresses: [{ ...balancer, ageS: 600 }] }), 'shop/web has no address'],
    [seen({}, { services: undefined, servicesError: 'timeout' }), 'cannot list the workloads: timeout'],
  ])('is unhealthy, with one error (%#): $1', (observed, cause) => {
    expect(healthOf(observed)).toMatchObject({
      isHealthy: false,
      errors: [{ message: expect.stringContaining(cause) }],
    });
  });

  it.each<[string, ObservedCluster, number]>([
    ['a workload that starts', seen({ pods: [stuck('web', { isStarting: true })] }), 1],
    ['CoreDNS that starts', seen({ dns: noDns, pods: [{ ...coreDns, isStarting: true }] }), 1],
    [
      'a new chart and load balancer',
      seen({ charts: [chart('web', { state: 'installing' })], addresses: [{ ...balancer, ageS: 599 }] }),
      2,
    ],
    ['disabled CoreDNS', seen({ dns: { kind: 'off', because: 'CoreDNS is disabled' } }), 0],
    ['what is exempt', seen({ pods: [stuck('web')], lostVolumes, gone, exempt: ['shop/*'] }), 0],
    ['an inventory of agents', seen({}, { services: undefined }), 0],
    ['a virtual IP outside of the limit', seen({}, vipOn()), 0],
  ])('is healthy with %s', (_name, observed, starting) => {
    const health = healthOf(observed);
    expect([health.isHealthy, health.errors, health.starting.length]).toEqual([true, [], starting]);
  });

  it('leaves an exempt workload in the list', () => {
    expect(shown(seen({ pods: [stuck('web')], exempt: ['shop/*'] }))[1]).toContain('shop/web');
  });
});

describe('--wait', () => {
  it('waits for all of it', () => {
    const service = {
      kind: 'Service',
      namespace: 'shop',
      name: 'web',
      urls: [],
      addresses: [],
      ageS: 5,
    } as const;
    const bad = seen(
      {
        charts: [chart('metallb', { state: 'installing' })],
        pods: [stuck('new', { isStarting: true })],
        addresses: [service],
      },
      {
        nodes: [{ ...node, ready: false, reason: 'its k3s is inactive' }],
        api: { url: 'https://10.0.0.10:6443', virtual: [{ address: '10.0.0.10', heldBy: [] }], servers: [] },
      },
    );
    expect(healthProblems(bad)).toEqual([
      'server-1 is not ready: its k3s is inactive',
      '10.0.0.10 is on no server',
      'the chart metallb is being installed',
      'shop/new: 0 of 2 run, it exits with code 1 (3 restarts)',
      'the load balancer shop/web has no address',
    ]);
    expect(healthProblems(seen({ charts: [chart('metallb')] }))).toEqual([]);
    expect(healthProblems(seen({}, { services: undefined, servicesError: 'timeout' }))).toHaveLength(1);
  });

  it('ends with the first look at which nothing is missing, and tells what was', async () => {
    const looks = [seen({ pods: [stuck('web')] }), seen()];
    const told: string[] = [];
    const last = await untilHealthy(
      { observe: async () => looks.shift() ?? seen() },
      { forMs: 60_000, everyMs: 1 },
      (text) => void told.push(text),
    );
    expect(healthProblems(last)).toEqual([]);
    expect(told).toEqual(['waiting for up to 1m: shop/web: 0 of 2 run, it exits with code 1 (3 restarts)']);
  });

  it('reports a problem once, although its process ID changes', async () => {
    const looks = [411, 5230].map((pid) => seen({ pods: [stuck('web', { reason: `no /proc/${pid}/ns` })] }));
    const reported: string[] = [];
    await untilHealthy(
      { observe: async () => looks.shift() ?? seen() },
      { forMs: 60_000, everyMs: 1 },
      (text) => void reported.push(text),
    );
    expect(reported).toHaveLength(1);
  });

  it.each([
    ['executing "web/templates/a.yaml" at <.Values.a.b>: nil pointer evaluating interface {}.b', 1],
    ['failed calling webhook "webhook.cert-manager.io"', 2],
    ['execution error at (traefik/templates/validate.yaml): Required CRDs are missing', 2],
  ])('for a chart that fails with %s it looks %i times', async (reason, times) => {
    const looks = [seen({ charts: [chart('web', { state: 'failed', reason })] }), seen()];
    await untilHealthy(
      { observe: async () => looks.shift() ?? seen() },
      { forMs: 60_000, everyMs: 1 },
      () => {},
    );
    expect(2 - looks.length).toBe(times);
  });

  it('gives up after its time with what is still missing', async () => {
    const last = await untilHealthy(
      { observe: async () => seen({ pods: [stuck('web')] }) },
      { forMs: 5, everyMs: 1 },
      () => {},
    );
    expect(healthProblems(last)).toHaveLength(1);
  });
});
