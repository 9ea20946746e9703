import { type Static, Type } from '@sinclair/typebox';
import { flag } from './event-parts.ts';
import type { Task } from './play.ts';
import type { AnyChange } from './step.ts';

export const changeSummarySchema = Type.Object(
  {
    imperative: Type.String({ description: 'For plans and running tasks: `enable IP forwarding`.' }),
    past: Type.String({ description: 'For logs: `enabled IP forwarding`.' }),
    minor: flag('Bookkeeping of fleet, which text shows only with `--verbose`.'),
    hostless: flag('The change is to the cluster or the control node, not to the host of the task.'),
    aroundHosts: Type.Optional(
      Type.Object(
        { verb: Type.String(), rest: Type.String() },
        {
          description: 'For a change to the node itself: the words before and after the names of the hosts.',
        },
      ),
    ),
  },
  {
    description: 'What a built-in task does, in a few words. Absent for other tasks, which have only a name.',
  },
);

export type ChangeSummary = Static<typeof changeSummarySchema>;

/** A task that changes something, or may. A plan that cannot decide it yet has no `change`, and may have no `args`. */
export interface SummarizedTask {
  readonly task: Task;
  readonly args: unknown;
  readonly change: AnyChange | undefined;
}

/** @returns `undefined` if the name of the task describes it best */
export type SummarizeChange = (task: SummarizedTask) => ChangeSummary | undefined;
