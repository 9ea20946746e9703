import { describe, expect, test } from 'vitest';
import type { PackageState } from '../../../src/ansible/facts/package.ts';
import { parseSudoPath } from '../../../src/ansible/facts/sudo-path.ts';
import type { SwapState } from '../../../src/ansible/facts/swap.ts';
import { readArguments } from '../../../src/ansible/steps/read-arguments.ts';
import type { Plan } from '../../../src/engine/step.ts';
import { stepNamed } from '../../../src/k3s/all-steps/step-library.ts';
import { withFlags } from '../../../src/k3s/host/cgroups.ts';
import { parseCgroupBoot } from '../../../src/k3s/host/facts/cgroup-boot.ts';
import { hostView } from '../../ansible/steps/here.ts';

/** The steps of prereq.yml with the answers of many systems. */

const said = (stdout: string) => ({ stdout, stderr: '', code: 0 });
const me = { user: 'root', group: 'root', uid: 0, home: '/root' };
const folder = { type: 'directory', mode: '0755', owner: 'root', group: 'root' } as const;
const isFile = { type: 'file', mode: '0644', owner: 'root', group: 'root' } as const;
const parent = { self: folder, followed: folder };
const nothing = { self: undefined, followed: undefined };
const present = { self: isFile, followed: isFile };

function decide(
  name: string,
  observed: Record<string, unknown>,
  written: unknown = {},
): Plan<Record<string, unknown>> {
  const step = stepNamed(name);
  if (step === undefined) throw new Error(name);
  return step.plan(observed, readArguments(step, written), hostView()) as Plan<Record<string, unknown>>;
}

function what(plan: Plan<Record<string, unknown>>): readonly string[] {
  if (plan.verdict !== 'change') return [`${plan.verdict}: ${plan.because}`];
  return plan.actions.map((action) =>
    action.kind === 'run' ? action.what : `${action.kind}${'path' in action ? ` ${action.path}` : ''}`,
  );
}

describe('memory cgroups', () => {
  const pi = (file: string, line: string) => `no\n=file ${file}\n${line}\n`;
  const line = 'console=serial0,115200 root=PARTUUID=1-02 rootwait cgroup_disable=memory';
  const desired =
    'console=serial0,115200 root=PARTUUID=1-02 rootwait cgroup_enable=cpuset cgroup_memory=1 cgroup_enable=memory';

  test('the flags are added once', () => {
    expect(withFlags(line)).toBe(desired);
    expect(withFlags(desired)).toBe(desired);
  });

  test.each([
    ['a server', 'yes\n', 'unchanged', undefined],
    ['a Pi that has it', 'yes\n=file /boot/firmware/cmdline.txt\nquiet\n', 'unchanged', undefined],
    [
      'bookworm',
      pi('/boot/firmware/cmdline.txt', line),
      'refuse',
      `the line in /boot/firmware/cmdline.txt to this one and reboot: ${desired}`,
    ],
    [
      'bullseye',
      pi('/boot/cmdline.txt', line),
      'refuse',
      `the line in /boot/cmdline.txt to this one and reboot: ${desired}`,
    ],
    ['edited, not rebooted', pi('/boot/cmdline.txt', desired), 'refuse', 'Reboot the host'],
    ['Arch on a Pi', 'no\n=uboot /boot/boot.txt\n', 'refuse', 'run mkscr'],
    ['another board', 'no\n', 'refuse', 'in the settings of the boot loader'],
    [
      'rebooted in vain',
      `${pi('/boot/cmdline.txt', desired)}=started quiet ${desired}\n`,
      'refuse',
      'boot a kernel that is built with memory cgroups',
    ],
  ])('%s', (_name, answer, verdict, fix) => {
    const plan = decide('k3s_cgroups', { boot: parseCgroupBoot(said(answer)) });
    expect(plan.verdict, plan.because).toBe(verdict);
    if (fix !== undefined) expect(plan).toHaveProperty('fix', expect.stringContaining(fix));
  });

  test('is edited once and rebooted if that is allowed', () => {
    const boot = parseCgroupBoot(said(pi('/boot/firmware/cmdline.txt', line)));
    const plan = decide('k3s_cgroups', { boot }, { allow_reboot: true });
    expect(what(plan)).toEqual(['write /boot/firmware/cmdline.txt', 'reboot']);
    expect(plan).toMatchObject({ diff: [{ before: `${line}\n`, after: `${desired}\n` }] });
    const edited = parseCgroupBoot(said(pi('/boot/firmware/cmdline.txt', desired)));
    expect(what(decide('k3s_cgroups', { boot: edited }, { allow_reboot: true }))).toEqual(['reboot']);
  });
});

