import { describe, expect, test } from 'vitest';
import { type HostFacts, parseHostFacts } from '../../../src/ansible/facts/host.ts';
import type { KernelModuleState } from '../../../src/ansible/facts/kernel-module.ts';
import type { PackageState } from '../../../src/ansible/facts/package.ts';
import { systemUpgrades } from '../../../src/ansible/facts/system-upgrades.ts';
import { readArguments } from '../../../src/ansible/steps/read-arguments.ts';
import type { Plan } from '../../../src/engine/step.ts';
import { stepNamed } from '../../../src/k3s/all-steps/step-library.ts';
import { withBlock } from '../../../src/k3s/host/hosts.ts';
import { packageWith } from '../../../src/k3s/host/kernel-remedy.ts';
import { kubeletSwapPath } from '../../../src/k3s/node/kubelet-swap.ts';
import { policyRepository, selinuxTarget } from '../../../src/k3s/rules/selinux-source.ts';
import { actionsIn, nodesOf, scriptsIn } from '../rules/inventory-of.ts';

/** Preparation of hosts by settings, on many systems. */

const said = (stdout: string) => ({ stdout, stderr: '', code: 0 });
const system = (os: string, kernel = '6.1.0'): HostFacts =>
  parseHostFacts(said(`===os\n${os}\n===uname\nx86_64\n${kernel}\n#1\nn\n===cgroup\n2\ncpu memory\n`));
const rocky10 = 'ID="rocky"\nID_LIKE="rhel centos fedora"\nVERSION_ID="10.0"\nPRETTY_NAME="Rocky Linux 10.0"';
const oracle = 'ID="ol"\nID_LIKE="fedora"\nVERSION_ID="10.0"';
const ubuntu = 'ID=ubuntu\nID_LIKE=debian\nVERSION_ID="23.04"';
const leap = 'ID="opensuse-leap"\nID_LIKE="suse opensuse"\nVERSION_ID="15.6"';

const has = (manager: PackageState['manager'], ...installed: readonly string[]): PackageState => ({
  manager,
  installed: new Map(installed.map((name) => [name, '1'])),
  upgrades: new Map(),
  listsAgeS: 60,
});

async function decide(
  name: string,
  observed: Record<string, unknown>,
  written: unknown = {},
  vars: Record<string, unknown> = {},
): Promise<Plan<Record<string, unknown>>> {
  const step = stepNamed(name);
  if (step === undefined) throw new Error(name);
  const host = (await nodesOf({ servers: ['s1'], agents: ['a1'], vars }))('s1');
  return step.plan(observed, readArguments(step, written), host) as Plan<Record<string, unknown>>;
}

const me = { user: 'root', group: 'root', uid: 0, home: '/root' };
const folder = { type: 'directory', mode: '0755', owner: 'root', group: 'root' } as const;
const isFile = { type: 'file', mode: '0644', owner: 'root', group: 'root' } as const;
const parent = { self: folder, followed: folder };
const noFile = { file: { self: undefined, followed: undefined }, content: { sha256: undefined }, parent, me };
const file = (text: string) => ({
  file: { self: isFile, followed: isFile },
  content: { sha256: 'x', text },
  parent,
  me,
});

