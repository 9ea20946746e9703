import { isDict } from '../../core/dict.ts';
import type { AnyChange } from '../step.ts';
import type { ReadyTask } from './prepare.ts';
import type { TaskResult } from './run-context.ts';

/**
 * With `--diff` or `diff: true`, the `diff` of a result has the text that the change shows. As in Ansible, it goes to the entry with
 * headers, which for some steps is the first of a list.
 */
export function withShownDiff(result: TaskResult, { task, scope }: ReadyTask, change: AnyChange): TaskResult {
  const [shown] = change.diff ?? [];
  if (shown === undefined) return result;
  if (!(task.diff ?? (scope.has('ansible_diff_mode') && scope.get('ansible_diff_mode') === true)))
    return result;
  const { subject, before = '', after = '' } = shown;
  const filled = (entry: unknown = { before_header: subject, after_header: subject }): unknown =>
    isDict(entry) && 'before_header' in entry ? { ...entry, before, after } : entry;
  const { diff } = result;
  return { ...result, diff: Array.isArray(diff) ? [filled(diff[0]), ...diff.slice(1)] : filled(diff) };
}
