import { rmSync } from 'node:fs';
import { orElse } from './or-else.ts';

const paths = new Set<string>();

function removeAll(): void {
  for (const path of paths) orElse(() => rmSync(path, { force: true }), undefined);
}

/**
 * Removes a temporary file if the process exits first, as after a second Ctrl-C, when no `finally` runs.
 * @returns a function to call once the file is gone
 */
export function removeAtExit(path: string): () => void {
  if (paths.size === 0) process.on('exit', removeAll);
  paths.add(path);
  return () => {
    paths.delete(path);
    if (paths.size === 0) process.off('exit', removeAll);
  };
}
