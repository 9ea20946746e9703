import type { StandaloneCommand } from '../command.ts';
import { findCommand, findSubcommand } from '../commands.ts';
import { exit } from '../exit-codes.ts';
import { commandText, exitCodesText, overviewText } from '../help-text.ts';

/** Prints the overview, the help of a command or a subcommand, or the exit codes. */
export const help: StandaloneCommand = async ({ arguments: [name, action], console }) => {
  if (name === undefined) console.result(overviewText(console.outPalette));
  else if (name === 'exit-codes') console.result(exitCodesText(console.outPalette));
  else {
    const command = findCommand(name);
    if (command === undefined) throw (await import('../unknown-command.ts')).unknownCommand(name);
    const shown =
      action === undefined || command.subcommands.length === 0 ? command : findSubcommand(command, action);
    if (shown === undefined) throw (await import('../unknown-command.ts')).unknownAction(name, action ?? '');
    console.result(commandText(shown, console.outPalette));
  }
  return exit.ok;
};
