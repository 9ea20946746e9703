import { describe, expect, test } from 'vitest';
import { parseUser, type User } from '../../../src/ansible/facts/account.ts';
import { type FileStat, type FileState, sha256Of } from '../../../src/ansible/facts/file.ts';
import type { PackageManager, PackageState } from '../../../src/ansible/facts/package.ts';
import { parseSelinux } from '../../../src/ansible/facts/selinux.ts';
import { readArguments } from '../../../src/ansible/steps/read-arguments.ts';
import type { Plan } from '../../../src/engine/step.ts';
import { stepNamed } from '../../../src/k3s/all-steps/step-library.ts';
import { hostView } from './here.ts';

/** Plans of common steps, for given answers of a host. */

function decide(name: string, observed: Record<string, unknown>, written: unknown): Plan<never> {
  const step = stepNamed(name);
  if (step === undefined) throw new Error(name);
  return step.plan(observed, readArguments(step, written), hostView()) as Plan<never>;
}

/** All scripts of a plan, and the content of the files that it writes. */
function does(plan: Plan<never>): string {
  if (plan.verdict !== 'change') return `${plan.verdict}: ${plan.because}`;
  return plan.actions
    .map((action) => {
      if (action.kind === 'run') return action.script.text;
      if (action.kind === 'write') return `${action.path}: ${String(action.content)}`;
      return 'path' in action ? `${action.kind} ${action.path}` : action.kind;
    })
    .join('\n');
}

const stat = (more: Partial<FileStat> = {}): FileStat => ({
  type: 'file',
  mode: '0644',
  owner: 'root',
  group: 'root',
  ...more,
});
const found = (more: Partial<FileStat> = {}): FileState => ({ self: stat(more), followed: stat(more) });
const nothing: FileState = { self: undefined, followed: undefined };
const me = { user: 'root', group: 'root', uid: 0, gid: 0 };
const folder = found({ type: 'directory', mode: '0755' });
/** The answers about a file with this text. */
const holding = (text: string) => ({
  file: found(),
  content: { sha256: sha256Of(text), text },
  parent: folder,
  me,
});

describe('cron', () => {
  const there = '#Ansible: snapshot\n0 3 * * * k3s etcd-snapshot save\n';
  const rows: [string, string | undefined, Record<string, unknown>, string][] = [
    ['exists', there, { minute: 0, hour: 3, job: 'k3s etcd-snapshot save' }, 'unchanged'],
    ['at another hour', there, { minute: 0, hour: 4, job: 'k3s etcd-snapshot save' }, '0 4 * * * k3s'],
    ['with a named time', there, { special_time: 'daily', job: 'x' }, '@daily x'],
    ['disabled', there, { minute: 0, hour: 3, job: 'x', disabled: true }, '#0 3 * * * x'],
    ['after other lines', 'MAILTO=x\n', { job: 'x' }, 'MAILTO=x\n#Ansible: snapshot\n* * * * * x'],
    ['removed', there, { state: 'absent' }, "printf %s ''"],
    ['already absent', 'MAILTO=x\n', { state: 'absent' }, 'unchanged'],
    ['without a command', there, {}, 'refuse: job is missing'],
    ['without cron on the host', undefined, { job: 'x' }, 'refuse: cron is not installed'],
    ['absent, without cron on the host', undefined, { state: 'absent' }, 'unchanged'],
  ];
  test.each(rows)('a job %s', (_what, crontab, args, expected) => {
    expect(does(decide('cron', { crontab }, { name: 'snapshot', ...args }))).toContain(expected);
  });

  test('variables come before the jobs, and files in /etc/cron.d name the user', () => {
    const env = { name: 'PATH', env: true, job: '/opt/bin' };
    expect(does(decide('cron', { crontab: there }, env))).toContain(`PATH="/opt/bin"\n#Ansible`);
    const file = { name: 'x', job: 'true', cron_file: 'fleet', user: 'ops' };
    expect(does(decide('cron', { ...holding(''), file: nothing }, file))).toBe(
      '/etc/cron.d/fleet: #Ansible: x\n* * * * * ops true\n',
    );
  });
});

