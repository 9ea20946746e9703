import { describe, expect, test } from 'vitest';
import { parseNetwork } from '../../../../src/core/ip.ts';
import {
  type NetworkContext,
  networkFixText,
  networkSettings,
} from '../../../../src/k3s/network/rules/network-settings.ts';
import { networkProblems } from '../../../../src/k3s/network/rules/networks.ts';
import { addressProblems, missingFamilies } from '../../../../src/k3s/network/rules/node-addresses.ts';
import { parseVersion } from '../../../../src/k3s/rules/version.ts';

function settingsOf(args: string, more: Partial<NetworkContext> = {}) {
  return networkSettings(
    {
      args: args === '' ? [] : args.split(' ').map((word) => word.replaceAll('_', ' ')),
      env: new Map(),
      configs: [],
    },
    {
      variables: { pods: undefined, services: undefined, nodeIp: undefined },
      configName: 'server_config_yaml',
      nodes: 2,
      version: parseVersion('v1.36.3+k3s1'),
      family: 4,
      ...more,
    },
  );
}

/** `harm setting → what to write`, for each fault. */
function found(args: string, more: Partial<NetworkContext> = {}): readonly string[] {
  return networkProblems(settingsOf(args, more)).map(
    ({ harm, setting, cure }) => `${harm} ${setting} → ${'value' in cure ? cure.value : cure.fix}`,
  );
}

// What real k3s 1.35 and 1.36 did with each is in the first word: `start` ended it, `cluster` left nodes or DNS without a network.
describe('the networks of a cluster', () => {
  test.each<[string, readonly string[]]>([
    ['', []],
    ['--cluster-cidr 10.44.0.0/16 --service-cidr 10.45.0.0/16', []],
    ['--cluster-cidr=10.42.0.0/16,fd00:42::/56 --service-cidr=10.43.0.0/16,fd00:43::/112', []],
    // not networks
    ['--cluster-cidr 10.42.0.0', ['start cluster-cidr → 10.42.0.0/16']],
    ['--service-cidr 10.43.0.0/160', ['start service-cidr → 10.43.0.0/16']],
    ['--service-cidr 10.43.0.0/255.255.0.0', ['start service-cidr → 10.43.0.0/16']],
    ['--cluster-cidr 10.42.0.0/16,_fd00:42::/56', ['start cluster-cidr → 10.42.0.0/16,fd00:42::/56']],
    ['--cluster-cidr 10.42.0.0/16,', ['start cluster-cidr → 10.42.0.0/16']],
    ['--cluster-cidr 10.42.0.0/16_fd00:42::/56', ['start cluster-cidr → 10.42.0.0/16,fd00:42::/56']],
    ['--cluster-cidr pods', ['start cluster-cidr → 10.42.0.0/16']],
    ['--cluster-cidr 10.42.0/16', ['start cluster-cidr → 10.42.0.0/16']],
    // host bits
    [
      '--cluster-cidr 10.42.7.1/16 --service-cidr 10.43.1.1/16',
      ['doubt cluster-cidr → 10.42.0.0/16', 'doubt service-cidr → 10.43.0.0/16'],
    ],
    // families
    ['--cluster-cidr 10.42.0.0/16,10.44.0.0/16', ['start cluster-cidr → 10.42.0.0/16']],
    [
      '--cluster-cidr fd00:42::/56,10.42.0.0/16 --service-cidr 10.43.0.0/16,fd00:43::/112',
      ['start cluster-cidr → 10.42.0.0/16,fd00:42::/56'],
    ],
    [
      '--cluster-cidr 10.42.0.0/16,fd00:42::/56 --service-cidr fd00:43::/112,10.43.0.0/16',
      ['start service-cidr → 10.43.0.0/16,fd00:43::/112'],
    ],
    ['--cluster-cidr 10.42.0.0/16,fd00:42::/56', ['start service-cidr → 10.43.0.0/16,fd00:43::/112']],
    ['--service-cidr 10.43.0.0/16,fd00:43::/112', ['start cluster-cidr → 10.42.0.0/16,fd00:42::/56']],
    // sizes
    ['--cluster-cidr 10.42.0.0/25', ['start cluster-cidr → 10.42.0.0/16']],
    ['--cluster-cidr 10.42.0.0/24', ['cluster cluster-cidr → 10.42.0.0/16']],
    ['--cluster-cidr 10.42.0.0/23', []],
    ['--cluster-cidr 10.42.0.0/24 --kube-controller-manager-arg node-cidr-mask-size=26', []],
    ['--cluster-cidr 10.42.0.0/24 --kube-controller-manager-arg=node-cidr-mask-size-ipv4=25', []],
    [
      '--kube-controller-manager-arg=node-cidr-mask-size-ipv6=80',
      ['start kube-controller-manager-arg → Remove it.'],
    ],
    ['--service-cidr 10.43.0.0/30', ['start service-cidr → 10.43.0.0/16']],
    ['--service-cidr 10.43.0.0/28', []],
    // overlaps: the controller manager gives nodes what is left
    ['--service-cidr 10.42.128.0/17', ['doubt cluster-cidr → 10.44.0.0/16']],
    ['--service-cidr 10.42.0.0/16', ['cluster cluster-cidr → 10.44.0.0/16']],
    ['--cluster-cidr 10.43.16.0/20', ['cluster cluster-cidr → 10.42.0.0/16']],
    // DNS
    ['--cluster-dns 10.43.0.53', []],
    ['--cluster-dns 10.44.0.10', ['cluster cluster-dns → 10.43.0.10']],
    ['--cluster-dns 10.43.0.1', ['cluster cluster-dns → 10.43.0.10']],
    ['--cluster-dns dns', ['start cluster-dns → 10.43.0.10']],
    ['--cluster-dns 169.254.20.10 --disable coredns', []],
  ])('%s', (args, expected) => {
    expect(found(args)).toEqual(expected);
  });

  test.each([
    ['300 nodes', '', { nodes: 300 }, ['cluster cluster-cidr → 10.44.0.0/15']],
    ['300 nodes of another network plugin', '--flannel-backend none', { nodes: 300 }, []],
    [
      'a network that is not divided',
      '--cluster-cidr 10.42.0.0/26 --kube-controller-manager-arg allocate-node-cidrs=false',
      {},
      [],
    ],
    ['hosts with IPv6 alone', '', { family: 6 as const }, []],
    [
      'IPv6 for pods and services of such hosts',
      '--cluster-cidr fd00:1::/48 --service-cidr fd00:2::/112',
      { family: 6 as const },
      [],
    ],
    [
      'a network for pods that the controller manager does not divide',
      '--cluster-cidr fd00::/40 --service-cidr fd01::/112',
      { family: 6 as const },
      ['start cluster-cidr → fd00::/56'],
    ],
    [
      'services of a release with a bitmap',
      '--service-cidr 11.0.0.0/8',
      { version: parseVersion('v1.33.4+k3s1') },
      ['start service-cidr → 11.0.0.0/16'],
    ],
    ['services of a release without', '--service-cidr 11.0.0.0/8', {}, []],
  ])('%s', (_what, args, more, expected) => {
    expect(found(args, more)).toEqual(expected);
  });

  test('what advice names has no fault itself', () => {
    const cures = [
      '10.42.0.0',
      '10.42.0.0/24',
      '10.43.0.0/16',
      '10.43.0.0/20',
      'x',
      '10.42.0.0/16,10.1.0.0/16',
    ];
    for (const pods of cures) {
      const [problem] = networkProblems(settingsOf(`--cluster-cidr ${pods}`));
      const value = problem !== undefined && 'value' in problem.cure ? problem.cure.value : '';
      expect([pods, value, found(`--cluster-cidr ${value}`)]).toEqual([pods, value, []]);
    }
  });
});

