import { describe, expect, test } from 'vitest';
import type { HostFacts } from '../../../src/ansible/facts/host.ts';
import { parseAddresses } from '../../../src/ansible/facts/host-network.ts';
import { parseSysctlFiles } from '../../../src/ansible/facts/sysctl-files.ts';
import { ipv6Switches } from '../../../src/k3s/host/facts/ipv6-switches.ts';
import { k3sIpv6Step } from '../../../src/k3s/host/ipv6.ts';
import { ipv6Check } from '../../../src/k3s/preflight/ipv6-findings.ts';
import { clausesOf } from '../../ansible/steps/planned.ts';
import { findingsOf } from '../preflight/checked-host.ts';
import { type AnyPlan, actionsIn, decided, nodesOf } from '../rules/inventory-of.ts';

/** Clusters with IPv6 networks on hosts where IPv6 is off. */

const folder = { type: 'directory', mode: '0755', owner: 'root', group: 'root' };
const isFile = { type: 'file', mode: '0644', owner: 'root', group: 'root' };
const told = (stdout: string) => ipv6Switches.parse({ stdout, stderr: '', code: 0 });
const none = told('');
const allOff = told('kernel\nall/disable_ipv6\ndefault/disable_ipv6\neth0/disable_ipv6\nlo/disable_ipv6\n');
const newOff = told('kernel\ndefault/disable_ipv6\nflannel-v6.1/disable_ipv6\n');
const on = told('kernel\n');

describe('the step', () => {
  const path = '/etc/sysctl.d/zz-fleet-k3s-ipv6.conf';
  const networks = { cluster_cidr: '10.42.0.0/16,fd42::/48', service_cidr: '10.43.0.0/16,fd43::/112' };
  const noSettings = { forNew: [], forAll: [] };
  async function plan(observed: Record<string, unknown>, vars: object = networks): Promise<AnyPlan> {
    return decided(
      k3sIpv6Step,
      {
        file: { self: undefined, followed: undefined },
        content: { sha256: undefined },
        parent: { self: folder, followed: folder },
        me: { user: 'root', group: 'root', uid: 0, home: '/root' },
        files: parseSysctlFiles('file /etc/sysctl.d/99-sysctl.conf /etc/sysctl.conf\n'),
        ...(vars === networks ? noSettings : {}),
        ...observed,
      },
      (await nodesOf({ vars: { ...vars } }))('s1'),
    );
  }

  test('does nothing where nothing is off, or no network needs it', async () => {
    expect(await plan({ switches: on })).toMatchObject({ verdict: 'unchanged' });
    expect(await plan({ switches: undefined }, {})).toMatchObject({ verdict: 'unchanged' });
  });

  test('switches on what k3s needs, and leaves the interfaces of the host alone', async () => {
    const change = await plan({ switches: allOff });
    expect(actionsIn(change)).toEqual([`write ${path} (0644 root:root)`, 'switch on IPv6 for default, lo']);
    expect(actionsIn(await plan({ switches: newOff }))).toEqual([
      `write ${path} (0644 root:root)`,
      'switch on IPv6 for default, flannel-v6.1',
    ]);
  });

  test('comes after a file that switches all off, and names one that is read still later', async () => {
    const forAll = [{ path: '/etc/sysctl.conf', value: '1' }];
    const settings = [{ path: '/etc/sysctl.d/99-sysctl.conf', value: '1' }];
    expect(await plan({ switches: allOff, forAll: settings })).not.toHaveProperty('warning.code');
    const files = parseSysctlFiles('last /etc/sysctl.conf\n');
    expect(await plan({ switches: allOff, files, forAll })).toMatchObject({
      warning: { code: 'SYSCTL_REPLACED_AT_BOOT' },
    });
  });

  test('says whether it enables IPv6 or only repairs its file', async () => {
    expect(clausesOf(k3sIpv6Step, {}, await plan({ switches: allOff }))).toEqual(['enable IPv6']);
    const edited = { switches: on, file: { self: isFile, followed: isFile }, content: { sha256: 'x' } };
    expect(await plan(edited)).toMatchObject({ does: ['update the IPv6 settings'] });
  });

  test('keeps its file', async () => {
    const file = { self: isFile, followed: isFile };
    const change = await plan({ switches: allOff });
    const { content } = change.verdict === 'change' ? (change.after ?? {}) : {};
    expect(await plan({ switches: on, file, content })).toMatchObject({ verdict: 'unchanged' });
  });

  test('refuses a kernel without IPv6, with the cure', async () => {
    expect(await plan({ switches: none })).toMatchObject({
      verdict: 'refuse',
      fix: expect.stringContaining('Remove ipv6.disable=1 from the kernel command line'),
    });
  });
});

test.each([
  ['no IPv6 network', undefined, [], []],
  ['on', on, ['fd12::2'], []],
  ['off for new interfaces', newOff, ['fd12::2'], ['warning IPv6 is off for new interfaces']],
  ['off for all', allOff, [], ['error IPv6 is off on its interfaces (eth0)']],
  [
    'off for all, but on for each',
    told('kernel\nall/disable_ipv6\n'),
    ['fd12::2'],
    [expect.stringMatching(/^warning .*kube-proxy/)],
  ],
  ['not in the kernel', none, [], ['error its kernel runs without IPv6 (ipv6.disable=1)']],
])('fleet check: %s', async (_name, ipv6, addresses, expected) => {
  const lines = [
    'eth0 inet 10.0.0.1/24 scope global',
    ...addresses.map((one) => `eth0 inet6 ${one}/64 scope global`),
  ];
  const facts = { addresses: parseAddresses(lines.map((line) => `2: ${line}`)) } as Partial<HostFacts>;
  const found = await findingsOf(ipv6Check, [{ name: 's1', facts, answers: { ipv6 } }]);
  expect(
    found.map(({ severity, evidence }) => `${severity} ${evidence.replace(/, and the cluster .*/, '')}`),
  ).toEqual(expected);
});
