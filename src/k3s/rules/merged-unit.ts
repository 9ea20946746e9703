import { basename, dirname } from 'node:path/posix';
import { globMatcher } from '../../core/glob.ts';
import type { Secret } from '../../core/secret.ts';
import { splitWords } from '../../core/words.ts';
import { unescapedFromUnit } from './command-line.ts';
import { parseEnvFile, splitAssignment } from './env-file.ts';
import { binaryPath } from './paths.ts';

/** systemd's unit search path, highest precedence first. Source: `systemd-analyze unit-paths`. */
export const unitDirectories: readonly string[] = [
  '/etc/systemd/system.control',
  '/run/systemd/system.control',
  '/run/systemd/transient',
  '/run/systemd/generator.early',
  '/etc/systemd/system',
  '/etc/systemd/system.attached',
  '/run/systemd/system',
  '/run/systemd/system.attached',
  '/run/systemd/generator',
  '/usr/local/lib/systemd/system',
  '/usr/lib/systemd/system',
  '/lib/systemd/system',
  '/run/systemd/generator.late',
];

/** The specifiers that are resolved in `EnvironmentFile=`, for a service name without `.service`. */
export function pathSpecifiers(name: string): Readonly<Record<string, string>> {
  return { '%N': name, '%p': name, '%n': `${name}.service`, '%E': '/etc', '%t': '/run', '%S': '/var/lib' };
}

/** A file of the service that the install script has not written so. Of drop-ins with the same name, the first one counts. */
export interface UnitFile {
  readonly kind: 'unit' | 'drop-in' | 'environment';
  readonly path: string;
  readonly text: Secret;
}

/** A value, and the file that decides it. */
export interface FromFile<Value> {
  readonly value: Value;
  readonly path: string;
}

/** The unit and the environment file of the install script. */
export interface ManagedUnit {
  readonly path: string;
  /** The program and its arguments; `undefined` if the unit does not exist. */
  readonly command: readonly string[] | undefined;
  readonly envPath: string;
  readonly env: ReadonlyMap<string, string>;
}

/** The service as systemd starts it. */
export interface MergedUnit {
  /** The file that sets `ExecStart=`. */
  readonly commandPath: string;
  /** The k3s binary, also behind a wrapper such as `nice`; else the first word. Empty if nothing is started. */
  readonly program: string;
  /** Beginning with `server` or `agent`. */
  readonly args: readonly string[];
  /** The value is `undefined` if a file keeps the variable from k3s. */
  readonly env: ReadonlyMap<string, FromFile<string | undefined>>;
}

interface Directive extends FromFile<string> {
  readonly key: string;
}

/** Applies drop-ins, and a unit of higher precedence, to the managed unit. @see man systemd.unit, systemd.exec */
export function mergedUnit(managed: ManagedUnit, files: readonly UnitFile[]): MergedUnit {
  const rank = (path: string): number => [...unitDirectories, dirname(path)].indexOf(dirname(path));
  const other = files.find(
    ({ kind, path }) =>
      kind === 'unit' && (managed.command === undefined || rank(path) <= rank(managed.path)),
  );
  const standard = ['/etc/default/%N', '/etc/sysconfig/%N', managed.envPath];
  const directives: readonly Directive[] = [
    ...(other === undefined
      ? standard.map((value) => ({ key: 'EnvironmentFile', value, path: managed.path }))
      : [
          ...['ExecStart', 'EnvironmentFile'].map((key) => ({ key, value: '', path: other.path })),
          ...directivesOf(other),
        ]),
    ...dropInsOf(files).flatMap(directivesOf),
  ];
  const env = environmentOf(directives, managed, files);
  const start = directives.findLast(({ key }) => key === 'ExecStart');
  const command = start === undefined ? (managed.command ?? []) : commandOf(start.value);
  const at = Math.max(0, command.indexOf(binaryPath));
  return {
    commandPath: start?.path ?? managed.path,
    program: command[at] ?? '',
    args: withVariables(command.slice(at + 1), env),
    env,
  };
}

