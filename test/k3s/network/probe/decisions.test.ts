import { describe, expect, test } from 'vitest';
import { groupBy } from '../../../../src/core/grouping.ts';
import type { FactReader } from '../../../../src/engine/fact.ts';
import type { FlannelNode } from '../../../../src/k3s/network/probe/facts/api-view.ts';
import {
  flannelNodes,
  kubeletAnswers,
  serviceAddresses,
} from '../../../../src/k3s/network/probe/facts/api-view.ts';
import type { Attachment } from '../../../../src/k3s/network/probe/facts/attachment.ts';
import type { Connection } from '../../../../src/k3s/network/probe/facts/connections.ts';
import { excuses } from '../../../../src/k3s/network/probe/facts/excuses.ts';
import { failuresOf, scopeOf } from '../../../../src/k3s/network/probe/failures.ts';
import {
  firstPaths,
  furtherPaths,
  keyOf,
  type Network,
  type Path,
} from '../../../../src/k3s/network/probe/paths.ts';
import { testPodNetwork } from '../../../../src/k3s/network/probe/pod-network-test.ts';
import { verdictOn } from '../../../../src/k3s/network/probe/verdict.ts';
import { ApiFailure } from '../../../../src/kubernetes/api-failure.ts';
import { readFrom } from '../../../kubernetes/api-with.ts';

function networkOf(size: number, families: readonly (4 | 6)[] = [4]): Network {
  const member = (n: number): Attachment => ({
    node: `n${n}`,
    hasFlannel: true,
    vxlanPort: undefined,
    interfaces: new Map([
      ['10.0.2.15', 'eth0'],
      [`192.168.56.${n}`, 'eth1'],
    ]),
    subnets: families.map((family) => ({
      family,
      network: family === 4 ? '10.42.0.0/16' : 'fd42::/56',
      pod: family === 4 ? `10.42.${n}.2` : `fd42:0:0:${n}::2`,
      own: undefined,
      received: 0,
    })),
  });
  return {
    members: new Map(Array.from({ length: size }, (_, n) => [`n${n}`, member(n)])),
    apiServers: ['n0'],
    services: { dns: ['10.43.0.10'], api: ['10.43.0.1'] },
    plugin: 'flannel',
  };
}

const of = (kind: Path['kind'], paths: readonly Path[]) => paths.filter((path) => path.kind === kind);
const most = (paths: readonly Path[], end: 'from' | 'to') =>
  Math.max(...groupBy(paths, (path) => path[end]).map(({ length }) => length));
const silent: Connection = {
  end: 'silent',
  isPing: false,
  interface: 'eth0',
  source: undefined,
  routes: undefined,
};

describe('the paths', () => {
  test.each([2, 3, 4, 5, 6, 7])('cover every link between %i nodes', (size) => {
    const links = of('pods', firstPaths(networkOf(size))).map(({ from, to }) => [from, to].sort().join());
    expect(new Set(links).size).toBe((size * (size - 1)) / 2);
  });

  test('of 1,000 nodes are as few for each as in a small cluster, also when all are lost', () => {
    const network = networkOf(1000);
    const first = firstPaths(network);
    const pods = of('pods', first);
    for (const end of ['from', 'to'] as const) {
      expect(new Set(pods.map((path) => path[end])).size).toBe(1000);
      expect(most(pods, end)).toBe(3);
      expect(most(furtherPaths(network, pods), end)).toBe(5);
    }
    expect(of('dns', first)).toHaveLength(1000);
    expect(new Set(of('kubelet', first).map(({ to }) => to)).size).toBe(10);
  });

  test('after a loss give both nodes further partners', () => {
    const further = furtherPaths(networkOf(20), [{ kind: 'pods', from: 'n5', to: 'n6', family: 4 }]);
    expect(further.map(({ from, to }) => `${from}>${to}`).join(' ')).toBe(
      'n6>n5 n1>n5 n2>n5 n2>n6 n3>n6 n5>n8 n5>n9 n6>n9 n6>n10',
    );
  });

  test('of one node are those to cluster DNS and to its kubelet', () => {
    expect(firstPaths(networkOf(1)).map(({ kind }) => kind)).toEqual(['dns', 'kubelet']);
  });

  test('of a dual stack are tested, and fail, for each family', () => {
    const paths = of('pods', firstPaths(networkOf(2, [4, 6])));
    const [four, six] = [4, 6].map((family) => paths.filter((path) => path.family === family));
    expect(scopeOf(six ?? [], four ?? [])).toBe('pods on different nodes cannot reach each other over IPv6');
  });
});

