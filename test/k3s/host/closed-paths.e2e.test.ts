import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Host } from '../../../src/engine/fleet.ts';
import { viewOf } from '../../../src/engine/step.ts';
import { pathsText } from '../../../src/k3s/host/firewall-paths.ts';
import { closedPathsOn } from '../../../src/k3s/host/firewall-verdict.ts';
import { k3sNode } from '../../../src/k3s/node-view/node.ts';
import { type FakeFleet, startNodes } from '../../fleet/nodes.ts';
import { on } from '../../up/lab.ts';
import { type Nodes, nodesOf } from '../rules/inventory-of.ts';

/** Rules in a real kernel, on a node that plays `s1` of two servers. Each case has a network namespace of its own. */

let nodes: FakeFleet;
beforeAll(async () => {
  nodes = await startNodes({ servers: 1, agents: 0, family: 'ubuntu' });
});
afterAll(() => nodes?.stop());

const nft = (hook: string, rules: string, table = 'inet own') =>
  `nft 'table ${table} { chain one { type filter hook ${hook} priority 0; ${rules}; }; }'`;
const ufw = (...rules: string[]) =>
  ['--force reset', ...rules, '--force enable'].map((words) => `ufw ${words}`).join('; ');
const fromNodes = [
  '6443/tcp (API)',
  '2379-2380/tcp (etcd)',
  '10250/tcp (kubelet)',
  '8472/udp (flannel vxlan)',
]
  .map((port) => `${port} from 10.0.0.2`)
  .join(', ');
const fromPods = 'pods to their node, pods to other pods, pods to Services';
const dualStack = { cluster_cidr: '10.42.0.0/16,fd42::/56', service_cidr: '10.43.0.0/16,fd43::/112' };
const rejectAll = 'iptables -A INPUT -j REJECT; iptables -A FORWARD -j REJECT';
/** Puts a program that fails with this message first into the PATH. */
const broken = (program: string, message: string) =>
  `PATH=$(mktemp -d):$PATH; printf '#!/bin/sh\\necho ${message} >&2; exit 1' >\${PATH%%:*}/${program}; chmod +x \${PATH%%:*}/${program}; hash -r`;

