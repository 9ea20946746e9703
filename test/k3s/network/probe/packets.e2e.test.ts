import { afterAll, beforeAll, describe, test } from 'vitest';
import { type FakeFleet, startNodes } from '../../../fleet/nodes.ts';
import { withVariants } from '../../../fleet/variants.ts';
import { type Case, testedNamespaces } from './namespaces.ts';

let nodes: FakeFleet;
beforeAll(async () => {
  nodes = await startNodes({ servers: 1, agents: 0, family: 'ubuntu' });
});
afterAll(() => nodes?.stop());

interface Expected {
  /** `n1>n2` or `n2>dns`. */
  readonly failed?: string;
  readonly scope?: RegExp;
  readonly cause?: RegExp;
  readonly message?: RegExp;
  readonly untested?: string;
}

type Row = readonly [name: string, given: Case, expected: Expected];

const dropTunnel = (node: number, match = ''): string =>
  `at ${node} iptables -t raw -A PREROUTING -p udp --dport 8472 ${match} -j DROP`;
const denyAll = [1, 2]
  .map((node) => `at ${node} iptables -A FORWARD -o cni0 -m conntrack --ctstate NEW -j REJECT`)
  .join('; ');
const selectsAll = { hasPolicies: true, guardedDns: ['TCP', 'UDP'] } as const;
const policy = 'a NetworkPolicy selects the pods of cluster DNS';
const ofThird = 'n1>n3 n2>n3 n3>dns n3>n1 n3>n2';
const rejectPods = (node: number, chain: string): string =>
  `at ${node} iptables -A ${chain} -i cni0 -m conntrack --ctstate NEW -j REJECT`;
const tunnelDropped = /^8472\/udp is dropped/;

