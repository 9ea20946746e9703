/** Tells whether `dist/` was built from the sources as they are now. */
import { existsSync, readdirSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = join(dirname(fileURLToPath(import.meta.url)), '..');
const sources = [
  'LICENSE',
  'package.json',
  'package-lock.json',
  'tsconfig.json',
  'tsconfig.types.json',
  'scripts',
  'src',
];
/** The last part of a build, with the time of its beginning. */
const built = join(root, 'dist/types');

/** When a source of the build was changed last, in milliseconds since 1970. */
export function lastSourceChange(): number {
  return Math.max(...sources.map((path) => lastChange(join(root, path))));
}

export function isBuilt(): boolean {
  return existsSync(built) && lastSourceChange() <= statSync(built).mtimeMs;
}

/** When a file, or anything in a folder, was changed last. Folders count too, because they tell of deleted files. */
function lastChange(path: string): number {
  const stat = statSync(path);
  if (!stat.isDirectory()) return stat.mtimeMs;
  return Math.max(stat.mtimeMs, ...readdirSync(path).map((name) => lastChange(join(path, name))));
}
