import { describe, expect, test } from 'vitest';
import { clusterNeeds } from '../../../src/k3s/airgap/desired-images.ts';
import type { ChartFiles } from '../../../src/k3s/charts/chart-files.ts';
import { valuesOf } from '../../../src/k3s/charts/chart-values.ts';
import type { InstalledCharts } from '../../../src/k3s/charts/facts/installed-charts.ts';
import { k3sHelmChartsStep } from '../../../src/k3s/charts/helm-charts.ts';
import type { Values } from '../../../src/k3s/inventory/charts/merged-values.ts';
import { settingsOf } from '../../../src/k3s/inventory/settings.ts';
import { chartCheck } from '../../../src/k3s/preflight/chart-findings.ts';
import { mustParseVersion } from '../../../src/k3s/rules/version.ts';
import { findingsOf } from '../preflight/checked-host.ts';
import { type AnyPlan, actionsIn, decided, type Nodes, nodesOf } from '../rules/inventory-of.ts';

/** What the known charts get, or are refused for, because of the cluster that they run in. */

type Vars = Readonly<Record<string, unknown>>;

/** The values of the first chart. @param file the text of `own.yml` */
async function valuesFor(
  charts: readonly unknown[],
  { vars, ...nodes }: Nodes = {},
  file = '',
): Promise<Values> {
  const host = (await nodesOf({ ...nodes, vars: { charts, ...vars } }))('s1');
  const bytes = Buffer.from(file);
  const files = new Map([['own.yml', { kind: 'file', path: '/own.yml', bytes, sizeBytes: bytes.length }]]);
  const [chart] = settingsOf(host).charts;
  if (chart === undefined) throw new Error('no chart');
  return valuesOf(chart, files as unknown as ChartFiles, host);
}

const metallb = { name: 'metallb', addresses: '10.0.0.80-99' };
const bgp = { ...metallb, mode: 'bgp', asn: 64513, peers: [{ address: '10.0.0.254', asn: 64512 }] };
const rancher = { name: 'rancher', hostname: 'r.home.org' };
const critical = { key: 'CriticalAddonsOnly', operator: 'Exists' };

describe("MetalLB's speaker", () => {
  test('tolerates what the Traefik of k3s tolerates', async () => {
    expect(await valuesFor([metallb])).toMatchObject({ speaker: { tolerations: [critical] } });
  });

  test('and so does FRR, which speaks BGP for it', async () => {
    expect(await valuesFor([bgp])).toMatchObject({
      speaker: { tolerations: [critical] },
      'frr-k8s': { frrk8s: { tolerations: [critical] } },
    });
  });

  test('follows the tolerations that the inventory gives to Traefik', async () => {
    const edge = { key: 'edge', operator: 'Exists' };
    const traefik = { name: 'traefik', values: { tolerations: [edge] } };
    expect(await valuesFor([metallb, traefik])).toMatchObject({ speaker: { tolerations: [critical, edge] } });
  });
});

