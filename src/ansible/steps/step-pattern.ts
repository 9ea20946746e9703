import { usageError } from '../../core/errors.ts';
import { mayBeSlow, timedSearch } from '../../core/slow-regex.ts';
import { whyFailed } from '../../core/system-failure.ts';
import { regexTooSlow } from '../../engine/tasks/error-codes.ts';
import { compileRegex } from '../jinja/regex.ts';

/** A regular expression of a step. All its searches have a time limit, because they all call `exec`. */
export class StepPattern extends RegExp {
  /** @throws FleetError at the time limit */
  override exec(text: string): RegExpExecArray | null {
    if (!mayBeSlow(this, text)) return super.exec(text);
    return timedSearch(
      () => super.exec(text),
      () => usageError(regexTooSlow({ source: this.source })),
    );
  }
}

/** A Python regular expression in the arguments of a step. Returns the error message for an invalid pattern. */
export function pythonPattern(pattern: string, flags = ''): RegExp | string {
  try {
    return new StepPattern(compileRegex(pattern, flags));
  } catch (error) {
    return whyFailed(error);
  }
}
