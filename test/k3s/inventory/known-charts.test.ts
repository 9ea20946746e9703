import { describe, expect, test } from 'vitest';
import { stringify } from 'yaml';
import { asFleetErrors } from '../../../src/core/errors.ts';
import { Secret, withSecretsRevealed } from '../../../src/core/secrets/secret.ts';
import type { Chart } from '../../../src/k3s/inventory/charts/chart.ts';
import { checkCharts } from '../../../src/k3s/inventory/charts/known/check.ts';
import { settingsOf } from '../../../src/k3s/inventory/settings.ts';
import { SharedFindings } from '../../../src/k3s/inventory/shared-findings.ts';
import { writtenNode } from '../../../src/k3s/inventory/written-node.ts';
import { nodesOf } from '../rules/inventory-of.ts';

/** Charts that an inventory names without their repository. */

const three = { servers: ['s1', 's2', 's3'] };

async function chartsOf(charts: readonly unknown[], nodes = three): Promise<readonly Chart[]> {
  return settingsOf((await nodesOf({ ...nodes, vars: { charts } }))('s1')).charts;
}

/** The objects of a chart, by kind and name. */
function objectsIn(chart: Chart | undefined): Readonly<Record<string, unknown>> {
  const objects = chart?.source.from === 'objects' ? chart.source.objects : [];
  return Object.fromEntries(
    objects.map(({ kind, metadata, spec }) => [
      `${String(kind)} ${(metadata as { name: string }).name}`,
      spec,
    ]),
  );
}

async function refusal(entry: Readonly<Record<string, unknown>>): Promise<string> {
  try {
    await chartsOf([entry]);
  } catch (error) {
    const [first] = asFleetErrors(error);
    return `${first?.code}: ${first?.message}. ${first?.fix}`;
  }
  throw new Error('the charts were read');
}

describe('metallb', () => {
  test('has its addresses in a chart after it, when its webhooks run', async () => {
    const [metallb, addresses, ...more] = await chartsOf([
      { name: 'metallb', addresses: ['192.168.1.80-99', '10.1.0.64/27', 'fd00:1::5'], wait: false },
    ]);
    expect(more).toEqual([]);
    expect(metallb).toMatchObject({
      name: 'metallb',
      namespace: 'metallb-system',
      wait: true,
      defaults: { frrk8s: { enabled: false }, speaker: { frr: { enabled: false } } },
    });
    expect(addresses).toMatchObject({ name: 'metallb-addresses', namespace: 'metallb-system', defaults: {} });
    expect(objectsIn(addresses)).toEqual({
      'IPAddressPool default': {
        addresses: ['192.168.1.80-192.168.1.99', '10.1.0.64/27', 'fd00:1::5/128'],
      },
      'L2Advertisement default': {},
    });
  });

  test('speaks BGP with routers', async () => {
    const peers = [
      { address: '10.0.0.254', asn: 64512 },
      { address: '10.0.0.253', asn: '64512' },
    ];
    const [metallb, addresses] = await chartsOf([
      { name: 'metallb', addresses: '10.9.0.0/24', mode: 'bgp', asn: 64513, peers },
    ]);
    expect(metallb?.defaults).not.toHaveProperty('frrk8s');
    expect(objectsIn(addresses)).toMatchObject({
      'BGPPeer default': { myASN: 64513, peerASN: 64512, peerAddress: '10.0.0.254' },
      'BGPPeer peer-2': { myASN: 64513, peerASN: 64512, peerAddress: '10.0.0.253' },
      'BGPAdvertisement default': {},
    });
  });

  test.each([
    [{}, 'has no addresses'],
    [{ addresses: '192.168.1.99-192.168.1.80' }, 'has addresses: 192.168.1.99-192.168.1.80'],
    [{ addresses: '10.0.0.9', mode: 'arp' }, 'has mode: arp'],
    [{ addresses: '10.0.0.9', mode: 'bgp', asn: 64513 }, 'has mode: bgp without peers'],
    [{ addresses: '10.0.0.9', mode: 'bgp', asn: 64513, peers: [{ address: 'router' }] }, 'has a peer'],
    [{ addresses: '10.0.0.9', mode: 'bgp', peers: [{ address: '10.0.0.1', asn: 1 }] }, 'asn is missing'],
    [{ adresses: '10.0.0.9' }, "Did you mean 'addresses'?"],
  ])('refuses %j', async (entry, because) => {
    expect(await refusal({ name: 'metallb', ...entry })).toContain(because);
  });

  test('can be written as absent, with the chart that belongs to it or without', async () => {
    const gone = { name: 'metallb', state: 'absent' };
    expect((await chartsOf([gone])).map(({ name }) => name)).toEqual(['metallb']);
    expect(await chartsOf([gone, { name: 'metallb-addresses', state: 'absent' }])).toHaveLength(2);
  });
});

