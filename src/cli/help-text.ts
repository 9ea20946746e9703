import type { Palette } from '../ui/color.ts';
import { paragraph, wrappedDefinitions } from '../ui/paragraphs.ts';
import { lookAlikes, topics } from './catalogue/topics.ts';
import type { Command } from './command.ts';
import { actionOf, findCommand, needsSubcommand, offeredFlags } from './commands.ts';
import { exitCodes } from './exit-codes.ts';
import { type Flag, flagGroups, flagName, groupTitles } from './flags.ts';

type Row = readonly [name: string, text: string];

/** The room for a flag. The description of a longer one begins on the next line. */
const flagColumns = 24;

/** The output of `fleet help`. */
export function overviewText(palette: Palette): string {
  const width = Math.max(...topics.flatMap(({ names }) => names.map(({ length }) => length)));
  return [
    `${palette.bold('fleet')}: from an inventory file to a running k3s cluster, over plain SSH`,
    '',
    `${palette.bold('Usage:')} fleet <command> [flags]`,
    ...topics.flatMap(({ title, names }) =>
      section(
        title,
        names.map((name) => [name, findCommand(name)?.summary ?? '']),
        palette,
        width,
      ),
    ),
    '',
    'Start with `fleet try` on this machine, or with `fleet init` for your hosts.',
    '`fleet help COMMAND` shows examples and flags; `fleet --version` the version.',
  ].join('\n');
}

/** The output of `fleet help NAME`. */
export function commandText(command: Command, palette: Palette): string {
  const { trailing, subcommands } = command;
  const operands: Row[] = [
    ...(subcommands.length > 0 ? [] : command.arguments),
    ...(trailing === undefined ? [] : [{ ...trailing, name: `-- <${trailing.name}>` }]),
  ].map(({ name, description }) => [name, description]);
  const isLookAlike = lookAlikes.some(([name]) => name === command.name);
  return [
    ...paragraph(`${command.summary}.`),
    ...(command.details === undefined ? [] : ['', ...paragraph(command.details)]),
    '',
    `${palette.bold('Usage:')} ${usageLine(command)}`,
    ...section(
      'Commands',
      subcommands.map((sub) => [actionOf(sub), sub.summary]),
      palette,
    ),
    ...section('Arguments', operands, palette),
    '',
    palette.bold('Examples:'),
    ...command.examples.flatMap(([purpose, line]) => [palette.dim(`  # ${purpose}`), `  ${line}`]),
    ...section('Which command answers what', isLookAlike ? lookAlikes : [], palette),
    ...flagSections(command).flatMap(([title, flags]) =>
      section(title, flags.map(flagRow), palette, flagColumns),
    ),
    ...(subcommands.length === 0
      ? []
      : ['', `\`fleet help ${command.name} COMMAND\` shows the flags of a command.`]),
  ].join('\n');
}

export function usageLine(command: Command): string {
  const operands = needsSubcommand(command) ? ['<command>'] : command.arguments.map(({ name }) => name);
  const trailing = command.trailing === undefined ? [] : ['--', `<${command.trailing.name}>`];
  return ['fleet', command.name, ...operands, '[flags]', ...trailing].join(' ');
}

/** The usual flags, then the other flags of the command, then the shared ones. Each is listed once. */
function flagSections(command: Command): (readonly [title: string, flags: readonly Flag[]])[] {
  const unlisted = new Map(offeredFlags(command).map((flag) => [flagName(flag), flag]));
  const take = (names: readonly string[]): Flag[] =>
    names.flatMap((name) => {
      const flag = unlisted.get(name);
      unlisted.delete(name);
      return flag ?? [];
    });
  return [
    ['Common flags', take(command.usual)],
    ['Other flags', take(command.flags.map(flagName))],
    ...command.groups.map((group) => [groupTitles[group], take(flagGroups[group].map(flagName))] as const),
  ];
}

/** The exit codes, for `fleet help exit-codes`. */
export function exitCodesText(palette: Palette): string {
  const rows = exitCodes.map(({ code, meaning }): Row => [String(code).padStart(3), meaning]);
  return section('Exit codes', rows, palette).slice(1).join('\n');
}

function section(title: string, rows: readonly Row[], palette: Palette, width?: number): string[] {
  return rows.length === 0
    ? []
    : ['', palette.bold(`${title}:`), ...wrappedDefinitions(rows, palette, width)];
}

export function flagRow(flag: Flag): Row {
  const notes = [
    ...(flag.choices === undefined ? [] : [`One of ${flag.choices.join(', ')}.`]),
    ...(flag.repeatable === true ? ['Repeatable.'] : []),
    ...(flag.hosts === 'names' ? ['Comma-separated, or repeated.'] : []),
    ...(flag.env === undefined ? [] : [`Environment: ${flag.env}.`]),
  ];
  return [flag.flags, [flag.description, ...notes].join(' ')];
}
