import { expect, test } from 'vitest';
import { firewallCheck } from '../../../src/k3s/preflight/firewall-findings.ts';
import { type Answers, findingsOf } from './checked-host.ts';

const pod = { kind: 'pod', what: 'pods to their node', to: 'self' };
const kubelet = {
  kind: 'node',
  what: '10250/tcp (kubelet)',
  protocol: 'tcp',
  peer: { name: 'a1', address: '10.0.1.1' },
};
const ufw = { active: true, added: [] };
const filter = (firewall: string, closed?: object[], more = {}) => ({
  closedPaths: { filters: [{ firewall, closed, ...more }], balancers: [] },
});

test.each<[string, Answers, Record<string, unknown>, RegExp]>([
  ['a new node', { ufw, ...filter('ufw', [pod]) }, {}, /^warning .* fleet up will fix this/],
  [
    'check',
    { ufw, ...filter('ufw', [kubelet]) },
    { manage_firewall: 'check' },
    /^warning .* or set manage_firewall: true/,
  ],
  [
    'false',
    filter('firewalld', [pod]),
    { manage_firewall: false },
    /^warning firewalld blocks pods to their node/,
  ],
  [
    'a rule that denies',
    { ufw, ...filter('ufw', [kubelet], { denied: [kubelet] }) },
    {},
    /^error .* ufw status numbered/,
  ],
  [
    'outgoing traffic',
    { ufw, ...filter('ufw', [{ ...kubelet, kind: 'outgoing' }]) },
    { manage_firewall: true },
    /^error .* no rules for outgoing/,
  ],
  [
    'a firewalld without policies',
    { firewalld: { running: true, files: new Map() }, ...filter('firewalld', [pod]) },
    {},
    /^error .* install a newer firewalld/,
  ],
  [
    'iptables, where kube-router lets pods pass',
    filter('iptables', [pod]),
    {},
    /^warning .*: iptables -I INPUT -s 10.42.0.0\/16 -j ACCEPT/,
  ],
  [
    'iptables without kube-router',
    filter('iptables', [pod]),
    { extra_server_args: '--disable-network-policy' },
    /^error /,
  ],
  [
    'rules that cannot be tested',
    filter('iptables', undefined, { failure: 'the node lacks bash' }),
    {},
    /^warning the rules of iptables could not be tested: the node lacks bash.* Make sure .* 10250\/tcp/,
  ],
  [
    'a firewall that is opened because it cannot be tested',
    { ufw, ...filter('ufw', undefined, { failure: 'no\x1b[2J way' }) },
    {},
    /^warning the rules of ufw could not be tested: no\\u001b\[2J way.* assumes that they block k3s/,
  ],
  [
    'another network plugin',
    { ufw, ...filter('ufw', [pod]) },
    { extra_server_args: '--flannel-backend=none' },
    /\nwarning .* ports of your network plugin/,
  ],
])('%s', async (_name, answers, vars, desired) => {
  const found = await findingsOf(firewallCheck, [{ name: 's1', answers }, { name: 'a1' }], vars);
  expect(found.map(({ severity, evidence, fix }) => `${severity} ${evidence}: ${fix}`).join('\n')).toMatch(
    desired,
  );
});
