import type { Place } from '../../core/errors.ts';
import type { DynamicInclude, Task } from '../../engine/play.ts';
import { allEntries } from '../../engine/tasks/entries.ts';
import type { CompiledPlay } from './compile-play.ts';

/** One play in --list-steps, --list-tags and --list-hosts. */
export interface PlayListing {
  readonly play: string;
  /** The pattern as written. */
  readonly pattern: string;
  readonly hosts: readonly string[];
  /** Tags of the play itself. */
  readonly tags: readonly string[];
  readonly steps: readonly StepListing[];
  readonly handlers: readonly StepListing[];
  /** All tags of all its steps, sorted. */
  readonly allTags: readonly string[];
}

interface StepListing {
  readonly name: string;
  /** The step's name; `include` for a file that is read during the run. */
  readonly step: string;
  readonly tags: readonly string[];
  readonly where?: Place;
}

/** Lists plays as compiled, after tags, --start-at and --limit were applied. No host is connected to. */
export function listingOf(plays: readonly CompiledPlay[]): readonly PlayListing[] {
  return plays.map((play) => {
    // Entries without a position are implicit, such as the handler flush between the sections of a play.
    const entries = allEntries(play.tasks).filter((entry) => entry.where !== undefined);
    const tags = new Set([...play.tags, ...entries.flatMap((entry) => entry.tags)]);
    return {
      play: play.name,
      pattern: play.pattern,
      hosts: play.hosts.map((host) => host.name),
      tags: play.tags,
      steps: entries.map(listed),
      handlers: play.handlers.map(listed),
      allTags: [...tags].sort(),
    };
  });
}

function listed(entry: Task | DynamicInclude): StepListing {
  return {
    name: entry.name,
    step: entry.kind === 'task' ? entry.step.name : 'include',
    tags: [...entry.tags].sort(),
    where: entry.where,
  };
}
