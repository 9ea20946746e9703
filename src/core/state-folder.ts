import { statSync, writeFileSync } from 'node:fs';
import { join, resolve, sep } from 'node:path';
import { makeFolder } from './make-folder.ts';
import { orElse } from './or-else.ts';

/** Journals, drift reports, the progress of rollouts and rotated tokens. Relative to the working directory. */
const stateFolder = '.fleet';

/** Creates a directory with mode 0700. Git ignores it if it is in `.fleet`. @throws FleetError FOLDER_UNMAKABLE */
export function makePrivateFolder(path: string): void {
  makeFolder(path, 0o700);
  if (join(resolve(path), sep).startsWith(join(resolve(stateFolder), sep))) ignoreStateFolder();
}

/** Gives `.fleet` a .gitignore, unless the directory is missing or read-only, or has one. A full disk may have left that empty. */
export function ignoreStateFolder(): void {
  const path = join(stateFolder, '.gitignore');
  orElse(() => {
    if (!statSync(path, { throwIfNoEntry: false })?.size) writeFileSync(path, '*\n');
  }, undefined);
}
