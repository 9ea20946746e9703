import { realPath } from './control-machine.ts';

/** A test for one walk through directories: true only at the first path to each, so that symlinks cannot make the walk endless. */
export function firstVisits(): (directory: string) => boolean {
  const visited = new Set<string>();
  return (directory) => visited.size < visited.add(realPath(directory)).size;
}
