import { raisedByFactor } from '../../core/timeout-factor.ts';
import { TemplateError } from './error.ts';
import { Tuple } from './value.ts';

const MAX_STEPS = 20_000_000;
/** For all strings and lists that a template creates, whether or not it keeps them. */
const MAX_CREATED_MB = 160;
const BYTES_PER_ITEM = 8;
/** The rows of `zip`, `product` and `items` are new objects. */
const BYTES_PER_TUPLE = 160;
const STEPS_PER_CLOCK_CHECK = 256;

/** The limits on steps, memory and time, shared by a template and the variables that it references. @throws TemplateError `limit` */
export class Budget {
  #steps = 0;
  #createdBytes = 0;
  #deadline: number;

  constructor(milliseconds: number) {
    this.#deadline = performance.now() + milliseconds;
  }

  spend(steps: number, at?: number): void {
    const before = this.#steps;
    this.#steps += steps;
    if (this.#steps > MAX_STEPS)
      throw new TemplateError('limit', `the template needs more than ${MAX_STEPS} evaluation steps`, at);
    if (
      Math.trunc(before / STEPS_PER_CLOCK_CHECK) !== Math.trunc(this.#steps / STEPS_PER_CLOCK_CHECK) &&
      performance.now() > this.#deadline
    ) {
      throw new TemplateError('limit', `the template takes too long ${raisedByFactor}`, at);
    }
  }

  /** Counts a new string or list. */
  created(value: string | readonly unknown[], at?: number): void {
    const bytesEach =
      typeof value === 'string' ? 1 : value[0] instanceof Tuple ? BYTES_PER_TUPLE : BYTES_PER_ITEM;
    this.#createdBytes += value.length * bytesEach;
    if (this.#createdBytes > MAX_CREATED_MB * 1e6)
      throw new TemplateError('limit', `the template creates more than ${MAX_CREATED_MB} MB of values`, at);
  }

  /** Runs deliberately slow work, such as password hashing. It counts against the step limit, not the time limit. */
  untimed<T>(steps: number, work: () => T): T {
    this.spend(steps);
    const before = performance.now();
    const result = work();
    this.#deadline += performance.now() - before;
    return result;
  }
}
