import { usageError } from '../../core/errors.ts';
import { globMatcher } from '../../core/glob.ts';
import { meant } from '../../core/nearest.ts';
import type { Block, DynamicInclude, Entry, Play, Task } from '../../engine/play.ts';

/**
 * The plays from the first task of this name or shell pattern.
 * @throws FleetError `PLAYBOOK_START_AT_UNKNOWN`
 */
export function startingAt<P extends Play>(plays: readonly P[], desired: string): readonly P[] {
  for (const [index, play] of plays.entries()) {
    const { entries, found } = fromTask(play.tasks, desired);
    if (!found) continue;
    const skipped = play.tasks.slice(0, play.tasks.length - entries.length);
    return [{ ...play, tasks: [...skipped.filter(isGathering), ...entries] }, ...plays.slice(index + 1)];
  }
  const names = plays.flatMap((play) => allEntries(play.tasks).map((entry) => entry.name));
  throw usageError({
    code: 'PLAYBOOK_START_AT_UNKNOWN',
    message: `no task is called '${desired}'`,
    fix: meant(desired, names, '--list-steps shows all names.'),
  });
}

/** The task of `gather_facts`, which has no place in the playbook and runs whatever task is the first. */
function isGathering(entry: Entry): boolean {
  return entry.kind === 'task' && entry.step.name === 'setup' && entry.where === undefined;
}

/** The entries from the first match on. A block that has the match keeps its later entries. */
function fromTask(
  entries: readonly Entry[],
  desired: string,
): { readonly entries: readonly Entry[]; readonly found: boolean } {
  for (const [index, entry] of entries.entries()) {
    const rest = entries.slice(index + 1);
    if (entry.kind !== 'block') {
      if (matches(entry, desired)) return { entries: entries.slice(index), found: true };
      continue;
    }
    const inner = fromBlock(entry, desired);
    if (inner !== undefined) return { entries: [inner, ...rest], found: true };
  }
  return { entries: [], found: false };
}

function fromBlock(block: Block, desired: string): Block | undefined {
  const tasks = fromTask(block.tasks, desired);
  if (tasks.found) return { ...block, tasks: tasks.entries };
  const always = fromTask(block.always, desired);
  // Without the tasks of the block there is nothing to rescue.
  return always.found ? { ...block, tasks: [], rescue: [], always: always.entries } : undefined;
}

/** As in Ansible: the whole name or a shell pattern, with or without the role's name. */
function matches(entry: Task | DynamicInclude, desired: string): boolean {
  const bare = entry.name.replace(/^.*? : /, '');
  const isWanted = globMatcher(desired);
  return [entry.name, bare].some((name) => name === desired || isWanted(name));
}

/** Every task and include of a play, in order. */
export function allEntries(entries: readonly Entry[]): readonly (Task | DynamicInclude)[] {
  return entries.flatMap((entry) =>
    entry.kind === 'block'
      ? [...allEntries(entry.tasks), ...allEntries(entry.rescue), ...allEntries(entry.always)]
      : [entry],
  );
}