describe('Longhorn', () => {
  const onServers = (value: string): string => `{{ ['${value}'] if 'server' in group_names else [] }}`;
  const tainted = { node_taints: onServers('CriticalAddonsOnly=true:NoExecute') };
  const five = { servers: ['s1', 's2', 's3'], agents: ['a1', 'a2'] };

  test.each<[string, Vars, Vars, number]>([
    ['no taints', {}, {}, 3],
    ['node_taints', tainted, {}, 2],
    ['node-taint in the config', { server_config_yaml: 'node-taint: ["a=b:NoSchedule"]' }, {}, 2],
    ['node-taint in the arguments', { extra_server_args: '--node-taint a:NoSchedule' }, {}, 2],
    ['servers without a kubelet', { extra_server_args: '--disable-agent' }, {}, 2],
    ['a taint that only prefers', { node_taints: ['a=b:PreferNoSchedule'] }, {}, 3],
    ['taints on all nodes', { node_taints: ['a=b:NoSchedule'] }, {}, 1],
    ['a tolerated taint', tainted, { global: { tolerations: [critical] } }, 3],
    ['a toleration of all', tainted, { longhornManager: { tolerations: [{ operator: 'Exists' }] } }, 3],
    ['another effect', tainted, { global: { tolerations: [{ ...critical, effect: 'NoSchedule' }] } }, 2],
    ['another value', tainted, { global: { tolerations: [{ key: critical.key, value: 'no' }] } }, 2],
    [
      'a node selector',
      { node_labels: "{{ ['disk=ssd'] if inventory_hostname == 'a1' else [] }}" },
      { global: { nodeSelector: { disk: 'ssd' } } },
      1,
    ],
    [
      'a selector with a secret value',
      { node_labels: ['db-pass=ssd'] },
      { global: { nodeSelector: { 'db-pass': 'ssd' } } },
      3,
    ],
    ['a selector of labels that are set elsewhere', {}, { global: { nodeSelector: { disk: 'ssd' } } }, 3],
  ])('counts the nodes that can store a replica: %s', async (_, vars, values, count) => {
    expect(await valuesFor([{ name: 'longhorn', values }], { ...five, vars })).toMatchObject({
      persistence: { defaultClassReplicaCount: count },
      ...(count < 3 ? { defaultSettings: { defaultReplicaCount: count } } : {}),
    });
  });

  test('reads tolerations in values_files too', async () => {
    const file = JSON.stringify({ global: { tolerations: [critical] } });
    const charts = [{ name: 'longhorn', values_files: ['own.yml'] }];
    expect(await valuesFor(charts, { ...five, vars: tainted }, file)).toEqual({
      global: { tolerations: [critical] },
      persistence: { defaultClassReplicaCount: 3 },
    });
  });

  const other = (name: string): Vars => ({ name, repository: 'https://charts.example.org' });
  const noFlannel = { server_config_yaml: 'flannel-backend: none' };
  test.each<[string, readonly unknown[], Vars, boolean]>([
    ['flannel', ['longhorn'], {}, false],
    ['Cilium among the charts', ['longhorn', other('cilium')], {}, true],
    ['a network plugin from elsewhere', ['longhorn'], noFlannel, true],
    ['Calico', ['longhorn', other('tigera-operator')], noFlannel, false],
    ['another version', [{ name: 'longhorn', version: '1.12.2' }], noFlannel, false],
  ])('and its network policies with %s', async (_, charts, vars, isOff) => {
    const { networkPolicies } = await valuesFor(charts, { vars });
    expect(networkPolicies).toEqual(isOff ? { restrictInternalTraffic: false } : undefined);
  });
});

describe('Rancher', () => {
  test.each<[Vars, string | undefined]>([
    [{}, undefined],
    [{ tls: 'letsencrypt', email: 'me@home.org' }, 'system-store'],
    [{ tls: 'secret' }, 'system-store'],
    [{ values: { tls: 'external' } }, 'system-store'],
    [{ tls: 'secret', values: { privateCA: true } }, undefined],
    [{ tls: 'secret', values: { agentTLSMode: 'strict' } }, 'strict'],
  ])('with %j has agents that trust its certificate', async (entry, mode) => {
    expect((await valuesFor([{ ...rancher, ...entry }])).agentTLSMode).toBe(mode);
  });

  test('takes its system charts from its image only with airgap_dir', async () => {
    expect(await valuesFor([rancher])).not.toHaveProperty('useBundledSystemChart');
    expect(await valuesFor([rancher], { vars: { airgap_dir: '/airgap' } })).toMatchObject({
      useBundledSystemChart: true,
    });
  });

  test('names the list of the images that it installs by itself', async () => {
    const host = (await nodesOf({ vars: { charts: [rancher] } }))('s1');
    const files = [{ name: 'charts/rancher-2.15.0.tgz', path: '/airgap/charts/rancher-2.15.0.tgz' }];
    const { unknown } = await clusterNeeds({
      ...{ charts: settingsOf(host).charts, manifests: [], release: undefined, host },
      files: files as never,
      helm: async () => 'true',
    });
    expect(unknown.map(({ because }) => because).join()).toContain('/download/v2.15.0/rancher-images.txt');
  });
});

