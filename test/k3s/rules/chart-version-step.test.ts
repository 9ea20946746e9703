import { expect, test } from 'vitest';
import { versionStep } from '../../../src/k3s/rules/chart-version.ts';

test.each([
  ['1.2.0', '1.1.0', -1],
  ['v1.2.0', '1.10.0', 1],
  ['1.2.0', '', 0],
  ['1.2.0', 'latest', 0],
  ['1.2.0', '~1.2', 0],
  ['1.2.0', '>=1.0.0, <2', 0],
  ['1.2.0', '1.3', 1],
  ['2.0.0', '~1.4', -1],
  ['1.2.0', '1.3.0-rc.1', 1],
  ['1.3.0-rc.2', '1.3.0-rc.1', -1],
  ['1.3.0', '1.3.0-rc.1', -1],
  ['1.3.0-rc.1', '', 0],
  ['1.2.0+a', '1.2.0+b', 0],
])('from the chart version %j to %j is the step %i', (before, after, step) => {
  expect(versionStep(before, after)).toBe(step);
});
