import { symlinkSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { hostFacts } from '../../../src/ansible/facts/host.ts';
import { packages } from '../../../src/ansible/facts/package.ts';
import { planPackages } from '../../../src/ansible/steps/package-change.ts';
import { k3sAirgapSelinuxStep } from '../../../src/k3s/airgap/selinux.ts';
import { selinuxPolicy } from '../../../src/k3s/host/facts/selinux-policy.ts';
import { k3sSelinuxStep } from '../../../src/k3s/host/selinux.ts';
import { withFreeKiB } from '../disk/space-fixtures.ts';
import { MovedRoot } from '../node/moved-root.ts';
import { type Answers, factNamed, findingsFor } from '../preflight/checked-host.ts';
import { type AnyPlan, decided, nodesOf } from '../rules/inventory-of.ts';

type Files = Readonly<Record<string, string>>;
type Vars = Record<string, unknown>;

async function findings(host: MovedRoot, vars: Vars = {}, more: Answers = {}): Promise<readonly string[]> {
  const { os, selinux, packageManager } = host.ask(hostFacts);
  const security = factNamed('security', (await nodesOf({ vars }))('s1'));
  const answers = { policy: host.ask(selinuxPolicy), security: host.ask(security), ...more };
  const all = await findingsFor({ vars, facts: { os, selinux, packageManager }, answers });
  return all
    .filter(({ check }) => check === 'selinux' || check === 'fapolicyd')
    .map(({ severity, evidence, fix }) => `${severity}: ${evidence}. ${fix}`);
}

const matching = (pattern: RegExp | undefined): readonly unknown[] =>
  pattern === undefined ? [] : [expect.stringMatching(pattern)];
const enforcing = {
  '/sys/fs/selinux/enforce': '1',
  '/etc/selinux/config': 'SELINUXTYPE=targeted\n',
  '/bin/rpm': ':',
};
const rocky = {
  '/etc/os-release': 'ID=rocky\nID_LIKE="rhel centos fedora"\nVERSION_ID=9.6\n',
  '/bin/dnf': ':',
  '/usr/.keep': '',
};
const offline = { airgap_dir: '/srv/k3s' };

/** The plans of both steps that install the policy. */
async function plans(host: MovedRoot, vars: Vars): Promise<readonly AnyPlan[]> {
  const view = (await nodesOf({ vars }))('s1');
  const both = { policy: host.ask(selinuxPolicy), facts: host.ask(hostFacts) };
  const state = host.ask(packages(['policycoreutils'], undefined, false));
  return [
    decided(k3sSelinuxStep, { ...both, packages: state }, view),
    decided(k3sAirgapSelinuxStep, { ...both, runsK3s: false, folder: [] }, view),
  ];
}

describe('a system for which k3s has no SELinux policy', () => {
  test.each([
    ['Debian', 'debian', 'apt-get'],
    ['Arch', 'arch', 'pacman'],
    ['Alpine', 'alpine', 'apk'],
  ])('%s gets a warning from the checks and from up, also with airgap_dir', async (name, id, manager) => {
    const host = new MovedRoot({
      ...enforcing,
      '/etc/os-release': `ID=${id}\nPRETTY_NAME=${name}\n`,
      [`/bin/${manager}`]: ':',
    });
    for (const vars of [{}, offline])
      expect(await findings(host, vars)).toEqual(matching(new RegExp(`^warning: .* no policy for ${name}`)));
    expect(await plans(host, offline)).toMatchObject([
      { verdict: 'unchanged', warning: { code: 'SELINUX_POLICY_NONE' } },
      { verdict: 'unchanged' },
    ]);
  });
});

describe('a read-only /usr', () => {
  const coreos = {
    '/etc/os-release': 'ID=fedora\nVERSION_ID=42\nOSTREE_VERSION=42.1\n',
    '/run/ostree-booted': '',
    '/bin/dnf': ':',
  };
  const bootc = { ...coreos, '/etc/os-release': rocky['/etc/os-release'] };
  const microos = {
    '/etc/os-release': 'ID=opensuse-microos\nID_LIKE="suse opensuse"\n',
    '/bin/zypper': ':',
    '/bin/transactional-update': ':',
  };

  test.each<[string, Files, Vars, string]>([
    [
      'Fedora CoreOS',
      coreos,
      {},
      'coreos/noarch .* run rpm-ostree install --idempotent k3s-selinux, and reboot',
    ],
    ['Fedora CoreOS with airgap_dir', coreos, offline, 'run rpm-ostree install --idempotent ./k3s-selinux'],
    ['Rocky as a bootable container', bootc, {}, 'run rpm-ostree install'],
    [
      'MicroOS without airgap_dir',
      microos,
      {},
      'run transactional-update pkg install k3s-selinux, and reboot',
    ],
  ])('%s is refused with the command, unless SELinux is permissive', async (_, files, vars, command) => {
    const host = new MovedRoot({ ...enforcing, ...files });
    expect(await findings(host, vars)).toEqual(matching(new RegExp(`^error: .*${command}`)));
    expect(await plans(host, vars)).toContainEqual(
      expect.objectContaining({ verdict: 'refuse', fix: expect.stringMatching(command) }),
    );
    const permissive = new MovedRoot({ ...enforcing, ...files, '/sys/fs/selinux/enforce': '0' });
    expect((await plans(permissive, vars)).map(({ verdict }) => verdict)).toEqual(['unchanged', 'unchanged']);
    expect(
      await findings(new MovedRoot({ ...enforcing, ...files, '/bin/rpm': 'echo k3s-selinux' }), vars),
    ).toEqual([]);
  });

  test.each<[Files, object]>([
    [
      coreos,
      { verdict: 'refuse', fix: 'On the host, run rpm-ostree install --idempotent chrony, and reboot.' },
    ],
    [
      microos,
      { verdict: 'refuse', fix: 'On the host, run transactional-update pkg install chrony, and reboot.' },
    ],
    [{ ...microos, '/usr/.keep': '' }, { verdict: 'change' }],
  ])('decides about other packages too: %#', (files, expected) => {
    const state = new MovedRoot({ ...files, '/bin/rpm': 'exit 1' }).ask(
      packages(['chrony'], undefined, false),
    );
    expect(planPackages({ packages: state }, { names: ['chrony'], state: 'present' })).toMatchObject(
      expected,
    );
  });
});

describe('directories that the SELinux policy does not label', () => {
  const contexts = '/etc/selinux/targeted/contexts/files/file_contexts';
  const moved = { k3s_server_location: '/srv/k3s' };

  test.each<[string, Vars, Files, RegExp | undefined]>([
    ['the default', {}, {}, undefined],
    [
      'k3s_server_location',
      moved,
      {},
      /^warning: .*semanage fcontext -a -e \/var\/lib\/rancher\/k3s \/srv\/k3s &&/,
    ],
    ['data-dir', { extra_server_args: '--data-dir /srv/other/' }, {}, /but not \/srv\/other:/],
    [
      "the kubelet's root-dir",
      { server_config_yaml: 'kubelet-arg: [root-dir=/srv/kubelet]' },
      {},
      /-e \/var\/lib\/kubelet \/srv\/kubelet/,
    ],
    [
      'local volumes',
      { server_config_yaml: 'default-local-storage-path: /srv/volumes' },
      {},
      /k3s\/storage \/srv\/volumes/,
    ],
    ['an equivalence', moved, { [`${contexts}.subs`]: '/srv/k3s /var/lib/rancher/k3s\n' }, undefined],
    ['an equivalence of the parent', moved, { [`${contexts}.subs`]: '/srv /var/lib/rancher\n' }, undefined],
    [
      'an equivalence of another directory',
      moved,
      { [`${contexts}.subs`]: '/srv/k3 /var/lib/rancher/k3\n' },
      /^warning/,
    ],
    [
      'a local context',
      moved,
      { [`${contexts}.local`]: '/srv/k3s(/.*)?    system_u:object_r:container_var_lib_t:s0\n' },
      undefined,
    ],
    ['permissive', moved, { '/sys/fs/selinux/enforce': '0' }, undefined],
  ])('%s', async (_, vars, files, expected) => {
    expect(await findings(new MovedRoot({ ...enforcing, ...rocky, ...files }), vars)).toEqual(
      matching(expected),
    );
  });

  test('a symlink to another disk', async () => {
    const host = new MovedRoot({ ...enforcing, ...rocky, '/var/lib/.keep': '', '/srv/disk/.keep': '' });
    symlinkSync(host.path('/srv/disk'), host.path('/var/lib/rancher'));
    expect(await findings(host)).toEqual(matching(/but not \/srv\/disk\/k3s:/));
  });

  test('are not advised for a full disk', async () => {
    const all = await findingsFor({ facts: { selinux: 'enforcing' }, answers: { space: withFreeKiB(1000) } });
    expect(all.find(({ check }) => check === 'disk')?.fix).toContain('mount another disk');
  });
});

describe('fapolicyd', () => {
  /** The rules of its policy "known-libs" that concern programs. */
  const stock = `%languages=text/x-perl,text/x-python
allow perm=any uid=0 : dir=/var/tmp/
allow perm=any uid=0 trust=1 : all
allow perm=open exe=/usr/bin/rpm : all
deny_audit perm=any pattern=ld_so : all
deny_audit perm=any all : ftype=application/x-bad-elf
allow perm=execute all : trust=1
deny_audit perm=any all : ftype=%languages
allow perm=any all : ftype=text/x-shellscript
deny_audit perm=execute all : all
allow perm=open all : all
`;
  const allowing = (...paths: readonly string[]): string =>
    paths.map((path) => `allow perm=any all : dir=${path}\n`).join('');
  const ofRke2 = allowing('/var/lib/rancher/', '/opt/cni/', '/run/k3s/', '/var/lib/kubelet/');
  const rules = (text: string): Files => ({ '/etc/fapolicyd/compiled.rules': text });
  const running = {
    '/etc/fapolicyd/fapolicyd.conf': 'permissive = 0\n',
    '/bin/systemctl': '[ "$1" = is-active ]',
    ...rules(stock),
  };

  test.each<[string, Files, Vars, RegExp | undefined]>([
    [
      'its stock rules',
      {},
      {},
      /^error: .*dir=\/var\/lib\/rancher\/k3s\/.*dir=\/var\/lib\/kubelet\/.*dir=\/run\/k3s\/.*dir=\/opt\/cni\//,
    ],
    ['enabled for the next boot', { '/bin/systemctl': '[ "$1" = is-enabled ]' }, {}, /^error/],
    ['stopped', { '/bin/systemctl': 'false' }, {}, undefined],
    ['permissive', { '/etc/fapolicyd/fapolicyd.conf': 'permissive = 1\n' }, {}, undefined],
    ['no rule that denies', rules('allow perm=any all : all\n'), {}, undefined],
    ['the directories allowed', rules(ofRke2 + stock), {}, undefined],
    ['allowed after the denial', rules(stock + ofRke2), {}, /^error/],
    [
      'another data directory',
      rules(ofRke2 + stock),
      { k3s_server_location: '/srv/k3s' },
      /^error: .* in \/srv\/k3s\. /,
    ],
    ['only the data directory allowed', rules(allowing('/var/lib/rancher/') + stock), {}, /^warning/],
    [
      'a rule for one program',
      rules(`allow perm=any exe=/usr/local/bin/k3s : all\n${stock}`),
      {},
      /^warning/,
    ],
    [
      'k3s in a trust file',
      { '/etc/fapolicyd/trust.d/k3s': '/var/lib/rancher/k3s/data/ab/bin/k3s 1 ab\n' },
      {},
      /^warning/,
    ],
  ])('%s', async (_, files, vars, expected) => {
    expect(await findings(new MovedRoot({ ...rocky, ...running, ...files }), vars)).toEqual(
      matching(expected),
    );
  });

  test('only warns on a node that runs', async () => {
    const server = { state: 'active' };
    expect(await findings(new MovedRoot({ ...rocky, ...running }), {}, { server })).toEqual(
      matching(/^warning/),
    );
  });
});
