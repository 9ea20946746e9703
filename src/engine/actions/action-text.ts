import { FleetError } from '../../core/errors.ts';
import type { Answer } from '../../ssh/connection.ts';
import { type Action, changedMeanwhile, type Remove, type Run, type Write } from '../action.ts';
import { commandExited, targetKeptChanging } from '../error-codes.ts';

/** An action in one line: `write /etc/hosts (0644 root:root)`. Contains no content and no secret. */
export function describeAction(action: Action): string {
  switch (action.kind) {
    case 'run':
    case 'request':
      return action.host === undefined ? action.what : `${action.what} (on ${action.host})`;
    case 'write':
      return `write ${action.path} (${action.mode} ${action.owner}:${action.group})`;
    case 'remove':
      return `remove ${action.path}${action.recursive === true ? ' and all below it' : ''}`;
    case 'upload':
      return `send ${action.path}`;
    case 'wait':
      return action.does ?? `wait up to ${Math.round(action.deadlineMs / 1000)} s for ${action.what}`;
    case 'reboot':
      return 'reboot';
    case 'save':
      return `write ${action.path} on the control node`;
    case 'collect':
      return `fetch ${action.source} to ${action.path} on the control node`;
    case 'pipe':
      return action.what;
    case 'pause':
      return action.prompt === undefined ? `pause ${action.durationMs / 1000} s` : 'wait for input';
  }
}

export function commandFailed(action: Run | Write | Remove, answer: Answer): FleetError {
  const what = action.kind === 'run' ? action.what : `${action.kind} ${action.path}`;
  const output = (answer.stderr.trim() === '' ? answer.stdout : answer.stderr).trim();
  if (action.kind === 'run' && action.checksFirst === true && answer.code === changedMeanwhile)
    return new FleetError(targetKeptChanging({ what, output }));
  return new FleetError(commandExited({ what, status: answer.code, output }));
}
