import { sh } from '../../core/shell.ts';
import type { Run, Write } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';

/**
 * Writes a file that belongs to root.
 * @param mode default: only root can read it
 */
export function rootFile(path: string, content: Write['content'], mode = '0600'): Write {
  return { kind: 'write', path, content, mode, owner: 'root', group: 'root' };
}

/** Creates a directory with its parents. With `isPrivate`, new directories get mode 0700. */
export function makeFolder(path: string, isPrivate = false): Run {
  return {
    kind: 'run',
    what: `make ${path}`,
    subject: dangerSubject('new-directory', path),
    script: isPrivate ? sh`umask 077; mkdir -p ${path}` : sh`mkdir -p ${path}`,
  };
}
