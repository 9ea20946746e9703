import { existsSync } from 'node:fs';
import type { Argument } from '../catalogue/entry.ts';
import type { StandaloneCommand } from '../command.ts';
import {
  actionOf,
  commands,
  findCommand,
  findSubcommand,
  flagsOf,
  offeredFlags,
  ownFlagsOf,
} from '../commands.ts';
import { exit } from '../exit-codes.ts';
import { type Flag, flagName, takesValue } from '../flags.ts';

/**
 * Prints one word per line, with its description after a tab. `:file` and `:folder` make the shell complete paths. A shell that
 * cannot pass an empty word sends `:empty`.
 */
export const complete: StandaloneCommand = async ({ trailing = [], console }) => {
  const candidates = await completions(trailing.map((word) => (word === ':empty' ? '' : word)));
  if (candidates.length > 0)
    console.result(
      candidates.map(([word, text]) => (text === undefined ? word : `${word}\t${text}`)).join('\n'),
    );
  return exit.ok;
};

type Candidate = readonly [word: string, text?: string];

/** Completions of the last word. */
export async function completions(words: readonly string[]): Promise<readonly Candidate[]> {
  const current = words.at(-1) ?? '';
  const before = words.slice(0, -1);
  if (before.includes('--')) return [];
  const [name, ...operands] = operandsOf(before);
  const command = findCommand(name ?? '');
  const subcommand = command && findSubcommand(command, operands[0]);
  const known = command === undefined ? flagsOf(undefined) : offeredFlags(subcommand ?? command);
  const last = before.at(-1);
  const flag = last === undefined ? undefined : known.find((one) => matches(one, last));
  if (flag !== undefined && takesValue(flag))
    return startingWith(current, await valuesOf(flag.choices ?? flag.completes, before));
  const [, joined = '', value = ''] = /^(--[a-z-]+=)(.*)$/s.exec(current) ?? [];
  const joinedFlag = known.find((one) => joined === `--${flagName(one)}=`);
  if (joinedFlag !== undefined) {
    return startingWith(value, await valuesOf(joinedFlag.choices ?? joinedFlag.completes, before)).map(
      ([word, text]) => (word.startsWith(':') ? [word] : [joined + word, text ?? '']),
    );
  }
  if (current.startsWith('-')) {
    return startingWith(
      current,
      known.map((one) => [`--${flagName(one)}`, one.description]),
    );
  }
  if (name === undefined) return startingWith(current, commandCandidates());
  if (operands.length === 0 && command?.subcommands.length)
    return startingWith(current, subcommandCandidates(name));
  const argument =
    subcommand === undefined
      ? command?.arguments[operands.length]
      : subcommand.arguments[operands.length - 1];
  return startingWith(current, await valuesOf(argument?.completes, before));
}

/** The words that are neither flags nor their values. */
function operandsOf(words: readonly string[]): string[] {
  const everyFlag = [...commands.flatMap(ownFlagsOf), ...flagsOf(undefined)];
  return words.filter((word, index) => {
    if (word.startsWith('-')) return false;
    const previous = words[index - 1];
    return previous === undefined || !everyFlag.some((flag) => matches(flag, previous) && takesValue(flag));
  });
}

function matches(flag: Flag, word: string): boolean {
  return flag.flags
    .replace(/<.*$/, '')
    .split(/[\s,]+/)
    .includes(word);
}

async function valuesOf(
  completes: (Argument | Flag)['completes'],
  before: readonly string[],
): Promise<readonly Candidate[]> {
  switch (completes) {
    case undefined:
      return [];
    case 'file':
    case 'folder':
      return [[`:${completes}`]];
    case 'command':
      return commandCandidates();
    case 'subcommand':
      return subcommandCandidates(operandsOf(before).at(-1));
    case 'pattern':
      return (await import('../inventory-names.ts')).inventoryNames(before);
    case 'cluster':
      return (await import('../inventory-names.ts')).clusterNames(before);
    case 'step': {
      if (!existsSync('steps')) return (await import('../step-texts.ts')).stepTexts;
      // Custom steps can be listed only by loading all steps.
      const { allSteps } = await (await import('../../k3s/all-steps/project-steps.ts')).projectSteps();
      return allSteps.map(({ name, summary }) => [name, summary]);
    }
    case 'variable': {
      const { variableTexts } = await import('../variable-texts.ts');
      return variableTexts.map(({ name, summary }) => [name, summary]);
    }
    default:
      return completes.map((word) => [word]);
  }
}

function commandCandidates(): readonly Candidate[] {
  return commands.filter((command) => command.hidden !== true).map(({ name, summary }) => [name, summary]);
}

function subcommandCandidates(name = ''): readonly Candidate[] {
  return findCommand(name)?.subcommands.map((sub) => [actionOf(sub), sub.summary]) ?? [];
}

function startingWith(current: string, candidates: readonly Candidate[]): readonly Candidate[] {
  return candidates.filter(([word]) => word.startsWith(':') || word.startsWith(current));
}