describe('mount', () => {
  const line = '/dev/vdb /data ext4 noatime 0 0\n';
  const mounted = [{ source: '/dev/vdb', target: '/data', type: 'ext4', options: ['noatime'] }];
  const observed = (fstab: string, mounts: unknown = [], point: FileState = folder) => ({
    ...holding(fstab),
    mounts,
    point,
  });
  const desired = { path: '/data', src: '/dev/vdb', fstype: 'ext4', opts: 'noatime' };
  const rows: [string, ReturnType<typeof observed>, Record<string, unknown>, string, string?][] = [
    ['exists', observed(line, mounted), { ...desired, state: 'mounted' }, 'unchanged'],
    [
      'written with tabs',
      observed('/dev/vdb\t/data\text4\tnoatime\n', mounted),
      { ...desired, state: 'mounted' },
      'unchanged',
    ],
    ['only in fstab', observed(line), { ...desired, state: 'mounted' }, 'mount -- /data', '/etc/fstab:'],
    ['not in fstab and not mounted', observed(''), { ...desired, state: 'mounted' }, `/etc/fstab: ${line}`],
    ['with other options', observed(line, mounted), { ...desired, opts: 'ro', state: 'mounted' }, 'remount'],
    ['only for the next boot', observed(''), { ...desired, state: 'present' }, '/etc/fstab:', 'mount --'],
    ['not for the next boot', observed(''), { ...desired, boot: false, state: 'present' }, 'noatime,noauto'],
    [
      'only until the next boot',
      observed(''),
      { ...desired, state: 'ephemeral' },
      'mount -t ext4',
      '/etc/fstab:',
    ],
    [
      'unmounted',
      observed(line, mounted),
      { path: '/data', state: 'unmounted' },
      'umount -- /data',
      '/etc/fstab:',
    ],
    ['removed', observed(line, mounted), { path: '/data', state: 'absent' }, 'rmdir -- /data'],
    [
      'removed only from fstab',
      observed(line, mounted),
      { path: '/data', state: 'absent_from_fstab' },
      '/etc/fstab: ',
      'umount',
    ],
    ['already absent', observed('', [], nothing), { path: '/data', state: 'absent' }, 'unchanged'],
    ['without a device', observed(''), { path: '/data', state: 'mounted' }, 'refuse: src or fstype'],
    [
      'remounted without being mounted',
      observed(line),
      { path: '/data', state: 'remounted' },
      'refuse: /data is not mounted',
    ],
  ];
  test.each(rows)('%s', (_what, before, args, expected, never) => {
    const done = does(decide('mount', before, args));
    expect(done).toContain(expected);
    if (never !== undefined) expect(done).not.toContain(never);
  });
});

