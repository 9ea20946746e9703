import { posix } from 'node:path';

/** The fields of a `FileState` that identify a file. */
interface Identity {
  readonly self: { readonly inode?: number } | undefined;
  readonly followed: { readonly inode?: number; readonly device?: number } | undefined;
  readonly linkTarget?: string;
  readonly realPath?: string;
}

/** What check mode knows of a path: what it expects there, then what was observed. */
type StatesAt = (path: string) => readonly Identity[];

/** Linux follows no more: MAXSYMLINKS. */
const mostLinks = 40;

/**
 * Names for the file at a path that are the same for all its paths, as far as the known facts show symlinks, hard links and bind mounts: its
 * entry in its directory, and its inode.
 */
export function subjectsOf(path: string, statesAt: StatesAt, links = 0): readonly string[] {
  const states = statesAt(path);
  const target = targetOf(path, states);
  const inode = target === undefined || states[0]?.self?.inode !== undefined ? inodeOf(states) : undefined;
  return [
    entryOf(path, statesAt, links),
    ...(inode === undefined ? [] : [inode]),
    ...(target === undefined || links >= mostLinks
      ? []
      : [`file:${target}`, ...subjectsOf(target, statesAt, links + 1)]),
  ];
}

function entryOf(path: string, statesAt: StatesAt, links: number): string {
  const parent = posix.dirname(path);
  return parent === path ? '' : `${directoryOf(parent, statesAt, links)}/${posix.basename(path)}`;
}

function directoryOf(path: string, statesAt: StatesAt, links: number): string {
  const states = statesAt(path);
  const target = targetOf(path, states);
  const isPlannedLink = target !== undefined && states[0]?.followed?.inode === undefined;
  if (isPlannedLink && links < mostLinks) return directoryOf(target, statesAt, links + 1);
  return inodeOf(states) ?? entryOf(path, statesAt, links);
}

function targetOf(path: string, [state]: readonly Identity[]): string | undefined {
  if (state?.linkTarget === undefined) return undefined;
  return state.realPath ?? posix.resolve(posix.dirname(path), state.linkTarget);
}

function inodeOf(states: readonly Identity[]): string | undefined {
  const stat = states.find(({ followed }) => followed?.inode !== undefined)?.followed;
  return stat && `${stat.device}:${stat.inode}`;
}
