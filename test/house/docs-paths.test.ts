import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';

const root = path.resolve(import.meta.dirname, '../..');

/** A file or folder of the project, in backticks or at the start of an indented line. */
const namedPath = /(?<=`|^ {4})(?:[a-z][a-z0-9-]*\/)+(?:[a-z0-9.-]+\.(?:ts|yml|md))?(?=[` ])/gm;

test.each([
  ['docs/architecture.md', ['.', 'src']],
  ['docs/internals.md', ['.', 'src']],
  ['CONTRIBUTING.md', ['.']],
  ['test/README.md', ['.', 'test']],
])('the paths that %s names exist', (page, bases) => {
  const names = readFileSync(path.join(root, page), 'utf8').match(namedPath) ?? [];
  expect(names.length).toBeGreaterThan(10);
  expect(names.filter((name) => !bases.some((base) => existsSync(path.join(root, base, name))))).toEqual([]);
});
