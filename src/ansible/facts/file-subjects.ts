import { posix } from 'node:path';

/** The fields of a `FileState` that identify a file. */
interface FileIdentity {
  readonly self: { readonly inode?: number } | undefined;
  readonly followed: { readonly inode?: number; readonly device?: number } | undefined;
  readonly linkTarget?: string;
  readonly realPath?: string;
}

/** The states of a path in check mode: predicted first, then observed. */
type StatesAt = (path: string) => readonly FileIdentity[];

/** Linux's limit, MAXSYMLINKS. */
const maxSymlinks = 40;

/**
 * Path-independent identifiers of a file: its directory entry and its inode. They resolve the symlinks, hard links and bind
 * mounts that the known facts reveal.
 */
export function subjectsOf(path: string, statesAt: StatesAt, links = 0): readonly string[] {
  const states = statesAt(path);
  const target = targetOf(path, states);
  const inode = target === undefined || states[0]?.self?.inode !== undefined ? inodeOf(states) : undefined;
  return [
    entryOf(path, statesAt, links),
    ...(inode === undefined ? [] : [inode]),
    ...(target === undefined || links >= maxSymlinks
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
  if (isPlannedLink && links < maxSymlinks) return directoryOf(target, statesAt, links + 1);
  return inodeOf(states) ?? entryOf(path, statesAt, links);
}

function targetOf(path: string, [state]: readonly FileIdentity[]): string | undefined {
  if (state?.linkTarget === undefined) return undefined;
  return state.realPath ?? posix.resolve(posix.dirname(path), state.linkTarget);
}

function inodeOf(states: readonly FileIdentity[]): string | undefined {
  const stat = states.find(({ followed }) => followed?.inode !== undefined)?.followed;
  return stat && `${stat.device}:${stat.inode}`;
}
