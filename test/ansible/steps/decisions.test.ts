import { describe, expect, test } from 'vitest';
import type { PackageState } from '../../../src/ansible/facts/package.ts';
import type { ServiceState } from '../../../src/ansible/facts/service.ts';
import { curlQuote } from '../../../src/ansible/steps/download.ts';
import { kernelModuleStep } from '../../../src/ansible/steps/kernel-module.ts';
import { matchesVersion } from '../../../src/ansible/steps/package-change.ts';
import { readArguments } from '../../../src/ansible/steps/read-arguments.ts';
import { sysctlStep } from '../../../src/ansible/steps/sysctl.ts';
import { responseOf } from '../../../src/ansible/steps/uri.ts';
import { Secret } from '../../../src/core/secrets/secret.ts';
import type { Plan } from '../../../src/engine/step.ts';
import { stepNamed } from '../../../src/k3s/all-steps/step-library.ts';
import { hostView } from './here.ts';
import { clausesOf } from './planned.ts';

function decide(
  name: string,
  observed: Record<string, unknown>,
  written: unknown,
  values: Record<string, unknown> = {},
): Plan<never> {
  const step = stepNamed(name);
  if (step === undefined) throw new Error(name);
  return step.plan(observed, readArguments(step, written), hostView(values)) as Plan<never>;
}

function what(plan: Plan<never>): readonly string[] {
  if (plan.verdict !== 'change') return [];
  return plan.actions.map((action) =>
    action.kind === 'run' ? action.what : `${action.kind}${'path' in action ? ` ${action.path}` : ''}`,
  );
}

function scripts(plan: Plan<never>): string {
  if (plan.verdict !== 'change') return '';
  return plan.actions.map((action) => (action.kind === 'run' ? action.script.text : '')).join('\n');
}