describe('cert-manager', () => {
  test.each([
    [{}, undefined, []],
    [{ email: 'me@home.org' }, 'letsencrypt', ['ClusterIssuer letsencrypt']],
    [
      { issuer: 'letsencrypt-staging', email: 'me@home.org' },
      'letsencrypt-staging',
      ['ClusterIssuer letsencrypt-staging'],
    ],
    [{ issuer: 'self-signed' }, 'self-signed', ['ClusterIssuer self-signed']],
    [{ issuer: 'ca' }, 'ca', ['ClusterIssuer self-signed', 'Certificate cluster-ca', 'ClusterIssuer ca']],
    [{ issuer: 'ca', ca_secret: 'our-ca' }, 'ca', ['ClusterIssuer ca']],
  ])('%j', async (entry, issuer, objects) => {
    const [manager, issuers] = await chartsOf([{ name: 'cert-manager', ...entry }]);
    expect(manager?.defaults).toMatchObject({ crds: { enabled: true } });
    expect(
      (manager?.defaults?.ingressShim as { defaultIssuerName?: string } | undefined)?.defaultIssuerName,
    ).toBe(issuer);
    expect(Object.keys(objectsIn(issuers))).toEqual(objects);
  });

  test('does not tell an address from a vault', async () => {
    const host = (await nodesOf())('s1');
    const charts = [{ name: 'cert-manager', email: new Secret('me-at-home') }];
    expect(() => settingsOf({ ...host, vars: host.vars.with({ charts }) }).charts).toThrow(
      'has email: [secret]',
    );
  });

  test.each([
    [{ issuer: 'letsencrypt' }, 'has no email'],
    [{ issuer: 'letsencrypt', email: 'me' }, 'has email: me'],
    [{ issuer: 'letsencrypt', email: 'me@example.com' }, "which Let's Encrypt refuses"],
    [{ issuer: 'verisign' }, 'has issuer: verisign'],
  ])('refuses %j', async (entry, because) => {
    expect(await refusal({ name: 'cert-manager', ...entry })).toContain(because);
  });
});

describe('traefik', () => {
  test('is configured, not installed', async () => {
    const [config, ...more] = await chartsOf(
      [{ name: 'traefik', values: { logs: { access: { enabled: true } } } }],
      {
        servers: ['s1'],
      },
    );
    expect(more).toEqual([]);
    expect(config).toMatchObject({ name: 'traefik-values', namespace: 'kube-system', values: {} });
    expect(objectsIn(config)).toEqual({
      'HelmChartConfig traefik': { valuesContent: 'logs:\n  access:\n    enabled: true\n' },
    });
  });

  test('has a pod on each of three nodes; its address follows them with MetalLB', async () => {
    const charts = [{ name: 'metallb', addresses: '10.0.0.90' }, 'traefik'];
    const spec = objectsIn((await chartsOf(charts)).at(-1))['HelmChartConfig traefik'];
    expect(spec).toHaveProperty(
      'valuesContent',
      expect.stringMatching(/replicas: 3\n.*pod-template-hash.*externalTrafficPolicy: Local/s),
    );
    const alone = objectsIn((await chartsOf(['traefik'])).at(-1))['HelmChartConfig traefik'];
    expect(alone).toHaveProperty('valuesContent', expect.not.stringContaining('externalTrafficPolicy'));
  });

  test('has no version of its own', async () => {
    expect(await refusal({ name: 'traefik', version: '40.0.0' })).toContain(
      'has version, but it is packaged with k3s',
    );
  });
});

