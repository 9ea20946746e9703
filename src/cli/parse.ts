import { existsSync } from 'node:fs';
import { CommanderError, Option, Command as Parser } from 'commander';
import type { DeclaredProblem } from '../core/declare-error.ts';
import { usageError } from '../core/errors.ts';
import { nearest } from '../core/nearest.ts';
import { commaParts } from '../core/words.ts';
import { flagHint } from '../ui/other-tools.ts';
import type { Command } from './command.ts';
import { commands, findCommand, findSubcommand, flagsOf, ownFlagsOf } from './commands.ts';
import {
  commandArgumentMissing,
  commandLineInvalid,
  flagChoiceUnknown,
  flagOfOtherCommands,
  flagUnknown,
  flagValueMissing,
  formatOfOtherCommands,
  hostsWithoutCommas,
  limitRepeated,
  severalPlaybooks,
  tooManyArguments,
  trailingWords,
} from './error-codes.ts';
import { OwnFlags } from './flag-values.ts';
import { type Flag, flagGroups, flagKey, flagName, spellingsOf, takesValue } from './flags.ts';
import { joinedPatterns, withJoinedHosts } from './host-lists.ts';
import { unknownCommand } from './unknown-command.ts';

export interface Parsed {
  readonly command: Command;
  readonly arguments: readonly string[];
  readonly trailing: readonly string[] | undefined;
  /** The shared flags by key. Only their choices are validated. */
  readonly shared: Readonly<Record<string, unknown>>;
  readonly own: OwnFlags;
  readonly wantsHelp: boolean;
  readonly warning?: DeclaredProblem | undefined;
}

const sharedFlags: readonly Flag[] = Object.values(flagGroups).flat();

/**
 * Parses a command line. Shared flags may come before or after the command.
 * @throws FleetError (usage), which suggests the nearest valid flag or command
 */
export function parseCommandLine(argv: readonly string[]): Parsed {
  // Split at `--` first, so that flags of CMD in `run -- CMD` are not taken for fleet's.
  const cut = argv.indexOf('--');
  const words = cut === -1 ? argv : argv.slice(0, cut);
  const trailing = cut === -1 ? undefined : argv.slice(cut + 1);

  let parsed: Parsed | undefined;
  const root = configure(new Parser('fleet'), sharedFlags).argument('[command]');
  const limits = new Set<string>();
  root.on('option:limit', (pattern: string) => limits.add(pattern));
  root.action(() => {
    const help = findCommand('help');
    if (help === undefined) throw new Error('there is no help command');
    parsed = { command: help, arguments: [], trailing, shared: {}, own: new OwnFlags({}), wantsHelp: true };
  });
  for (const command of commands) {
    // Arguments are counted below, because `--help` needs none.
    const parser = configure(root.command(command.name), ownFlagsOf(command)).allowExcessArguments();
    parser.action(() => {
      parsed = {
        command,
        arguments: command.arguments[0]?.name === '<host...>' ? parser.args.flatMap(commaParts) : parser.args,
        trailing,
        shared: root.opts(),
        own: new OwnFlags(parser.opts()),
        wantsHelp: root.opts().help === true,
        warning:
          limits.size > 1
            ? limitRepeated({ last: String(root.opts().limit), joined: joinedPatterns(...limits) })
            : undefined,
      };
      if (parsed.wantsHelp) return;
      refuseExcess(parsed, words);
      check(parsed);
    });
  }

  const named = commandIn(words);
  try {
    rejectTerraformFlag(words, named);
    root.parse([...words], { from: 'user' });
  } catch (error) {
    throw error instanceof CommanderError ? usageError(parserProblem(error, named)) : error;
  }
  if (parsed === undefined) throw new Error('the command line was not parsed');
  return parsed;
}

function configure(parser: Parser, flags: readonly Flag[]): Parser {
  parser.exitOverride().helpOption(false).helpCommand(false).showSuggestionAfterError(false);
  parser.configureOutput({ writeErr: () => {}, writeOut: () => {} });
  for (const flag of flags) parser.addOption(optionOf(flag));
  return parser;
}

function optionOf(flag: Flag): Option {
  const option = new Option(flag.flags, flag.description);
  // Commander would make `--no-programs` a flag `programs` that is on without it.
  option.negate = false;
  if (flag.choices !== undefined) option.choices([...flag.choices]);
  if (flag.repeatable === true) {
    option.argParser((value: string, earlier: string[] | undefined) => [...(earlier ?? []), value]);
  }
  if (flag.hosts === 'names') {
    option.argParser((value: string, earlier: string[] = []) => [
      ...new Set([...earlier, ...commaParts(value)]),
    ]);
  }
  return option;
}

/**
 * The command or subcommand that the words name. Checked before commander parses the line, which would report an unknown command as an
 * excess argument.
 */
function commandIn(words: readonly string[]): Command | undefined {
  const [name, action] = withoutValues(words, sharedFlags).filter(
    (word) => !word.startsWith('-') || word === '-',
  );
  if (name === undefined) return undefined;
  const command = findCommand(name);
  if (command === undefined) throw unknownCommand(name);
  return findSubcommand(command, action) ?? command;
}

