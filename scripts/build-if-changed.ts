/**
 * Builds if a source is newer than the last whole build. For `prepare`, which npm runs twice for an installation from git, and also for
 * `npm ci` and `npm pack`.
 */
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

if (!existsSync(built) || sources.some((path) => lastChange(join(root, path)) > statSync(built).mtimeMs)) {
  await import('./build.ts');
}

/** When a file, or anything in a folder, was changed last. Folders count too, because they tell of deleted files. */
function lastChange(path: string): number {
  const stat = statSync(path);
  if (!stat.isDirectory()) return stat.mtimeMs;
  return Math.max(stat.mtimeMs, ...readdirSync(path).map((name) => lastChange(join(path, name))));
}
