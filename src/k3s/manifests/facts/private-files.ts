import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';

/**
 * The files in a folder that belong to root and have mode 0600, by name: releases of fleet that kept no record wrote all manifests so,
 * and a file that somebody copies there by hand is usually readable by all.
 */
export function privateFiles(folder: string): Fact<ReadonlySet<string>> {
  return {
    key: `folder-private:${folder}`,
    sh: sh`cd ${folder} 2> /dev/null && find . -maxdepth 1 -type f -user 0 -perm 600; true`,
    parse: ({ stdout }) =>
      new Set(stdout.split('\n').flatMap((line) => (line.startsWith('./') ? [line.slice(2)] : []))),
  };
}
