import { execFileSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import {
  argsWithoutSecrets,
  execStartCommand,
  flagValue,
  forInstallScript,
  openRcCommand,
  withHostName,
} from '../../../src/k3s/systemd/command-line.ts';
import { directivesIn } from '../../../src/k3s/systemd/unit-syntax.ts';
import { fc } from '../../core/fast-check.ts';

/** As the official install script writes it. */
function unitWith(role: string, args: readonly string[]): string {
  const indented = args.map((arg) => `\t'${arg.replaceAll("'", "'\\''")}' \\\n`).join('');
  return `[Unit]
Description=Lightweight Kubernetes
After=network-online.target

[Service]
Type=notify
EnvironmentFile=-/etc/default/%N
EnvironmentFile=-/etc/systemd/system/k3s.service.env
KillMode=process
ExecStartPre=-/sbin/modprobe br_netfilter
ExecStartPre=-/sbin/modprobe overlay
ExecStart=/usr/local/bin/k3s \\
    ${role} \\
${indented}

[Install]
WantedBy=multi-user.target
`;
}

describe('the arguments in a unit', () => {
  it.each<[string, string, string[]]>([
    ['upstream without arguments', unitWith('server', []), ['server']],
    [
      'upstream with arguments',
      unitWith('server', ['--flannel-backend', 'none', "--x=it's"]),
      ['server', '--flannel-backend', 'none', "--x=it's"],
    ],
    [
      "the escapes of an address, which a unit has doubled, and systemd's own",
      unitWith('server', ['--x=p%%40ss', '--node-name=%H']),
      ['server', '--x=p%40ss', '--node-name=%H'],
    ],
    [
      'by hand, on one line',
      '[Service]\nExecStart=/usr/local/bin/k3s agent --node-label "a=b c"\nRestart=always\n',
      ['agent', '--node-label', 'a=b c'],
    ],
    ['none', '[Service]\nType=notify\n', []],
    [
      'not those of ExecStartPre',
      '[Service]\nExecStartPre=/bin/x y\nExecStart=/usr/local/bin/k3s server\n',
      ['server'],
    ],
  ])('%s', (_name, unit, args) => {
    expect(execStartCommand(directivesIn(unit)).words.slice(1)).toEqual(args);
  });

  it('are those that the install script was given', () => {
    const arg = fc.string({ unit: 'grapheme' }).map((text) => text.replaceAll(/[\0\n\r]/g, ''));
    fc.assert(
      fc.property(fc.array(arg), (args) => {
        const unit = unitWith(
          'server',
          args.map((one) => forInstallScript(one, 'systemd')),
        );
        expect(execStartCommand(directivesIn(unit)).words.slice(1)).toEqual(['server', ...args]);
      }),
      { examples: [[['a\\\\b\\n', 'p%40ss']]] },
    );
  });
});

describe('the arguments in an init script', () => {
  /** Sources the script and expands `command_args` as OpenRC's supervise-daemon.sh does. */
  const startedWith = (script: string): readonly string[] =>
    execFileSync(
      'dash',
      ['-c', `${script}\nshow() { printf '%s\\0' "$@" >&3; }; eval show $command_args 3>&1`],
      {
        encoding: 'utf8',
      },
    )
      .split('\0')
      .slice(0, -1);

  it.each<[string, boolean]>([
    [`command_args="server \\\n\t'--a' \\\n#\t'--b' \\\n\t'--c' \\\n >>/dev/null 2>&1"`, true],
    [`command_args="server\n >>/dev/null 2>&1 --a '>b #c' 2> /dev/null --d=e#f"`, true],
    [`# it's command_args="agent"\n  export command_args='server --a "b c"'" --d" # --e`, true],
    [`command_args="server 'a\\\\b\\.' 'it'\\''s \\"so\\"'"`, true],
    ['command_args=agent\ncommand_args="server --a"', false],
    ['command_args="server --a"\nif true; then command_args="$command_args --b"; fi', false],
  ])('%j are those that sh passes', (script, isPlain) => {
    expect(openRcCommand(script)).toEqual({ words: ['/usr/local/bin/k3s', ...startedWith(script)], isPlain });
  });

  it.each([
    'command_args="server $MORE"',
    'command_args="server `cat x`"',
    `command_args="server '"`,
    'name=k3s',
  ])('%j are not fully known', (script) => {
    expect(openRcCommand(script).isPlain).toBe(false);
  });
});

describe('flags', () => {
  it.each<[string[], string | undefined]>([
    [['--node-name', 'a'], 'a'],
    [['--node-name=a'], 'a'],
    [['--node-name', 'a', '--node-name=b'], 'b'],
    [['--node-name-x=a'], undefined],
    [['--node-name'], undefined],
    [[], undefined],
  ])('%j has the value %s', (args, value) => {
    expect(flagValue(args, '--node-name')).toBe(value);
  });
});

it.each([
  ['edge-%H', 'edge-n1.site.org'],
  ['%l-%%H-%x', 'n1-%H-%x'],
])('%s in a unit is the name %s', (arg, name) => {
  expect(withHostName(arg, 'n1.site.org')).toBe(name);
});

it.each([
  ['server --token hunter2 --x y', 'server --token [secret] --x y'],
  ['server --token=hunter2', 'server --token=[secret]'],
  ['server -t hunter2', 'server -t [secret]'],
  ['server --agent-token hunter2', 'server --agent-token [secret]'],
  ['server --datastore-endpoint=postgres://u:hunter2@h/d?a=b', 'server --datastore-endpoint=[secret]'],
  ['server --etcd-s3-secret-key hunter2', 'server --etcd-s3-secret-key [secret]'],
  ['server --vpn-auth name=tailscale,joinKey=hunter2', 'server --vpn-auth [secret]'],
  ['server --token-file /etc/t --disable traefik', 'server --token-file /etc/t --disable traefik'],
])('%s is shown as %s', (args, shown) => {
  expect(argsWithoutSecrets(args.split(' ')).join(' ')).toBe(shown);
});
