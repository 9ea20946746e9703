import { expect, test } from 'vitest';
import { pastTense } from '../../src/core/past-tense.ts';

test.each([
  ['apply it', 'applied it'],
  ['verify it', 'verified it'],
  ['roll back', 'rolled back'],
  ['begin it', 'began it'],
  ['pin it', 'pinned it'],
])('the past tense of "%s"', (phrase, past) => {
  expect(pastTense(phrase)).toBe(past);
});