describe('packages with kernel modules', () => {
  test.each([
    [
      'RHEL 10',
      rocky10,
      '6.12.0-55.el10.x86_64',
      ['br_netfilter'],
      'kernel-modules-extra-6.12.0-55.el10.x86_64',
    ],
    [
      "Oracle's own kernel",
      oracle,
      '6.12.0-100.el10uek.x86_64',
      ['br_netfilter'],
      'kernel-uek-modules-extra-6.12.0-100.el10uek.x86_64',
    ],
    ['Ubuntu on a Pi', ubuntu, '6.2.0-1004-raspi', ['vxlan'], 'linux-modules-extra-6.2.0-1004-raspi'],
    [
      '64 KiB pages',
      rocky10,
      '6.12.0-55.el10.aarch64+64k',
      ['br_netfilter'],
      'kernel-64k-modules-extra-6.12.0-55.el10.aarch64',
    ],
    ['Ubuntu elsewhere', ubuntu, '6.2.0-generic', ['vxlan'], undefined],
    ['nothing missing', rocky10, '6.12.0', [], undefined],
  ])('%s', (_name, os, kernel, missing, desired) =>
    expect(packageWith(system(os, kernel), missing)).toBe(desired),
  );

  test('are installed only for the running kernel', async () => {
    const observed = (bridge: KernelModuleState, packages: PackageState) => ({
      facts: system(rocky10, '6.12.0'),
      bridge,
      vxlan: 'loaded',
      packages,
    });
    expect(actionsIn(await decide('k3s_kernel_packages', observed('missing', has('dnf'))))).toEqual([
      'install kernel-modules-extra-6.12.0',
    ]);
    expect((await decide('k3s_kernel_packages', observed('available', has('dnf')))).verdict).toBe(
      'unchanged',
    );
  });

  test('of an upgraded kernel need a reboot, which a new host may be given', async () => {
    const observed = (state: string) => ({
      facts: { ...system(ubuntu), rebootPending: true },
      bridge: 'missing',
      vxlan: 'missing',
      packages: has('apt'),
      service: { state },
    });
    const allowed = { allow_reboot: true };
    expect(await decide('k3s_kernel_packages', observed('absent'), allowed)).toMatchObject({
      verdict: 'change',
      does: ['reboot into the new kernel'],
      actions: [{ kind: 'reboot' }],
    });
    expect((await decide('k3s_kernel_packages', observed('absent'))).verdict).toBe('refuse');
    // All nodes are prepared at the same time.
    expect((await decide('k3s_kernel_packages', observed('inactive'), allowed)).verdict).toBe('refuse');
  });
});

describe('clock', () => {
  const time = (active: string[], installed: string[], guest = false) => ({ active, installed, guest });
  test.each([
    ['what runs is left alone', time(['ntpd'], ['ntpd']), has('dnf'), 'ntpd runs', []],
    [
      'a container',
      time([], [], true),
      has('apt'),
      'the host is a guest and uses the clock of the underlying machine',
      [],
    ],
    [
      'installed',
      time([], ['chronyd']),
      has('dnf'),
      'chronyd is not running',
      ['start chronyd, now and at boot'],
    ],
    [
      'nothing there',
      time([], []),
      has('dnf'),
      'no time service is installed',
      ['install chrony', 'start chronyd, now and at boot'],
    ],
  ])('%s', async (_name, observed, packages, because, actions) => {
    const plan = await decide('k3s_time_sync', { time: observed, packages });
    expect(plan.because).toBe(because);
    expect(actionsIn(plan)).toEqual(actions);
  });

  test('a wrong one is set by a restart of its service, and is waited for', async () => {
    const at = (fromS: number, toS = fromS) => ({ fromS, toS });
    const clocks = new Map([
      ['s1', at(-3600)],
      ['a1', at(0.4)],
    ]);
    const running = { time: time(['chronyd'], ['chronyd']), packages: has('dnf') };
    const plan = await decide('k3s_time_sync', { ...running, clocks });
    expect(plan.because).toBe('its clock is 3600 s behind, though chronyd runs');
    expect(actionsIn(plan)).toEqual(['restart chronyd', 'wait up to 60 s for the clock of s1 to be set']);
    const wait = plan.verdict === 'change' ? plan.actions.at(-1) : undefined;
    const holds = (offset: number) => (wait?.kind === 'wait' ? wait.holds(at(offset)) : undefined);
    expect(holds(-3599)).toMatch(/^it is still 3599 s behind/);
    expect(holds(-1)).toBe(true);
    const right = { ...running, clocks: new Map([...clocks, ['s1', at(-30, 1)]]) };
    expect((await decide('k3s_time_sync', right)).verdict).toBe('unchanged');
    // Nobody can tell which of a single node and this machine is right.
    const alone = { ...running, clocks: new Map([['s1', at(-3600)]]) };
    expect((await decide('k3s_time_sync', alone)).verdict).toBe('unchanged');
  });
});

