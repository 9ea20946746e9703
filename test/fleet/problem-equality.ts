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

// Test files share a process, and this file is loaded for each. Every copy of the tester would be asked about every compared value.
const added = Symbol.for('fleet problem equality');
if (!(added in globalThis)) {
  Reflect.set(globalThis, added, true);
  expect.addEqualityTesters([
    function (actual, expected, testers) {
      return hasDetails(actual) || hasDetails(expected)
        ? this.equals(shown(actual), shown(expected), testers)
        : undefined;
    },
  ]);
}
