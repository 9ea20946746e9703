import { expect, test } from 'vitest';
import { wordedForLibrary } from '../../../src/core/declare-error.ts';
import { hostsUnavailable, quorumLost } from '../../../src/k3s/planner/error-codes.ts';

test.each([
  [
    true,
    'Fix the error reported for that host, or continue without it: plan and apply take the option tolerateDown.',
  ],
  [false, 'Fix the error reported for that host.'],
])('users of the library are offered tolerateDown only if it helps: %s', (canBeLeftOut, fix) => {
  expect(wordedForLibrary(hostsUnavailable({ hosts: ['a1'], canBeLeftOut })).fix).toBe(fix);
});

test.each([
  [false, /call recover with s2 in the option gone\.$/],
  [true, /call recover\.$/],
])('the option gone is only for unreachable servers: reachable %s', (isReachable, fix) => {
  const problem = quorumLost({ running: ['s1'], missing: [{ host: 's2', isReachable }] });
  expect(wordedForLibrary(problem).fix).toMatch(fix);
});
