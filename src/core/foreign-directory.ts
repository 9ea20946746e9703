import { lstatSync } from 'node:fs';

/** @throws Error if another user could have put a program there. On Windows, temporary directories are per user. */
export function refuseForeignDirectory(folder: string): void {
  const { uid, mode } = lstatSync(folder);
  if (process.getuid === undefined) return;
  if (uid !== process.getuid() || (mode & 0o022) !== 0)
    throw new Error(`${folder} belongs to another user, or others may write to it`);
}
