import { describe, expect, test } from 'vitest';
import { overrideNotice, overridesOf } from '../../../src/k3s/node/overrides.ts';
import { runsOtherVersion, staleFlagsNotice } from '../../../src/k3s/node/running-process.ts';
import { overridingTokens } from '../../../src/k3s/node/written-token.ts';
import { k3sNode } from '../../../src/k3s/node-view/node.ts';
import { serviceChecks } from '../../../src/k3s/preflight/service-findings.ts';
import { meansTheSame } from '../../../src/k3s/rules/config-text.ts';
import { parseVersion } from '../../../src/k3s/rules/version.ts';
import { findingsOf } from '../preflight/checked-host.ts';
import { nodesOf } from '../rules/inventory-of.ts';
import { running, serverNode } from '../rules/seen-of.ts';
import { execStart, type Files, hostWithUnit, service } from './host-with-unit.ts';

const etc = '/etc/systemd/system/k3s.service.d/a.conf';
const vendor = '/usr/lib/systemd/system/k3s.service.d/a.conf';
const part = '/etc/rancher/k3s/config.yaml.d/10-mine.yaml';
const vars = {
  extra_server_args: '--disable traefik',
  extra_service_envs: ['HTTP_PROXY=ours'],
  server_config_yaml: 'tls-san: [a]\n',
};
const view = await nodesOf({ agents: ['a1'], vars });
const node = k3sNode(view('s1'));
const otherBinary: Files = { [etc]: service('ExecStart=', 'ExecStart=/opt/k3s server --disable traefik') };

function found(files: Files): ReturnType<typeof overridesOf> {
  const { there, parts } = hostWithUnit(files);
  return overridesOf(node, there, parts);
}

describe('a file that overrides the inventory', () => {
  test.each([
    etc,
    vendor,
    '/run/systemd/system/k3s.service.d/a.conf',
    '/usr/local/lib/systemd/system/k3s.service.d/with blank.conf',
    '/etc/systemd/system.control/k3s.service.d/a.conf',
    '/etc/systemd/system/service.d/a.conf',
    '/etc/systemd/system.control/k3s.service',
  ])('is found at %s', (path) => {
    expect(found({ [path]: execStart('server') })[0]).toMatchObject({
      path,
      effect: expect.stringMatching(/in --disable$/),
    });
  });

  test('is found in the prefix directory of an agent', () => {
    const path = '/etc/systemd/system/k3s-.service.d/a.conf';
    const { there } = hostWithUnit({ [path]: execStart('agent --debug') }, 'agent');
    expect(overridesOf(k3sNode(view('a1')), there, [])).toMatchObject([{ path }]);
  });

  test.each<[string, Files]>([
    [`${etc} starts /opt/k3s`, otherBinary],
    ['in --token', { [etc]: execStart('server --disable traefik -t hidden') }],
    [
      'z.conf replaces',
      {
        [etc]: execStart('server --disable traefik'),
        [vendor.replace('a.conf', 'z.conf')]: execStart('server'),
      },
    ],
    [
      '/etc/k3s.d/1.env sets HTTP_PROXY',
      { [etc]: service('EnvironmentFile=-/etc/%N.d/*.env'), '/etc/k3s.d/1.env': 'HTTP_PROXY=hidden' },
    ],
    [`${etc} removes K3S_TOKEN`, { [etc]: service('EnvironmentFile=') }],
    [`${etc} sets HTTP_PROXY`, { [etc]: service('EnvironmentFile=', 'Environment="HTTP_PROXY=hidden"') }],
    [`${etc} removes HTTP_PROXY`, { [etc]: service('UnsetEnvironment=HTTP_PROXY') }],
    [`${etc} sets K3S_CONFIG_FILE`, { [etc]: service('Environment=K3S_CONFIG_FILE=/hidden') }],
    ['/etc/default/k3s sets K3S_DATA_DIR', { '/etc/default/k3s': 'K3S_DATA_DIR=/hidden' }],
    [
      'k3s.service removes HTTP_PROXY',
      {
        '/etc/systemd/system/k3s.service': service('ExecStart=/usr/local/bin/k3s server --disable traefik'),
        '/usr/local/bin/k3s-uninstall.sh': '',
      },
    ],
    [`${part} sets tls-san`, { [part]: 'tls-san: [hidden]' }],
  ])('is named without its values: %s', (expected, files) => {
    const { message } = overrideNotice(found(files));
    expect(message).toContain(expected);
    expect(message).not.toContain('hidden');
  });

  test.each<[string, Files, { service?: object; release?: string }, string]>([
    ['undoes a new flag', { [etc]: execStart('server') }, {}, 'error'],
    ['adds a flag', { [etc]: execStart('server --disable traefik --debug') }, {}, 'warning'],
    ['is not active yet', otherBinary, { service: { ...running, newerThanStart: [etc] } }, 'error'],
    ['undoes an upgrade', otherBinary, { release: 'v1.34.1+k3s1' }, 'error'],
    ['starts another binary', otherBinary, {}, 'warning'],
  ])('and %s', async (_name, files, { service, release }, severity) => {
    const binary = { version: parseVersion('v1.33.4+k3s1') };
    const answers = { installation: hostWithUnit(files).there, binary, service };
    expect(await findingsOf(serviceChecks, [{ name: 's1', answers, release }], vars)).toMatchObject([
      { severity },
    ]);
  });

  test('keeps a token from being rotated', () => {
    const places = (files: Files): readonly string[] =>
      overridingTokens(node, hostWithUnit(files).there).map(({ where }) => where);
    expect(places({ [etc]: execStart('server --token password') })).toEqual([etc]);
    expect(places({ [etc]: service('EnvironmentFile=/etc/t'), '/etc/t': 'K3S_TOKEN=password' })).toEqual([
      '/etc/t',
    ]);
    expect(places({ [etc]: service('Environment=K3S_TOKEN=password') })).toEqual([]);
  });
});

