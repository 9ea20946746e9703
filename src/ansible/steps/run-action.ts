import type { ShellScript } from '../../core/shell.ts';
import type { Run } from '../../engine/action.ts';

/** Runs a script. Plans show `what`, so it must not hold a secret. */
export function run(what: string, script: ShellScript): Run {
  return { kind: 'run', what, script };
}

/** Runs a script that must not be interrupted, such as a package transaction. It survives a lost connection. */
export function runToEnd(what: string, script: ShellScript, deadlineMinutes = 30): Run {
  return { kind: 'run', what, script, survives: true, deadlineMs: deadlineMinutes * 60_000 };
}

/** A command-line option with its value; nothing if there is no value. */
export function option(name: string, value: string | number | undefined): readonly string[] {
  return value === undefined ? [] : [name, String(value)];
}
