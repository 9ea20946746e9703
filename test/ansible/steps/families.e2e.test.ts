// @module-tag variant: further cases of test/up/families.e2e.test.ts
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { parseHostFacts } from '../../../src/ansible/facts/host.ts';
import { systemUpgrades } from '../../../src/ansible/facts/system-upgrades.ts';
import { k3sSelinuxStep } from '../../../src/k3s/host/selinux.ts';
import { systemUpgradeStep } from '../../../src/k3s/host/system-upgrade.ts';
import { k3sTimeSyncStep } from '../../../src/k3s/host/time-sync.ts';
import { signedRepository } from '../../airgap/signed-repository.ts';
import { nodesOf } from '../../k3s/rules/inventory-of.ts';
import { StepNode } from './on-node.ts';

/** Packages with the real dnf, zypper and pacman, in containers with small local repositories. */

const families = ['rocky', 'opensuse', 'arch', 'alpine'] as const;
const nodes = new Map<string, StepNode>();

beforeAll(async () => {
  for (const family of families) nodes.set(family, await StepNode.start({ family }));
});
afterAll(async () => {
  await Promise.all([...nodes.values()].map((node) => node.stop()));
});

function on(family: string): StepNode {
  const node = nodes.get(family);
  if (node === undefined) throw new Error(family);
  return node;
}

/** Common options in playbooks. */
const commonOptions = {
  dnf: {
    ...{ exclude: 'kernel*', disable_excludes: 'all', allowerasing: true, nobest: true, skip_broken: true },
    ...{ sslverify: false, releasever: '9', disable_plugin: 'none', install_weak_deps: false },
  },
  zypper: {
    ...{ disable_recommends: false, disable_gpg_check: true, oldpackage: true, force_resolution: true },
    ...{ allow_vendor_change: true, replacefiles: true },
  },
  pacman: { extra_args: '--noprogressbar' },
} as const;

const locks = {
  dnf: '/var/cache/dnf/metadata_lock.pid',
  zypper: '/run/zypp.pid',
  pacman: '/var/lib/pacman/db.lck',
} as const;

const factsOf = async (node: StepNode) =>
  parseHostFacts({
    stdout: `===os\n${await node.says('cat /etc/os-release')}\n===uname\nx86_64\n`,
    stderr: '',
    code: 0,
  });

describe.each([
  ['rocky', 'dnf'],
  ['opensuse', 'zypper'],
  ['arch', 'pacman'],
] as const)('%s', (family, manager) => {
  test('waits for another process', async () => {
    const node = on(family);
    const lock = locks[manager];
    // Any program may have the lock; this one leaves it when its file is gone.
    const other = node.run(`touch /run/held; exec 9>>${lock}; echo $$ >&9
while [ -e /run/held ]; do sleep 0.1; done; rm ${lock}`);
    await node.run(`until [ -s ${lock} ]; do sleep 0.1; done`);
    const plan = await node.plan(manager, { name: 'chrony' });
    expect(plan).toMatchObject({
      actions: [
        { kind: 'wait', what: expect.stringMatching(/^\w+ \(process \d+\) to finish with the packages$/) },
        { kind: 'run' },
      ],
    });
    const install = node.perform(plan.verdict === 'change' ? plan.actions.slice(1) : []);
    await node.run("until pgrep -fx 'sleep 2'; do sleep 0.1; done; rm /run/held");
    await Promise.all([install, other]);
    await node.lands(manager, { name: 'chrony', state: 'absent' });
  });

  test('installs and removes', async () => {
    const node = on(family);
    await node.lands('package', { name: ['chrony'] });
    expect(await node.plan('package_facts', {})).toHaveProperty(
      'result.ansible_facts.packages.chrony.0.version',
      manager === 'pacman' ? '4.5-1' : '4.5',
    );
    await node.lands(manager, { name: 'chrony', state: 'absent' });
    await node.lands('package', { name: 'chrony', ...commonOptions[manager] });
    await node.lands(manager, { name: 'chrony', state: 'absent', ...commonOptions[manager] });
    await node.runs(manager, { update_cache: true, ...commonOptions[manager] });
  });

  test('upgrades all packages once', async () => {
    const node = on(family);
    const upgrades = async () => systemUpgrades.parse(await node.run(systemUpgrades.sh.text));
    const before = await upgrades();
    expect(before).toEqual({ manager, packages: ['tzdata'] });
    const host = (await nodesOf({ servers: ['s1'] }))('s1');
    const plan = systemUpgradeStep.plan({ upgrades: before, runsK3s: false }, {}, host);
    expect(plan).toMatchObject({ verdict: 'change', actions: [{ kind: 'run' }, { kind: 'reboot' }] });
    if (plan.verdict === 'change') await node.perform(plan.actions.slice(0, 1));
    expect((await upgrades()).packages).toEqual([]);
  });
});

