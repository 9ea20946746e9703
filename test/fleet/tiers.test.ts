import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { variantTests } from './tiers.ts';

const root = join(import.meta.dirname, '../..');

test('a file that has only variants names a test that stays, and is the test of no promise', () => {
  const promises = readFileSync(join(root, 'test/README.md'), 'utf8').split('## Promises')[1] ?? '';
  expect(promises).toContain('`up/day2.e2e.test.ts`');
  for (const [variant, staying] of Object.entries(variantTests)) {
    expect([variant, staying].filter((file) => !existsSync(join(root, file)))).toEqual([]);
    expect(variantTests).not.toHaveProperty([staying]);
    expect(promises).not.toContain(`\`${variant.replace('test/', '')}\``);
  }
});
