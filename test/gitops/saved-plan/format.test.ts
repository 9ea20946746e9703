import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { writePlan } from '../../../src/gitops/saved-plan/format.ts';

test('the manual names the format that fleet writes', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'fleet-plan-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const path = join(directory, 'lab.plan');
  await writePlan(path, { options: {}, salt: '', clusters: [] });
  const page = readFileSync(join(import.meta.dirname, '../../../docs/upgrades.md'), 'utf8');
  const documented = /`format`\s+\(value:\s+(\d+)\)/.exec(page)?.[1];
  expect(Number(documented)).toBe(JSON.parse(readFileSync(path, 'utf8')).format);
});