describe('authorized_key', () => {
  const key = 'ssh-ed25519 AAAAC3Nz a@b';
  const other = 'ssh-rsa AAAAB3Nz c@d';
  const keys = (text: string, exists = true) => ({
    keys: { home: '/home/ops', group: 'ops', text, exists, mode: '0600', owner: 'ops' },
  });
  const rows: [string, ReturnType<typeof keys>, Record<string, unknown>, string][] = [
    ['exists', keys(`${other}\n${key}\n`), { key }, 'unchanged'],
    ['exists with another comment', keys('ssh-ed25519 AAAAC3Nz x\n'), { key }, `: ${key}\n`],
    ['added to another one', keys(`${other}\n`), { key }, `: ${other}\n${key}\n`],
    ['replaces all others', keys(`${other}\n${key}\n`), { key, exclusive: true }, `: ${key}\n`],
    ['replaces comments too', keys(`# old\n${key}\n`), { key, exclusive: true }, `: ${key}\n`],
    ['that is commented out', keys(`# ${key}\n\n`), { key }, `: # ${key}\n\n${key}\n`],
    [
      'that changes moves to the end',
      keys(`${key}\n${other}\n`),
      { key, comment: 'x' },
      `: ${other}\nssh-ed25519`,
    ],
    ['removed', keys(`${other}\n${key}\n`), { key, state: 'absent' }, `: ${other}\n`],
    ['with options', keys(''), { key, key_options: 'no-pty' }, `: no-pty ${key}\n`],
    ['without a file', keys('', false), { key }, 'chmod 0700 /home/ops/.ssh'],
    ['that is a URL', keys(''), { key: 'https://example.org/ops.keys' }, 'refuse: key is a URL'],
    ['that is not a key', keys(''), { key: 'secret' }, 'refuse: secret is not a public key'],
  ];
  test.each(rows)('a key %s', (_what, observed, args, expected) => {
    expect(does(decide('authorized_key', observed, { user: 'ops', ...args }))).toContain(expected);
  });
});

describe('selinux', () => {
  const host = (enforce: string, config: string) => ({
    ...holding(config),
    selinux: parseSelinux(`${enforce}\n${config}`),
  });
  const targeted = 'SELINUX=enforcing\nSELINUXTYPE=targeted\n';
  const rows: [string, ReturnType<typeof host>, Record<string, unknown>, string][] = [
    ['already enforcing', host('1', targeted), { state: 'enforcing', policy: 'targeted' }, 'unchanged'],
    ['set to permissive', host('1', targeted), { state: 'permissive' }, 'setenforce 0'],
    ['set to enforcing', host('0', targeted), { state: 'enforcing' }, 'setenforce 1'],
    ['disabled at the next boot', host('1', targeted), { state: 'disabled' }, 'SELINUX=disabled'],
    ['with another policy', host('1', targeted), { state: 'enforcing', policy: 'mls' }, 'SELINUXTYPE=mls'],
    ['only reported', host('0', targeted), {}, 'unchanged: SELinux is permissive'],
  ];
  test.each(rows)('%s', (_what, observed, args, expected) => {
    expect(does(decide('selinux', observed, args))).toContain(expected);
  });

  test('a host without SELinux accepts only disabled', () => {
    const none = { ...host('off', ''), content: { sha256: undefined } };
    expect(decide('selinux', none, { state: 'disabled' }).verdict).toBe('unchanged');
    expect(decide('selinux', none, { state: 'enforcing' }).verdict).toBe('refuse');
  });

  test('reports that a reboot is needed', () => {
    expect(decide('selinux', host('off', targeted), { state: 'enforcing' })).toMatchObject({
      verdict: 'unchanged',
      result: { reboot_required: true },
    });
  });
});

