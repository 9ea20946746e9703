import { entries } from './catalogue/entries.ts';
import type { CatalogueEntry } from './catalogue/entry.ts';
import type { Command } from './command.ts';
import { type Flag, type FlagGroup, flagGroups, flagName, outputFlag } from './flags.ts';

export const commands: readonly Command[] = entries.map(commandOf);

function commandOf(entry: CatalogueEntry): Command {
  const subcommands = (entry.subcommands ?? []).map((sub) =>
    commandOf({ ...sub, name: `${entry.name} ${sub.name}` }),
  );
  return { arguments: [], flags: [], usual: [], ...entry, subcommands };
}

export function findCommand(name: string): Command | undefined {
  return commands.find((command) => command.name === name);
}

/** The last word of a subcommand's name: `get`. */
export function actionOf({ name }: Command): string {
  return name.slice(name.indexOf(' ') + 1);
}

export function findSubcommand(command: Command, word: string | undefined): Command | undefined {
  const named = (action: string | undefined) => command.subcommands.find((sub) => actionOf(sub) === action);
  // `list` runs too.
  return named(word) ?? (word === 'list' ? named('ls') : undefined);
}

/** Whether a command does nothing by itself, such as `snapshot`. */
export function needsSubcommand({ subcommands, arguments: [first] }: Command): boolean {
  return subcommands.length > 0 && first?.name.startsWith('<') === true;
}

/** The flags that the parser accepts for a command and its subcommands, besides the shared ones. */
export function ownFlagsOf(command: Command): readonly Flag[] {
  return firstOfEachName([command, ...command.subcommands].flatMap(({ flags }) => flags));
}

/** All flags that the parser accepts for a command; without a command, all that commands share. */
export function flagsOf(command: Command | undefined): readonly Flag[] {
  const groups = command?.groups ?? (Object.keys(flagGroups) as FlagGroup[]);
  const own = command === undefined ? [] : ownFlagsOf(command);
  return firstOfEachName([...own, ...groups.flatMap((group): readonly Flag[] => flagGroups[group])]);
}

/** The flags and values that work with a command, for help and completion. For `snapshot`, those that work with all its subcommands. */
export function offeredFlags(command: Command): readonly Flag[] {
  const offers = (sub: Command, name: string): boolean =>
    offeredFlags(sub).some((flag) => flagName(flag) === name);
  const isOffered = (name: string): boolean =>
    needsSubcommand(command)
      ? command.subcommands.every((sub) => offers(sub, name))
      : !command.without?.includes(name);
  return flagsOf(command)
    .filter((flag) => isOffered(flagName(flag)))
    .map((flag) => (flagName(flag) === 'output' ? outputFlag(command.formats) : flag));
}

function firstOfEachName(flags: readonly Flag[]): readonly Flag[] {
  const names = flags.map(flagName);
  return flags.filter((flag, index) => names.indexOf(flagName(flag)) === index);
}
