import { type FleetError, usageError } from '../core/errors.ts';
import { nearest } from '../core/nearest.ts';
import { actionsMeantBy } from '../ui/other-tools.ts';
import { actionOf, commands, findCommand, findSubcommand } from './commands.ts';
import { commandUnknown, subcommandUnknown } from './error-codes.ts';

export function unknownCommand(name: string): FleetError {
  const shown = commands.filter((command) => command.hidden !== true).map((command) => command.name);
  const subcommand = commands.map((command) => findSubcommand(command, name)).find(Boolean);
  // Error codes and variables have underscores.
  const meant =
    subcommand?.name ?? (/^[A-Za-z]\w*_\w+$/.test(name) ? `explain ${name}` : nearest(name, shown));
  return usageError(commandUnknown({ name, meant }));
}

export function unknownAction(command: string, name: string): FleetError {
  const actions = findCommand(command)?.subcommands.map(actionOf) ?? [];
  const meant = actionsMeantBy(name).find((action) => actions.includes(action)) ?? nearest(name, actions);
  return usageError(subcommandUnknown({ command, name, subcommands: actions, meant }));
}

/** The action of a command such as `snapshot`. @throws FleetError UNKNOWN_ACTION */
export function actionNamed<Action>(
  command: string,
  actions: Readonly<Record<string, Action>>,
  name: string,
): Action {
  const action = Object.hasOwn(actions, name) ? actions[name] : undefined;
  if (action === undefined) throw unknownAction(command, name);
  return action;
}
