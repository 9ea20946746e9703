import { posix } from 'node:path';
import type { FileStat, FileState } from '../facts/file.ts';

/** Ansible's word for what is at a path. Devices, pipes and sockets count as files. */
export function stateOf(stat: FileStat | undefined): 'absent' | 'link' | 'directory' | 'hard' | 'file' {
  if (stat === undefined) return 'absent';
  if (stat.type === 'link' || stat.type === 'directory') return stat.type;
  return (stat.links ?? 1) > 1 ? 'hard' : 'file';
}

/** What is at a path after new attributes: those of a link or, with `follow`, of its target. */
export function withStat(file: FileState, stat: FileStat, follow: boolean): FileState {
  if (file.self?.type !== 'link') return { self: stat, followed: stat };
  return follow ? { ...file, followed: stat } : { ...file, self: stat };
}

/** The path at the end of a link, which may not exist; any other path as it is. */
export function followedPath(path: string, { realPath, linkTarget }: FileState): string {
  return realPath ?? (linkTarget === undefined ? path : posix.resolve(posix.dirname(path), linkTarget));
}

/** A name in a directory. Unlike `posix.join` it keeps `..`, which is not the previous part of the path after a link. */
export function pathIn(directory: string, name: string): string {
  return `${directory.replace(/\/+$/, '')}/${name}`;
}