describe('host name, time zone, rules of nftables', () => {
  const name = (inUse: string, onDisk: string, hasHostnamectl = true) => ({
    name: { inUse, onDisk, hasHostnamectl },
  });
  test.each([
    ['unchanged', name('n1', 'n1'), 'n1', 'unchanged'],
    ['another', name('n2', 'n2'), 'n1', 'hostnamectl set-hostname n1'],
    ['another only after a reboot', name('n1', 'n2'), 'n1', 'hostnamectl'],
    ['without systemd', name('n2', 'n2', false), 'n1', '/etc/hostname'],
    ['that is not valid', name('n2', 'n2'), 'no_name', 'refuse: no_name is not a valid host name'],
  ] as const)('a name %s', (_what, observed, desired, expected) => {
    expect(does(decide('hostname', observed, desired))).toContain(expected);
  });

  test.each([
    ['unchanged', { name: 'Etc/UTC', noted: 'Etc/UTC', known: true }, 'unchanged'],
    ['another', { name: 'Europe/Berlin', noted: undefined, known: true }, '/usr/share/zoneinfo/Etc/UTC'],
    [
      'with another one in /etc/timezone',
      { name: 'Etc/UTC', noted: 'Europe/Berlin', known: true },
      '/etc/timezone',
    ],
    ['that the host does not know', { name: 'x', noted: 'x', known: false }, 'refuse'],
  ])('a zone %s', (_what, zone, expected) => {
    expect(does(decide('timezone', { zone }, 'Etc/UTC'))).toContain(expected);
  });

  const rules = 'table inet filter {\n}\n';
  test.each([
    ['unchanged and loaded', 'table inet filter {\n}', rules, 'unchanged'],
    ['that were flushed', '', rules, 'nft -f /etc/nftables.conf'],
    ['that differ', 'table inet filter {\n}', 'flush ruleset\n', 'write /etc/nftables.conf'],
  ])('rules %s', (_what, live, file, expected) => {
    const plan = decide(
      'nftables',
      { ...holding(file), rules: live },
      { content: rules, table: 'inet filter' },
    );
    expect(plan.verdict === 'change' ? `write ${does(plan)}` : does(plan)).toContain(expected);
  });

  test('without nft the step is refused', () => {
    expect(decide('nftables', { ...holding(''), rules: undefined }, { content: rules }).verdict).toBe(
      'refuse',
    );
  });
});

describe('unarchive', () => {
  const base = { dest: folder, me, unpacked: { record: '/var/lib/fleet/unarchived/1' } };
  const local = { kind: 'file', path: '/play/a.tgz', sha256: 'abc', sizeBytes: 1, mode: '0644' };
  /** What the host answers after a plan was carried out. */
  const done = (plan: ReturnType<typeof decide>) => ({
    ...base,
    ...(plan as { after?: object }).after,
  });
  test('from the control node: sent and unpacked, once', () => {
    const args = { src: 'a.tgz', dest: '/opt' };
    const plan = decide('unarchive', { ...base, source: local }, args);
    expect(does(plan)).toMatch(/upload .*\.archive\n[\s\S]*rm -f[\s\S]*tar -x[\s\S]*abc/);
    const observed = { ...done(plan), source: local };
    expect(decide('unarchive', observed, args).verdict).toBe('unchanged');
    expect(decide('unarchive', observed, { ...args, owner: 'k3s' }).verdict).toBe('change');
    expect(decide('unarchive', { ...observed, source: { ...local, sha256: 'new' } }, args).verdict).toBe(
      'change',
    );
  });

  test('from the host: not sent; from a URL: downloaded by the host, once', () => {
    const remote = decide(
      'unarchive',
      { ...base, remote: { sha256: 'abc' } },
      { src: '/a.zip', dest: '/opt', remote_src: true },
    );
    expect(does(remote)).toContain('unzip');
    expect(does(remote)).not.toContain('upload');
    const address = { src: 'https://example.org/a.tgz', dest: '/opt', remote_src: true };
    expect(does(decide('unarchive', base, address))).toMatch(/curl[\s\S]*tar -x/);
    expect(decide('unarchive', done(decide('unarchive', base, address)), address).verdict).toBe('unchanged');
    expect(decide('unarchive', base, { ...address, remote_src: false }).verdict).toBe('refuse');
    expect(
      decide('unarchive', { ...base, creates: found() }, { ...address, creates: '/opt/a' }).verdict,
    ).toBe('unchanged');
    expect(decide('unarchive', { ...base, dest: nothing }, address).verdict).toBe('refuse');
  });

  test('from a URL: its checksum is verified before it is unpacked; a missing checksum causes a warning', () => {
    const address = { src: 'https://example.org/a.tgz?x=1', dest: '/opt', remote_src: true };
    const warningOf = (plan: ReturnType<typeof decide>) =>
      plan.verdict === 'change' ? plan.warning?.code : plan.verdict;
    expect(warningOf(decide('unarchive', base, address))).toBe('DOWNLOAD_UNVERIFIED');

    const sum = { ...address, checksum: 'sha256:ABC1' };
    const checked = decide('unarchive', base, sum);
    expect(warningOf(checked)).toBeUndefined();
    expect(does(checked)).toMatch(/curl[\s\S]*sha256sum[\s\S]*abc1[\s\S]*tar -x/);
    expect(decide('unarchive', done(checked), sum).verdict).toBe('unchanged');
    expect(decide('unarchive', done(checked), { ...sum, checksum: 'sha256:abc0' }).verdict).toBe('change');

    const listed = { ...address, checksum: 'sha256:https://example.org/sums' };
    expect(does(decide('unarchive', { ...base, published: 'abc2' }, listed))).toContain('abc2');
    expect(decide('unarchive', base, listed)).toMatchObject({
      verdict: 'refuse',
      because: 'the checksum file at https://example.org/sums has no entry for a.tgz',
    });
    expect(decide('unarchive', base, { ...address, checksum: 'abc' }).verdict).toBe('refuse');
    expect(decide('unarchive', base, { src: 'a.tgz', dest: '/opt', checksum: 'sha256:abc' }).verdict).toBe(
      'refuse',
    );
  });
});

