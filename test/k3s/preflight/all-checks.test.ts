import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { preflightPage } from '../../../scripts/reference/preflight-page.ts';
import { variableInfo } from '../../../src/k3s/inventory/variables.ts';
import { allChecks, checkNames, explanations } from '../../../src/k3s/preflight/all-checks.ts';
import { checksIn } from '../../../src/k3s/preflight/define-check.ts';
import { withFreeKiB } from '../disk/space-fixtures.ts';
import { findingsOf } from './checked-host.ts';

const directory = join(import.meta.dirname, '../../../src/k3s/preflight');
const source = readdirSync(directory, { recursive: true, encoding: 'utf8' })
  .filter((file) => file.endsWith('.ts'))
  .map((file) => readFileSync(join(directory, file), 'utf8'))
  .join('\n');

test('every declared check has a name of its own and is listed once, like every situation', () => {
  const declared = [...source.matchAll(/defineCheck\(\{\s*name: '(.+?)'/g)].map(([, name]) => name);
  expect(checkNames.toSorted()).toEqual(declared.toSorted());
  const listed = checksIn(allChecks);
  expect(new Set(listed).size).toBe(listed.length);
  expect(listed).toHaveLength(declared.length + [...source.matchAll(/Check\.situation\(/g)].length);
});

test.each([...explanations])('%s is explained in whole sentences, also in the reference', (name, texts) => {
  const section = preflightPage().split(`\n## ${name}\n`)[1]?.split('\n## ')[0];
  for (const text of Object.values(texts)) {
    expect(text).toMatch(/^[`/A-Za-z].+\.$/);
    expect(section).toContain(text);
  }
});

test('no check has the name of a variable, since fleet explain takes both', () => {
  expect(checkNames.filter((check) => variableInfo(check) !== undefined)).toEqual([]);
});

test('a running node keeps the errors that would break fleet up, and gets warnings for the others', async () => {
  const answers = {
    service: { state: 'active' },
    missingPrograms: ['sed'],
    space: withFreeKiB(1),
    moved: { from: '10.0.0.9' },
  };
  const found = await findingsOf(allChecks, [{ name: 's1', facts: { hostname: 'pi_one' }, answers }]);
  expect(found.map(({ severity, check }) => `${severity} ${check}`)).toEqual([
    'warning disk',
    'error node-name',
    'error basic-programs',
    'error moved-server',
  ]);
});