describe('rancher', () => {
  test('has a secret password, and values of the user win', async () => {
    const [rancher] = await chartsOf([
      {
        name: 'rancher',
        hostname: 'r.home.org',
        bootstrap_password: 'hunter2-hunter2',
        values: { replicas: 1 },
      },
    ]);
    expect(rancher?.values.bootstrapPassword).toBeInstanceOf(Secret);
    expect(withSecretsRevealed(rancher?.values)).toEqual({
      hostname: 'r.home.org',
      replicas: 1,
      ingress: { tls: { source: 'rancher' } },
      bootstrapPassword: 'hunter2-hunter2',
    });
  });

  test.each([
    [{}, 'has no hostname'],
    [{ hostname: 'https://r.home.org' }, 'has hostname: https://r.home.org'],
    [{ hostname: '10.0.0.1' }, 'has hostname: 10.0.0.1'],
    [{ hostname: 'r.home.org', tls: 'letsencrypt' }, 'has no email'],
  ])('refuses %j', async (entry, because) => {
    expect(await refusal({ name: 'rancher', ...entry })).toContain(because);
  });
});

/** What the inventory alone shows to be wrong. */
async function found(
  charts: readonly unknown[],
  vars: Readonly<Record<string, unknown>> = {},
): Promise<readonly string[]> {
  const host = await nodesOf({ ...three, agents: ['a1'], vars: { charts, ...vars } });
  const findings = new SharedFindings();
  const servers = three.servers.map((name) => writtenNode(host(name), 'server'));
  checkCharts(servers, [writtenNode(host('a1'), 'agent')], findings);
  return [
    ...findings.errors.map(({ message }) => message),
    ...findings.warnings.map(({ message }) => `warning: ${message}`),
  ];
}