const usual: readonly Row[] = [
  ['a healthy network', {}, {}],
  ['host-gw, where a node without pods has no address', { backend: 'host-gw' }, {}],
  ['a policy that denies all', { fault: denyAll, excuses: selectsAll }, { untested: policy }],
  [
    'a firewall on a node without pods',
    { fault: 'at 3 iptables -A INPUT -i flannel.1 -p tcp --syn -j DROP' },
    {},
  ],
  [
    'a node that is cut off',
    { fault: dropTunnel(3) },
    { failed: ofThird, scope: /^n3 is cut off/, cause: tunnelDropped },
  ],
  [
    'one link, with BusyBox',
    { fault: dropTunnel(3, '-s 10.0.0.2'), hasOnlyBusyBox: true },
    { failed: 'n2>n3 n3>n2', scope: /^some paths/, cause: tunnelDropped },
  ],
  [
    "a missing route, although the router's refusal looks like an answer",
    { fault: 'at 3 ip route del 10.42.2.0/24' },
    { failed: 'n2>n3 n3>n2', cause: /n3 has lost flannel's routes/ },
  ],
  [
    'DNS over UDP is rejected, beside a policy that selects neither end',
    { fault: 'at 1 iptables -A FORWARD -p udp --dport 53 -j REJECT', excuses: { hasPolicies: true } },
    {
      failed: 'n1>dns n2>dns',
      message:
        /^the pod shop\/pod1 on n1 .* port 53\/udp \(.*; its endpoints are 10\.42\.1\.3; n1 has the rule of the Service\)$/,
    },
  ],
  [
    'pods may not connect to their server',
    { fault: rejectPods(1, 'INPUT') },
    { failed: 'n1>api', scope: /the API/, message: /it is refused/ },
  ],
  ['a node forwards nothing of its pods', { fault: rejectPods(2, 'FORWARD') }, { failed: 'n2>api n2>dns' }],
  [
    'a firewall that drops the packets of its own host',
    { fault: 'at 2 iptables -A OUTPUT -o flannel.1 -m conntrack --ctstate NEW -j DROP' },
    { untested: 'the firewall of n2 drops its own packets' },
  ],
  [
    'the endpoint of cluster DNS is a pod that a power cut has ended',
    { fault: 'ip netns delete $id-coredns-1; at 1 ip link delete veth3; touch $dir/n1/flannel/subnet.env' },
    { untested: 'the cluster is still starting: cluster DNS has the address of a pod that has ended' },
  ],
  ['a node that stops meanwhile', { fault: dropTunnel(3), stopping: 'n3' }, { untested: 'n3 does not run' }],
];

const further: readonly Row[] = [
  [
    'BusyBox and a policy',
    { fault: denyAll, excuses: selectsAll, hasOnlyBusyBox: true },
    { untested: policy },
  ],
  ['host-gw and a policy', { backend: 'host-gw', fault: denyAll, excuses: selectsAll }, { untested: policy }],
  [
    'host-gw behind a firewall that lets only pods through',
    {
      backend: 'host-gw',
      fault:
        'at 2 iptables -A FORWARD -s 10.0.0.0/24 -m conntrack --ctstate NEW -j REJECT --reject-with icmp-admin-prohibited',
    },
    { untested: 'a firewall keeps nodes from the pods of n2' },
  ],
  [
    'a bridge that bypasses iptables',
    { fault: 'at 1 sysctl -qw net.bridge.bridge-nf-call-iptables=0' },
    { failed: 'n1>dns', cause: /bridge-nf/ },
  ],
  [
    'a policy that keeps the only pod of a node from sending',
    { fault: rejectPods(2, 'FORWARD'), excuses: { confinedPods: ['shop/pod2'] } },
    { untested: 'no pod on n2 is free to send, as under a NetworkPolicy' },
  ],
  [
    'a pod with a firewall of its own',
    {
      fault:
        'at pod1 iptables -A OUTPUT -m conntrack --ctstate NEW -j DROP; at 1 bridge link set dev veth3 hairpin on; at 1 iptables -t nat -A POSTROUTING -s 10.42.1.3 -d 10.42.1.3 -j MASQUERADE',
    },
    {},
  ],
  [
    'kube-proxy has not caught up with a start',
    { fault: 'at 2 iptables -t nat -F SERVICES; touch $dir/n1/flannel/subnet.env' },
    { untested: 'the cluster is still starting: kube-proxy on n2 has no rule for cluster DNS yet' },
  ],
  ['host-gw without any pod', { backend: 'host-gw', pods: [] }, { untested: 'no node has a pod yet' }],
  [
    'a loss that does not repeat',
    { fault: 'at 2 iptables -A FORWARD -s 10.42.3.0 -m quota --quota 130 -j DROP' },
    {},
  ],
  [
    'no tunnel at all, and no pod',
    { pods: [], fault: [1, 2, 3].map((node) => dropTunnel(node)).join('; ') },
    {
      failed: 'n1>n2 n1>n3 n2>n1 n2>n3 n3>n1 n3>n2',
      scope: /^pods on different nodes/,
      cause: tunnelDropped,
    },
  ],
  [
    'a node that does not forward',
    { fault: 'at 2 sysctl -qw net.ipv4.ip_forward=0', pods: [1, 2, 3] },
    { failed: 'n1>n2 n2>api n2>dns n3>n2', cause: /^n2 does not forward/ },
  ],
  [
    'a node that is not reached at all',
    { fault: 'at 3 iptables -A INPUT -i eth0 -j DROP' },
    { failed: ofThird, cause: /also not on 10250\/tcp.*behind NAT/ },
  ],
  [
    'a node without the rules of kube-proxy',
    { fault: 'at 3 iptables -t nat -F SERVICES' },
    { failed: 'n3>dns', scope: /cluster DNS/, cause: /kube-proxy/ },
  ],
  [
    'a node on which flannel has not started',
    { fault: 'rm $dir/n3/flannel/subnet.env; at 3 ip link del flannel.1' },
    { failed: ofThird, cause: /^flannel has not started on n3/ },
  ],
  [
    'another plugin, whose policies drop packets',
    { fault: 'at 1 iptables -A FORWARD -j DROP', hasOtherPlugin: true },
    {
      untested:
        'another network plugin than flannel carries the traffic of pods; its policies may keep pods from cluster DNS',
    },
  ],
];

for (const [rows, options] of withVariants(usual, further))
  describe('the test of the pod network, between network namespaces', {
    ...options,
    concurrent: true,
  }, () => {
    test.for(rows)('%s', async ([, given, expected], { expect }) => {
      const { failures = [], passed = [], scope, untested } = (await testedNamespaces(nodes, given)) ?? {};
      const failed = failures.map(({ kind, from, to }) => `${from}>${kind === 'pods' ? to : kind}`);
      expect(failed.sort().join(' ')).toBe(expected.failed ?? '');
      expect(untested).toBe(expected.untested);
      expect(scope).toMatch(expected.scope ?? '');
      if (expected.cause !== undefined)
        expect(failures.map(({ cause }) => cause)).toContainEqual(expect.stringMatching(expected.cause));
      if (expected.message !== undefined) expect(failures[0]?.message).toMatch(expected.message);
      if (Object.keys(expected).length === 0) expect(passed.length).toBeGreaterThanOrEqual(10);
    });
  });
