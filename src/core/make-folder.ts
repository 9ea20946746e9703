import { existsSync, mkdirSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { directoryNotCreated } from './error-codes.ts';
import { usageError } from './errors.ts';
import { whyFailed } from './system-failure.ts';

/**
 * Creates a directory and its missing parents. Node's `recursive` option never returns in /proc, where mkdir fails as if the parent were
 * missing.
 * @throws FleetError FOLDER_UNMAKABLE
 */
export function makeFolder(path: string, mode?: number): void {
  try {
    mkdirSync(path, mode);
  } catch (error) {
    const above = dirname(path);
    if ((error as NodeJS.ErrnoException).code === 'ENOENT' && !existsSync(above)) {
      makeFolder(above, mode);
      makeFolder(path, mode);
    } else if (statSync(path, { throwIfNoEntry: false })?.isDirectory() !== true) {
      throw usageError({ ...directoryNotCreated({ path, reason: whyFailed(error) }), cause: error });
    }
  }
}
