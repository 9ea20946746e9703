import type { StandaloneCommand } from '../command.ts';
import { findCommand } from '../commands.ts';
import { exit } from '../exit-codes.ts';
import { commandText, exitCodesText, overviewText } from '../help-text.ts';
import { unknownCommand } from '../unknown-command.ts';

/** Prints the overview, the help of a command, or the exit codes. */
export const help: StandaloneCommand = async ({ arguments: [name], console }) => {
  if (name === undefined) console.result(overviewText(console.outPalette));
  else if (name === 'exit-codes') console.result(exitCodesText(console.outPalette));
  else {
    const command = findCommand(name);
    if (command === undefined) throw unknownCommand(name);
    console.result(commandText(command, console.outPalette));
  }
  return exit.ok;
};
