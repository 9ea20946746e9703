import { splitWords } from '../../core/words.ts';
import { secretKeys } from './config-text.ts';

/**
 * Escapes URL escapes such as `%40` for a systemd unit, where a single `%` begins a specifier. Other specifiers stay: `%H` means
 * the host name, as in every unit.
 */
export function escapedForUnit(arg: string): string {
  return arg.replace(/%(?=[0-9A-Fa-f]{2})/g, '%%');
}

/** The reverse of `escapedForUnit`. */
export function unescapedFromUnit(arg: string): string {
  return arg.replace(/%%(?=[0-9A-Fa-f]{2})/g, '%');
}

/** Replaces the specifiers for the host name in a unit: `%H`, and `%l` for its part before the first dot. @see man systemd.unit */
export function withHostName(arg: string, hostName: string): string {
  const [short = ''] = hostName.split('.');
  return arg.replace(/%([%Hl])/g, (_all, letter) => ({ '%': '%', H: hostName })[String(letter)] ?? short);
}

/**
 * The words of a unit's `ExecStart=`: `['/usr/local/bin/k3s', 'server', '--debug']`. The install script
 * writes each on its own line in single quotes, with a backslash at the end.
 */
export function execStartCommand(unit: string): string[] | undefined {
  const match = /^ExecStart=((?:[^\n]*\\\n)*[^\n]*)/m.exec(unit);
  if (match?.[1] === undefined) return undefined;
  return splitWords(match[1], 'sh')?.map(unescapedFromUnit);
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