test('pacman without package lists, as in images', async () => {
  await on('arch').run('rm /var/lib/pacman/sync/*');
  await on('arch').lands('pacman', { name: 'chrony' });
  await on('arch').lands('pacman', { name: 'chrony', state: 'absent' });
});

test('zypper goes back to a version that is named', async () => {
  await on('opensuse').lands('zypper', { name: 'tzdata=2024a' });
  expect(await on('opensuse').says('rpm -q tzdata')).toBe('tzdata-2024a-1.noarch');
});

test('a package file', async () => {
  const file = '/opt/fake-node/repositories/rpm/apparmor-parser-3.0.4-1.noarch.rpm';
  await on('rocky').lands('dnf', { name: file });
  await on('rocky').lands('dnf', { name: 'apparmor-parser', state: 'absent' });
});

test('a version that is named, and the newest', async () => {
  await on('rocky').run('dnf -y -q remove tzdata');
  await on('rocky').lands('package', { name: ['tzdata=2024a'] });
  await on('rocky').lands('dnf', { name: '*', state: 'latest' });
  expect(await on('rocky').says('rpm -q tzdata')).toBe('tzdata-2025b-1.noarch');
});

test.each([
  ['rocky', 'dnf'],
  ['opensuse', 'zypper'],
] as const)(
  '%s: installs the signed SELinux policy from an unsigned repository, and removes that again',
  async (family, manager) => {
    const node = on(family);
    // The kernel of the tests has no SELinux, so its answer is given.
    const policy = { mode: 'enforcing' as const, installed: [] };
    const packages = {
      manager,
      installed: new Map<string, string>(),
      upgrades: new Map<string, string>(),
      listsAgeS: undefined,
    };
    const repositories = 'ls /etc/yum.repos.d /etc/zypp/repos.d 2>/dev/null; true';
    const before = await node.says(repositories);
    await node.run(await signedRepository('/tmp/mirror'));
    // Hardened hosts make dnf check the metadata of all repositories but their own.
    if (manager === 'dnf')
      await node.run(
        "echo repo_gpgcheck=1 >> /etc/dnf/dnf.conf; sed -i '/^baseurl/a repo_gpgcheck=0' /etc/yum.repos.d/*.repo",
      );
    const plan = k3sSelinuxStep.plan(
      { policy, facts: await factsOf(node), packages },
      { repo_url: 'file:///tmp/mirror', repo_key: '/tmp/mirror/public.key' },
      (await nodesOf({ servers: ['s1'] }))('s1'),
    );
    expect(plan.verdict).toBe('change');
    if (plan.verdict === 'change') await node.perform(plan.actions);
    expect(await node.says("rpm -qa --qf '%{NAME}\\n' '*selinux*' | sort")).toBe(
      'container-selinux\nk3s-selinux\nselinux-policy',
    );
    expect(await node.says('rpm -q k3s-selinux')).toBe('k3s-selinux-1.7-1.noarch');
    expect(await node.says(repositories)).toBe(before);
  },
);

test("services run by OpenRC, under Alpine's init", async () => {
  const node = on('alpine');
  await node.lands('copy', {
    dest: '/etc/init.d/nap',
    mode: '0755',
    content:
      '#!/sbin/openrc-run\ncommand=/bin/sleep\ncommand_args=100000\ncommand_background=true\npidfile=/run/nap.pid\n',
  });
  const state =
    'rc-service nap status 2>&1 | grep -o "started\\|stopped"; rc-update show default | grep -c nap';
  await node.lands('openrc', { name: 'nap', state: 'started', enabled: true });
  expect(await node.says(state)).toBe('started\n1');
  expect(await node.plan('service', { name: 'nap', state: 'restarted' })).toMatchObject({ imperative: true });
  await node.lands('service', { name: 'nap', state: 'stopped', enabled: false });
  expect(await node.says(state)).toBe('stopped\n0');
});

test('a time service is installed and started', async () => {
  const node = on('opensuse');
  // A container cannot set the clock, so this unit replaces the real chronyd.
  await node.run(
    "printf '[Service]\\nType=oneshot\\nRemainAfterExit=yes\\nExecStart=/bin/true\\n[Install]\\nWantedBy=multi-user.target\\n' >/lib/systemd/system/chronyd.service",
  );
  const plan = k3sTimeSyncStep.plan(
    {
      time: { active: [], installed: [], guest: false },
      packages: { manager: 'zypper', installed: new Map(), upgrades: new Map(), listsAgeS: undefined },
      clocks: new Map(),
    },
    {},
    (await nodesOf({ servers: ['s1'] }))('s1'),
  );
  if (plan.verdict === 'change') await node.perform(plan.actions);
  expect(await node.says('rpm -q chrony; systemctl is-active chronyd; systemctl is-enabled chronyd')).toBe(
    'chrony-4.5-1.noarch\nactive\nenabled',
  );
});
