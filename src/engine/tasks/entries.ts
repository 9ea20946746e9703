import type { Block, Entry, Play, Task } from '../play.ts';
import type { AnyStep } from '../step.ts';

/** Gives the entries of an include the loop variables of one pass. */
export function withLoopVars<One extends Entry>(entry: One, loopVars: Task['loopVars']): One {
  if (entry.kind === 'task') return { ...entry, loopVars, origin: entry.origin ?? entry };
  if (entry.kind === 'include') return { ...entry, loopVars };
  const inner = (entries: readonly Entry[]): Entry[] => entries.map((item) => withLoopVars(item, loopVars));
  return { ...entry, tasks: inner(entry.tasks), rescue: inner(entry.rescue), always: inner(entry.always) };
}

/** Every task and include in order, also those inside blocks. */
export function allEntries(entries: readonly Entry[]): readonly Exclude<Entry, Block>[] {
  return entries.flatMap((entry) =>
    entry.kind === 'block'
      ? [...allEntries(entry.tasks), ...allEntries(entry.rescue), ...allEntries(entry.always)]
      : [entry],
  );
}

export function someEntry(entries: readonly Entry[], is: (entry: Exclude<Entry, Block>) => boolean): boolean {
  return allEntries(entries).some(is);
}

/** The steps of a play's tasks. Those of a dynamic include are not known yet. */
export function stepsOf({ tasks }: Play): readonly AnyStep[] {
  return allEntries(tasks).flatMap((entry) => (entry.kind === 'task' ? entry.step : []));
}

/** Whether a play may change a host. The tasks of an include are not known yet, so it counts as a change. */
export function mayChange({ tasks, handlers }: Play): boolean {
  return someEntry([...tasks, ...handlers], (entry) =>
    entry.kind === 'include' ? true : entry.meta === undefined && entry.step.readsOnly !== true,
  );
}

/** Whether a play needs connections to its hosts. With `connection: local` all tasks run elsewhere, perhaps before the hosts exist. */
export function worksOnItsHosts({ tasks, handlers }: Play): boolean {
  return someEntry(
    [...tasks, ...handlers],
    (entry) => entry.kind === 'task' && entry.meta === undefined && entry.delegateTo === undefined,
  );
}
