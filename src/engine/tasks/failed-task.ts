import { FleetError } from '../../core/errors.ts';
import type { Variables } from '../fleet.ts';
import { isUnreachable } from '../hosts/host-error.ts';
import { isLocked } from '../locks/lock-errors.ts';
import type { DynamicInclude, Task } from '../play.ts';
import { asData } from './as-data.ts';
import type { TaskResult } from './run-context.ts';

/** Ends the tasks of a host once one of them failed for good. The failure has been reported by then. */
export class TaskFailed extends Error {
  constructor(
    readonly error: FleetError,
    readonly task: Task | DynamicInclude,
    readonly result: TaskResult,
    /** How many items of its loop failed; one for a task without a loop. */
    readonly times = 1,
  ) {
    super(error.message);
  }

  /** For a host that shares another host's `run_once` failure: it does not count as a failed task there. */
  elsewhere(): TaskFailed {
    return new TaskFailed(this.error, this.task, this.result, 0);
  }
}

/** Whether a task could not reach the host that it acts on. As in Ansible, that may be its delegate. */
export function isOutOfReach(error: FleetError, host: string, task: Task | DynamicInclude): boolean {
  const delegate = task.kind === 'task' ? task.delegateTo : undefined;
  return isUnreachable(error, host) || (delegate !== undefined && isUnreachable(error, delegate));
}

/** As in Ansible, an unreachable host is not rescued. Nor is a locked one: its `rescue` would try to undo the work of another run. */
export function isRescuable(error: FleetError, host: string, task: Task | DynamicInclude): boolean {
  return error.code !== 'INTERRUPTED' && !isOutOfReach(error, host, task) && !isLocked(error);
}

/** The variables that describe the failure to a `rescue`. @param scope the variables of the task that failed */
export function failureVariables(
  { task, result, error }: TaskFailed,
  scope: Variables,
): Record<string, unknown> {
  const filled = (written: unknown): unknown => {
    try {
      return scope.template(written);
    } catch (thrown) {
      // This template may be the cause of the failure.
      if (thrown instanceof FleetError) return written;
      throw thrown;
    }
  };
  const own = task.kind === 'task' ? task : undefined;
  return asData({
    ansible_failed_task: {
      name: filled(task.declared?.name ?? task.name),
      action: task.declared?.action,
      args: own?.noLog === true ? {} : filled(task.args ?? {}),
      tags: task.tags,
      when: task.when.map(({ expression }) => expression),
      register: own?.register ?? null,
      delegate_to: filled(own?.delegateTo ?? null),
      become: own?.become?.enabled ?? false,
      become_user: own?.become?.user ?? null,
      run_once: own?.runOnce ?? false,
      no_log: own?.noLog ?? false,
      any_errors_fatal: task.anyErrorsFatal ?? false,
    },
    ansible_failed_result: { ...result, error: error.toFault() },
  });
}
