import type { Dice } from '../../ansible/inventory/random-inventory.ts';
import type { Files } from '../node/host-with-unit.ts';

const words = String.raw`--debug
--cluster-cidr=10.1.0.0/16
'--secrets-encryption'
"--node-label=a b"
--x="a b"'c d'e
'it'\''s'
"it's \"so\""
'a\tb\s\\c'
\x41\101\u00e9\xc3\xa9\U0001F600é
'^a\.b\d'
a\ b
\x00\x4\u12\400
''
#hash
;semicolon
\;
';'
p%%40ss
%%H
%H-%l
100%
$$V_A
a$$b
$V_A
"$V_B"
$V_NONE
$V_A/b
a$V_A
@{V_A}
--x=@{V_B}:@{V_C}@{V_NONE}
$@{V_A}
@{V_A
[Install]`
  .replaceAll('@', '$')
  .split('\n');

/** Each keeps the command going. */
const separators = [
  ...[' ', ' \t ', ' \\\n', '\\\n', ' \\\n\t', ' \\\n  \\\n'],
  ...[' \\\n#--off\n', " \\\n\t# '--off' \\\n", " \\\n ; it's off \\\n#\n "],
];

/** Each ends the command, or changes the word before it. */
const accidents = [
  ' \\\n\n',
  ' \\\n \t\n',
  ' \\ \n',
  '\\\\\n',
  ' \\\\\\\n',
  ' # off \\\n',
  '\n',
  ' "',
  ' ; ',
];

const assignments = String.raw`V_A=1
"V_A=--a --b"
'V_B=--c "d e" f\\ g'
V_B="x y"z
"V_B=it's"
V_C=p%%40ss
V_C=p%40ss
V_C=%N-%t
V_C=a\tb\x41
V_C=a\.b
V_A=$V_B
V_A=
V_A
1V=a
"V_C=open`.split('\n');

const variableLines = [
  ...[
    'V_A=file',
    '  V_A = --a  --b ',
    'V_A=',
    'V_A=one \\\n  two',
    'V_C=a\\ b\\ ',
    'V_C=p%40ss # no comment',
  ],
  ...[`V_B="--c 'd e'"`, `V_B='a' "b" c 'd'`, "V_B=it's", "V_C='it'\\''s'", 'V_C="a\\"b\\$c\\d\\\\"'],
  ...['V_B="one\\\ntwo\nV_C=three"', 'V-A="x\nV_C=hidden"', 'V_B="open'],
  ...['export V_A=exported', '#V_A=off', " ; V_B='off", 'V_C', ''],
];

const environmentFiles = ['/etc/k3s.d/a.env', '/etc/k3s.d/b c.env', '/etc/default/k3s'];
const filePatterns = [...environmentFiles, '/etc/%N.d/*.env', '%E/k3s.d//a.env', '/etc/k3s.d/./a.env'];
const dropIns = ['/etc', '/run'].flatMap((top) =>
  ['10-a', '9-b'].map((name) => `${top}/systemd/system/k3s.service.d/${name}.conf`),
);

/** The files of a k3s service, as people and their editors leave them. All variables begin with `V_`. */
export function randomService(dice: Dice): Files {
  const some = (most: number, one: () => string): string[] =>
    Array.from({ length: dice.roll(most + 1) }, one);
  const separator = (): string => dice.pick(dice.chance(4) ? accidents : separators);
  const assign = (key: string, value: string): string =>
    `${dice.pick(['', '', ' \t'])}${key}${dice.pick(['=', '=', ' = ', '=\\\n ', '= \\\n# off\n'])}${value}`;
  const command = (): string => {
    const prefix = dice.pick(['', '', '', '-', '+', '!', ':', '-:', '@', '-@']);
    const program = dice.pick([
      `${prefix}/usr/local/bin/k3s`,
      `"${prefix}/usr/local/bin/k3s"`,
      `${prefix}k3s`,
    ]);
    const args = [...(prefix.includes('@') ? ['k3s'] : []), 'server', ...some(6, () => dice.pick(words))];
    return assign('ExecStart', program + args.map((word) => separator() + word).join(''));
  };
  const other = (): string =>
    dice.pick([
      () =>
        assign('Environment', `${some(3, () => dice.pick(assignments) + dice.pick(separators)).join('')}\n`),
      () => assign('Environment', dice.pick(assignments)),
      () => assign('EnvironmentFile', `-${dice.pick(filePatterns)}${dice.pick(['', ' ', ' \\\n'])}`),
      () => assign('UnsetEnvironment', dice.pick(['V_A', '"V_B" V_A=1', 'V_C=p%%40ss'])),
      () => dice.pick(['Environment=', 'EnvironmentFile=', 'UnsetEnvironment=', '', '# off \\', 'stray']),
      () =>
        `[${dice.pick(['X-Off', 'service', 'Install'])}]\nExecStart=/off\nEnvironment=V_A=off\n [Service] `,
      () => '#EnvironmentFile=-/etc/systemd/system/k3s.service.env',
    ])();
  const saved = (lines: readonly string[], endings: readonly string[]): string => {
    const text = (dice.chance(10) ? '\uFEFF' : '') + lines.join('\n') + dice.pick(endings);
    return dice.chance(15) ? text.replaceAll('\n', dice.pick(['\r\n', '\r\n', '\r'])) : text;
  };
  const unit = (...lines: readonly string[]): string =>
    saved(['[Service]', 'Type=oneshot', ...lines], ['\n', '\n', '', ' \\', ' \\\n', ' \\\n# off']);
  const variables = (): string =>
    saved(
      some(4, () => dice.pick(variableLines)),
      ['\n', '', '\\'],
    );
  const envPath = '/etc/systemd/system/k3s.service.env';
  const standard = ['/etc/default/%N', '/etc/sysconfig/%N', envPath].map(
    (path) => `EnvironmentFile=-${path}`,
  );
  const reset = (): readonly string[] => (dice.chance(20) ? [command(), '', 'ExecStart='] : []);
  return Object.fromEntries([
    [
      '/etc/systemd/system/k3s.service',
      unit(
        ...some(2, other),
        ...standard.slice(dice.pick([0, 0, 2, 3])),
        ...reset(),
        command(),
        ...some(2, other),
      ),
    ],
    ...[envPath, ...environmentFiles].filter(() => dice.chance(70)).map((path) => [path, variables()]),
    ...dropIns
      .filter(() => dice.chance(15))
      .map((path) => [path, unit(...some(2, other), ...(dice.chance(40) ? ['ExecStart=', command()] : []))]),
  ]);
}
