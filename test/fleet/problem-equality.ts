/** For vitest's `setupFiles`: problems are equal if their shown fields are. A test of details calls `detailsOf`. */
import { expect } from 'vitest';
import { declared } from '../../src/core/declare-error.ts';

const hasDetails = (value: unknown): value is object =>
  typeof value === 'object' && value !== null && !(value instanceof Error) && declared in value;

function shown(value: unknown): unknown {
  if (!hasDetails(value)) return value;
  const copy = { ...value };
  Reflect.deleteProperty(copy, declared);
  return copy;
}

expect.addEqualityTesters([
  function (actual, expected, testers) {
    return hasDetails(actual) || hasDetails(expected)
      ? this.equals(shown(actual), shown(expected), testers)
      : undefined;
  },
]);