describe('the preflight checks', () => {
  interface Node {
    readonly architecture?: string;
    readonly isServer?: true;
    readonly vars?: Vars;
    readonly answers?: Vars;
    readonly release?: string;
  }

  /** The nodes are agents unless stated otherwise, and are shown as `n1`, `n2` …. */
  async function findings(chart: unknown, ...nodes: readonly Node[]): Promise<readonly string[]> {
    const hosts = nodes.map(({ architecture = 'x86_64', isServer, ...more }, index) => ({
      name: `${isServer ? 's' : 'a'}${index + 1}`,
      facts: { architecture, addresses: [] },
      ...more,
    }));
    const all = await findingsOf(chartCheck, hosts, { charts: [chart] });
    return all.map(({ severity, host }) => `${severity} n${host.slice(1)}`);
  }
  const arm = { architecture: 'armv7l' };
  const running = { answers: { service: { state: 'active' } } };

  test.each<[string, readonly Node[], readonly string[]]>([
    ['a new node', [{}, arm], ['error n2']],
    ['a 32-bit system on a 64-bit processor', [{ architecture: 'armv8l' }], ['error n1']],
    ['a node that runs', [running, { ...arm, ...running }], ['warning n2']],
    ['a cluster without other nodes', [{ ...arm, ...running, isServer: true }], ['error n1']],
    ['a tainted node', [{}, { ...arm, vars: { node_taints: ['a:NoSchedule'] } }], []],
    ['64-bit ARM', [{ architecture: 'aarch64' }], []],
  ])('Longhorn on ARM: %s', async (_, hosts, expected) => {
    expect(await findings('longhorn', ...hosts)).toEqual(expected);
  });

  test.each([
    [undefined, 'error n1'],
    ['v1.35.2+k3s1', 'error n1'],
    ['v1.36.1+k3s1', 'warning n1'],
  ])('BGP with an old MetalLB on Kubernetes 1.36, where %s is installed', async (installed, expected) => {
    const host = {
      release: 'v1.36.3+k3s1',
      answers: { binary: { version: installed && mustParseVersion(installed) } },
    };
    expect(await findings({ ...bgp, version: '0.15.3' }, host)).toEqual([expected]);
  });
});

describe('the Pod Security level privileged', () => {
  const empty: InstalledCharts = {
    found: { charts: [], releases: new Map(), secrets: new Map() },
    holdings: new Map(),
    takesSecrets: true,
  };
  async function planFor(chart: unknown, installed: InstalledCharts): Promise<AnyPlan> {
    const host = (await nodesOf({ vars: { charts: [chart] } }))('s1');
    return decided(k3sHelmChartsStep, { installed, files: new Map(), folder: [] }, host);
  }

  test.each<[unknown, string | undefined]>([
    [metallb, 'metallb-system'],
    ['longhorn', 'longhorn-system'],
    [{ name: 'disks', chart: 'longhorn', repository: 'https://mirror.test', namespace: 'disks' }, 'disks'],
    [{ ...metallb, namespace: 'default' }, undefined],
    ['cert-manager', undefined],
  ])('is set before %j is installed', async (chart, namespace) => {
    const [first] = actionsIn(await planFor(chart, empty));
    expect(/^allow privileged pods in the namespace (\S+)/.exec(first ?? '')?.[1]).toBe(namespace);
  });

  test('is added to an installed chart without an upgrade, once', async () => {
    const plan = await planFor('longhorn', empty);
    const installed = (plan.verdict === 'change' ? plan.after?.installed : empty) as InstalledCharts;
    expect((await planFor('longhorn', installed)).verdict).toBe('unchanged');
    expect(actionsIn(await planFor('longhorn', { ...installed, withSecurityLevel: [] }))).toEqual([
      'allow privileged pods in the namespace longhorn-system',
      'wait up to 300 s for the namespace longhorn-system to have a Pod Security level',
    ]);
  });
});