describe('packages', () => {
  const has = (
    installed: Record<string, string>,
    more: Partial<PackageState> = {},
  ): { packages: PackageState } => ({
    packages: {
      manager: 'apt',
      installed: new Map(Object.entries(installed)),
      upgrades: new Map(),
      listsAgeS: 60,
      ...more,
    },
  });
  const rows: [string, { packages: PackageState }, Record<string, unknown>, string, string[]][] = [
    ['installed', has({ curl: '7.88' }), { name: 'curl' }, 'unchanged', []],
    [
      'installed in a version that matches the pattern',
      has({ curl: '1:7.88.1-10' }),
      { name: 'curl=7.88*' },
      'unchanged',
      [],
    ],
    ['missing', has({}), { name: 'curl,jq' }, 'change', ['install curl jq']],
    ['only the missing one', has({ curl: '7.88' }), { name: 'curl,jq' }, 'change', ['install jq']],
    ['another version', has({ curl: '7.88' }), { name: 'curl=8.0' }, 'change', ['install curl=8.0']],
    ['already up to date', has({ curl: '7.88' }), { name: 'curl', state: 'latest' }, 'unchanged', []],
    [
      'an upgrade',
      has({ curl: '7.88' }, { upgrades: new Map([['curl', '8.0']]) }),
      { name: 'curl', state: 'latest' },
      'change',
      ['install curl'],
    ],
    [
      'no upgrade with state: present',
      has({ curl: '7.88' }, { upgrades: new Map([['curl', '8.0']]) }),
      { name: 'curl' },
      'unchanged',
      [],
    ],
    ['already absent', has({}), { name: 'curl', state: 'absent' }, 'unchanged', []],
    ['removed', has({ curl: '7.88' }), { name: 'curl,jq', state: 'absent' }, 'change', ['remove curl']],
    [
      'update_cache, and nothing else to do',
      has({ curl: '7.88' }),
      { name: 'curl', update_cache: true },
      'change',
      ['download the package lists'],
    ],
    [
      'old lists, something to do',
      has({}, { listsAgeS: 90_000 }),
      { name: 'curl', update_cache: true },
      'change',
      ['download the package lists', 'install curl'],
    ],
    [
      'old lists without update_cache',
      has({}, { listsAgeS: 90_000 }),
      { name: 'curl' },
      'change',
      ['install curl'],
    ],
    [
      'no lists at all',
      has({}, { listsAgeS: undefined }),
      { name: 'curl' },
      'change',
      ['download the package lists', 'install curl'],
    ],
    ['no package manager', has({}, { manager: undefined }), { name: 'curl' }, 'refuse', []],
  ];
  test.each(rows)('%s', (_what, observed, args, verdict, actions) => {
    const plan = decide('package', observed, args);
    expect(plan.verdict, plan.because).toBe(verdict);
    expect(what(plan)).toEqual(actions);
  });

  test.each([
    ['apt', 'apt-get -y'],
    ['dnf', 'dnf -y -q install --setopt=exit_on_lock=True curl-8.0'],
    ['yum', 'yum -y -q install --setopt=exit_on_lock=True curl-8.0'],
    ['zypper', 'zypper --non-interactive'],
    ['pacman', 'pacman -S --noconfirm --needed curl'],
    ['apk', 'apk add -q curl=8.0'],
  ] as const)('%s', (manager, command) => {
    const plan = decide('package', has({}, { manager }), { name: 'curl=8.0' });
    expect(scripts(plan)).toContain(command);
    expect(plan.verdict === 'change' && plan.actions[0]).toMatchObject({ survives: true });
  });

  test('a package transaction can change system paths, but not those of k3s', () => {
    const plan = decide('package', has({}), { name: 'curl' });
    const touches = plan.verdict === 'change' && Array.isArray(plan.touches) ? plan.touches : [];
    const stale = (key: string) =>
      touches.some((one: string) => (one.endsWith('*') ? key.startsWith(one.slice(0, -1)) : one === key));
    expect(
      ['file:/etc/nginx/nginx.conf', 'content:/etc/resolv.conf', 'service:nginx', 'file:/usr/bin/curl'].map(
        stale,
      ),
    ).toEqual([true, true, true, true]);
    expect(
      [
        'file:/etc/rancher/k3s/config.yaml',
        'file:/var/lib/rancher/k3s',
        'file:/usr/local/bin/k3s',
        'file:/root/.bashrc',
      ].map(stale),
    ).toEqual([false, false, false, false]);
  });

  test('apt: updates the package lists, with cache_valid_time only if they are old', () => {
    expect(decide('apt', has({}), { update_cache: true }).verdict).toBe('change');
    expect(what(decide('apt', has({}, { listsAgeS: 7200 }), { cache_valid_time: 3600 }))).toEqual([
      'download the package lists',
    ]);
    expect(
      decide('apt', has({}, { listsAgeS: 7200 }), { update_cache: true, cache_valid_time: 86400 }).verdict,
    ).toBe('unchanged');
    expect(decide('apt', has({}), {}).verdict).toBe('refuse');
  });

  test.each([
    ['1:2.3-4', '2.3', true],
    ['1:2.3-4', '2.3-4', true],
    ['1:2.3-4', '1:2.3-4', true],
    ['2.30', '2.3', false],
    ['2.3.1', '2.3*', true],
    ['2.3+dfsg', '2.3+dfsg', true],
  ])('version %s is %s: %s', (installed, desired, is) => {
    expect(matchesVersion(installed, desired)).toBe(is);
  });
});