describe('a lost connection to cluster DNS', () => {
  const path: Path = { kind: 'dns', from: 'n1', to: '10.43.0.10' };
  const ofOther = { ...path, from: 'n0' };
  test.each<[string, string[], string[], Path[], unknown]>([
    ['fails if its pod is on a running node', ['n0'], [], [], 'lost'],
    ['fails if another node gets an answer from outside of the limit', ['n9'], [], [ofOther], 'lost'],
    [
      'is untested if nobody does',
      ['n9'],
      [],
      [],
      { untested: 'cluster DNS runs on a node outside of the test' },
    ],
    [
      'is untested if one of its nodes is off',
      ['n0', 'n9'],
      ['n9'],
      [ofOther],
      { untested: 'a node of cluster DNS is down' },
    ],
    ['is untested without a pod', [], [], [], { untested: 'cluster DNS has no ready pod' }],
  ])('%s', (_name, dnsNodes, down, passed, verdict) => {
    const network = networkOf(2);
    const evidence = {
      before: network,
      after: network,
      passed: new Map(passed.map((one) => [keyOf(one), one])),
      excuses: {
        endpoints: { dns: dnsNodes.map((node) => ({ node, address: '10.42.0.2', pod: 'coredns' })), api: [] },
        hasPolicies: true,
        confinedPods: [],
        guardedDns: [],
      },
      downNodes: new Set(down),
    };
    expect(verdictOn({ path, connection: silent }, evidence)).toEqual(verdict);
  });

  test.each([
    [false, { untested: 'cluster DNS has no ready pod' }],
    [true, { starting: 'the cluster is still starting: cluster DNS has no ready pod' }],
  ])(
    'that kube-proxy rejects for lack of a pod is no fault of a firewall (awaited: %s)',
    (awaitsDns, verdict) => {
      const network = networkOf(2);
      const excuses = {
        endpoints: { dns: [], api: [] },
        hasPolicies: false,
        confinedPods: [],
        guardedDns: [],
      };
      const evidence = {
        before: network,
        after: network,
        passed: new Map(),
        excuses,
        downNodes: new Set<string>(),
        awaitsDns,
      };
      expect(verdictOn({ path, connection: { ...silent, end: 'barred' } }, evidence)).toEqual(verdict);
    },
  );
});

test.each([
  ['ok', 'open'],
  [
    new ApiFailure(
      'error trying to reach service: proxy error from 127.0.0.1:6443 while dialing 10.0.0.2:10250, code 502: 502 Bad Gateway',
      { status: 503 },
    ),
    'lost',
  ],
  [new ApiFailure('the API has not answered within 3 s', { reasons: ['Timeout'] }), 'lost'],
  [new ApiFailure('nodes "n1" is forbidden', { status: 403 }), 'unknown'],
  [new ApiFailure('the connection to the API at 127.0.0.1:6443 was refused'), 'unknown'],
])('the answer "%s" for a kubelet is %s', async (answer, end) => {
  const served = { '/api/v1/nodes/n0/proxy/healthz': 'ok', '/api/v1/nodes/n1/proxy/healthz': answer };
  expect(await readFrom(served, kubeletAnswers(['n0', 'n1']))).toMatchObject([{ end: 'open' }, { end }]);
});

test('a kubelet is not blamed while the API server is slow itself', async () => {
  const timeout = new ApiFailure('the API has not answered within 3 s', { reasons: ['Timeout'] });
  const served = { '/api/v1/nodes/n0/proxy/healthz': timeout, '/api/v1/nodes/n0': timeout };
  expect(await readFrom(served, kubeletAnswers(['n0']))).toMatchObject([{ end: 'slow' }]);
});

test.each<[string, object, string[], string[]]>([
  ['flux-system', { policyTypes: ['Ingress', 'Egress'] }, [], []],
  ['shop', { policyTypes: ['Ingress'] }, [], []],
  ['shop', { policyTypes: ['Egress'] }, ['shop/web'], []],
  ['shop', { policyTypes: ['Egress'], podSelector: { matchLabels: { app: 'db' } } }, [], []],
  ['kube-system', { policyTypes: ['Ingress'] }, [], ['TCP', 'UDP']],
  ['kube-system', { ingress: [{ ports: [{ port: 53, protocol: 'UDP' }] }] }, [], ['TCP']],
  ['kube-system', { ingress: [{ from: [{ podSelector: {} }] }] }, [], ['TCP', 'UDP']],
])(
  'a policy in %s with %j excuses only the pods that it selects',
  async (namespace, spec, confinedPods, guardedDns) => {
    const served = {
      '/apis/discovery.k8s.io/v1/namespaces/kube-system/endpointslices': [
        { endpoints: [{ targetRef: { name: 'coredns-1' } }] },
      ],
      '/apis/discovery.k8s.io/v1/namespaces/default/endpointslices': [],
      '/apis/networking.k8s.io/v1/networkpolicies': [{ metadata: { namespace }, spec }],
      '/api/v1/pods': [
        { metadata: { namespace: 'shop', name: 'web', labels: { app: 'web' } } },
        { metadata: { namespace: 'kube-system', name: 'coredns-1' } },
      ],
    };
    expect(await readFrom(served, excuses)).toMatchObject({ confinedPods, guardedDns });
  },
);

