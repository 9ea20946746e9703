import { argsWithoutSecrets } from './command-line.ts';
import { secretKeys } from './config-text.ts';
import { isList } from './effective-setting.ts';
import { type ReadFlag, readFlags, switches } from './read-flags.ts';
import { typographicIn } from './typographic.ts';

/** A word among the arguments of k3s that does something else than it seems to say. */
export interface ArgumentProblem {
  /** The word as it is shown, without secrets. */
  readonly setting: string;
  /** Its index. */
  readonly word: number;
  readonly because: string;
  readonly fix: string;
  /** False if k3s nevertheless does what was meant. */
  readonly isFatal: boolean;
}

/**
 * Finds what k3s reads in another way than it was meant: k3s stops reading flags at the first word that is neither a flag nor its value,
 * silently, and takes any word as the value of a flag that needs one.
 * @param isKnown whether a flag has this name
 * @see https://pkg.go.dev/flag#hdr-Command_line_flag_syntax
 */
export function argumentProblems(
  args: readonly string[],
  isKnown: (name: string) => boolean,
): readonly ArgumentProblem[] {
  const { flags, ignored } = readFlags(args);
  const problems = flags.flatMap((flag) => flagProblem(flag, args, isKnown) ?? []);
  const last = flags.at(-1);
  const isExplained =
    last !== undefined && (problems.some(({ word }) => word === last.at) || isUnknownSwitch(last, isKnown));
  return ignored.length === 0 || isExplained
    ? problems
    : [...problems, looseWord(ignored, args.length - ignored.length, last, args)];
}

function isUnknownSwitch(
  { name, value, at, valueAt }: ReadFlag,
  isKnown: (name: string) => boolean,
): boolean {
  return valueAt !== at && (value === '' || value.startsWith('-')) && !isKnown(name);
}

function flagProblem(
  { name, value, at, valueAt }: ReadFlag,
  args: readonly string[],
  isKnown: (name: string) => boolean,
): ArgumentProblem | undefined {
  const written = args[at] ?? '';
  const problem = (because: string, fix: string): ArgumentProblem => ({
    setting: `--${name}`,
    word: at,
    because,
    fix,
    isFatal: true,
  });
  const strange = typographicIn(name);
  if (strange !== undefined)
    return problem(`contains ${strange.what}, so k3s knows no such flag`, `Write --${strange.correct}.`);
  if (/\s/.test(name)) {
    const plain = name.trim() === name ? `--${name}` : `--${name.trim()}`;
    return problem(
      /^\S+\s+$/.test(name)
        ? 'has a blank before "="'
        : 'is one word with a blank in it, because of the quotes around it: k3s knows no such flag',
      `Write ${/^\S+\s+$/.test(name) ? `${plain}=… without the blank` : `${plain} without these quotes`}.`,
    );
  }
  if (secretKeys.has(name)) return undefined;
  // A misspelt switch is an unknown flag, not one that lacks a value.
  if (isUnknownSwitch({ name, value, at, valueAt }, isKnown)) return undefined;
  if (valueAt !== at) {
    if (valueAt >= args.length) return problem('has no value', `Write --${name}=VALUE, or remove it.`);
    if (value.startsWith('=')) {
      const meant = value === '=' ? (args[valueAt + 1] ?? 'VALUE') : value.slice(1);
      return problem('has a blank beside "="', `Write --${name}=${meant} without blanks.`);
    }
    const next = /^--?([a-z][a-z-]+)/.exec(value)?.[1];
    if (next !== undefined && isKnown(next) && (!name.endsWith('-arg') || isOnlyOfK3s(next)))
      return problem(`has no value: k3s takes --${next} for it`, `Write --${name}=VALUE, or remove it.`);
  } else if (value === '' && written.endsWith('=') && /^[^-]/.test(args[at + 1] ?? '-')) {
    return problem('has a blank after "="', `Write --${name}=${args[at + 1]} without blanks.`);
  }
  if (/\s--[a-z][a-z-]+/.test(value))
    return problem(
      'has another flag in its value, because of the quotes around both',
      'Write each flag as a word of its own, without quotes around them.',
    );
  return undefined;
}

/** Kubernetes' programs have flags with the names of other k3s flags, such as `--node-ip`, but not with these. */
function isOnlyOfK3s(name: string): boolean {
  return /^(?:disable|flannel-|tls-san|node-label|node-taint|write-kubeconfig|cluster-init|secrets-encryption|etcd-|.*-arg$)/.test(
    name,
  );
}

function looseWord(
  [word = '', ...after]: readonly string[],
  at: number,
  last: ReadFlag | undefined,
  args: readonly string[],
): ArgumentProblem {
  const isSecret = last !== undefined && secretKeys.has(last.name);
  const setting = isSecret ? `the word after the value of --${last.name}` : word;
  const dropped = after.length === 0 ? '' : ` and all that follows: ${argsWithoutSecrets(after).join(' ')}`;
  const problem = (because: string, fix: string, isFatal = true): ArgumentProblem => ({
    setting,
    word: at,
    because,
    fix,
    isFatal,
  });
  const strange = isSecret ? undefined : typographicIn(word);
  if (strange !== undefined) {
    return problem(
      `${strange.correct.startsWith('-') ? 'begins with' : 'contains'} ${strange.what}, so k3s ignores it${dropped}`,
      `Write ${strange.correct.replace(/^-(?=[A-Za-z]{2})/, '--')}.`,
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
      ? 'Remove it: fleet writes it itself.'
      : !isSecret && last !== undefined && isList(last.name)
        ? `Repeat the flag: --${last.name} ${word}.`
        : 'Remove it, or put a value with blanks into quotes.',
  );
}