describe("SELinux' policy", () => {
  const policy = (mode: string, installed: string[] = []) => ({ mode, installed });
  const observed = (mode: string, os: string, packages: PackageState, installed: string[] = []) => ({
    policy: policy(mode, installed),
    facts: system(os),
    packages,
  });
  test.each([
    ['off', observed('disabled', rocky10, has('dnf')), 'SELinux is off'],
    ['there', observed('enforcing', rocky10, has('dnf'), ['k3s-selinux']), "k3s' policy is installed"],
  ])('%s', async (_name, answers, because) => {
    expect(await decide('k3s_selinux', answers)).toMatchObject({ verdict: 'unchanged', because });
  });

  test('comes from a repository that is removed afterwards', async () => {
    const plan = await decide('k3s_selinux', observed('enforcing', rocky10, has('dnf')));
    expect(scriptsIn(plan)).toContain('rpm --import https://rpm.rancher.io/public.key');
    expect(scriptsIn(plan)).toContain(
      'dnf -y -q install --setopt=exit_on_lock=True --repofrompath=fleet-k3s,https://rpm.rancher.io/k3s/stable/common/centos/9/noarch --setopt=fleet-k3s.gpgcheck=1 --setopt=fleet-k3s.repo_gpgcheck=0 k3s-selinux',
    );
    const own = await decide('k3s_selinux', observed('permissive', leap, has('zypper')), {
      repo_url: 'https://mirror/k3s',
      repo_key: 'none',
    });
    expect(scriptsIn(own)).toContain("trap 'rm -f /etc/zypp/repos.d/fleet-k3s.repo' EXIT");
    expect(scriptsIn(own)).not.toContain('rpm --import');
  });

  test('Debian has no policy for k3s', async () => {
    expect(await decide('k3s_selinux', observed('enforcing', ubuntu, has('apt')))).toMatchObject({
      does: ['install policycoreutils'],
    });
    expect(actionsIn(await decide('k3s_selinux', observed('enforcing', ubuntu, has('apt'))))).toEqual([
      'install policycoreutils',
    ]);
    expect(
      await decide('k3s_selinux', observed('enforcing', ubuntu, has('apt', 'policycoreutils'))),
    ).toMatchObject({ verdict: 'unchanged', warning: { code: 'SELINUX_POLICY_NONE' } });
  });

  test.each([
    [rocky10, 'centos/9'],
    ['ID=centos\nVERSION_ID="8"', 'centos/8'],
    ['ID=fedora\nVERSION_ID=42', 'centos/8'],
    ['ID=fedora\nVERSION_ID=36', 'centos/9'],
    ['ID=fedora\nVERSION_ID=42\nVARIANT_ID=coreos\nOSTREE_VERSION="42.20250901.3.0"', 'coreos'],
    ['ID="rhel"\nID_LIKE="fedora"\nVERSION_ID="9.6"\nOSTREE_VERSION="9.6"', 'coreos'],
    ['ID="amzn"\nID_LIKE="centos rhel fedora"\nVERSION_ID="2"', 'centos/7'],
    ['ID="amzn"\nID_LIKE="fedora"\nVERSION_ID="2023"', 'centos/8'],
    ['ID="centos"\nID_LIKE="rhel fedora"\nVERSION_ID="7"', 'centos/7'],
    ['ID="kylin"\nVERSION_ID="V10"', 'centos/8'],
    ['ID="ol"\nID_LIKE="fedora"\nVERSION_ID="10.0"', 'centos/9'],
    ['ID=rolling', 'centos/7'],
    [leap, 'microos'],
    ['ID="opensuse-microos"\nID_LIKE="suse opensuse opensuse-tumbleweed"\nVERSION_ID="20260801"', 'microos'],
    ['ID="sles"\nID_LIKE="suse"\nVERSION_ID="15.7"', 'microos'],
    ['ID="sles"\nID_LIKE="suse opensuse"\nVERSION_ID="16.0"\nVARIANT_ID="server"', 'slemicro'],
    ['ID="sle-micro"\nID_LIKE="suse"\nVERSION_ID="5.5"', 'slemicro'],
    ['ID="sl-micro"\nID_LIKE="suse"\nVERSION_ID="6.1"', 'slemicro'],
  ])('the repository of %j', (os, folderName) => {
    expect(policyRepository(selinuxTarget(system(os).os))).toBe(
      `https://rpm.rancher.io/k3s/stable/common/${folderName}/noarch`,
    );
  });
});

