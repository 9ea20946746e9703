import { describe, expect, test } from 'vitest';
import { hostFacts } from '../../../src/ansible/facts/host.ts';
import { raw } from '../../../src/core/shell.ts';
import { k3sAirgapSelinuxStep } from '../../../src/k3s/airgap/selinux.ts';
import { selinuxPolicy } from '../../../src/k3s/host/facts/selinux-policy.ts';
import { k3sSelinuxStep } from '../../../src/k3s/host/selinux.ts';
import { SelinuxHost } from '../node/selinux-host.ts';
import { type Answers, findingsFor } from '../preflight/checked-host.ts';
import { type AnyPlan, actionsIn, decided, nodesOf, scriptsIn } from '../rules/inventory-of.ts';

const notLoaded = {
  '/etc/os-release': 'ID=rocky\nID_LIKE="rhel fedora"\nVERSION_ID=9.6\n',
  '/usr/.keep': '',
  '/sys/modules': 'etc_t\n',
  '/bin/rpm': `case $* in
  -ql*) printf '%s\\n' /usr/share/container.pp.bz2 /usr/share/k3s.if /usr/share/k3s.pp ;;
  *--qf*) printf '%s\\n' selinux-policy container-selinux k3s-selinux ;;
  *) shift; printf '%s-1\\n' "$@" ;;
esac`,
};

async function onlinePlan(host: SelinuxHost): Promise<AnyPlan> {
  const observed = {
    policy: host.ask(selinuxPolicy),
    facts: host.ask(hostFacts),
    packages: { manager: 'dnf' },
  };
  return decided(k3sSelinuxStep, observed, (await nodesOf())('s1'));
}

describe('k3s-selinux is installed, and its modules are not loaded', () => {
  test('up loads them', async () => {
    const host = new SelinuxHost({
      ...notLoaded,
      '/bin/semodule': `echo "$@"; printf '%s\\n' container_runtime_exec_t k3s_data_t >> /sys/modules`,
    });
    const plan = await onlinePlan(host);
    expect(plan.because).toMatch(/the loaded policy lacks the modules container and k3s$/);
    expect(host.says(`exec 2>&1\n${scriptsIn(plan)}`)).toBe(
      '-X 200 -i /usr/share/container.pp.bz2 -i /usr/share/k3s.pp -e container -e k3s',
    );
    expect((await onlinePlan(host)).verdict).toBe('unchanged');
  });

  test.each([1, 0])('up fails with the reason and the packages if semodule exits with %i', async (code) => {
    const host = new SelinuxHost({ ...notLoaded, '/bin/semodule': `echo Failed to resolve; exit ${code}` });
    expect(host.run(raw(scriptsIn(await onlinePlan(host))))).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(
        /^Failed to resolve\n.*container-selinux-1 .*\n.*need a newer selinux-policy and selinux-policy-targeted/,
      ),
    });
  });

  test('up first installs what airgap_dir has by now', async () => {
    const host = new SelinuxHost(notLoaded);
    const name = 'selinux-policy-targeted-40-1.el9.noarch.rpm';
    const observed = { policy: host.ask(selinuxPolicy), facts: host.ask(hostFacts), runsK3s: true };
    const view = (await nodesOf({ vars: { airgap_dir: '/srv/k3s' } }))('s1');
    const plan = decided(k3sAirgapSelinuxStep, { ...observed, folder: [{ name, path: name }] }, view);
    expect(actionsIn(plan).slice(-2)).toEqual([
      expect.stringContaining(`install ${name}`),
      "load the SELinux modules of k3s' policy",
    ]);
  });

  test('a permissive host gets a warning', async () => {
    const host = new SelinuxHost({ ...notLoaded, '/sys/fs/selinux/enforce': '0' });
    expect(await onlinePlan(host)).toMatchObject({
      verdict: 'unchanged',
      warning: { code: 'SELINUX_POLICY_NOT_LOADED' },
    });
  });

  test('rpm is believed if the kernel answers no query', async () => {
    expect((await onlinePlan(new SelinuxHost({ ...notLoaded, '/sys/modules': '' }))).verdict).toBe(
      'unchanged',
    );
  });
});

describe('check', () => {
  const loaded = { mode: 'enforcing', installed: ['k3s-selinux'], missingModules: [] } as const;
  const domain = { domain: 'spc_t', needsRestart: false };
  const labels = [{ path: '/usr/local/bin/k3s', type: 'lib_t', desiredType: 'container_runtime_exec_t' }];

  test.each<[string, Answers, readonly RegExp[]]>([
    ['nothing on a healthy node', { policy: loaded }, []],
    [
      'a module',
      { policy: { ...loaded, missingModules: ['k3s'] } },
      [/lacks the module k3s\. .*up will fix/],
    ],
    [
      'a label and the domain',
      { policy: loaded, labels, domain },
      [/k3s has the SELinux label lib_t .*restores the labels/, /domain spc_t .*it restarts k3s/],
    ],
    ['a domain that up cannot repair', { policy: loaded, domain }, [/domain spc_t .*SELinuxContext=/]],
  ])('names %s', async (_name, answers, expected) => {
    const found = await findingsFor({ facts: { selinux: 'enforcing' }, answers });
    expect(
      found.filter(({ check }) => check === 'selinux').map(({ evidence, fix }) => `${evidence}. ${fix}`),
    ).toEqual(expected.map((pattern) => expect.stringMatching(pattern)));
  });
});
