import { existsSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { fileAt } from '../../../src/ansible/facts/file.ts';
import { hostFacts } from '../../../src/ansible/facts/host.ts';
import { raw } from '../../../src/core/shell.ts';
import { k3sCgroupMountsStep } from '../../../src/k3s/host/cgroup-mounts.ts';
import { k3sCgroupsStep } from '../../../src/k3s/host/cgroups.ts';
import { cgroupBoot } from '../../../src/k3s/host/facts/cgroup-boot.ts';
import { releaseChecks } from '../../../src/k3s/preflight/release-findings.ts';
import { MovedRoot } from '../node/moved-root.ts';
import { type CheckedHost, findingsFor, findingsOf } from '../preflight/checked-host.ts';
import { actionsIn, decided, nodesOf, scriptsIn, writtenBy } from '../rules/inventory-of.ts';

type Files = Readonly<Record<string, string>>;

const v2 = (controllers: string): Files => ({ '/sys/fs/cgroup/cgroup.controllers': `${controllers}\n` });
const listing = (on: string, off = ''): Files => ({
  '/proc/cgroups': `#subsys_name\thierarchy\tnum_cgroups\tenabled\n${[on, off]
    .flatMap((names, index) =>
      names === '' ? [] : names.split(' ').map((name) => `${name}\t0\t1\t${1 - index}\n`),
    )
    .join('')}`,
});
const v1: Files = { '/sys/fs/cgroup/cpu/cgroup.procs': '' };
const machine = (files: Files): MovedRoot => new MovedRoot({ '/proc/cmdline': 'quiet\n', ...files });

async function findings(files: Files, more: CheckedHost = {}): Promise<readonly string[]> {
  const all = await findingsFor({
    ...more,
    answers: { boot: machine(files).ask(cgroupBoot), ...more.answers },
  });
  return all
    .filter(({ check }) => check.startsWith('cgroup'))
    .map((one) => `${one.severity}: ${one.evidence}. ${one.fix}`);
}

async function planned(files: Files, vars = {}) {
  const host = (await nodesOf({ vars }))('s1');
  return decided(k3sCgroupsStep, { boot: machine(files).ask(cgroupBoot) }, host, { allow_reboot: true });
}

describe('the controllers', () => {
  test.each<[string, Files, RegExp | undefined]>([
    ['all of v2', v2('cpuset cpu io memory pids'), undefined],
    ['v2 without cpu', v2('cpuset io memory pids'), /^error: .* controller cpu\. .*CONFIG_CGROUP_SCHED/],
    ['v2 without cpuset', v2('cpu io memory pids'), /^error: .* controller cpuset\./],
    ['v2 without pids and memory', v2('cpuset cpu'), /^error: .* controller memory or pids\./],
    [
      'cpu disabled at boot',
      { ...v2('cpuset memory pids'), '/proc/cmdline': 'ro cgroup_disable=io,cpu\n' },
      /Remove cpu from cgroup_disable/,
    ],
    [
      'v1 without cpuset, of which k3s only warns',
      { ...v1, ...listing('cpu memory pids', 'cpuset') },
      undefined,
    ],
    ['v1 without pids', { ...v1, ...listing('cpu cpuset memory') }, /^error: .* controller pids\./],
  ])('%s', async (_, files, expected) => {
    expect(await findings(files)).toEqual(expected === undefined ? [] : [expect.stringMatching(expected)]);
    expect((await planned(files)).verdict).toBe(expected === undefined ? 'unchanged' : 'refuse');
  });

  const withoutCpuset = v2('cpu memory pids');

  test('of a container come from its host', async () => {
    expect(await findings(withoutCpuset, { facts: { container: 'lxc' } })).toEqual([
      expect.stringContaining('delegate'),
    ]);
  });

  test('do not stop a server without a kubelet, nor reboot a node that has k3s', async () => {
    const vars = { server_config_yaml: 'disable-agent: true' };
    expect(await findings(withoutCpuset, { vars })).toEqual([]);
    expect((await planned(withoutCpuset, vars)).verdict).toBe('unchanged');
    const node = { ...withoutCpuset, '/usr/local/bin/k3s': '', '/boot/cmdline.txt': 'quiet\n' };
    expect((await planned(node)).verdict).toBe('unchanged');
  });
});

describe('the command line of a Raspberry Pi', () => {
  const pi = v2('cpuset cpu pids');
  const edited = 'rootwait cgroup_enable=cpuset cgroup_memory=1 cgroup_enable=memory\n';
  const ubuntu = '[all]\nos_prefix=current/\n\n[tryboot]\nos_prefix=new/\n\n[all]\ncmdline=cmdline.txt\n';
  const inFirmware = (files: Files): Files =>
    Object.fromEntries(Object.entries(files).map(([name, text]) => [`/boot/firmware/${name}`, text]));

  test.each<[string, Files, readonly string[]]>([
    ['Ubuntu 25.10', { 'config.txt': ubuntu, 'current/cmdline.txt': 'rootwait\n' }, ['current/cmdline.txt']],
    [
      'a leftover of an older Ubuntu',
      { 'cmdline.txt': 'old\n', 'current/cmdline.txt': 'rootwait\n' },
      ['current/cmdline.txt'],
    ],
    [
      'a kernel that waits for its first boot',
      { 'config.txt': ubuntu, 'current/cmdline.txt': 'rootwait\n', 'new/cmdline.txt': 'rootwait\n' },
      ['current/cmdline.txt', 'new/cmdline.txt'],
    ],
    [
      'another name in config.txt',
      { 'config.txt': 'cmdline=my.txt\r\n', 'my.txt': 'rootwait\n', 'cmdline.txt': 'old\n' },
      ['my.txt'],
    ],
    ['a file without a final newline', { 'cmdline.txt': 'rootwait' }, ['cmdline.txt']],
    [
      'a list of disabled controllers',
      { 'cmdline.txt': 'rootwait cgroup_disable=memory,cpuset\n' },
      ['cmdline.txt'],
    ],
  ])('%s', async (_, files, names) => {
    const plan = await planned({ ...pi, ...inFirmware(files) });
    const paths = names.map((name) => `/boot/firmware/${name}`);
    expect(actionsIn(plan)).toEqual([
      ...paths.map((path) => expect.stringContaining(`write ${path} (`)),
      'reboot',
    ]);
    for (const path of paths) expect(writtenBy(plan, path).text).toBe(edited);
  });

  test.each<[readonly string[], Files, string]>([
    [['enable memory cgroups', 'reboot'], pi, 'rootwait\n'],
    [['enable cpuset cgroups', 'reboot'], v2('cpu memory pids'), 'rootwait\n'],
    [['reboot to enable memory cgroups'], pi, edited],
  ])('the plan says %j', async (does, controllers, line) => {
    expect(await planned({ ...controllers, ...inFirmware({ 'cmdline.txt': line }) })).toMatchObject({ does });
  });
});

describe('a host without mounted cgroups', () => {
  const openrc = (mode: string): Files => ({
    ...listing('cpu pids'),
    '/etc/init.d/cgroups': `\tcase "\${rc_cgroup_mode:-${mode}}" in\n`,
    '/etc/rc.conf': '#rc_cgroup_mode="legacy"\n',
    '/etc/runlevels/boot/.keep': '',
    '/bin/rc-service':
      '[ "$2" != start ] || { mkdir -p /sys/fs/cgroup; echo cpuset cpu memory pids > /sys/fs/cgroup/cgroup.controllers; }',
    '/bin/rc-update':
      'if [ "$1" = add ]; then ln -s /etc/init.d/$2 /etc/runlevels/$3/$2; else rm /etc/runlevels/$3/$2; fi',
  });

  test.each<[string, Files, boolean]>([
    ['Alpine 3.19 and newer', openrc('unified'), false],
    ['an older Alpine', openrc('hybrid'), true],
    ['rc_cgroup_mode="legacy"', { ...openrc('unified'), '/etc/rc.conf': 'rc_cgroup_mode="legacy"\n' }, true],
    [
      'an older one with unified',
      { ...openrc('hybrid'), '/etc/conf.d/cgroups': 'rc_cgroup_mode=unified\n' },
      false,
    ],
  ])('is judged by the version that it would mount: %s', async (_, files, isV1) => {
    const host = machine(files);
    const facts = host.ask(hostFacts);
    expect(facts.cgroupVersion).toBeUndefined();
    const observed = { name: 'a1', facts, answers: { boot: host.ask(cgroupBoot) }, release: 'v1.36.3+k3s1' };
    expect((await findingsOf(releaseChecks, [observed])).map(({ check }) => check)).toEqual(
      isV1 ? ['cgroup-v1'] : [],
    );
  });

  test('has a finding, which is an error without the service or with a disabled controller', async () => {
    expect(await findings(openrc('unified'))).toEqual([
      expect.stringMatching(/^warning: .*starts and enables/),
    ]);
    expect(await findings(listing('cpu memory pids'))).toEqual([
      expect.stringMatching(/^error: no cgroups are mounted/),
    ]);
    expect(await findings({ ...openrc('unified'), ...listing('cpu pids', 'memory') })).toContainEqual(
      expect.stringMatching(/^error: .* controller memory/),
    );
  });

  test('gets the service, and a reset disables it again', async () => {
    const host = machine(openrc('unified'));
    const view = (await nodesOf({}))('s1');
    const mount = () => decided(k3sCgroupMountsStep, { boot: host.ask(cgroupBoot) }, view);
    const marker = fileAt('/var/lib/fleet/cgroups-service-enabled');
    const restore = () =>
      decided(k3sCgroupMountsStep, { marker: host.ask(marker) }, view, { state: 'restored' });
    expect(restore().verdict).toBe('unchanged');
    expect(host.run(raw(scriptsIn(mount())))).toMatchObject({ code: 0, stderr: '' });
    expect(mount().verdict).toBe('unchanged');
    expect(existsSync(host.path('/etc/runlevels/boot/cgroups'))).toBe(true);
    expect(host.run(raw(scriptsIn(restore())))).toMatchObject({ code: 0, stderr: '' });
    expect(
      ['/etc/runlevels/boot/cgroups', '/var/lib/fleet'].filter((path) => existsSync(host.path(path))),
    ).toEqual([]);
  });
});