describe('names', () => {
  const hosts = '127.0.0.1 localhost\n127.0.1.1 s1\n';
  test("fleet's block is written once, and can be removed", () => {
    const rows = ['10.0.0.1 s1\n', '10.0.1.1 a1\n'];
    const once = withBlock(hosts, rows);
    expect(once).toBe(
      `${hosts}# Nodes of the k3s cluster, by fleet: begin\n10.0.0.1 s1\n10.0.1.1 a1\n# Nodes of the k3s cluster, by fleet: end\n`,
    );
    expect(withBlock(once, rows)).toBe(once);
    expect(withBlock(`${once}1.2.3.4 mine\n`, [])).toBe(`${hosts}1.2.3.4 mine\n`);
  });
  test('contains the nodes that have an address in the inventory', async () => {
    const reports = new Map();
    const plan = await decide('k3s_hosts', { ...file(hosts), reports }, {}, { hosts_entries: true });
    expect(plan).toMatchObject({ diff: [{ after: expect.stringContaining('10.0.1.1 a1\n') }] });
    expect((await decide('k3s_hosts', file(hosts))).verdict).toBe('unchanged');
    const block = withBlock(hosts, ['10.0.0.1 s1\n']);
    expect(await decide('k3s_hosts', file(block))).toMatchObject({ diff: [{ after: hosts }] });
  });
  test('a node keeps its name', async () => {
    const name = { inUse: 's1', onDisk: 's1', hasHostnamectl: true };
    const rename = (state: string, desired: string, vars = {}) =>
      decide('k3s_host_name', { name, service: { state } }, { name: desired }, vars);
    expect((await rename('absent', 'other')).verdict).toBe('change');
    expect((await rename('active', 's1')).verdict).toBe('unchanged');
    expect(await rename('active', 'other')).toMatchObject({
      because: 'the host is already the node s1 and would join as a different node if renamed to other',
    });
    expect((await rename('active', 'other', { server_config_yaml: 'node-name: s1\n' })).verdict).toBe(
      'change',
    );
  });
});

