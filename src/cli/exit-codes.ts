import type { RolloutStatus } from '../clusters/change-clusters.ts';
import type { FleetError } from '../core/errors.ts';

/** The exit codes that scripts and CI rely on. docs/reference/exit-codes.md is generated from this table. */
export const exitCodes = [
  { code: 0, name: 'ok', meaning: 'Success. For `plan` and `--check`: there is nothing to change.' },
  {
    code: 1,
    name: 'failed',
    meaning:
      'Something failed on a host, a host could not be reached, or a plan was refused. The errors say which and why.',
  },
  {
    code: 2,
    name: 'changes',
    meaning:
      'Only `plan` and `--check`: there is something to change. `drift`: there is new drift. Nothing was changed.',
  },
  {
    code: 3,
    name: 'stopped',
    meaning:
      'Only with --all: some clusters were not started, because `stop_after` in waves.yml stopped the run or a pause was not confirmed. The next run resumes there.',
  },
  {
    code: 4,
    name: 'stale',
    meaning: 'Only `up` with a saved plan: the plan is stale. Nothing was changed. Save a new plan.',
  },
  { code: 5, name: 'driftKnown', meaning: 'Only `drift`: all drift is known from the last check.' },
  {
    code: 6,
    name: 'driftGone',
    meaning: 'Only `drift`: drift or a cluster from the last check is gone, and there is no new drift.',
  },
  {
    code: 64,
    name: 'usage',
    meaning: 'A flag, the inventory, a variable or a playbook is wrong. Nothing was changed.',
  },
  {
    code: 70,
    name: 'defect',
    meaning: 'A bug in fleet. Run again with FLEET_DEBUG=1 and report the output.',
  },
  {
    code: 130,
    name: 'interrupted',
    meaning:
      'Ctrl-C. After the first, running actions were finished; after a second, fleet stopped at once. The next run resumes from there.',
  },
] as const;

export type ExitCode = (typeof exitCodes)[number]['code'];
type ExitName = (typeof exitCodes)[number]['name'];

/** Exit codes by name: `exit.usage`. */
export const exit = Object.fromEntries(exitCodes.map(({ name, code }) => [name, code])) as {
  readonly [Name in ExitName]: Extract<(typeof exitCodes)[number], { name: Name }>['code'];
};

/** A bug in fleet outranks all other errors. The exit code is `usage` only if all errors are usage errors. */
export function exitCodeOf(errors: readonly FleetError[]): ExitCode {
  if (errors.some(({ blame }) => blame === 'fleet')) return exit.defect;
  if (errors.some(({ code }) => code === 'PLAN_STALE')) return exit.stale;
  return errors.every(({ blame }) => blame === 'usage') ? exit.usage : exit.failed;
}

export function exitCodeOfRun(status: RolloutStatus): ExitCode {
  const codes = {
    unchanged: exit.ok,
    changed: exit.ok,
    declined: exit.ok,
    'would-change': exit.changes,
    failed: exit.failed,
    stopped: exit.stopped,
    interrupted: exit.interrupted,
  };
  return codes[status];
}