/** Terraform's long flags have one dash: commander would read `-target=a` as `-t arget=a`. */
function rejectTerraformFlag(words: readonly string[], command: Command | undefined): void {
  for (const word of withoutValues(words, [...sharedFlags, ...flagsOf(command)])) {
    const flag = /^-[a-z][a-z-]+(?==|$)/.exec(word)?.[0];
    if (flag && flagHint(flag)) throw usageError(flagUnknown({ command: command?.name, flag }));
  }
}

/** Leaves out each word that is the value of the flag before it. */
function withoutValues(words: readonly string[], flags: readonly Flag[]): string[] {
  const valued = new Set(flags.filter(takesValue).flatMap(spellingsOf));
  const kept: string[] = [];
  for (let index = 0; index < words.length; index += 1) {
    const word = words[index] ?? '';
    kept.push(word);
    if (valued.has(word)) index += 1;
  }
  return kept;
}

/** @throws FleetError for more arguments than the command takes, with the corrected command line if they belong to a list of hosts */
function refuseExcess(parsed: Parsed, words: readonly string[]): void {
  const { command, arguments: given, trailing, own } = parsed;
  const named = findSubcommand(command, given[0]) ?? command;
  const excess = given.length - mostArguments(parsed, named);
  if (excess <= 0) return;
  // In `fleet run server uptime`, the second word is no host.
  const lacksTrailing =
    named.trailing !== undefined && (trailing ?? own.text('args') ?? own.text('module')) === undefined;
  const joinsPatterns = named.arguments[0]?.completes === 'pattern';
  const corrected = lacksTrailing ? undefined : withJoinedHosts(words, named, excess, joinsPatterns);
  if (corrected !== undefined)
    throw usageError(hostsWithoutCommas({ words: trailing === undefined ? corrected : `${corrected} -- …` }));
  if (command.name === 'play') throw usageError(severalPlaybooks());
  if (given.length <= command.arguments.length) return;
  const most = named.arguments.length;
  const isTarget = most === 0 && named.flags.some((flag) => flagName(flag) === 'to');
  const belongsAfter = named.trailing ? '--' : isTarget ? '--to' : undefined;
  throw usageError(tooManyArguments({ command: named.name, most, belongsAfter }));
}

/** Counts the name of a subcommand too. */
function mostArguments({ command, arguments: given, shared, own }: Parsed, named: Command): number {
  if (command.name === 'play' && !own.has('syntaxCheck')) return 1;
  // A saved plan takes no --limit.
  if (command.name === 'up' && shared.limit !== undefined && !given.some(existsSync)) return 0;
  if (named.arguments.some(({ name }) => name.includes('...'))) return given.length;
  return named.arguments.length + (named === command ? 0 : 1);
}

function check(parsed: Parsed): void {
  const { command } = parsed;
  for (const [index, { name, description }] of command.arguments.entries()) {
    if (name.startsWith('<') && parsed.arguments[index] === undefined) {
      throw usageError(commandArgumentMissing({ command: command.name, name, description }));
    }
  }
  if (parsed.trailing !== undefined && command.trailing === undefined) {
    throw usageError(trailingWords({ command: command.name }));
  }
  const { output } = parsed.shared;
  const formats = formatsOf(command);
  if (typeof output === 'string' && !formats.includes(output)) {
    throw usageError(formatOfOtherCommands({ command: command.name, formats, value: output }));
  }
  const taken = new Set(flagsOf(command).map(flagKey));
  for (const flag of sharedFlags) {
    if (parsed.shared[flagKey(flag)] !== undefined && !taken.has(flagKey(flag)) && command.hidden !== true) {
      throw usageError(flagOfOtherCommands({ command: command.name, flag: `--${flagName(flag)}` }));
    }
  }
}

function formatsOf(command: Command | undefined): readonly string[] {
  return ['text', 'json', ...(command?.formats ?? [])];
}

function parserProblem(error: CommanderError, named: Command | undefined): DeclaredProblem {
  const [, quoted = ''] = /'([^']*)'/.exec(error.message) ?? [];
  const command = named?.name;
  switch (error.code) {
    case 'commander.unknownOption': {
      // The value may be a password.
      const flag = quoted.replace(/=.*$/s, '');
      const near = nearest(
        flag,
        flagsOf(named).map((each) => `--${flagName(each)}`),
      );
      return flagUnknown({ command, flag, near });
    }
    case 'commander.optionMissingArgument':
      return flagValueMissing({ command, flag: longName(quoted) });
    case 'commander.invalidArgument': {
      const [, value = '', allowed = ''] =
        /argument '([\s\S]*)' is invalid\. Allowed choices are ([\s\S]*)\.$/.exec(error.message) ?? [];
      const flag = longName(quoted);
      const choices = flag === '--output' ? formatsOf(named) : allowed.split(', ');
      return flagChoiceUnknown({ command, flag, choices, value, near: nearest(value, choices) });
    }
    default:
      return commandLineInvalid({ command, reason: error.message.replace(/^error: /, '') });
  }
}

/** `-i, --inventory <path>` as commander quotes it becomes `--inventory`. */
function longName(flags: string): string {
  return /--[a-z0-9-]+/.exec(flags)?.[0] ?? flags;
}
