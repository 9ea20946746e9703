import { existsSync, mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { type HostFacts, parseHostFacts } from '../../../src/ansible/facts/host.ts';
import { allowsCgroupV1 } from '../../../src/k3s/preflight/facts/cgroup-v1.ts';
import { osChecks } from '../../../src/k3s/preflight/os-findings.ts';
import { k3sPreflightStep } from '../../../src/k3s/preflight/preflight-step.ts';
import { releaseChecks } from '../../../src/k3s/preflight/release-findings.ts';
import { isOlderKernel } from '../../../src/k3s/preflight/rules/release-needs.ts';
import { mustParseVersion } from '../../../src/k3s/rules/version.ts';
import { runIn } from '../../ansible/steps/here.ts';
import { decided, nodesOf } from '../rules/inventory-of.ts';
import { findingsOf, type TestHost } from './checked-host.ts';

const found = async (facts: Partial<HostFacts>, more: Partial<TestHost>) =>
  (await findingsOf(releaseChecks, [{ name: 'a1', facts, ...more }])).map(
    ({ severity, check, evidence }) => `${severity} ${check}: ${evidence}`,
  );

describe('cgroup v1', () => {
  const refused = (release: string): string =>
    `error cgroup-v1: it has cgroup v1, on which the kubelet of ${release} does not start`;

  it.each<[string, string | undefined, boolean, 1 | 2, boolean]>([
    ['v1.34.9+k3s1', undefined, false, 1, false],
    ['v1.35.0-rc1+k3s1', undefined, false, 1, true],
    ['v1.36.3+k3s1', undefined, false, 1, true],
    ['v1.36.3+k3s1', undefined, false, 2, false],
    ['v1.36.3+k3s1', undefined, true, 1, false],
    // A node that runs proves nothing for the next release, unless its kubelet refuses cgroup v1 already.
    ['v1.35.2+k3s1', 'v1.34.1+k3s1', false, 1, true],
    ['v1.36.3+k3s1', 'v1.35.2+k3s1', false, 1, false],
  ])(
    '%s on a host with %j, allowed %j, cgroup v%j: refused %j',
    async (desired, there, allows, version, isRefused) => {
      const host = {
        release: desired,
        answers: {
          binary: there === undefined ? undefined : { version: mustParseVersion(there) },
          allowsCgroupV1: allows,
          service: { state: there === undefined ? 'absent' : 'active' },
        },
      };
      expect(await found({ cgroupVersion: version, kernel: '6.1.0' }, host)).toEqual(
        isRefused ? [refused(desired)] : [],
      );
    },
  );

  it('is not judged while the release is unknown', async () => {
    expect(await found({ cgroupVersion: 1, kernel: '6.1.0' }, {})).toEqual([]);
  });

  it.skipIf(existsSync('/sys/fs/cgroup/cgroup.controllers')).each([
    ['kubelet-arg: [fail-cgroupv1=false]', true],
    ['kubelet-arg+:\n  - "fail-cgroupv1=false"', true],
    ['failCgroupV1: false', true],
    ['failCgroupV1: true', false],
    ['# kubelet-arg: [fail-cgroupv1=false]', false],
    ['kubelet-arg: [fail-swap-on=false]', false],
  ])('with %j in a file of the kubelet: allowed %j', (text, isAllowed) => {
    const data = mkdtempSync(join(tmpdir(), 'data-'));
    mkdirSync(join(data, 'agent/etc/kubelet.conf.d'), { recursive: true });
    writeFileSync(join(data, 'agent/etc/kubelet.conf.d/10.yaml'), `${text}\n`);
    const fact = allowsCgroupV1(data);
    expect(fact.parse(runIn('dash', fact.sh))).toBe(isAllowed);
  });
});

describe('an upgrade through several releases', () => {
  it('is refused before the first one if a node cannot run the last', async () => {
    const text = '===os\nID=debian\n===uname\nx86_64\n6.1.0\n#1\nn\n===init\nsystemd\n===cgroup\n1\nmemory\n';
    const facts = {
      ...parseHostFacts({ stdout: text, stderr: '', code: 0 }),
      memoryTotalKiB: 8e6,
      nameServers: ['10.0.0.53'],
    };
    const plan = async (inputs: object) => {
      const host = (await nodesOf({ vars: { k3s_version: 'v1.34.1+k3s1' }, inputs }))('s1');
      const answers: Readonly<Record<string, unknown>> = {
        facts,
        server: { state: 'active' },
        agent: { state: 'absent' },
        iptables: { version: '1.8.9', flavour: 'nf_tables' },
      };
      const observed = Object.fromEntries(
        Object.keys(k3sPreflightStep.look({}, host)).map((name) => [name, new Map([['s1', answers[name]]])]),
      );
      return decided(
        k3sPreflightStep,
        { ...observed, sources: [], release: mustParseVersion('v1.34.1+k3s1') },
        host,
      );
    };
    expect((await plan({})).verdict).toBe('unchanged');
    expect(await plan({ upgrade_target: 'v1.36.3+k3s1' })).toMatchObject({
      verdict: 'refuse',
      because: 'it has cgroup v1, on which the kubelet of v1.36.3+k3s1 does not start',
    });
  });
});

describe('the kernel', () => {
  it('must know what kube-proxy needs for nftables', async () => {
    expect(
      await found(
        { cgroupVersion: 2, kernel: '5.4.0-200-generic' },
        { vars: { agent_config_yaml: 'kube-proxy-arg: [proxy-mode=nftables]' } },
      ),
    ).toEqual([
      'error kernel: its kernel 5.4.0-200-generic is older than 5.13, which kube-proxy needs for proxy-mode=nftables',
    ]);
    expect(await found({ cgroupVersion: 2, kernel: '5.4.0' }, {})).toEqual([]);
  });

  it.each([
    ['5.4.0-200-generic', true],
    ['5.12.19', true],
    ['5.13.0', false],
    ['5.14.0-427.el9.x86_64', false],
    ['6.1.0-rpi', false],
    ['4.18.0-553.el8_10.x86_64', true],
  ])('%s is older than 5.13: %j', (kernel, isOlder) => {
    expect(isOlderKernel(kernel, '5.13')).toBe(isOlder);
  });
});

it.each([
  ['v1.30.2+k3s2', /^Use k3s v1\.30\.3/],
  ['v1.30.3+k3s1', /^Nothing to do/],
])('a faulty iptables with %s, which may ignore the drop-in of fleet', async (release, fix) => {
  const answers = { iptables: { version: '1.8.4', flavour: 'nf_tables' } } as const;
  const findings = await findingsOf(osChecks, [{ name: 'a1', release, answers }]);
  expect(findings.map((one) => one.fix)).toEqual([expect.stringMatching(fix)]);
});