describe('AppArmor', () => {
  const has = (manager: string | undefined, installed: string[] = []): PackageState => ({
    manager: manager as PackageState['manager'],
    installed: new Map(installed.map((name) => [name, '1'])),
    upgrades: new Map(),
    listsAgeS: 60,
  });
  test.each([
    [
      'off',
      { enabled: false, parser: false },
      has('apt'),
      ['unchanged: AppArmor is disabled, or managed by the container host'],
    ],
    [
      'with its parser',
      { enabled: true, parser: true },
      has('apt', ['apparmor']),
      ['unchanged: apparmor_parser is installed'],
    ],
    ['Debian 11', { enabled: true, parser: false }, has('apt'), ['install apparmor']],
    ['SLES 15', { enabled: true, parser: false }, has('zypper'), ['install apparmor-parser']],
    [
      'no package for it',
      { enabled: true, parser: false },
      has('dnf'),
      ['refuse: AppArmor is enabled in the kernel, but apparmor_parser is missing'],
    ],
    [
      'installed, gone',
      { enabled: true, parser: false },
      has('apt', ['apparmor']),
      ['refuse: apparmor is installed, but apparmor_parser is missing'],
    ],
  ])('%s', (_name, appArmor, packages, desired) => {
    expect(what(decide('k3s_apparmor', { appArmor, packages }))).toEqual(desired);
  });
});

describe("sudo's path", () => {
  const rocky = '@includedir /etc/sudoers.d\nDefaults    secure_path = /sbin:/bin:/usr/sbin:/usr/bin\n';
  const plan = (stdout: string, more: Record<string, unknown> = {}, written: unknown = {}) =>
    decide(
      'k3s_sudo_path',
      { path: parseSudoPath(stdout), file: nothing, content: { sha256: undefined }, parent, me, ...more },
      written,
    );
  const file = { file: present, content: { sha256: 'x', text: '# Written by fleet\n' } };

  test.each([
    ['Rocky', rocky, ['write /etc/sudoers.d/zz-fleet-k3s']],
    [
      'Debian',
      'Defaults\tsecure_path="/usr/local/sbin:/usr/local/bin:/usr/bin"\n@includedir /etc/sudoers.d\n',
      ["unchanged: sudo's path needs no change"],
    ],
    ['none set', '@includedir /etc/sudoers.d\n', ['unchanged: sudo keeps the PATH of the user']],
    [
      'the last one counts',
      `${rocky}Defaults secure_path = /usr/local/bin:/bin\n`,
      ["unchanged: sudo's path needs no change"],
    ],
    [
      'a folder that is not read',
      'Defaults secure_path = /bin\n',
      ["refuse: sudo's secure_path lacks /usr/local/bin, and /etc/sudoers does not include /etc/sudoers.d"],
    ],
  ])('%s', (_name, stdout, desired) => expect(what(plan(stdout))).toEqual(desired));

  test('the plan says what happens to an existing file', () => {
    expect(plan(rocky, file)).toMatchObject({ does: ['update /etc/sudoers.d/zz-fleet-k3s'] });
    expect(plan('@includedir /etc/sudoers.d\n', file)).toMatchObject({ does: ["restore sudo's path"] });
  });

  test('is written, checked by visudo, and removed again', () => {
    const change = plan(rocky);
    const [action] = change.verdict === 'change' ? change.actions : [];
    expect(action).toMatchObject({
      mode: '0440',
      content: expect.stringContaining(
        'Defaults secure_path = /sbin:/bin:/usr/sbin:/usr/bin:/usr/local/bin\n',
      ),
    });
    expect(action?.kind === 'write' ? action.validate?.('/tmp/x').text : '').toBe('visudo -cf /tmp/x');
    expect(what(plan(rocky, file, { state: 'absent' }))).toEqual(['remove /etc/sudoers.d/zz-fleet-k3s']);
    expect(plan(rocky, {}, { state: 'absent' }).verdict).toBe('unchanged');
  });
});