describe('the check of an inventory', () => {
  const pool = (addresses: string): readonly unknown[] => [{ name: 'metallb', addresses }];
  const metallb = 'the chart metallb';
  const rancher = { name: 'rancher', hostname: 'r.home.org' };
  const issuer = { name: 'mine', objects: [{ apiVersion: 'cert-manager.io/v1', kind: 'ClusterIssuer' }] };

  const bgp = {
    name: 'metallb',
    addresses: '10.9.0.1',
    mode: 'bgp',
    asn: 1,
    peers: [{ address: '10.0.0.254', asn: 2 }],
  };
  const peer = { name: 'peer', objects: [{ apiVersion: 'metallb.io/v1beta2', kind: 'BGPPeer' }] };
  const noPeers =
    'cannot create or change a BGPPeer on Kubernetes v1.36 and newer, and k3s would be v1.36.3+k3s1';
  type Row = [string, readonly unknown[], Readonly<Record<string, unknown>>, readonly string[]];

  test.each<Row>([
    ['free addresses', pool('10.0.0.80-10.0.0.99'), { api_vip: '10.0.0.79' }, []],
    [
      'the address of a node',
      pool('10.0.1.1-10.0.1.9'),
      {},
      [`${metallb} has 10.0.1.1-10.0.1.9, which contains the address of a1`],
    ],
    [
      'an address in a list in node_ip',
      pool('10.0.7.1-10.0.7.9'),
      { node_ip: ['10.0.7.5', 'fd00::5'] },
      [`${metallb} has 10.0.7.1-10.0.7.9, which contains the address of s1`],
    ],
    [
      'the address of the API',
      pool('10.0.0.80-10.0.0.99'),
      { api_vip: '10.0.0.80' },
      [`${metallb} has 10.0.0.80-10.0.0.99, which contains the virtual IP of the API server`],
    ],
    [
      'addresses of pods',
      pool('10.52.3.0/24'),
      { cluster_cidr: '10.52.0.0/16' },
      [`${metallb} has 10.52.3.0-10.52.3.255, which contains pod addresses (cluster-cidr)`],
    ],
    [
      'an address twice',
      pool('10.0.0.80-10.0.0.99,10.0.0.90'),
      {},
      [`${metallb} has 10.0.0.90/32 and 10.0.0.80-10.0.0.99, which overlap`],
    ],
    [
      'a kube-proxy that answers for all addresses',
      pool('10.0.0.80'),
      { server_config_yaml: 'kube-proxy-arg: [proxy-mode=ipvs]\n' },
      [
        'the chart metallb does not work with kube-proxy in ipvs mode, where all nodes answer ARP requests for its addresses',
      ],
    ],
    ['an own issuer after cert-manager', ['cert-manager', issuer], {}, []],
    [
      'an own issuer before cert-manager',
      [issuer, 'cert-manager'],
      {},
      ['the chart mine needs cert-manager, which comes after it'],
    ],
    [
      'Rancher alone',
      [rancher],
      {},
      ['warning: the chart rancher needs cert-manager, which is not in the list'],
    ],
    ['Rancher with its own certificate', [{ ...rancher, tls: 'secret' }], {}, []],
    [
      'Rancher on a newer Kubernetes',
      ['cert-manager', { ...rancher, version: '2.14.4' }],
      { k3s_version: 'v1.36.3+k3s1' },
      ['the chart rancher 2.14.4 refuses Kubernetes 1.36 and newer, and k3s would be v1.36.3+k3s1'],
    ],
    [
      'settings for a Traefik that is off',
      ['traefik'],
      { extra_server_args: '--disable traefik' },
      ['the chart traefik-values configures traefik, which is disabled in k3s'],
    ],
    ...['0.15.3', 'v0.14.9', '~0.15'].map(
      (version): Row => [
        `BGP with MetalLB ${version} on Kubernetes 1.36`,
        [{ ...bgp, version }],
        { k3s_version: 'v1.36.3+k3s1' },
        [`${metallb} ${version} ${noPeers}`],
      ],
    ),
    [
      'a BGPPeer among the objects',
      [{ name: 'metallb', addresses: '10.9.0.1', version: '0.15.3' }, peer],
      { k3s_version: 'v1.36.3+k3s1' },
      [`${metallb} 0.15.3 ${noPeers}`],
    ],
    ['BGP with the default MetalLB', [bgp], { k3s_version: 'v1.36.3+k3s1' }, []],
    ['BGP on Kubernetes 1.35', [{ ...bgp, version: '0.15.3' }], { k3s_version: 'v1.35.3+k3s1' }, []],
    [
      'layer 2 with an old MetalLB',
      [{ name: 'metallb', addresses: '10.9.0.1', version: '0.15.3' }],
      { k3s_version: 'v1.36.3+k3s1' },
      [],
    ],
    ['a faulty chart', [{ name: 'metallb' }], {}, ['the chart metallb has no addresses']],
  ])('%s', async (_name, charts, vars, desired) => {
    expect(await found(charts, vars), stringify(charts)).toEqual(desired);
  });
});

describe('a network plugin', () => {
  const noFlannel = { server_config_yaml: 'flannel-backend: none' };
  const plugin = (chart: string, more: object = {}) => ({
    name: 'cni',
    chart,
    repository: 'https://charts.example.org',
    version: '1.0.0',
    ...more,
  });
  const web = { ...plugin('web'), name: 'web' };

  test.each([
    plugin('cilium'),
    plugin('tigera-operator'),
    plugin('kube-ovn', { repository: 'oci://registry.example.org/charts' }),
    { name: 'cni', chart: 'https://charts.example.org/flannel-v0.28.4.tgz' },
  ])('needs bootstrap without flannel: %j', async (chart) => {
    expect(await found([chart], noFlannel)).toEqual([
      expect.stringMatching(/^warning: the chart cni is a network plugin without bootstrap: true/),
    ]);
    expect(await found([chart])).toEqual([]);
    expect(await found([{ ...chart, bootstrap: true }, web], noFlannel)).toEqual([]);
  });

  test('comes before the charts that need a network', async () => {
    expect(await found([web, plugin('cilium', { bootstrap: true })], noFlannel)).toEqual([
      expect.stringMatching(/^warning: the chart web comes before the network plugin cni/),
    ]);
  });
});
