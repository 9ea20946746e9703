import type { ErrorCode } from '../../core/declare-error.ts';
import { FleetError, type Problem, usageError } from '../../core/errors.ts';

/** Errors and warnings of an inventory. Errors stop the run. */
export class Findings {
  readonly errors: FleetError[] = [];
  readonly warnings: FleetError[] = [];

  /** @param tolerated codes of errors that count as warnings */
  constructor(private readonly tolerated: ReadonlySet<ErrorCode> = new Set()) {}

  /** Returns `undefined`, which callers use in place of the invalid value. */
  error(problem: Problem): undefined {
    return this.#add(usageError(problem));
  }

  warn(problem: Problem): undefined {
    this.warnings.push(usageError(problem));
    return undefined;
  }

  /** Runs `work` and collects the FleetError that it throws. Other errors are bugs and are thrown again. */
  gather<T>(work: () => T): T | undefined {
    try {
      return work();
    } catch (error) {
      return this.#collect(error);
    }
  }

  /** Like `gather`, for a promise. */
  gatherFrom<T>(work: Promise<T>): Promise<T | undefined> {
    return work.catch((error: unknown) => this.#collect(error));
  }

  #collect(error: unknown): undefined {
    if (!(error instanceof FleetError)) throw error;
    return this.#add(error);
  }

  #add(error: FleetError): undefined {
    (this.tolerated.has(error.code) ? this.warnings : this.errors).push(error);
    return undefined;
  }
}
