/** Finds test files, and reads them without running them. Paths are relative to the project, with `/`. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';

const root = path.resolve(import.meta.dirname, '../..');

export function testFiles(): readonly string[] {
  return readdirSync(path.join(root, 'test'), { recursive: true, encoding: 'utf8' })
    .map((name) => `test/${name.replaceAll(path.sep, '/')}`)
    .filter((name) => name.endsWith('.test.ts'))
    .sort();
}

export function textOf(file: string): string {
  return readFileSync(path.join(root, file), 'utf8');
}

export type Kind = 'unit' | 'e2e' | 'real';

export function kindOf(file: string): Kind {
  return file.endsWith('.e2e.test.ts') ? 'e2e' : file.endsWith('.real.test.ts') ? 'real' : 'unit';
}

export function hasOnlyVariants(file: string): boolean {
  return textOf(file).startsWith('// @module-tag variant');
}

/** The files that have a sign in their own text, or in a module below `test/` that they import, however indirectly. */
export function filesReaching(sign: RegExp, files: readonly string[]): readonly string[] {
  const known = new Map<string, boolean>();
  const reaches = (file: string): boolean => {
    const before = known.get(file);
    if (before !== undefined) return before;
    // Modules may import each other.
    known.set(file, false);
    const text = textOf(file);
    const imported = [...text.matchAll(/from '(\.[^']+)'/g)]
      .map(([, name = '']) => path.posix.join(path.posix.dirname(file), name))
      .filter((name) => name.startsWith('test/') && existsSync(path.join(root, name)));
    const found = sign.test(text) || imported.some(reaches);
    known.set(file, found);
    return found;
  };
  return files.filter(reaches);
}
