import { expect, test } from 'vitest';
import { variableInfo } from '../../../src/k3s/inventory/variables.ts';
import { explanations } from '../../../src/k3s/preflight/explanations.ts';
import { checks } from '../../../src/k3s/preflight/finding.ts';

test.each(checks)('%s is explained in whole sentences', (check) => {
  for (const text of Object.values(explanations[check])) expect(text).toMatch(/^[`/A-Za-z].+\.$/);
});

test('no check has the name of a variable, since fleet explain takes both', () => {
  expect(checks.filter((check) => variableInfo(check) !== undefined)).toEqual([]);
});