/** In the order in which systemd applies them: by file name, whatever the directory. */
function dropInsOf(files: readonly UnitFile[]): readonly UnitFile[] {
  const all = files.filter(({ kind }) => kind === 'drop-in');
  return [...new Set(all.map(({ path }) => basename(path)))]
    .sort()
    .flatMap((name) => all.find(({ path }) => basename(path) === name) ?? []);
}

/** The assignments in `[Service]`. @see man systemd.syntax */
function directivesOf({ path, text }: UnitFile): readonly Directive[] {
  const lines = text
    .reveal()
    .replace(/^[ \t]*[#;].*\r?\n?/gm, '')
    .replace(/\\(?:\r?\n|$)/g, ' ')
    .split('\n');
  let section = '';
  return lines.flatMap((line) => {
    section = /^\[(.*)\]$/.exec(line.trim())?.[1] ?? section;
    const [, key, value = ''] = /^(\w+)\s*=\s*(.*)$/.exec(line.trim()) ?? [];
    return section === 'Service' && key !== undefined ? [{ key, value, path }] : [];
  });
}

/** The words of `ExecStart=`, or of the script after `sh -c`. systemd looks for a bare `k3s` in /usr/local/bin before /usr/bin. */
function commandOf(value: string): readonly string[] {
  const words = wordsOf(value.replace(/^[-:+!]+/, '').replace(/^k3s(?= )/, binaryPath)).map(
    unescapedFromUnit,
  );
  const [program = '', option, script = ''] = words;
  return program.endsWith('sh') && option === '-c' && script.includes(binaryPath) ? wordsOf(script) : words;
}

function wordsOf(text: string): readonly string[] {
  return splitWords(text, 'sh') ?? [];
}

/** Substitutes variables as in `ExecStart=`: `$NAME` as a whole word is split at blanks, a name in braces is not. */
export function withVariables(args: readonly string[], env: MergedUnit['env']): readonly string[] {
  const variable = (name: string): string => env.get(name)?.value ?? '';
  return args.flatMap((arg) =>
    /^\$\w+$/.test(arg)
      ? wordsOf(variable(arg.slice(1)))
      : arg.replace(/\$\{(\w+)\}/g, (_all, name: string) => variable(name)),
  );
}

/** Environment files override `Environment=`, wherever that is written, and `UnsetEnvironment=` overrides both. */
function environmentOf(
  directives: readonly Directive[],
  managed: ManagedUnit,
  files: readonly UnitFile[],
): MergedUnit['env'] {
  // An empty assignment clears the list.
  const clearedAt = (key: string): number =>
    directives.findLastIndex((one) => one.key === key && one.value === '');
  const listOf = (key: string): readonly Directive[] =>
    directives.slice(clearedAt(key) + 1).filter((one) => one.key === key);
  const env = new Map<string, FromFile<string | undefined>>();
  const clearing = directives[clearedAt('EnvironmentFile')];
  if (clearing !== undefined)
    for (const name of managed.env.keys()) env.set(name, { value: undefined, path: clearing.path });
  for (const { value, path } of listOf('Environment'))
    for (const pair of wordsOf(value).map(splitAssignment))
      if (pair !== undefined) env.set(pair[0], { value: pair[1], path });
  const contents = new Map<string, ReadonlyMap<string, string>>([[managed.envPath, managed.env]]);
  for (const { kind, path, text } of files)
    if (kind === 'environment') contents.set(path, parseEnvFile(text.reveal()));
  const specifiers = pathSpecifiers(basename(managed.path, '.service'));
  for (const directive of listOf('EnvironmentFile')) {
    const pattern = directive.value.replace(/^-/, '').replace(/%./g, (found) => specifiers[found] ?? found);
    for (const path of [...contents.keys()].filter(globMatcher(pattern)).sort())
      for (const [name, value] of contents.get(path) ?? []) env.set(name, { value, path });
  }
  for (const { value, path } of listOf('UnsetEnvironment'))
    for (const [name, variable] of env)
      if (wordsOf(value).some((word) => word === name || word === `${name}=${variable.value}`))
        env.set(name, { value: undefined, path });
  return env;
}
