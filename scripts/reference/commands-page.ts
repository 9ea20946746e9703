import { lookAlikes, topics } from '../../src/cli/catalogue/topics.ts';
import type { Command } from '../../src/cli/command.ts';
import { findCommand, needsSubcommand } from '../../src/cli/commands.ts';
import { exitCodes } from '../../src/cli/exit-codes.ts';
import { type Flag, flagGroups, flagName, groupTitles, outputFlag } from '../../src/cli/flags.ts';
import { flagRow, usageLine } from '../../src/cli/help-text.ts';
import { cell, code, fence, page, table } from './markdown.ts';

/** docs/reference/commands.md */
export function commandsPage(): string {
  const shownIn = (names: readonly string[]): Command[] => names.flatMap((name) => findCommand(name) ?? []);
  const shown = shownIn(topics.flatMap(({ names }) => names));
  return page('Commands', 'src/cli/catalogue and src/cli/flags.ts', [
    'Results are written to stdout, everything else to stderr. See also [exit codes](exit-codes.md). ' +
      'Shared flags may come before or after the command.',
    ...topics.map(({ title, names }) => commandTable(title, shownIn(names))),
    table(
      ['Similar commands', 'Question'],
      lookAlikes.map(([name, question]) => [link(name), cell(question)]),
    ),
    ...shown.flatMap((command) => [
      commandSection(command, '##'),
      ...command.subcommands.map((sub) => commandSection(sub, '###')),
    ]),
    ...Object.entries(flagGroups).map(([group, flags]) =>
      [
        `## ${groupTitles[group as keyof typeof groupTitles]}`,
        flagTable(flags.map((flag: Flag) => (flagName(flag) === 'output' ? outputFlag() : flag))),
      ].join('\n\n'),
    ),
  ]);
}

function link(name: string): string {
  return `[\`fleet ${name}\`](#fleet-${name.replace(' ', '-')})`;
}

function commandTable(title: string, listed: readonly Command[]): string {
  return table(
    [title, 'What it does'],
    listed.map(({ name, summary }) => [link(name), cell(summary)]),
  );
}

function commandSection(command: Command, heading: string): string {
  const { subcommands } = command;
  return [
    `${heading} fleet ${command.name}`,
    `${command.summary}.${command.details === undefined ? '' : ` ${command.details}`}`,
    fence(usageLine(command), 'text'),
    ...(subcommands.length === 0 ? [] : [commandTable('Command', subcommands)]),
    ...(needsSubcommand(command) ? [] : inputsOf(command)),
    fence(command.examples.map(([purpose, line]) => `# ${purpose}\n${line}`).join('\n'), 'sh'),
  ].join('\n\n');
}

function inputsOf({ arguments: operands, flags, groups, without, formats }: Command): string[] {
  const links = groups
    .map((group) => groupTitles[group].toLowerCase())
    .map((title) => `[${title}](#${title.replace(' ', '-')})`);
  const except =
    without === undefined ? '' : `, except ${without.map((name) => code(`--${name}`)).join(', ')}`;
  return [
    ...(operands.length === 0
      ? []
      : [
          table(
            ['Argument', 'Meaning'],
            operands.map(({ name, description }) => [code(name), cell(description)]),
          ),
        ]),
    ...(flags.length === 0 && formats === undefined
      ? []
      : [flagTable([...flags, ...(formats === undefined ? [] : [outputFlag(formats)])])]),
    `Also takes ${links.join(', ')}${except}.`,
  ];
}

function flagTable(flags: readonly Flag[]): string {
  return table(
    ['Flag', 'Meaning'],
    flags.map((flag) => flagRow(flag)).map(([name, text]) => [code(name), cell(text)]),
  );
}

/** docs/reference/exit-codes.md */
export function exitCodesPage(): string {
  return page('Exit codes', 'src/cli/exit-codes.ts', [
    table(
      ['Code', 'Name', 'Meaning'],
      exitCodes.map(({ code: number, name, meaning }) => [String(number), name, cell(meaning)]),
    ),
  ]);
}
