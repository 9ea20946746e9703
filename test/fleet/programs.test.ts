import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { afterAll, afterEach, beforeEach, expect, test, vi } from 'vitest';
import { findProgram, hasProgram } from './programs.ts';

const directory = mkdtempSync(join(tmpdir(), 'fleet-programs-'));
const tool = join(directory, 'tool');
writeFileSync(tool, '', { mode: 0o755 });
writeFileSync(join(directory, 'notes'), '');

beforeEach(() => void vi.stubEnv('PATH', [join(directory, 'missing'), directory].join(delimiter)));
afterEach(() => void vi.unstubAllEnvs());
afterAll(() => rmSync(directory, { recursive: true }));

test('a program is found by its name in PATH or by its path, if it is executable', () => {
  expect(['tool', tool, 'notes', 'other'].map(findProgram)).toEqual([tool, tool, undefined, undefined]);
});

test('without CI, the tests of a missing program are skipped', () => {
  vi.stubEnv('CI', undefined);
  expect(['tool', 'other'].filter(hasProgram)).toEqual(['tool']);
});

test('where CI is set, a missing program is an error', () => {
  vi.stubEnv('CI', 'true');
  expect(hasProgram('tool')).toBe(true);
  expect(() => hasProgram('other')).toThrow('other is not installed');
});
