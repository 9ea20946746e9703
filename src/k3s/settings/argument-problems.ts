import { secretKeys } from '../rules/config-text.ts';
import { isList } from '../rules/effective-setting.ts';
import { type ReadFlag, readFlags, switches } from '../rules/read-flags.ts';
import type { SettingProblem } from '../rules/setting-problem.ts';
import { typographicIn } from '../rules/typographic.ts';
import { argsWithoutSecrets } from '../systemd/command-line.ts';

/**
 * Finds arguments that k3s would misread: it silently stops parsing at the first word that is neither a flag nor a flag's value, and takes
 * any word as the value of a flag that needs one.
 * @param isKnown whether a flag has this name
 * @see https://pkg.go.dev/flag#hdr-Command_line_flag_syntax
 */
export function argumentProblems(
  args: readonly string[],
  isKnown: (name: string) => boolean,
): readonly SettingProblem[] {
  const { flags, ignored } = readFlags(args);
  const problems = flags.flatMap((flag) => flagProblem(flag, args, isKnown) ?? []);
  const last = flags.at(-1);
  const isExplained = last !== undefined && problems.some(({ at }) => at.index === last.at);
  return ignored.length === 0 || isExplained
    ? problems
    : [...problems, strayArgument(ignored, args.length - ignored.length, last, args)];
}

function flagProblem(
  { name, value, at, valueAt }: ReadFlag,
  args: readonly string[],
  isKnown: (name: string) => boolean,
): SettingProblem | undefined {
  const written = args[at] ?? '';
  const problem = (because: string, fix: string): SettingProblem => ({
    name,
    setting: `--${name}`,
    at: { in: 'args', index: at },
    because,
    fix,
    isFatal: true,
  });
  const lookAlike = typographicIn(name);
  if (lookAlike !== undefined)
    return problem(`contains ${lookAlike.what}, so k3s knows no such flag`, `Write --${lookAlike.correct}.`);
  if (/\s/.test(name)) {
    const plain = name.trim() === name ? `--${name}` : `--${name.trim()}`;
    return problem(
      /^\S+\s+$/.test(name)
        ? 'has a space before "="'
        : 'is one word with a space in it, because of the quotes around it: k3s knows no such flag',
      `Write ${/^\S+\s+$/.test(name) ? `${plain}=… without the space` : `${plain} without these quotes`}.`,
    );
  }
  if (secretKeys.has(name)) return undefined;
  if (valueAt !== at) {
    if (valueAt >= args.length) return problem('has no value', `Write --${name}=VALUE, or remove it.`);
    if (value.startsWith('=')) {
      const meant = value === '=' ? (args[valueAt + 1] ?? 'VALUE') : value.slice(1);
      return problem('has a space next to "="', `Write --${name}=${meant} without spaces.`);
    }
    const next = /^--?([a-z][a-z-]+)/.exec(value)?.[1];
    if (next !== undefined && isKnown(next) && (!name.endsWith('-arg') || isOnlyOfK3s(next)))
      return problem(
        `has no value: k3s reads --${next} as the value`,
        `Write --${name}=VALUE, or remove it.`,
      );
  } else if (value === '' && written.endsWith('=') && /^[^-]/.test(args[at + 1] ?? '-')) {
    return problem('has a space after "="', `Write --${name}=${args[at + 1]} without spaces.`);
  }
  if (/\s--[a-z][a-z-]+/.test(value))
    return problem(
      'has another flag in its value, because of the quotes around both',
      'Write each flag as a separate argument, without quotes around them.',
    );
  return undefined;
}

/** Kubernetes components share some flag names with k3s, such as `--node-ip`, but not these. */
function isOnlyOfK3s(name: string): boolean {
  return /^(?:disable|flannel-|tls-san|node-label|node-taint|write-kubeconfig|cluster-init|secrets-encryption|etcd-|.*-arg$)/.test(
    name,
  );
}

function strayArgument(
  [word = '', ...after]: readonly string[],
  at: number,
  last: ReadFlag | undefined,
  args: readonly string[],
): SettingProblem {
  const isSecret = last !== undefined && secretKeys.has(last.name);
  const setting = isSecret ? `the word after the value of --${last.name}` : word;
  const dropped = after.length === 0 ? '' : ` and all that follows: ${argsWithoutSecrets(after).join(' ')}`;
  const problem = (because: string, fix: string, isFatal = true): SettingProblem => ({
    name: isSecret ? last.name : word,
    setting,
    at: { in: 'args', index: at },
    because,
    fix,
    isFatal,
  });
  const lookAlike = isSecret ? undefined : typographicIn(word);
  if (lookAlike !== undefined) {
    return problem(
      `${lookAlike.correct.startsWith('-') ? 'begins with' : 'contains'} ${lookAlike.what}, so k3s ignores it${dropped}`,
      `Write ${lookAlike.correct.replace(/^-(?=[A-Za-z]{2})/, '--')}.`,
    );
  }
  if (word === '--')
    return problem(`ends the flags, so k3s ignores what follows`, 'Remove it.', after.length > 0);
  if (/^---/.test(word)) return problem('has too many dashes', `Write ${word.replace(/^-+/, '--')}.`);
  const isAfterSwitch =
    last !== undefined &&
    switches.has(last.name) &&
    last.at === at - 1 &&
    !(args[last.at] ?? '').includes('=');
  if (isAfterSwitch && /^(?:[01tf]|true|false|yes|no|on|off)$/i.test(word)) {
    const isOn = /^(?:[1ty]|true|yes|on)$/i.test(word);
    return problem(
      `is not read as the value of --${last.name}, which is on without one: k3s ignores it${dropped}`,
      `Write --${last.name}${isOn ? '' : '=false'}.`,
      !isOn || after.length > 0,
    );
  }
  return problem(
    `is neither a flag nor the value of one, so k3s ignores it${dropped}`,
    at === 0 && /^(?:server|agent)$/.test(word)
      ? 'Remove it: fleet adds the subcommand.'
      : !isSecret && last !== undefined && isList(last.name)
        ? `Repeat the flag: --${last.name} ${word}.`
        : 'Remove it, or put a value with spaces in quotes.',
  );
}
