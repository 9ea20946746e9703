import { rmSync } from 'node:fs';
import { orElse } from './or-else.ts';

const paths = new Set<string>();

/**
 * Registers a temporary file for `removeTemporaryFiles`.
 * @returns a function to call once the file is gone
 */
export function removeAtExit(path: string): () => void {
  paths.add(path);
  return () => void paths.delete(path);
}

/** For a forced exit, as after a second Ctrl-C, when no `finally` runs. */
export function removeTemporaryFiles(): void {
  for (const path of paths) orElse(() => rmSync(path, { force: true }), undefined);
}
