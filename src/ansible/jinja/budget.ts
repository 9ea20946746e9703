import { raisedByFactor } from '../../core/timeout-factor.ts';
import { TemplateError } from './error.ts';

const STEPS_BETWEEN_CLOCKS = 256;

/** The limits of steps and time for a template and the variables that it needs. @throws TemplateError `limit` */
export class Budget {
  #steps = 0;
  #until: number;

  constructor(
    milliseconds: number,
    readonly mostSteps = 20_000_000,
  ) {
    this.#until = performance.now() + milliseconds;
  }

  spend(steps: number, at?: number): void {
    const before = this.#steps;
    this.#steps += steps;
    if (this.#steps > this.mostSteps)
      throw new TemplateError('limit', 'the template exceeds the limit of evaluation steps', at);
    if (
      Math.trunc(before / STEPS_BETWEEN_CLOCKS) !== Math.trunc(this.#steps / STEPS_BETWEEN_CLOCKS) &&
      performance.now() > this.#until
    ) {
      throw new TemplateError('limit', `the template takes too long ${raisedByFactor}`, at);
    }
  }

  /** Does work that is slow on purpose, such as hashing a password. It counts as steps, not as time. */
  outsideTheClock<T>(steps: number, work: () => T): T {
    this.spend(steps);
    const before = performance.now();
    const result = work();
    this.#until += performance.now() - before;
    return result;
  }
}
