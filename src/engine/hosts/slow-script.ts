import { scaled } from '../../core/timeout-factor.ts';
import type { Run } from '../action.ts';
import type { ReadyTask } from '../tasks/prepare.ts';
import type { TaskReport } from '../tasks/report.ts';

/** A script that runs for longer is reported, so that no run is silent while it waits. */
const slowAfterMs = 5_000;

/** Reports a script as a wait if it has not ended after some seconds. @returns what to call when it has ended */
export function reportIfSlow(report: TaskReport, ready: ReadyTask, run: Run, deadlineMs: number): () => void {
  const timer = setTimeout(
    () => report.waiting(ready, `"${run.what}" to end`, 'it is still running', scaled(deadlineMs)),
    slowAfterMs,
  );
  return () => clearTimeout(timer);
}