test.each<[string, string, Record<string, string>, Nodes['vars']?]>([
  ['no rules', 'true', {}],
  ['chains that accept everything', nft('input', 'policy accept'), {}],
  ['a rejection that looks like an unused port', rejectAll, { iptables: `${fromNodes}, ${fromPods}` }],
  [
    'the legacy tables',
    'iptables-legacy -A FORWARD -j DROP',
    { iptables: 'pods to other pods, pods to Services' },
  ],
  ["Docker's policy, before which flannel forwards", 'iptables -P FORWARD DROP', { iptables: '' }],
  [
    "kube-router's rule for pods",
    `for chain in INPUT FORWARD; do iptables -A $chain -m comment --comment KUBE-ROUTER -m mark --mark 0x20000/0x20000 -j ACCEPT; done; ${rejectAll}`,
    { iptables: fromNodes },
  ],
  [
    'the rules of Kubernetes',
    'iptables -N KUBE-X; iptables -A KUBE-X -j DROP; iptables -A INPUT -j KUBE-X',
    {},
  ],
  [
    'outgoing traffic',
    'iptables -A OUTPUT -p udp -j DROP',
    { iptables: '8472/udp (flannel vxlan) to 10.0.0.2' },
  ],
  [
    'only IPv6',
    'ip6tables -A INPUT -p tcp --dport 10250 -j DROP',
    { iptables: 'pods to their node' },
    dualStack,
  ],
  [
    'only IPv6, in nftables',
    nft('forward', 'policy drop; ct status dnat accept', 'ip6 filter'),
    { nftables: 'pods to other pods' },
    dualStack,
  ],
  [
    'forwarding only from pods',
    nft('forward', 'policy drop; ip saddr 10.42.0.0/16 accept'),
    { nftables: '' },
  ],
  [
    'forwarding only from pods, with host-gw',
    `${nft('forward', 'policy drop; ip saddr 10.42.0.0/16 accept')}; iptables -A OUTPUT -o lan -d 10.42.0.0/16 -j DROP`,
    { nftables: 'forwarding to pods from 10.0.0.2', iptables: 'the node to the pods of other nodes' },
    { server_config_yaml: 'flannel-backend: host-gw' },
  ],
  [
    'trusted interfaces',
    nft('input', 'policy drop; iif { lan, far } accept; iifname "cni*" accept'),
    { nftables: '' },
  ],
  [
    'a last rule that rejects',
    nft('input', 'ip saddr vmap { 10.42.0.0/15 : accept }; reject'),
    { nftables: fromNodes },
  ],
  [
    'VRRP',
    nft('input', 'meta l4proto != { tcp, udp } drop'),
    { nftables: 'IP protocol 112 (VRRP) from 10.0.0.2' },
    { api_vip: '10.0.0.9' },
  ],
  [
    'ufw with a rule that denies, beside a plain rule',
    `${ufw('deny 2380', 'allow in on lan')}; iptables -I INPUT -p udp -j DROP`,
    {
      ufw: '2379-2380/tcp (etcd) from 10.0.0.2, pods to their node, pods to Services',
      denied: '2379-2380/tcp (etcd) from 10.0.0.2, 8472/udp (flannel vxlan) from 10.0.0.2',
      iptables: '8472/udp (flannel vxlan) from 10.0.0.2',
    },
  ],
  [
    'a node without bash and nsenter',
    `${rejectAll}; mkdir -p /run/few; ln -sf /usr/bin/* /usr/sbin/* /run/few; rm /run/few/bash /run/few/nsenter; PATH=/run/few`,
    { iptables: 'untested: the node lacks bash, nsenter' },
  ],
  [
    'an nsenter that fails',
    `${rejectAll}; ${broken('nsenter', 'no way in')}`,
    {
      iptables: expect.stringMatching(
        /^untested: a test packet from 10.0.0.2 .* not reached them: no way in$/,
      ),
    },
  ],
  [
    'a kernel that refuses the namespace',
    `${nft('input', 'policy drop')}; ${broken('unshare', 'unshare failed: Operation not permitted')}`,
    { nftables: 'untested: unshare failed: Operation not permitted' },
  ],
  [
    'rules that cannot be loaded again',
    `${rejectAll}; ${broken('iptables-restore', 'line 7 failed')}`,
    { iptables: 'untested: iptables has not loaded a copy of them: line 7 failed' },
  ],
  [
    'rules that cannot be read',
    broken('iptables-save', 'Permission denied'),
    { iptables: 'untested: iptables-save has failed: Permission denied' },
  ],
  ['a kernel without nftables', broken('nft', 'Protocol not supported'), {}],
])('%s', async (_name, rules, closed, vars = {}) => {
  const { fleet } = (await nodesOf({ servers: ['s1', 's2'], vars }))('s1');
  const fact = closedPathsOn(k3sNode(viewOf(fleet.hosts.get('s1') as Host, fleet)), fleet);
  const stdout = await on(
    { nodes },
    'server-1',
    `cat >/run/case <<'END' && unshare -nm sh /run/case
set -e; mount -t sysfs none /sys; ip link set lo up
ip link add lan type veth peer name far; ip link set lan up; ip link set far up
ip address add 10.0.0.1/16 dev lan; ip address add fd00::1/64 dev lan nodad
{ ${rules}; } >/dev/null; set +e
state() { /usr/sbin/nft -s list ruleset; ls /sys/class/net; }; before=$(state)
${fact.sh.text}
[ "$(state)" = "$before" ]
END`,
  );
  const found = fact
    .parse({ stdout, stderr: '', code: 0 })
    .filters.flatMap(({ firewall, closed, denied, failure }) => [
      [firewall, closed === undefined ? `untested: ${failure}` : pathsText(closed)],
      ...(denied === undefined ? [] : [['denied', pathsText(denied)]]),
    ]);
  expect(Object.fromEntries(found)).toStrictEqual(closed);
});
