import { usageError } from '../../core/errors.ts';
import { globMatcher } from '../../core/glob.ts';
import type { Block, DynamicInclude, Entry, Play, Task } from '../../engine/play.ts';
import { allEntries } from '../../engine/tasks/entries.ts';
import { setupStep } from '../steps/setup.ts';
import { startAtUnknown } from './error-codes.ts';

/**
 * The plays from the first task of this name or shell pattern.
 * @throws FleetError `PLAYBOOK_START_AT_UNKNOWN`
 */
export function startingAt<P extends Play>(plays: readonly P[], taskName: string): readonly P[] {
  for (const [index, play] of plays.entries()) {
    const entries = fromTask(play.tasks, taskName);
    if (entries === undefined) continue;
    const skipped = play.tasks.slice(0, play.tasks.length - entries.length);
    return [{ ...play, tasks: [...skipped.filter(isGathering), ...entries] }, ...plays.slice(index + 1)];
  }
  const names = plays.flatMap((play) => allEntries(play.tasks).map((entry) => entry.name));
  throw usageError(startAtUnknown({ name: taskName, known: names }));
}

/** The task of `gather_facts`, which has no position in the playbook and runs regardless of `--start-at`. */
function isGathering(entry: Entry): boolean {
  return entry.kind === 'task' && entry.step === setupStep && entry.where === undefined;
}

/** The entries from the first match on. A block that has the match keeps its later entries. */
function fromTask(entries: readonly Entry[], taskName: string): readonly Entry[] | undefined {
  for (const [index, entry] of entries.entries()) {
    const rest = entries.slice(index + 1);
    if (entry.kind !== 'block') {
      if (matches(entry, taskName)) return entries.slice(index);
      continue;
    }
    const inner = fromBlock(entry, taskName);
    if (inner !== undefined) return [inner, ...rest];
  }
  return undefined;
}

function fromBlock(block: Block, taskName: string): Block | undefined {
  const tasks = fromTask(block.tasks, taskName);
  if (tasks !== undefined) return { ...block, tasks };
  const always = fromTask(block.always, taskName);
  // Without the tasks of the block there is nothing to rescue.
  return always && { ...block, tasks: [], rescue: [], always };
}

/** As in Ansible: the whole name or a shell pattern, with or without the role's name. */
function matches(entry: Task | DynamicInclude, taskName: string): boolean {
  const bare = entry.name.replace(/^.*? : /, '');
  const matchesGlob = globMatcher(taskName);
  return [entry.name, bare].some((name) => name === taskName || matchesGlob(name));
}
