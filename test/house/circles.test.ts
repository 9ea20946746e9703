import { readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, test } from 'vitest';

const source = resolve(import.meta.dirname, '../../src');

/** With type imports and dynamic imports. */
function importsOf(file: string): readonly string[] {
  const code = readFileSync(join(source, file), 'utf8').replace(/^ *(?:\/\*\*|\* |\/\/).*/gm, '');
  const matches = code.matchAll(/(?:from|import)\s*\(?\s*'(\.[^']+\.ts)'/g);
  return [...matches].map(([, target = '']) => join(file, '..', target));
}

test('no files import each other in a circle', () => {
  const circles: string[] = [];
  const visited = new Set<string>();
  const visit = (file: string, path: readonly string[]): void => {
    if (path.includes(file)) circles.push([...path.slice(path.indexOf(file)), file].join(' → '));
    if (visited.has(file)) return;
    visited.add(file);
    for (const target of importsOf(file)) visit(target, [...path, file]);
  };
  for (const file of readdirSync(source, { recursive: true, encoding: 'utf8' }))
    if (file.endsWith('.ts')) visit(file, []);
  expect(visited.size).toBeGreaterThan(500);
  expect(circles).toEqual([]);
});
