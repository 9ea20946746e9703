import { raisedByFactor } from '../../core/timeout-factor.ts';
import { TemplateError } from './error.ts';

const MAX_STEPS = 20_000_000;
const STEPS_PER_CLOCK_CHECK = 256;

/** The step and time limits shared by a template and the variables that it references. @throws TemplateError `limit` */
export class Budget {
  #steps = 0;
  #deadline: number;

  constructor(milliseconds: number) {
    this.#deadline = performance.now() + milliseconds;
  }

  spend(steps: number, at?: number): void {
    const before = this.#steps;
    this.#steps += steps;
    if (this.#steps > MAX_STEPS)
      throw new TemplateError('limit', 'the template exceeds the limit of evaluation steps', at);
    if (
      Math.trunc(before / STEPS_PER_CLOCK_CHECK) !== Math.trunc(this.#steps / STEPS_PER_CLOCK_CHECK) &&
      performance.now() > this.#deadline
    ) {
      throw new TemplateError('limit', `the template takes too long ${raisedByFactor}`, at);
    }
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
