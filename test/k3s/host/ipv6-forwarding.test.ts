import { expect, test } from 'vitest';
import { noContent, noFile, sha256Of } from '../../../src/ansible/facts/file.ts';
import { ipv6Forwarding } from '../../../src/k3s/host/facts/ipv6-forwarding.ts';
import { forwardingFile, k3sIpv6ForwardingStep } from '../../../src/k3s/host/ipv6-forwarding.ts';
import { clausesOf } from '../../ansible/steps/planned.ts';
import { actionsIn, decided, nodesOf, settled, writtenBy } from '../rules/inventory-of.ts';

const dual = { cluster_cidr: '10.42.0.0/16,fd42::/48', service_cidr: '10.43.0.0/16,fd43::/112' };
const former = '/etc/sysctl.d/90-fleet-k3s.conf';
const stat = { mode: '0644', owner: 'root', group: 'root' };
const directory = { ...stat, type: 'directory' };
const file = { ...stat, type: 'file' };

/** @param forwardedBy the files that have switched forwarding on */
function seenOf(forwardedBy: readonly string[] | undefined, more = '', text?: string) {
  const on = forwardedBy === undefined ? 0 : 1;
  const stdout = `interface all 1 ${on}\ninterface eth0 1 ${on}\ninterface eth1 0 ${on}\n${more}`;
  return {
    kernel: ipv6Forwarding.parse({ stdout, stderr: '', code: 0 }),
    settings: (forwardedBy ?? []).map((path) => ({ path, value: '1' })),
    file: text === undefined ? noFile : { self: file, followed: file },
    content: text === undefined ? noContent : { text, sha256: sha256Of(text) },
    parent: { self: directory, followed: directory },
    me: { user: 'root', group: 'root', uid: 0, home: '/root' },
  };
}

const write = `write ${forwardingFile} (0644 root:root)`;
const accept = 'set accept_ra to 2 for eth0';
const forward = 'set net.ipv6.conf.all.forwarding to 1';

test.each<[string, object, ReturnType<typeof seenOf>, string[]]>([
  ['IPv4', {}, seenOf(undefined), []],
  ['IPv6 networks', dual, seenOf(undefined), [write, accept, forward]],
  [
    'a host with only IPv6, where k3s chooses such networks',
    {},
    seenOf(undefined, 'only\n'),
    [write, accept, forward],
  ],
  ['IPv4 on a host whose route an older release took', {}, seenOf([former]), [accept]],
  ['the same with IPv6 networks', dual, seenOf([former]), [write, accept]],
  ['a router, which ignores advertisements', dual, seenOf([former, '/etc/sysctl.conf']), [write]],
  ['forwarding that another program has switched on', {}, seenOf([]), []],
  ['IPv6 networks that are gone', {}, seenOf(undefined, '', '# fleet\n'), [`remove ${forwardingFile}`]],
])('%s', async (_, vars, observed, actions) => {
  const host = (await nodesOf({ vars: { ...vars } }))('s1');
  expect(actionsIn(decided(k3sIpv6ForwardingStep, observed, host))).toEqual(actions);
  if (actions.length > 0) expect(settled(k3sIpv6ForwardingStep, observed, host).verdict).toBe('unchanged');
});

test('an interface that is unplugged stays in the file, and one that ignores advertisements by now leaves it', async () => {
  const text = 'net/ipv6/conf/eth1/accept_ra=2\nnet/ipv6/conf/usb0/accept_ra=2\n';
  const plan = decided(
    k3sIpv6ForwardingStep,
    seenOf([forwardingFile], '', text),
    (await nodesOf({ vars: dual }))('s1'),
  );
  expect(writtenBy(plan, forwardingFile).text.match(/\w+(?=\/accept_ra)/g)).toEqual(['eth0', 'usb0']);
});

test.each<[string[], object, ReturnType<typeof seenOf>]>([
  [['enable IPv6 forwarding'], dual, seenOf(undefined)],
  [['allow IPv6 router advertisements'], {}, seenOf([former])],
  [['enable IPv6 forwarding at boot', 'allow IPv6 router advertisements'], dual, seenOf([former])],
  [['update the IPv6 forwarding settings'], dual, seenOf([], '', '# fleet\n')],
  [['remove the IPv6 forwarding settings'], {}, seenOf(undefined, '', '# fleet\n')],
])('the plan says %j', async (clauses, vars, observed) => {
  const plan = decided(k3sIpv6ForwardingStep, observed, (await nodesOf({ vars: { ...vars } }))('s1'));
  expect(clausesOf(k3sIpv6ForwardingStep, {}, plan)).toEqual(clauses);
});