describe('services', () => {
  const state = (more: Partial<ServiceState> = {}): { service: ServiceState } => ({
    service: {
      manager: 'systemd',
      exists: true,
      active: 'active',
      sub: 'running',
      enablement: 'enabled',
      masked: false,
      needsDaemonReload: false,
      properties: {},
      ...more,
    },
  });
  const rows: [string, Partial<ServiceState>, Record<string, unknown>, string, string[]][] = [
    ['running and enabled', {}, { state: 'started', enabled: true }, 'unchanged', []],
    ['stopped', { active: 'inactive' }, { state: 'started' }, 'change', ['start x']],
    ['failed', { active: 'failed' }, { state: 'started' }, 'change', ['start x']],
    ['between two automatic restarts', { active: 'activating' }, { state: 'started' }, 'unchanged', []],
    ['disabled', { enablement: 'disabled' }, { enabled: true }, 'change', ['enable x']],
    ['static cannot be enabled', { enablement: 'static' }, { enabled: true }, 'unchanged', []],
    [
      'both at once',
      { active: 'inactive', enablement: 'disabled' },
      { state: 'started', enabled: true },
      'change',
      ['enable x', 'start x'],
    ],
    ['stopped and disabled', {}, { state: 'stopped', enabled: false }, 'change', ['disable x', 'stop x']],
    ['restart', {}, { state: 'restarted' }, 'change', ['restart x']],
    ['reload starts a stopped service', { active: 'inactive' }, { state: 'reloaded' }, 'change', ['start x']],
    ['missing', { exists: false, active: 'inactive', enablement: '' }, { state: 'started' }, 'refuse', []],
    [
      'missing, and state: stopped',
      { exists: false, active: 'inactive', enablement: '' },
      { state: 'stopped', enabled: false },
      'refuse',
      [],
    ],
    [
      'masked',
      { masked: true, active: 'inactive', enablement: 'masked' },
      { state: 'started' },
      'refuse',
      [],
    ],
    ['no init system', { manager: 'none', exists: false }, { state: 'started' }, 'refuse', []],
    ['only the status', {}, {}, 'unchanged', []],
    ['OpenRC: neither state nor enabled', { manager: 'openrc' }, {}, 'refuse', []],
  ];
  test.each(rows)('%s', (_what, now, args, verdict, actions) => {
    const plan = decide('service', state(now), { name: 'x', ...args });
    expect(plan.verdict, plan.because).toBe(verdict);
    expect(what(plan)).toEqual(actions);
  });

  test('a start is verified, a restart is not', () => {
    expect(decide('service', state(), { name: 'x', state: 'restarted' })).toMatchObject({ imperative: true });
    expect(decide('service', state({ active: 'inactive' }), { name: 'x', state: 'started' })).toMatchObject({
      after: { service: { active: 'active' } },
    });
  });

  test('daemon_reload always reloads, looks the unit up afterwards, and is no change', () => {
    const plan = decide('systemd', state(), { name: 'x', daemon_reload: true, state: 'started' });
    expect(what(plan)).toEqual(['reload the unit files', 'look up x']);
    expect(plan).toMatchObject({ changesNothing: true });
    expect(decide('systemd', {}, { daemon_reload: true })).toMatchObject({
      verdict: 'change',
      imperative: true,
    });
  });

  test('masking', () => {
    expect(what(decide('systemd', state(), { name: 'x', masked: true }))).toEqual(['mask x']);
    expect(
      what(
        decide('systemd', state({ masked: true, active: 'inactive', enablement: 'masked' }), {
          name: 'x',
          masked: false,
          state: 'started',
        }),
      ),
    ).toEqual(['unmask x', 'start x']);
  });

  test('OpenRC', () => {
    const plan = decide('service', state({ manager: 'openrc', active: 'inactive', enablement: 'disabled' }), {
      name: 'x',
      state: 'started',
      enabled: true,
    });
    expect(scripts(plan)).toBe('rc-update add x default\nrc-service x start');
  });
});

describe('kernel modules', () => {
  const observed = (module: string, onDisk?: string) => ({
    module,
    file:
      onDisk === undefined
        ? { self: undefined, followed: undefined }
        : {
            self: { type: 'file', mode: '0644', owner: 'root', group: 'root' },
            followed: { type: 'file', mode: '0644', owner: 'root', group: 'root' },
          },
    content: { sha256: onDisk },
    parent: { self: undefined, followed: { type: 'directory', mode: '0755', owner: 'root', group: 'root' } },
    me: { user: 'root', group: 'root', uid: 0, home: '/root' },
  });
  test.each([
    [
      'loaded, but not at boot',
      'kernel_module',
      observed('loaded'),
      {},
      ['write /etc/modules-load.d/overlay.conf'],
    ],
    [
      'available',
      'kernel_module',
      observed('available'),
      {},
      ['load overlay', 'write /etc/modules-load.d/overlay.conf'],
    ],
    ['available, modprobe', 'modprobe', observed('available'), {}, ['load overlay']],
    ['built in', 'kernel_module', observed('built-in'), {}, []],
    ['missing', 'kernel_module', observed('missing'), {}, []],
    [
      'removed',
      'kernel_module',
      observed('loaded', 'x'),
      { state: 'absent' },
      ['unload overlay', 'remove /etc/modules-load.d/overlay.conf'],
    ],
  ])('%s', (_what, step, state, args, actions) => {
    expect(what(decide(step, state, { name: 'overlay', ...args }))).toEqual(actions);
  });

  test.each([
    ['overlay', 'available', []],
    ['br_netfilter', 'available', ['sysctl:net.bridge.*']],
    ['br_netfilter', 'loaded', []],
    ['wireguard', 'available', ['sysctl:*', 'kernel-module:*']],
  ] as const)(
    '%s, %s: check mode doubts only the facts that loading it can change',
    (name, state, touches) => {
      expect(decide('kernel_module', observed(state), { name })).toMatchObject({ touches });
    },
  );

  test.each([
    ['load kernel modules', observed('available'), {}],
    ['enable kernel modules at boot', observed('loaded'), {}],
    ['unload kernel modules', observed('loaded', 'x'), { state: 'absent' }],
    ['disable kernel modules at boot', observed('available', 'x'), { state: 'absent' }],
  ])('the plan says: %s', (clause, state, more) => {
    const args = { name: 'overlay', ...more };
    expect(clausesOf(kernelModuleStep, args, decide('kernel_module', state, args))).toEqual([clause]);
  });

  test('check mode knows the default of the bridge filter that br_netfilter adds', () => {
    expect(decide('kernel_module', observed('available'), { name: 'br_netfilter' })).toMatchObject({
      after: { bridgeFilter: '1' },
    });
  });
});