test('the API tells the addresses and nodes of cluster DNS, and what flannel has announced', async () => {
  const annotations = {
    'flannel.alpha.coreos.com/backend-type': 'vxlan',
    'flannel.alpha.coreos.com/public-ip': '10.0.2.15',
  };
  const addresses = [
    { type: 'InternalIP', address: '10.0.0.1' },
    { type: 'InternalIP', address: 'fd00::1' },
    { type: 'Hostname', address: 'n1' },
  ];
  const served = {
    '/api/v1/namespaces/kube-system/services/kube-dns': { spec: { clusterIPs: ['10.43.0.10', 'None'] } },
    '/apis/discovery.k8s.io/v1/namespaces/kube-system/endpointslices': [
      { endpoints: [{ nodeName: 'n0', conditions: { ready: false } }, { nodeName: 'n1' }] },
      { endpoints: null },
    ],
    '/apis/discovery.k8s.io/v1/namespaces/default/endpointslices': [],
    '/apis/networking.k8s.io/v1/networkpolicies': [],
    '/api/v1/nodes': [{ metadata: { name: 'n1', annotations }, status: { addresses } }],
  };
  expect(await readFrom(served, serviceAddresses)).toEqual({ dns: ['10.43.0.10'], api: [] });
  expect(await readFrom(served, excuses)).toMatchObject({
    endpoints: { dns: [{ node: 'n1' }] },
    hasPolicies: false,
  });
  expect(await readFrom({}, excuses)).toBeUndefined();
  expect((await readFrom(served, flannelNodes)).get('n1')).toEqual({
    name: 'n1',
    backend: 'vxlan',
    4: '10.0.2.15',
    6: '',
    internal: '10.0.0.1 fd00::1',
    external: '',
  });
});

describe('the failure of a path', () => {
  const path: Path = { kind: 'pods', from: 'n1', to: 'n0', family: 4 };
  const failureWith = (nodes: (n: number) => Partial<FlannelNode>, direct: Connection['end'] = 'open') => {
    const flannel = [0, 1].map((n): [string, FlannelNode] => {
      const own = `192.168.56.${n}`;
      return [
        `n${n}`,
        { name: `n${n}`, backend: 'vxlan', 4: own, 6: '', internal: own, external: '', ...nodes(n) },
      ];
    });
    return failuresOf([{ path, connection: silent }], {
      network: networkOf(2),
      passed: new Map(),
      flannel: new Map(flannel),
      direct: new Map([[keyOf(path), { ...silent, end: direct, interface: 'eth1' }]]),
    })[0];
  };

  test('names both nodes, the interface, the address and the port', () => {
    expect(failureWith(() => ({ backend: 'wireguard' }))).toMatchObject({
      interface: 'eth1',
      address: '192.168.56.0',
      port: '51820/udp',
      message:
        'n1 does not reach 10.42.0.2 on n0 (wireguard from eth1 (192.168.56.1) to 192.168.56.0 port 51820/udp)',
      cause: expect.stringMatching(/^51820\/udp is dropped/),
    });
  });

  test.each<[string, (n: number) => Partial<FlannelNode>, Connection['end'], RegExp]>([
    [
      'the NAT card of Vagrant',
      () => ({ 4: '10.0.2.15' }),
      'open',
      /Set flannel_iface: eth1 for n0\.\n.* for n1\.$/,
    ],
    [
      'one address on all nodes',
      () => ({ 4: '10.0.2.15', internal: '10.0.2.15' }),
      'open',
      /^Several nodes have 10\.0\.2\.15/,
    ],
    [
      'private addresses behind NAT',
      () => ({}),
      'silent',
      /flannel-external-ip: true and flannel-backend: wireguard-native/,
    ],
    ['two backends', (n) => ({ backend: n === 0 ? 'host-gw' : 'vxlan' }), 'open', /different backends/],
    ['host-gw in a cloud', () => ({ backend: 'host-gw' }), 'open', /source and destination check/],
  ])('names the cause: %s', (_name, nodes, direct, cause) => {
    expect(failureWith(nodes, direct)?.cause).toMatch(cause);
  });
});

test('a host that is off is named as untested, and one that has not joined is not', async () => {
  const [attached] = networkOf(1).members.values();
  const answers: Readonly<Record<string, Readonly<Record<string, unknown>>>> = {
    n0: {
      'in-use': { state: 'active' },
      'pod-network': attached,
      nodes: { nodes: ['n0', 'off'].map((name) => ({ name, ready: true })) },
      kubelets: [{ end: 'open' }],
    },
    fresh: { 'in-use': { state: 'absent' }, 'pod-network': { ...attached, node: '' } },
  };
  const ask = (async (host, { key }) => answers[host]?.[key.split(':')[1] ?? '']) as FactReader['ask'];
  const hosts = ['n0', 'off', 'fresh'].map(
    (name) =>
      ({ name, role: 'server', hasApi: name === 'n0', dataFolder: '/data', systemdDir: '/units' }) as const,
  );
  expect(await testPodNetwork({ ask, askAgain: ask }, { hosts, hasOtherPlugin: false })).toMatchObject({
    failures: [],
    untested: 'off is down',
  });
});
