import { sh } from '../../core/shell.ts';
import type { Run } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { runningUnit } from '../rules/paths.ts';

export const stopDeadlineMs = 180_000;

/** Without `--no-block` it waits until the service has stopped, which systemd limits in time. */
export function stopAction(unit: string, ...flags: readonly '--no-block'[]): Run {
  const { found, name } = runningUnit(unit);
  return {
    kind: 'run',
    what: `stop ${unit}`,
    subject: dangerSubject('k3s-stop', unit),
    danger: 'interrupts',
    deadlineMs: stopDeadlineMs,
    script: sh`${found}
if [ -d /run/systemd/system ]; then systemctl stop ${[...flags, name]}; else rc-service ${unit} stop; fi`,
  };
}
