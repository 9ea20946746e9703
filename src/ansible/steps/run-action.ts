import type { ShellScript } from '../../core/shell.ts';
import type { Run } from '../../engine/action.ts';
import type { DangerSubject } from '../../engine/danger.ts';

/**
 * Runs a script. Plans show `what` and `subject`, so they must not hold a secret.
 * @param subject for a script that may be a danger. Any name or path of the user can make it one: `/srv/remove-me`
 */
export function run(what: string, script: ShellScript, subject?: DangerSubject): Run {
  return { kind: 'run', what, script, subject };
}

/** Runs a script that must not be interrupted, such as a package transaction. It survives a lost connection. */
export function runToEnd(
  what: string,
  script: ShellScript,
  subject?: DangerSubject,
  deadlineMinutes = 30,
): Run {
  return { ...run(what, script, subject), survives: true, deadlineMs: deadlineMinutes * 60_000 };
}

/** A command-line option with its value; nothing if there is no value. */
export function option(name: string, value: string | number | undefined): readonly string[] {
  return value === undefined ? [] : [name, String(value)];
}
