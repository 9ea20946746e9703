import { posix } from 'node:path';
import type { FileStat, FileState } from '../facts/file.ts';

/** Ansible's `state` for a path. Devices, pipes and sockets count as files. */
export function stateOf(stat: FileStat | undefined): 'absent' | 'link' | 'directory' | 'hard' | 'file' {
  if (stat === undefined) return 'absent';
  if (stat.type === 'link' || stat.type === 'directory') return stat.type;
  return (stat.links ?? 1) > 1 ? 'hard' : 'file';
}

/** The file state with new attributes. For a symlink, they apply to the link or, with `follow`, to its target. */
export function withStat(file: FileState, stat: FileStat, follow: boolean): FileState {
  if (file.self?.type !== 'link') return { self: stat, followed: stat };
  return follow ? { ...file, followed: stat } : { ...file, self: stat };
}

/** The target of a symlink, which may not exist. Other paths are returned unchanged. */
export function followedPath(path: string, { realPath, linkTarget }: FileState): string {
  return realPath ?? (linkTarget === undefined ? path : posix.resolve(posix.dirname(path), linkTarget));
}

/** Unlike `posix.join`, keeps `..`, which cannot be resolved textually after a symlink. */
export function pathIn(directory: string, name: string): string {
  return `${directory.replace(/\/+$/, '')}/${name}`;
}