describe('the addresses of nodes', () => {
  const at = (...addresses: string[]) =>
    addresses.map((text, index) => ({
      host: `n${index + 1}`,
      address: parseNetwork(text) ?? expect.unreachable(),
    }));
  test.each([
    ['elsewhere', '', at('10.0.0.5', '192.168.1.2'), []],
    [
      'in the default network of pods',
      '',
      at('10.42.0.5', '10.42.1.6'),
      [
        'cluster: cluster-cidr is 10.42.0.0/16 by default, which contains the address 10.42.0.5 of n1 (and 1 more). Set "cluster_cidr: 10.44.0.0/16".',
      ],
    ],
    [
      'in the network of services',
      '--service-cidr 192.168.0.0/16',
      at('192.168.1.2'),
      [
        'doubt: service-cidr is 192.168.0.0/16, which contains the address 192.168.1.2 of n1. Write "--service-cidr=10.43.0.0/16" in extra_server_args.',
      ],
    ],
    [
      'in that of pods, with a network plugin of the user',
      '--flannel-backend=none --cluster-cidr=10.0.0.0/8 --service-cidr 172.30.0.0/16',
      at('10.1.2.3'),
      [
        'doubt: cluster-cidr is 10.0.0.0/8, which contains the address 10.1.2.3 of n1. Write "--cluster-cidr=10.42.0.0/16" in extra_server_args.',
      ],
    ],
  ])('%s', (_where, args, addresses, expected) => {
    const settings = settingsOf(args);
    expect(
      addressProblems(settings, addresses).map(
        (problem) =>
          `${problem.harm}: ${problem.setting} ${problem.because}. ${networkFixText(settings, problem, false).replace(' A cluster cannot change its networks later.', '')}`,
      ),
    ).toEqual(expected);
  });

  test('of one family are not enough for pods with two', () => {
    const dual = settingsOf(
      '--cluster-cidr=10.42.0.0/16,fd00:42::/56 --service-cidr=10.43.0.0/16,fd00:43::/112',
    );
    expect([
      missingFamilies(dual, [{ version: 4 }]),
      missingFamilies(dual, [{ version: 4 }, { version: 6 }]),
      missingFamilies(settingsOf(''), [{ version: 4 }]),
    ]).toEqual(['IPv6', '', '']);
  });
});
