import { type FleetError, type Place, usageError } from '../../core/errors.ts';
import { type PlaybookPart, tooManyTasks } from './error-codes.ts';

/** A file or role counts each time it is used: a few files that each name the next one twice expand to millions. */
const LIMITS: Readonly<Record<PlaybookPart, number>> = {
  plays: 10_000,
  tasks: 50_000,
  files: 10_000,
  roles: 3000,
};

/** The size of a playbook with its imports and includes, or of an include that a host loads. */
export class PlaybookSize {
  readonly #counts: Record<PlaybookPart, number> = { plays: 0, tasks: 0, files: 0, roles: 0 };
  #error: FleetError | undefined;

  /** @returns whether all limits still hold */
  add(part: PlaybookPart, where: Place | undefined): boolean {
    this.#counts[part] += 1;
    if (this.#counts[part] > LIMITS[part])
      this.#error ??= usageError({ ...tooManyTasks({ part, limit: LIMITS[part] }), where });
    return this.#error === undefined;
  }

  /**
   * The error is not reported like others, which become warnings in a file that no host selects: all later tasks are missing.
   * @throws FleetError PLAYBOOK_TOO_LARGE
   */
  check(): void {
    if (this.#error !== undefined) throw this.#error;
  }
}