describe('sysctl', () => {
  const stat = { type: 'file', mode: '0644', owner: 'root', group: 'root' };
  const forwarding = { name: 'net.ipv4.ip_forward', value: '1' };
  test.each([
    ['enable IP forwarding', forwarding, '0'],
    ['enable IP forwarding at boot', forwarding, '1'],
    ['disable IP forwarding', { ...forwarding, value: '0' }, '1'],
    ['set vm.swappiness to 1', { name: 'vm.swappiness', value: '1' }, '60'],
    ['remove vm.swappiness from /etc/sysctl.conf', { name: 'vm.swappiness', state: 'absent' }, '60'],
  ])('the plan says: %s', (clause, args, inUse) => {
    const observed = {
      inUse,
      files: [],
      settings: [],
      file: { self: stat, followed: stat },
      content: { sha256: 'x', text: 'vm.swappiness=60\n' },
      me: { user: 'root', group: 'root', uid: 0, home: '/root' },
      parent: {},
    };
    expect(clausesOf(sysctlStep, args, decide('sysctl', observed, args))).toEqual([clause]);
  });
});

describe('messages and failures', () => {
  test('assert', () => {
    expect(decide('assert', {}, { that: ['good'] }, { good: true }).verdict).toBe('unchanged');
    expect(decide('assert', {}, { that: ['good', 'bad'], fail_msg: 'no' }, { good: true })).toMatchObject({
      verdict: 'refuse',
      because: 'no',
    });
    expect(decide('assert', {}, { that: 'bad' })).toMatchObject({
      verdict: 'refuse',
      because: 'assertion failed: bad',
    });
  });
  test('fail', () =>
    expect(decide('fail', {}, 'not here')).toMatchObject({ verdict: 'refuse', because: 'not here' }));
  test('debug', () => {
    expect(decide('debug', {}, { msg: { a: 1 } })).toMatchObject({
      verdict: 'unchanged',
      result: { msg: { a: 1 } },
    });
    expect(decide('debug', {}, { var: 'x' }, { x: 5 })).toMatchObject({ result: { x: '5' } });
    expect(decide('debug', {}, { msg: new Secret('hunter2') }).because).toBe('[secret]');
  });
  test('set_fact', () => {
    expect(decide('set_fact', {}, { a: 1, b: ['c'], cacheable: true })).toMatchObject({
      verdict: 'unchanged',
      result: { ansible_facts: { a: 1, b: ['c'] } },
    });
    expect(decide('set_fact', {}, { 'a-b': 1 }).verdict).toBe('refuse');
  });
});

