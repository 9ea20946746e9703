import { type FleetError, usageError } from '../core/errors.ts';
import { nearest } from '../core/nearest.ts';
import { commands } from './commands.ts';

export function unknownCommand(name: string): FleetError {
  const near = nearest(
    name,
    commands.filter((command) => command.hidden !== true).map((command) => command.name),
  );
  return usageError({
    code: 'UNKNOWN_COMMAND',
    message: `there is no command ${JSON.stringify(name)}`,
    fix: near === undefined ? 'See `fleet help`.' : `Did you mean \`fleet ${near}\`?`,
  });
}

/** The action of a command such as `snapshot`. @param verb for the error: `cannot VERB "x"` @throws FleetError UNKNOWN_ACTION */
export function actionNamed<Action>(
  command: string,
  actions: Readonly<Record<string, Action>>,
  name: string,
  verb = '',
): Action {
  const action = Object.hasOwn(actions, name) ? actions[name] : undefined;
  if (action !== undefined) return action;
  throw usageError({
    code: 'UNKNOWN_ACTION',
    message: `fleet ${command} cannot ${verb}${JSON.stringify(name)}`,
    fix: `Choose one of ${Object.keys(actions).join(', ')}. See \`fleet help ${command}\`.`,
  });
}
