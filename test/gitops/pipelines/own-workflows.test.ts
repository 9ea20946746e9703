import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readWorkflow } from './workflow.ts';

const folder = join(import.meta.dirname, '../../../.github/workflows');

test.each(readdirSync(folder))('GitHub can read the workflow %s of this project', async (name) => {
  const { jobs } = await readWorkflow(readFileSync(join(folder, name), 'utf8'));
  expect(jobs.length).toBeGreaterThan(0);
  for (const { steps } of jobs) for (const step of steps) expect(step.run ?? step.uses).toBeDefined();
});