describe('pods that swap', () => {
  test('need a configuration file and cgroup v2', async () => {
    const limited = { swap: 'limited' };
    const observed = { facts: system(ubuntu), ...noFile };
    expect(actionsIn(await decide('k3s_kubelet_swap', observed, {}, limited))).toEqual([
      `write ${kubeletSwapPath} (0644 root:root)`,
    ]);
    expect((await decide('k3s_kubelet_swap', observed)).verdict).toBe('unchanged');
    expect(actionsIn(await decide('k3s_kubelet_swap', { ...observed, ...file('x') }))).toEqual([
      `remove ${kubeletSwapPath}`,
    ]);
    const beside = (text: string) =>
      decide('k3s_kubelet_swap', observed, {}, { ...limited, server_config_yaml: text });
    expect(actionsIn(await beside('kubelet-arg: [config=/etc/kubelet.yaml]\n'))).toContainEqual(
      expect.stringMatching(/^write \/etc\/rancher\/k3s\/fleet-kubelet\.conf\.d\/swap\.conf /),
    );
    expect(
      await beside('kubelet-arg: [config=/etc/kubelet.yaml, config-dir=/etc/kubelet.d]\n'),
    ).toMatchObject({
      verdict: 'refuse',
      because: expect.stringContaining('kubelet-arg already has both config and config-dir'),
    });
    const old = { ...observed, facts: { ...observed.facts, cgroupVersion: 1 } };
    expect((await decide('k3s_kubelet_swap', old, {}, limited)).verdict).toBe('refuse');
  });

  test("leave no copy of k3s, and the file only as long as k3s' configuration names it", async () => {
    const copy = '/var/lib/rancher/k3s/agent/etc/kubelet.conf.d/10-cli-config.conf';
    const observed = { facts: system(ubuntu), ...file('x'), copies: [copy] };
    const config = { sha256: 'x', text: `kubelet-arg:\n  - config=${kubeletSwapPath}\n` };
    expect(actionsIn(await decide('k3s_kubelet_swap', { ...observed, config }))).toEqual([`remove ${copy}`]);
    expect((await decide('k3s_kubelet_swap', { ...observed, config, copies: [] })).verdict).toBe('unchanged');
    const changed = { sha256: 'y', text: 'server: https://10.0.0.1:6443\n' };
    expect(actionsIn(await decide('k3s_kubelet_swap', { ...observed, config: changed }))).toEqual([
      `remove ${copy}`,
      `remove ${kubeletSwapPath}`,
    ]);
  });
});

describe('newest packages', () => {
  const upgrades = systemUpgrades.parse(said('dnf\nupgrade kernel 5.14.0-1\nupgrade openssl 1:3.2-1\n'));
  test('with a reboot, before k3s is installed', async () => {
    expect(actionsIn(await decide('system_upgrade', { upgrades, runsK3s: false }))).toEqual([
      'upgrade 2 packages',
      'reboot',
    ]);
    const newest = { upgrades: systemUpgrades.parse(said('dnf\n')), runsK3s: false };
    expect((await decide('system_upgrade', newest)).verdict).toBe('unchanged');
  });
  test('the reboot follows in the next run if one ended in between', async () => {
    const observed = {
      upgrades: systemUpgrades.parse(said('dnf\n')),
      runsK3s: false,
      reboot: ['upgraded'],
    };
    expect(actionsIn(await decide('system_upgrade', observed))).toEqual(['reboot']);
    expect((await decide('system_upgrade', observed, { reboot: false })).verdict).toBe('unchanged');
    const node = { ...observed, runsK3s: true };
    expect((await decide('system_upgrade', node)).verdict).toBe('unchanged');
    expect(await decide('reboot_needed', { reasons: ['upgraded'] })).toMatchObject({
      result: { needed: true, because: 'fleet has upgraded packages since the last boot' },
    });
  });
  test.each<[string[], object, object]>([
    [['upgrade all packages', 'reboot'], { upgrades }, {}],
    [['upgrade all packages'], { upgrades }, { reboot: false }],
    [['reboot'], { upgrades: { ...upgrades, packages: [] }, reboot: ['upgraded'] }, {}],
  ])('the plan says %j', async (does, observed, args) => {
    expect(await decide('system_upgrade', { runsK3s: false, ...observed }, args)).toMatchObject({ does });
  });
  test('without a reboot, the plan foresees that one is needed', async () => {
    const plan = await decide('system_upgrade', { upgrades, runsK3s: false }, { reboot: false });
    expect(actionsIn(plan)).toEqual(['upgrade 2 packages']);
    expect(plan).toMatchObject({ after: { reboot: ['upgraded'] } });
  });
  test('nodes are upgraded one after the other', async () => {
    const observed = { upgrades, runsK3s: true };
    expect(await decide('system_upgrade', observed)).toMatchObject({
      verdict: 'unchanged',
      warning: { message: '2 packages could be upgraded (kernel, openssl)' },
    });
    expect((await decide('system_upgrade', observed, { nodes: true })).verdict).toBe('change');
  });
});