describe('fetch and slurp', () => {
  const observed = { source: found({ sizeBytes: 20_000_000 }), digest: { sha256: 'abc' } };
  test.each([
    ['does not exist here', { kind: 'missing', searched: [] }, 'change'],
    ['exists here', { kind: 'file', path: '/x', sha256: 'abc' }, 'unchanged'],
    ['differs', { kind: 'file', path: '/x', sha256: 'def' }, 'change'],
    ['would replace a folder', { kind: 'directory', path: '/x' }, 'refuse'],
  ])('a file that %s', (_what, target, verdict) => {
    expect(decide('fetch', { ...observed, target }, { src: '/a', dest: '/x', flat: true }).verdict).toBe(
      verdict,
    );
  });

  test.each([
    [{ src: '/../../etc/a' }, { code: 'FETCH_OUTSIDE_DEST' }],
    [{ src: '/etc/../../other-host/a' }, { code: 'FETCH_OUTSIDE_DEST' }],
    [{ src: '../a', fail_on_missing: false }, { code: 'FETCH_OUTSIDE_DEST' }],
    [{ src: '/a/..', flat: true }, { code: 'FETCH_OUTSIDE_DEST' }],
    [{ src: '/etc/../..a' }, { verdict: 'change' }],
    [{ src: '/../../a', flat: true }, { actions: [{ path: '/x/a' }] }],
  ])('fetch with %j stays in its directory', (args, plan) => {
    const target = { kind: 'missing', searched: [] };
    expect(decide('fetch', { ...observed, target }, { ...args, dest: '/x/' })).toMatchObject(plan);
  });

  test('a missing file, and a folder', () => {
    const target = { kind: 'missing', searched: [] };
    const none = { source: nothing, digest: { sha256: undefined }, target };
    expect(decide('fetch', none, { src: '/a', dest: '/x' }).verdict).toBe('refuse');
    expect(decide('fetch', none, { src: '/a', dest: '/x', fail_on_missing: false }).verdict).toBe(
      'unchanged',
    );
    expect(decide('fetch', { ...none, source: folder }, { src: '/a', dest: '/x' }).verdict).toBe('refuse');
  });

  test('slurp reads up to 10 MiB, and names an alternative for larger files', () => {
    const bytes = Buffer.from('text');
    expect(decide('slurp', { source: { kind: 'file', bytes, sha256: '' } }, { src: '/a' })).toMatchObject({
      result: { content: 'dGV4dA==', encoding: 'base64' },
    });
    expect(decide('slurp', { source: { kind: 'too-large' } }, { src: '/a' })).toMatchObject({
      verdict: 'refuse',
      because: expect.stringContaining('10 MiB'),
      fix: expect.stringContaining('fetch'),
    });
    expect(decide('slurp', { source: { kind: 'missing' } }, { src: '/a' }).verdict).toBe('refuse');
  });
});

