import { FleetError } from '../../core/errors.ts';
import { slowHostAdvice } from '../../core/timeout-factor.ts';
import type { Answer } from '../../ssh/connection.ts';
import { type Action, changedMeanwhile, type Remove, type Run, type Write } from '../action.ts';

/** An action in one line: `write /etc/hosts (0644 root:root)`. Contains no content and no secret. */
export function describeAction(action: Action): string {
  switch (action.kind) {
    case 'run':
      return action.host === undefined ? action.what : `${action.what} (on ${action.host})`;
    case 'write':
      return `write ${action.path} (${action.mode} ${action.owner}:${action.group})`;
    case 'remove':
      return `remove ${action.path}${action.recursive === true ? ' and all below it' : ''}`;
    case 'upload':
      return `send ${action.path}`;
    case 'wait':
      return `wait up to ${Math.round(action.deadlineMs / 1000)} s for ${action.what}`;
    case 'reboot':
      return 'reboot';
    case 'save':
      return `write ${action.path} on the control node`;
    case 'collect':
      return `fetch ${action.source} to ${action.path} on the control node`;
    case 'pause':
      return action.prompt === undefined ? `pause ${action.durationMs / 1000} s` : 'wait for input';
  }
}

/** How many lines of a failed command an error shows. */
const shownLines = 12;

/** How kubectl, curl, wget and fleet's scripts report a missed deadline. */
const timeoutWords = /timed out|(?:timeout|deadline) (?:exceeded|reached)|^waited \d+ s/im;

export function commandFailed(action: Run | Write | Remove, answer: Answer): FleetError {
  const what = action.kind === 'run' ? action.what : `${action.kind} ${action.path}`;
  const output = (answer.stderr.trim() === '' ? answer.stdout : answer.stderr).trim();
  const tail = output === '' ? '' : `:\n${output.split('\n').slice(-shownLines).join('\n')}`;
  if (action.kind === 'run' && action.checksFirst === true && answer.code === changedMeanwhile)
    return new FleetError({
      code: 'CHANGED_MEANWHILE',
      message: `${what}: the target kept changing after fleet checked it${tail}`,
      fix: 'Another process is changing it too. Run the same command again when that process has finished.',
    });
  const advice = timeoutWords.test(tail) ? ` ${slowHostAdvice}` : '';
  return new FleetError({
    code: 'COMMAND_FAILED',
    message: `${what} failed with exit status ${answer.code}${tail}`,
    fix: `Fix the reported problem, then run the same command again: it continues where it stopped.${advice}`,
  });
}