describe('waits', () => {
  test.each<[string, Record<string, unknown>, Record<string, unknown>, string, string[]]>([
    ['an open port', { port: 'open' }, { port: 22 }, 'unchanged', []],
    ['a closed port', { port: 'closed' }, { port: 22 }, 'change', ['wait']],
    ['a port that must close', { port: 'open' }, { port: 22, state: 'stopped' }, 'change', ['wait']],
    ['with a delay', { port: 'open' }, { port: 22, delay: 1 }, 'change', ['pause', 'wait']],
    ['no program to test a port', { port: 'unknown' }, { port: 22, host: '10.0.0.1' }, 'refuse', []],
    [
      'an existing file',
      { file: { self: { type: 'file', mode: '0644' }, followed: { type: 'file' } } },
      { path: '/a' },
      'unchanged',
      [],
    ],
    [
      'a file that must disappear',
      { file: { self: { type: 'file' }, followed: { type: 'file' } } },
      { path: '/a', state: 'absent' },
      'change',
      ['wait'],
    ],
    [
      'a file that matches',
      { content: { text: 'x\nready\n' } },
      { path: '/a', search_regex: '^ready$' },
      'unchanged',
      [],
    ],
    ['a bad pattern', { content: { text: '' } }, { path: '/a', search_regex: '(' }, 'refuse', []],
    ['only a time', {}, { timeout: 5 }, 'change', ['pause']],
    ['nothing', {}, {}, 'refuse', []],
  ])('%s', (_what, observed, args, verdict, actions) => {
    const plan = decide('wait_for', observed, args);
    expect(plan.verdict, plan.because).toBe(verdict);
    expect(what(plan).map((one) => one.split(' ')[0])).toEqual(actions);
  });

  test.each([
    ['pause', {}, { seconds: 1 }],
    ['wait_for', { port: 'closed' }, { port: 22 }],
    ['wait_for', {}, { timeout: 1 }],
    ['wait_for_connection', { me: { user: 'root' } }, { delay: 1 }],
  ])('after %s all facts are read again', (step, observed, args) => {
    expect(decide(step, observed, args)).toMatchObject({ touches: 'everything', changesNothing: true });
  });

  test('a reboot', () => {
    expect(decide('reboot', {}, { reboot_timeout: 300, post_reboot_delay: 5 })).toMatchObject({
      imperative: true,
      touches: 'everything',
      actions: [
        { kind: 'reboot', deadlineMs: 300_000 },
        { kind: 'pause', durationMs: 5000 },
      ],
    });
  });
});

describe('secrets', () => {
  test('a password hash is sent over stdin, not in arguments', () => {
    const plan = decide('user', { user: undefined }, { name: 'a', password: new Secret('$6$hash') });
    expect(scripts(plan)).toContain("printf '%s:%s\\n' a '$6$hash' | chpasswd -e");
    expect(scripts(plan)).not.toMatch(/useradd[^\n]*hash/);
    expect(plan.because + what(plan).join()).not.toContain('hash');
  });

  test('a secret command is not shown', () => {
    const plan = decide('command', {}, { cmd: new Secret('mysql -phunter2') });
    expect(what(plan)).toEqual(['run [secret]']);
    expect(
      JSON.stringify(plan.verdict === 'change' && plan.result?.([{ stdout: '', stderr: '', code: 0 }])),
    ).not.toContain('hunter2');
  });

  test('a password that is not a hash is refused', () => {
    expect(decide('user', { user: undefined }, { name: 'a', password: 'with:colon' }).verdict).toBe('refuse');
  });

  test('curl reads passwords from stdin', () => {
    const plan = decide(
      'get_url',
      { file: { self: undefined, followed: undefined }, me: { user: 'root', group: 'root' } },
      { url: 'https://x/y', dest: '/y', url_username: 'u', url_password: new Secret('hunter2') },
    );
    expect(scripts(plan)).toMatch(/printf '%s\\n' 'user = "u:hunter2"' \| curl [^\n]*-K - /);
    expect(what(plan)).toEqual(['download https://x/y to /y']);
    expect(curlQuote('a"b\\c\nd')).toBe('"a\\"b\\\\c\\nd"');
  });
});

test('responses', () => {
  expect(
    responseOf(
      'HTTP/1.1 302 Found\r\nLocation: /b\r\n\r\nHTTP/2 200 \r\ncontent-type: application/json\r\nX-A-B: c\r\n\r\n{"a":1}\n1.5\n200',
      'http://x/a',
    ),
  ).toMatchObject({
    status: 200,
    json: { a: 1 },
    content: '{"a":1}',
    x_a_b: 'c',
    url: 'http://x/b',
    redirected: true,
    elapsed: 1,
  });
  expect(responseOf('', 'http://x/a')).toMatchObject({ status: -1 });
});