test.each<[string, Files]>([
  [
    'limits and hooks',
    { [etc]: service('LimitNOFILE=9', 'ExecStartPre=/bin/true', 'Restart=no', '# ExecStart=') },
  ],
  [
    'other variables',
    { [etc]: service('Environment=NO_PROXY=a', 'EnvironmentFile=/etc/p'), '/etc/p': 'HTTPS_PROXY=b' },
  ],
  ['variables that lose', { [etc]: service('Environment=HTTP_PROXY=a'), '/etc/default/k3s': 'HTTP_PROXY=b' }],
  ['the same flags', { [etc]: execStart('\\\n# comment\n server \\\n "--disable=traefik"') }],
  ['flags from a variable', { [etc]: `${execStart('server $ARGS')}Environment="ARGS=--disable traefik"` }],
  [
    'a wrapper',
    {
      [etc]: service('ExecStart=', "ExecStart=/bin/sh -c 'exec /usr/local/bin/k3s server --disable traefik'"),
    },
  ],
  ['a shadowed drop-in', { [etc]: '', [vendor]: execStart('server') }],
  ['a file that systemd skips', { [`${etc}.bak`]: execStart('server') }],
  ['an edited unit that will be rewritten', { '/etc/systemd/system/k3s.service': execStart('server') }],
  ['a unit that loses', { '/usr/lib/systemd/system/k3s.service': execStart('server') }],
  ['additions to the config', { [part]: 'tls-san+: [b]\ndebug: true' }],
])('no override: %s', (_name, files) => {
  expect(found(files)).toEqual([]);
});

describe('the running k3s', () => {
  test.each([
    ['--debug true --token ******** --node-name s1', '--token=a --node-name %H', undefined],
    ['--debug true --kubelet-arg max-pods=9', '--kubelet-arg=max-pods=9', undefined],
    ['--debug true --disable traefik', '', '--disable'],
    ['--debug true', '--disable traefik', '--disable'],
    ['--debug true --disable servicelb', '--disable traefik', '--disable'],
  ])('with %s, and the flags "%s" on disk', (reported, flags, stale) => {
    const own = serverNode('s1', { args: ['server', ...reported.split(' ')] });
    const notice = staleFlagsNotice('s1', own, {
      args: flags.split(' '),
      env: new Map(),
      configs: [{ debug: true }],
    });
    expect(notice?.message.split(' ').at(-1)).toBe(stale);
  });

  test('is not restarted for a binary that its unit does not start', () => {
    const binary = { machine: '', version: parseVersion('v1.33.5+k3s1') };
    expect(runsOtherVersion(serverNode('s1'), binary, hostWithUnit({}).there)).toBe(true);
    expect(runsOtherVersion(serverNode('s1'), binary, hostWithUnit(otherBinary).there)).toBe(false);
  });

  test.each([
    ['a: [x]\nb: z', '# new\nb: "z"\na:\n    - x', true],
    ['a: [x, z]', 'a: [z, x]', false],
    ['mode: 0644', 'mode: "0644"', false],
    ['password: 010', 'password: 8', false],
    ['a: x\na+: z', 'a+: z\na: x', false],
    ['a: [', 'a:  [', false],
    ['a: *missing', 'a:', false],
  ])('reads %j like %j: %s', (one, other, expected) => {
    expect(meansTheSame(one, other)).toBe(expected);
  });
});