describe('find', () => {
  const file = (name: string, ageS: number, sizeBytes: number) => ({
    ...stat({ sizeBytes, modifiedAtS: 1_000_000 - ageS, accessedAtS: 0, changedAtS: 0 }),
    name,
  });
  const observed = {
    0: {
      clockS: 1_000_000,
      denied: [],
      files: [file('a.log', 90_000, 10), file('b.gz', 10, 2000), file('.c.log', 10, 10)],
    },
  };
  test.each([
    [{ patterns: '*.log' }, ['/l/a.log']],
    [{ patterns: '*.log', hidden: true }, ['/l/a.log', '/l/.c.log']],
    [{ patterns: '^[ab]', use_regex: true }, ['/l/a.log', '/l/b.gz']],
    [{ excludes: '*.gz' }, ['/l/a.log']],
    [{ age: '1d' }, ['/l/a.log']],
    [{ age: '-1d' }, ['/l/b.gz']],
    [{ size: '1k' }, ['/l/b.gz']],
    [{ size: '-1k' }, ['/l/a.log']],
  ])('%j', (args, paths) => {
    const plan = decide('find', observed, { paths: '/l', ...args });
    const result = (plan as { result?: { files: { path: string }[] } }).result;
    expect(result?.files.map((one) => one.path)).toEqual(paths);
  });
});

describe('file that is touched', () => {
  const observed = { file: found(), me };
  const touch = { path: '/f', state: 'touch' };
  const both = { ...touch, access_time: 'preserve', modification_time: 'preserve' };
  test('sets the times that are not preserved', () => {
    expect(does(decide('file', observed, touch))).toContain('touch -c -a -m -- /f');
    expect(does(decide('file', observed, { ...touch, access_time: 'preserve' }))).toContain(
      'touch -c -m -- /f',
    );
    expect(does(decide('file', observed, { ...touch, modification_time: 'preserve' }))).toContain(
      'touch -c -a -- /f',
    );
  });

  test('with both preserved: is created once, and else gets only attributes', () => {
    expect(decide('file', observed, both).verdict).toBe('unchanged');
    expect(does(decide('file', observed, { ...both, mode: '0600' }))).toContain('chmod 0600');
    expect(does(decide('file', { ...observed, file: nothing }, both))).toContain(': >> /f');
  });
});

