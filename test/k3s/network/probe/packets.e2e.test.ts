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
  readonly untested?: string;
}

type Row = readonly [name: string, given: Case, expected: Expected];

const dropTunnel = (node: number, match = ''): string =>
  `at ${node} iptables -t raw -A PREROUTING -p udp --dport 8472 ${match} -j DROP`;
const denyAll = [1, 2].map((node) => `at ${node} iptables -A FORWARD -o cni0 -j REJECT`).join('; ');
const policy = 'a NetworkPolicy keeps nodes from cluster DNS';
const ofThird = 'n1>n3 n2>n3 n3>dns n3>n1 n3>n2';
const tunnelDropped = /^8472\/udp is dropped/;

const usual: readonly Row[] = [
  ['a healthy network', {}, {}],
  ['host-gw, where a node without pods has no address', { backend: 'host-gw' }, {}],
  ['a policy that denies all', { fault: denyAll, hasPolicies: true }, { untested: policy }],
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
  ['a node that stops meanwhile', { fault: dropTunnel(3), stopping: 'n3' }, { untested: 'n3 does not run' }],
];

const further: readonly Row[] = [
  ['BusyBox and a policy', { fault: denyAll, hasPolicies: true, hasOnlyBusyBox: true }, { untested: policy }],
  ['host-gw and a policy', { backend: 'host-gw', fault: denyAll, hasPolicies: true }, { untested: policy }],
  [
    'host-gw behind a firewall that lets only pods through',
    {
      backend: 'host-gw',
      fault: 'at 2 iptables -A FORWARD -s 10.0.0.0/24 -j REJECT --reject-with icmp-admin-prohibited',
    },
    { untested: 'a firewall keeps nodes from the pods of n2' },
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
    { failed: 'n1>n2 n3>n2', cause: /^n2 does not forward/ },
  ],
  [
    'a node that is not reached at all',
    { fault: 'at 3 iptables -A INPUT -i eth0 -j DROP' },
    { failed: ofThird, cause: /also not on 10250\/tcp.*behind NAT/ },
  ],
  [
    'a node without the rules of kube-proxy',
    { fault: 'at 3 iptables -t nat -F OUTPUT' },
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
        'another network plugin than flannel carries the traffic of pods; its policies may keep nodes from cluster DNS',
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
      const failed = failures.map(({ kind, from, to }) => `${from}>${kind === 'dns' ? kind : to}`);
      expect(failed.sort().join(' ')).toBe(expected.failed ?? '');
      expect(untested).toBe(expected.untested);
      expect(scope).toMatch(expected.scope ?? '');
      if (expected.cause !== undefined)
        expect(failures.map(({ cause }) => cause)).toContainEqual(expect.stringMatching(expected.cause));
      if (Object.keys(expected).length === 0) expect(passed.length).toBeGreaterThanOrEqual(10);
    });
  });
