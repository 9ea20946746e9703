import type { Action } from '../../engine/action.ts';
import { type Change, change } from '../../engine/step.ts';

/** A plan that only waits. All facts are read again afterwards, because they may have changed meanwhile. */
export function waits<Observed>(
  because: string,
  actions: readonly [Action, ...Action[]],
  result: Readonly<Record<string, unknown>> = {},
): Change<Observed> {
  return change(because, actions, {
    imperative: true,
    changesNothing: true,
    touches: 'everything',
    result: (_answers, times) => ({
      changed: false,
      ...result,
      elapsed: elapsedSeconds(times),
    }),
  });
}

/** `elapsed` of a result. Check mode has no times. */
export function elapsedSeconds(times: { readonly start: Date; readonly end: Date } | undefined): number {
  return times === undefined ? 0 : Math.floor((times.end.getTime() - times.start.getTime()) / 1000);
}
