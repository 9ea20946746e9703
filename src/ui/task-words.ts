import { oneLine, taskTitle } from '../core/wording.ts';
import type { ChangeSummary } from '../engine/change-summary.ts';

/** Any event of a task. Users' tasks, custom steps and older journals and plans have no `summary`. */
interface DescribedTask {
  readonly task: string;
  readonly item?: string;
  readonly summary?: ChangeSummary;
}

/** What a task does: `enable IP forwarding`, or its name. */
export function imperativeOf(event: DescribedTask): string {
  return event.summary === undefined ? taskTitle(event) : oneLine(event.summary.imperative);
}
