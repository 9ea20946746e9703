import fc from 'fast-check';
import { expect, test } from 'vitest';
import { globMatcher, wildcardRegExp } from '../../src/core/glob.ts';

const textOf = (...characters: string[]) => fc.string({ unit: fc.constantFrom(...characters), maxLength: 8 });

test('stars match what a backtracking expression matches', () => {
  fc.assert(
    fc.property(textOf('a', '1', '*', '*', '?'), textOf('a', '1'), (glob, name) => {
      const matches = new RegExp(`^${glob.replaceAll('*', '.*').replaceAll('?', '.')}$`).test(name);
      expect([globMatcher(glob)(name), wildcardRegExp(glob).test(name)]).toEqual([matches, matches]);
    }),
    { seed: 1, numRuns: 3000 },
  );
});

test('a star inside brackets is a character', () => {
  expect(['a*1', 'ab1'].map(globMatcher('*[*]*[!a]'))).toEqual([true, false]);
});

test('a pattern with many stars ends', () => {
  const [glob, name] = [`${'*a'.repeat(40)}b`, 'a'.repeat(200)];
  expect([globMatcher(glob)(name), wildcardRegExp(glob).test(name)]).toEqual([false, false]);
});