describe('user', () => {
  const line = 'ops:x:1000:1000:Ops:/home/ops:/bin/bash\nops\nops sudo\nopen\n-\n';
  const known = (aging: string): { user: User | undefined } => ({
    user: parseUser({ stdout: `${line}${aging}`, stderr: '', code: 0 }),
  });
  const key = (exists: boolean) => ({
    key: {
      file: '/home/ops/.ssh/id_ed25519',
      exists,
      publicKey: 'ssh-ed25519 AAAA x',
      fingerprint: '256 SHA256:x',
    },
  });
  const rows: [string, Record<string, unknown>, Record<string, unknown>, string][] = [
    [
      'already has the wanted password age',
      known('1:90:'),
      { password_expire_max: 90, password_expire_min: 1 },
      'unchanged',
    ],
    ['has another password age', known('0:99999:'), { password_expire_max: 90 }, 'chage -M 90 ops'],
    ['has another warning period', known('0:99999::7'), { password_expire_warn: 3 }, 'chage -W 3 ops'],
    ['already has the warning period', known('0:99999::7'), { password_expire_warn: 7 }, 'unchanged'],
    ['gets an expiry date', known('0:99999:'), { expires: 1_735_689_600 }, 'chage -E 20089 ops'],
    ['already has the expiry date', known('0:99999:20089'), { expires: 1_735_689_600.5 }, 'unchanged'],
    ['loses its expiry date', known('0:99999:20089'), { expires: -1 }, 'chage -E -1 ops'],
    ['has no expiry date', known('0:99999:'), { expires: -1 }, 'unchanged'],
    [
      'has a key',
      { ...known(''), ...key(true) },
      { generate_ssh_key: true, ssh_key_type: 'ed25519' },
      'unchanged',
    ],
    [
      'has no key',
      { ...known(''), ...key(false) },
      { generate_ssh_key: true, ssh_key_type: 'ed25519' },
      'ssh-keygen -q -t ed25519',
    ],
    ['is new, with a key', { user: undefined, ...key(false) }, { generate_ssh_key: true }, 'useradd'],
    [
      'is new, with options for its home',
      { user: undefined },
      { skeleton: '/etc/skel2', umask: '0077' },
      '-k /etc/skel2 -K UMASK=0077',
    ],
  ];
  test.each(rows)('that %s', (_what, observed, args, expected) => {
    expect(does(decide('user', observed, { name: 'ops', ...args }))).toContain(expected);
  });

  test.each([
    ['hunter2', true],
    ['$6$salt$short', true],
    [`$6$rounds=9000$salt$${'a'.repeat(86)}`, false],
    [`!$y$j9T$salt$${'a'.repeat(43)}`, false],
    ['*', false],
  ])('the password %s gets a warning: %s', (password, warns) => {
    const plan = decide('user', known(''), { name: 'ops', password });
    expect(plan.verdict === 'change' && plan.warning?.code === 'PASSWORD_NOT_HASHED').toBe(warns);
  });

  test('a new user keeps a key that is in the home, and a forced key is not verified', () => {
    const observed = { user: undefined, ...key(false) };
    const args = { name: 'ops', generate_ssh_key: true };
    expect(does(decide('user', observed, args))).toContain('[ -e "$f.pub" ]; then exit');
    expect(decide('user', observed, { ...args, force: true })).toMatchObject({ imperative: true });
  });

  test('the result has the SSH key, and the passphrase is in no argument', () => {
    const args = { name: 'ops', generate_ssh_key: true, ssh_key_passphrase: 'pass phrase' };
    expect(decide('user', { ...known(''), ...key(true) }, args)).toMatchObject({
      result: { ssh_public_key: 'ssh-ed25519 AAAA x', ssh_key_file: '/home/ops/.ssh/id_ed25519' },
    });
    const plan = decide('user', { ...known(''), ...key(false) }, args);
    expect(does(plan)).toContain("printf '%s\\n' 'pass phrase' | su -s /bin/sh ops -c ");
    const said = { stdout: 'ssh_key_file=/f\nssh-rsa AAAA x\n3072 SHA256:x\n', stderr: '', code: 0 };
    expect(plan.verdict === 'change' && plan.result?.([said])).toMatchObject({
      ssh_public_key: 'ssh-rsa AAAA x',
      ssh_fingerprint: '3072 SHA256:x',
    });
  });
});

