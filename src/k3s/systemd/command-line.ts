import { splitWords } from '../../core/words.ts';
import { secretKeys } from '../rules/config-text.ts';
import { binaryPath } from '../rules/paths.ts';
import { shellAssignments } from './env-file.ts';
import { type Directive, listOf, type UnitWord, unitWords } from './unit-syntax.ts';

/**
 * Escapes an argument for the install script, whose single quotes protect no backslash, neither in a unit nor in `command_args="…"`.
 * In a unit, the `%` of a URL escape such as `%40` would begin a specifier. Other specifiers stay: `%H` means the host name.
 */
export function forInstallScript(arg: string, manager: string): string {
  const escaped = arg.replaceAll('\\', '\\\\');
  return manager === 'systemd' ? escaped.replace(/%(?=[0-9A-Fa-f]{2})/g, '%%') : escaped;
}

/** Restores the URL escapes that `forInstallScript` has doubled. */
export function unescapedFromUnit(arg: string): string {
  return arg.replace(/%%(?=[0-9A-Fa-f]{2})/g, '%');
}

/** Replaces the specifiers for the host name in a unit: `%H`, and `%l` for its part before the first dot. @see man systemd.unit */
export function withHostName(arg: string, hostName: string): string {
  const [short = ''] = hostName.split('.');
  return arg.replace(/%([%Hl])/g, (_all, letter) => ({ '%': '%', H: hostName })[String(letter)] ?? short);
}

/** The command of a unit or init script. */
export interface ServiceCommand {
  /** The program and its arguments, with variables and specifiers as `ExecStart=` writes them. Empty if there is no command. */
  readonly words: readonly string[];
  /** Whether the file has one command, which starts k3s itself, and fleet has understood all of it. */
  readonly isPlain: boolean;
}

/** @see "Command lines" in man systemd.service */
export function execStartCommand(directives: readonly Directive[]): ServiceCommand {
  const all = commandsIn(listOf(directives, 'ExecStart')).map(wordsOfCommand);
  const words = all.findLast((command) => command.includes(binaryPath)) ?? all.at(-1) ?? [];
  // A reset does not save a unit with an invalid command.
  const isValid = commandsIn(directives.filter(({ key }) => key === 'ExecStart')).every(isValidCommand);
  return { words, isPlain: all.length === 1 && isValid && isK3s(words[0]) };
}

function commandsIn(directives: readonly Directive[]): readonly (readonly UnitWord[])[] {
  const commands: UnitWord[][] = [];
  for (const { value } of directives) {
    commands.push([]);
    for (const word of unitWords(value))
      if (word.written === ';') commands.push([]);
      else commands.at(-1)?.push(word);
  }
  return commands.filter((command) => command.length > 0);
}

/** systemd rejects an open quote, a specifier that is a digit, a relative path, and `@` without a name. */
function isValidCommand(command: readonly UnitWord[]): boolean {
  const [program = ''] = wordsOfCommand(command);
  return (
    command.every(({ text, hasOpenQuote }) => !hasOpenQuote && !/%\d/.test(text.replaceAll('%%', ''))) &&
    /^(?:[/%].|[^/]+$)/.test(program) &&
    (command.length > 1 || !/^[-:+!]*@/.test(command[0]?.text ?? ''))
  );
}

function wordsOfCommand([first, ...rest]: readonly UnitWord[]): readonly string[] {
  const [, prefixes = '', program = ''] = /^([-@:+!]*)(.*)$/s.exec(first?.text ?? '') ?? [];
  const args = rest
    // With `@`, the second word is the name of the process.
    .slice(prefixes.includes('@') ? 1 : 0)
    .map(({ written, text }) => (written === '\\;' ? ';' : unescapedFromUnit(text)))
    // `:` turns variables off.
    .map((arg) => (prefixes.includes(':') ? arg.replaceAll('$', () => '$$') : arg));
  // systemd looks for a bare name in /usr/local/bin before /usr/bin.
  return [program === 'k3s' ? binaryPath : program, ...args];
}

function isK3s(program = ''): boolean {
  return program.endsWith('/k3s');
}

/**
 * `command` and `command_args` of an init script. OpenRC joins the lines of `command_args` and passes them to `eval`, so a `#` hides
 * all later ones. Source: sh/supervise-daemon.sh of OpenRC.
 */
export function openRcCommand(script: string): ServiceCommand {
  const assignments = shellAssignments(script);
  const valuesOf = (key: string): readonly string[] =>
    assignments.flatMap(([name, value]) => (name === key ? [value] : []));
  const program = valuesOf('command').at(-1) ?? binaryPath;
  const values = valuesOf('command_args');
  const line = values
    .reduce((earlier, value) => value.replace(/\$command_args\b|\$\{command_args\}/g, () => earlier), '')
    .replace(/[ \t\n]+/g, ' ')
    .replace(/('[^']*'|"(?:[^"\\]|\\.)*"|\\.)|(?:^| )#.*|(?: \d)?>[>&]? ?[^ ]+/g, '$1');
  const args = splitWords(line, 'sh');
  // Only sh knows the value of a variable or a command, and which of several assignments it reaches.
  const isLiteral = values.length === 1 && !/[$`]/.test(line);
  return { words: [program, ...(args ?? [])], isPlain: isLiteral && args !== undefined && isK3s(program) };
}

/** The last value of a flag, from `--name value` or `--name=value`. */
export function flagValue(args: readonly string[], name: string): string | undefined {
  const values = args.flatMap((arg, index) => {
    if (arg === name) return args.slice(index + 1, index + 2);
    return arg.startsWith(`${name}=`) ? [arg.slice(name.length + 1)] : [];
  });
  return values.at(-1);
}

/** Replaces the values of secret flags with `[secret]`. */
export function argsWithoutSecrets(args: readonly string[]): readonly string[] {
  return args.map((arg, index) => {
    const [flag = '', ...value] = arg.split('=');
    if (value.length > 0 && isSecretFlag(flag)) return `${flag}=[secret]`;
    return isSecretFlag(args[index - 1] ?? '') ? '[secret]' : arg;
  });
}

/** `-t` is short for `--token`. */
function isSecretFlag(flag: string): boolean {
  return flag === '-t' || (flag.startsWith('--') && secretKeys.has(flag.slice(2)));
}
