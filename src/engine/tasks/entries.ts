import type { Block, Entry, Play, Task } from '../play.ts';

/** An entry with variables laid under its own: what an include passes to everything in its file. */
export function withVars(entry: Entry, vars: Task['vars'], loopVars?: Task['vars']): Entry {
  if (entry.kind === 'task')
    return { ...entry, vars: { ...vars, ...entry.vars }, loopVars, origin: entry.origin ?? entry };
  if (entry.kind === 'include') return { ...entry, vars: { ...vars, ...entry.vars }, loopVars };
  const inner = (entries: readonly Entry[]): Entry[] => entries.map((item) => withVars(item, vars, loopVars));
  return { ...entry, tasks: inner(entry.tasks), rescue: inner(entry.rescue), always: inner(entry.always) };
}

/** Whether a condition holds for any task or include, also inside of blocks. */
export function someEntry(entries: readonly Entry[], is: (entry: Exclude<Entry, Block>) => boolean): boolean {
  return entries.some((entry) =>
    entry.kind === 'block' ? someEntry([...entry.tasks, ...entry.rescue, ...entry.always], is) : is(entry),
  );
}

/** Whether a play may change a host. What an include brings is not known yet, so it counts as a change. */
export function mayChange({ tasks, handlers }: Play): boolean {
  return someEntry([...tasks, ...handlers], (entry) =>
    entry.kind === 'include' ? true : entry.meta === undefined && entry.step.readsOnly !== true,
  );
}

/** Whether a play needs connections to its hosts. With `connection: local` all is done elsewhere, perhaps before the hosts exist. */
export function worksOnItsHosts({ tasks, handlers }: Play): boolean {
  return someEntry(
    [...tasks, ...handlers],
    (entry) => entry.kind === 'task' && entry.meta === undefined && entry.delegateTo === undefined,
  );
}