describe('swap', () => {
  const fstab = '/dev/sda1 / ext4 defaults 0 1\n/swapfile none swap sw 0 0\n';
  const off = fstab.replace('/swapfile', '# swap is off (fleet): /swapfile');
  const none: SwapState = { inUse: [], inFstab: [], units: [], masked: [], stopped: [] };
  const plan = (swap: Partial<SwapState>, text: string | undefined, state: string) =>
    decide(
      'swap',
      {
        swap: { ...none, ...swap },
        file: present,
        content: { sha256: 'x', text },
        parent,
        me,
        swapFile: nothing,
      },
      { state },
    );
  const busy = {
    inUse: [{ path: '/dev/zram0', sizeKiB: 1, priority: 100 }],
    inFstab: ['/swapfile none swap sw 0 0'],
    units: ['dev-zram0.swap', 'zramswap.service'],
  };

  test('that is not in use is only disabled at boot', () => {
    expect(plan({ inFstab: busy.inFstab }, fstab, 'off')).toMatchObject({ does: ['disable swap at boot'] });
    expect(plan(busy, fstab, 'off')).toMatchObject({ verdict: 'change', does: undefined });
  });

  test.each([
    ['nothing there', {}, '', 'off', ['unchanged: no swap is in use and none is configured']],
    [
      'everything at once',
      busy,
      fstab,
      'off',
      ['swapoff -a', 'write /etc/fstab', 'mask dev-zram0.swap zramswap.service'],
    ],
    ['kept', busy, fstab, 'keep', ['unchanged: swap stays as it is: keep']],
    ['limited', busy, fstab, 'limited', ['unchanged: swap stays as it is: limited']],
    [
      'restored',
      { masked: ['dev-zram0.swap'] },
      off,
      'restored',
      [
        'write /etc/fstab',
        'unmask dev-zram0.swap',
        'swapon -a',
        'remove /var/lib/fleet/swap-masked',
        'remove /var/lib/fleet if it is empty',
      ],
    ],
    [
      'swap that no file configures is restored too',
      { stopped: busy.inUse },
      '',
      'restored',
      ['swapon -a', 'remove /run/swaps-before-fleet', 'remove /var/lib/fleet if it is empty'],
    ],
    ['nothing to restore', {}, fstab, 'restored', ['unchanged: fleet has not disabled any swap']],
  ] as const)('%s', (_name, swap, text, state, desired) => {
    expect(what(plan(swap, text, state))).toEqual(desired);
  });

  test.each(['off', 'on'])('%s does not overwrite an fstab whose text is unknown', (state) => {
    expect(plan({ inFstab: ['/other none swap sw 0 0'] }, undefined, state)).toMatchObject({
      verdict: 'refuse',
      because: '/etc/fstab is not a text file of at most 256 KiB',
    });
  });

  test('the changes of off are undone exactly', () => {
    const change = plan({ masked: ['dev-zram0.swap'] }, off, 'restored');
    expect(change).toMatchObject({ diff: [{ subject: '/etc/fstab', before: off, after: fstab }] });
  });
});

describe('kernel', () => {
  const site = { file: nothing, content: { sha256: undefined }, parent, me };
  test('an unknown kernel parameter is skipped if requested', () => {
    const args = { name: 'net.bridge.bridge-nf-call-iptables', value: '1', if_present: true };
    const observed = { files: [], settings: [], ...site };
    expect(decide('sysctl', { inUse: undefined, ...observed }, args).verdict).toBe('unchanged');
    expect(decide('sysctl', { inUse: '0', ...observed }, args).verdict).toBe('change');
    expect(decide('sysctl', { inUse: undefined, ...observed }, { ...args, if_present: false }).verdict).toBe(
      'refuse',
    );
  });

  test('the parameters of a module are kept over a reboot', () => {
    const options = { file: nothing, content: { sha256: undefined }, parent };
    const args = { name: 'nf_conntrack', params: 'hashsize=131072', persistent: 'present' };
    const observed = {
      module: 'loaded',
      ...site,
      options: options.file,
      optionsText: options.content,
      optionsParent: parent,
    };
    expect(what(decide('modprobe', observed, args))).toEqual([
      'write /etc/modules-load.d/nf_conntrack.conf',
      'write /etc/modprobe.d/nf_conntrack.conf',
    ]);
  });

  test('a module is loaded at boot through a file with its name', () => {
    const args = { name: 'overlay', load_file: '/etc/modules-load.d/fleet-k3s-overlay.conf' };
    expect(what(decide('kernel_module', { module: 'loaded', ...site }, args))).toEqual([
      'write /etc/modules-load.d/fleet-k3s-overlay.conf',
    ]);
    expect(decide('kernel_module', { module: 'built-in', ...site }, args).verdict).toBe('unchanged');
  });
});
