import { FleetError } from '../../core/errors.ts';
import type { Danger } from '../danger.ts';
import type { Event } from '../event.ts';
import { dangerNotPlanned } from './error-codes.ts';

/** The task on a host that a danger belongs to. */
interface DangerSource {
  readonly play: string;
  readonly task: string;
  readonly host: string;
}

/** The dangers that a plan has listed. A run that was approved for that plan stops before any other. */
export class Approval {
  readonly #named: Set<string>;

  /**
   * @param keys those of an approval in another process
   * @param covers for a run that could not be planned: whether a line of the plan stands for this danger
   */
  constructor(
    planned: readonly Event[],
    keys: readonly string[] = [],
    private readonly covers?: (danger: Danger, host: string | undefined) => boolean,
  ) {
    this.#named = new Set(keys);
    for (const event of planned) {
      if (event.kind === 'waves-planned')
        for (const danger of event.waves.flatMap(({ dangers = [] }) => dangers))
          this.#named.add(keyOf(danger));
      if (event.kind === 'stages-planned')
        for (const danger of event.stages.flatMap(({ dangers = [] }) => dangers))
          this.#named.add(keyOf(danger));
      if (event.kind === 'warning') for (const danger of event.dangers ?? []) this.#named.add(keyOf(danger));
      if (event.kind !== 'task-finished') continue;
      for (const danger of event.dangers ?? [])
        this.#named.add(danger.undecided === true ? keyOfTask(danger, event) : keyOf(danger, event));
    }
  }

  get keys(): readonly string[] {
    return [...this.#named];
  }

  /**
   * @param dangers as events show them, without secrets
   * @param source absent for the dangers of a wave or of the whole run
   */
  unnamed(dangers: readonly Danger[], source?: DangerSource): readonly Danger[] {
    return dangers.filter(
      (danger) =>
        !this.#named.has(keyOf(danger, source)) &&
        this.covers?.(danger, source?.host) !== true &&
        // Plans and jobs of format 1 have no subjects.
        !this.#named.has(keyOf({ ...danger, subject: undefined }, source)) &&
        (source === undefined || !this.#named.has(keyOfTask(danger, source))),
    );
  }
}

/** A danger to the cluster is the same whichever host carries it out. */
function keyOf({ kind, subject, what, cluster }: Danger, source?: DangerSource): string {
  const identity = subject === undefined ? what : [subject.type, ...subject.values];
  return JSON.stringify([kind, identity, cluster === true ? undefined : source?.host]);
}

/** A key that matches all of a task's dangers of one kind. */
function keyOfTask({ kind }: Danger, { play, task, host }: DangerSource): string {
  return JSON.stringify([kind, play, task, host]);
}

export function notPlanned(dangers: readonly Danger[]): FleetError {
  return new FleetError(dangerNotPlanned({ dangers: dangers.map(({ what }) => what) }));
}
