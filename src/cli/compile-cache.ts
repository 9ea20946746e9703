import { existsSync, mkdirSync } from 'node:fs';
import Module from 'node:module';
import { dirname, join, resolve } from 'node:path';
import { cacheFolder } from '../core/cache-folder.ts';
import { refuseForeignDirectory } from '../core/foreign-directory.ts';
import { commandLoaders } from './load-command.ts';

/** Added in Node 22.8. The types are those of Node 20. */
interface CompileCacheApi {
  enableCompileCache(directory: string): unknown;
  getCompileCacheDir(): string | undefined;
}

/**
 * Enables Node's compile cache below fleet's cache directory, because Node's default is the shared temporary directory.
 * @param command the first argument. A mistyped command writes no files
 */
export function enableCompileCache(command: string): void {
  const node = Module as typeof Module & CompileCacheApi;
  if (!Object.hasOwn(commandLoaders, command) || process.env.NODE_DISABLE_COMPILE_CACHE !== undefined) return;
  // NODE_COMPILE_CACHE or the standalone binary has chosen a directory.
  if (node.getCompileCacheDir() !== undefined) return;
  try {
    const parent = resolve(cacheFolder());
    const directory = join(parent, 'compiled');
    for (const path of [parent, directory]) ensurePrivateDirectory(path);
    node.enableCompileCache(directory);
  } catch {
    // Without a cache the command only starts more slowly.
  }
}

/** Creates nothing in a directory of another user: under sudo, HOME may still be the caller's. */
function ensurePrivateDirectory(path: string): void {
  // The root is its own parent, and is missing for an unmapped drive on Windows.
  if (!existsSync(path) && dirname(path) !== path) {
    ensurePrivateDirectory(dirname(path));
    mkdirSync(path, 0o700);
  }
  refuseForeignDirectory(path);
}
