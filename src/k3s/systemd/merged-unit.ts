import { basename, dirname, normalize } from 'node:path/posix';
import { isDeepStrictEqual } from 'node:util';
import { globMatcher } from '../../core/glob.ts';
import type { Secret } from '../../core/secrets/secret.ts';
import { splitWords } from '../../core/words.ts';
import { binaryPath } from '../rules/paths.ts';
import { execStartCommand } from './command-line.ts';
import { parseEnvFile, splitAssignment } from './env-file.ts';
import {
  type Directive,
  directivesIn,
  listOf,
  otherSpecifiers,
  unitWords,
  withSpecifiers,
} from './unit-syntax.ts';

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
  readonly env: ReadonlyMap<string, Variable>;
}

/** The value is `undefined` if a file keeps the variable from k3s. */
interface Variable extends FromFile<string | undefined> {
  /** The value still has a specifier such as `%H`, which an environment file cannot express. */
  readonly hasSpecifier?: boolean;
}

type FileDirective = Directive & FromFile<string>;

/** The environment files in the unit of the install script. */
export function standardEnvFiles(envPath: string): readonly string[] {
  return ['/etc/default/%N', '/etc/sysconfig/%N', envPath];
}

/** Whether a unit gives k3s the same variables as that of the install script. */
export function hasStandardEnvironment(
  directives: readonly Directive[],
  envPath: string,
  files: readonly UnitFile[],
): boolean {
  const named = directives
    .filter(({ section, key }) => section === 'Service' && key.includes('Environment'))
    .map(({ key, value }) => `${key}=${value.replace(/^-/, '')}`);
  const standard = standardEnvFiles(envPath).map((path) => `EnvironmentFile=${path}`);
  const isOnlyFile = files.every(({ kind }) => kind !== 'environment');
  return isDeepStrictEqual(named, standard) || (isOnlyFile && isDeepStrictEqual(named, standard.slice(-1)));
}

/** Applies drop-ins, and a unit of higher precedence, to the managed unit. @see man systemd.unit, systemd.exec */
export function mergedUnit(managed: ManagedUnit, files: readonly UnitFile[]): MergedUnit {
  const rank = (path: string): number => [...unitDirectories, dirname(path)].indexOf(dirname(path));
  const other = files.find(
    ({ kind, path }) =>
      kind === 'unit' && (managed.command === undefined || rank(path) <= rank(managed.path)),
  );
  const section = 'Service';
  const directives: readonly FileDirective[] = [
    ...(other === undefined
      ? standardEnvFiles(managed.envPath).map((value) => ({
          section,
          key: 'EnvironmentFile',
          value,
          path: managed.path,
        }))
      : [
          ...['ExecStart', 'EnvironmentFile'].map((key) => ({ section, key, value: '', path: other.path })),
          ...directivesOf(other),
        ]),
    ...dropInsOf(files).flatMap(directivesOf),
  ];
  const env = environmentOf(directives, managed, files);
  const start = directives.findLast(({ key }) => key === 'ExecStart');
  const command = withoutShell(
    start === undefined ? (managed.command ?? []) : execStartCommand(directives).words,
  );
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

function directivesOf({ path, text }: UnitFile): readonly FileDirective[] {
  return directivesIn(text.reveal()).flatMap((one) => (one.section === 'Service' ? { ...one, path } : []));
}

/** The words of the script after `sh -c`, if it starts k3s. */
function withoutShell(words: readonly string[]): readonly string[] {
  const [program = '', option = '', script = ''] = words;
  const isScript = program.endsWith('sh') && /^-\w*c$/.test(option) && script.includes(binaryPath);
  return (isScript ? splitWords(script, 'sh') : undefined) ?? words;
}

/** Substitutes variables as in `ExecStart=`: `$NAME` as a whole word is split at blanks, a name in braces is not, and `$$` is `$`. */
export function withVariables(args: readonly string[], env: MergedUnit['env']): readonly string[] {
  const variable = (name: string): string => env.get(name)?.value ?? '';
  return args.flatMap((arg) =>
    /^\$(?![${])/.test(arg)
      ? unitWords(variable(arg.slice(1)), 'variable').map(({ text }) => text)
      : arg.replace(/\$\$|\$\{([^}:]*)\}/g, (_all, name?: string) =>
          name === undefined ? '$' : variable(name),
        ),
  );
}

/** The words of `Environment=` or `UnsetEnvironment=`. systemd drops the rest of a line at a malformed word, and a word with `%40`. */
function variableWords(value: string): readonly string[] {
  const words = unitWords(value);
  const end = words.findIndex(({ hasOpenQuote, hasUnknownEscape }) => hasOpenQuote || hasUnknownEscape);
  return words
    .slice(0, end < 0 ? undefined : end)
    .map(({ text }) => text)
    .filter((text) => !otherSpecifiers(text).some((specifier) => /\d/.test(specifier)));
}

/** Environment files override `Environment=`, wherever that is written, and `UnsetEnvironment=` overrides both. */
function environmentOf(
  directives: readonly FileDirective[],
  managed: ManagedUnit,
  files: readonly UnitFile[],
): MergedUnit['env'] {
  const resolved = (text: string): string => withSpecifiers(text, basename(managed.path, '.service'));
  const env = new Map<string, Variable>();
  const clearing = directives.findLast(({ key, value }) => key === 'EnvironmentFile' && value === '');
  if (clearing !== undefined)
    for (const name of managed.env.keys()) env.set(name, { value: undefined, path: clearing.path });
  for (const { value, path } of listOf(directives, 'Environment'))
    for (const word of variableWords(value)) {
      const pair = splitAssignment(resolved(word));
      if (pair !== undefined)
        env.set(pair[0], { value: pair[1], path, hasSpecifier: otherSpecifiers(word).length > 0 });
    }
  const contents = new Map<string, ReadonlyMap<string, string>>([[managed.envPath, managed.env]]);
  for (const { kind, path, text } of files)
    if (kind === 'environment') contents.set(normalize(path), parseEnvFile(text.reveal()));
  for (const directive of listOf(directives, 'EnvironmentFile')) {
    const pattern = normalize(resolved(directive.value.replace(/^-/, '')));
    for (const path of [...contents.keys()].filter(globMatcher(pattern)).sort())
      for (const [name, value] of contents.get(path) ?? []) env.set(name, { value, path });
  }
  const unset = listOf(directives, 'UnsetEnvironment').flatMap(({ value, path }) =>
    variableWords(value).map((word) => ({ word: resolved(word), path })),
  );
  for (const [name, { value }] of env) {
    const path = unset.find(({ word }) => word === name || word === `${name}=${value}`)?.path;
    if (path !== undefined) env.set(name, { value: undefined, path });
  }
  return env;
}