describe('packages', () => {
  const has = (
    manager: PackageManager,
    installed: Record<string, string> = {},
    more: Record<string, unknown> = {},
  ): { packages: PackageState } => ({
    packages: { manager, installed: new Map(Object.entries(installed)), upgrades: new Map(), listsAgeS: 60 },
    ...more,
  });
  const rows: [string, string, Record<string, unknown>, Record<string, unknown>, string][] = [
    [
      'a held package',
      'apt',
      has('apt'),
      { name: 'x', allow_change_held_packages: true },
      '--allow-change-held-packages',
    ],
    ['without removing others', 'apt', has('apt'), { name: 'x', fail_on_autoremove: true }, '--no-remove'],
    [
      'all except some',
      'dnf',
      has('dnf', {}, { upgrades: { manager: 'dnf', packages: ['kernel 6.2'] } }),
      { name: '*', state: 'latest', exclude: 'kernel*' },
      "upgrade --setopt=exit_on_lock=True '--exclude=kernel*'",
    ],
    [
      'the latest of a disabled repository',
      'dnf',
      has('dnf', { x: '1' }),
      { name: 'x', state: 'latest', enablerepo: 'testing' },
      '--enablerepo=testing x',
    ],
    ['deletes downloaded files', 'apt', has('apt'), { clean: true }, 'apt-get clean'],
    [
      'all packages',
      'apt',
      has('apt', {}, { pending: ['x [1] (2)'] }),
      { name: '*', state: 'latest' },
      ' upgrade',
    ],
    [
      'an excluded package',
      'dnf',
      has('dnf'),
      { name: 'kubelet', disable_excludes: 'kubernetes' },
      '--setopt=disable_excludes=kubernetes',
    ],
    [
      'with conflicts',
      'dnf',
      has('dnf'),
      { name: 'x', allowerasing: true, nobest: true },
      '--nobest --allowerasing',
    ],
    ['with exclusions', 'yum', has('yum'), { name: 'x', exclude: 'a,b' }, '--exclude=a,b'],
    [
      'without checking certificates',
      'yum',
      has('yum'),
      { name: 'x', sslverify: false },
      '--setopt=sslverify=0',
    ],
    [
      'only installed packages',
      'dnf',
      has('dnf'),
      { name: 'x', state: 'latest', update_only: true },
      'unchanged',
    ],
    [
      'all packages',
      'dnf',
      has('dnf', {}, { upgrades: { manager: 'dnf', packages: ['x'] } }),
      { name: '*', state: 'latest' },
      'dnf -y -q upgrade',
    ],
    [
      'all packages, already up to date',
      'dnf',
      has('dnf', {}, { upgrades: { manager: 'dnf', packages: [] } }),
      { name: '*', state: 'latest' },
      'unchanged',
    ],
    [
      'a removal with its options',
      'dnf',
      has('dnf', { x: '1' }),
      { name: 'x', state: 'absent', disablerepo: 'r' },
      '--disablerepo=r',
    ],
    [
      'the lists of a disabled repository',
      'dnf',
      has('dnf'),
      { update_cache: true, enablerepo: 'r' },
      '--enablerepo=r',
    ],
    [
      'a removal with its options',
      'zypper',
      has('zypper', { x: '1' }),
      { name: 'x', state: 'absent', force: true, extra_args: '--details' },
      'remove --details x',
    ],
    [
      'a removal with its options',
      'apk',
      has('apk', { x: '1' }),
      { name: 'x', state: 'absent', no_cache: true },
      'del -q --no-cache x',
    ],
    ['without arguments', 'dnf', has('dnf'), {}, 'refuse: there is nothing to do'],
    ['without recommended packages by default', 'zypper', has('zypper'), { name: 'x' }, '--no-recommends'],
    [
      'an older version',
      'zypper',
      has('zypper'),
      { name: 'x', oldpackage: true, force: true },
      '--oldpackage --force',
    ],
    [
      'all packages',
      'pacman',
      has('pacman', {}, { upgrades: { manager: 'pacman', packages: ['x'] } }),
      { upgrade: true },
      'pacman -Su',
    ],
    [
      'from another repository',
      'apk',
      has('apk'),
      { name: 'x', repository: 'http://r', no_cache: true },
      '--no-cache --repository http://r',
    ],
    [
      'all packages',
      'package',
      has('apk', {}, { upgrades: { manager: 'apk', packages: ['x'] } }),
      { name: '*', state: 'latest' },
      'apk upgrade',
    ],
  ];
  test.each(rows)('%s, by %s', (_what, step, observed, args, expected) => {
    expect(does(decide(step, observed, args))).toContain(expected);
  });

  test('zypper installs recommended packages if asked', () => {
    const plan = decide('zypper', has('zypper'), { name: 'x', disable_recommends: false });
    expect(does(plan)).not.toContain('--no-recommends');
  });
});
