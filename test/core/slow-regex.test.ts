import { expect, test } from 'vitest';
import { mayBeSlow } from '../../src/core/slow-regex.ts';

test.each<[RegExp, number, boolean]>([
  [/([a-z0-9]+[.])+com/, 24, false],
  [/^#?\s*10\.9\.9\.9\s+.*$/, 120, false],
  [/name/, 1_000_000, false],
  [/(a+)+$/, 40, true],
  [/(a|a|a)+$/, 20, true],
  [/a*a*a*a*b/, 500, true],
])('%s on %i characters needs a time limit: %s', (regex, length, needsLimit) => {
  expect(mayBeSlow(regex, 'a'.repeat(length))).toBe(needsLimit);
});
