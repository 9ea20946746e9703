import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { readdir, readlink, realpath, stat } from 'node:fs/promises';
import { isAbsolute, join, resolve, sep } from 'node:path';
import { directoryLinkedTooOften, fileNotRegular } from '../../core/error-codes.ts';
import { usageError } from '../../core/errors.ts';
import { expandHome, permissionsOf } from '../../core/local-system.ts';
import { firstBytesOf, readFileOrPipe } from '../../core/readable.ts';
import type { ControlFact } from '../../engine/fact.ts';
import { localFile } from '../../engine/transfer/local-file.ts';
import { sha256Of } from './file.ts';

/** A file or directory on the control node. */
export type ControlFile =
  | { readonly kind: 'missing'; readonly searched: readonly string[] }
  | {
      readonly kind: 'file';
      readonly path: string;
      readonly sha256: string;
      readonly sizeBytes: number;
      /** Octal text, `0755`. */
      readonly mode: string;
      /** The content; `undefined` above 1 MiB. Such files are uploaded without reading them into memory. */
      readonly bytes?: Buffer;
      /** The first bytes as latin1, of a file without `bytes`. */
      readonly start?: string;
    }
  | { readonly kind: 'directory'; readonly path: string; readonly entries: readonly ControlEntry[] };

/** One entry of a directory tree. */
export interface ControlEntry {
  /** Relative to the root of the tree. */
  readonly name: string;
  /** The type after following symlinks. `link` is a broken symlink or one that points to an ancestor directory. */
  readonly type: 'file' | 'directory' | 'link';
  /** The unresolved target, set for every symlink. */
  readonly linkTarget?: string;
  readonly file: Extract<ControlFile, { kind: 'file' }> | undefined;
}

const MAX_IN_MEMORY_BYTES = 1024 * 1024;

/**
 * Looks up a file on the control node as Ansible does: a relative path is tried in each directory of the search path, first
 * under `subfolder` (`files`, `templates`), then in the directory itself.
 */
export function controlFile(
  name: string,
  searchPath: readonly string[],
  subfolder: 'files' | 'templates' | undefined,
): ControlFact<ControlFile> {
  const candidates = candidatesFor(name, searchPath, subfolder);
  return { key: `control-file:${candidates.join(':')}`, read: () => firstFound(candidates) };
}

/** The paths at which a local file is searched, in order. */
export function candidatesFor(
  name: string,
  searchPath: readonly string[],
  subfolder: 'files' | 'templates' | undefined,
): readonly string[] {
  const path = expandHome(name);
  if (isAbsolute(path)) return [path];
  const folders = searchPath.length === 0 ? ['.'] : searchPath;
  const all = folders.flatMap((folder) => [
    ...(subfolder === undefined ? [] : [resolve(folder, subfolder, name)]),
    resolve(folder, name),
  ]);
  return [...new Set(all)];
}

async function firstFound(candidates: readonly string[]): Promise<ControlFile> {
  for (const path of candidates) {
    const found = await stat(path).catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT' || error.code === 'ENOTDIR') return undefined;
      throw error;
    });
    if (found?.isDirectory())
      return { kind: 'directory', path, entries: await entriesBelow(path, '', new Map()) };
    if (found) return await readControlFile(path);
  }
  return { kind: 'missing', searched: candidates };
}

async function readControlFile(path: string): Promise<Extract<ControlFile, { kind: 'file' }>> {
  const { size, mode } = await stat(path);
  const attributes = { path, sizeBytes: size, mode: await permissionsOf(mode, () => firstBytesOf(path)) };
  if (size <= MAX_IN_MEMORY_BYTES) {
    const bytes = await readFileOrPipe(path);
    return { kind: 'file', ...attributes, sha256: sha256Of(bytes), bytes };
  }
  return {
    kind: 'file',
    ...attributes,
    sha256: (await localFile(path)).sha256,
    start: await firstBytesOf(path),
  };
}

/** Each path to a directory gets its own copy, so symlinks to directories with more symlinks multiply. */
const MAX_PATHS_TO_DIRECTORY = 100;

/** @param visits how often each directory was listed, by its real path */
async function entriesBelow(
  root: string,
  relative: string,
  visits: Map<string, number>,
): Promise<readonly ControlEntry[]> {
  const real = await realpath(join(root, relative));
  const count = (visits.get(real) ?? 0) + 1;
  if (count > MAX_PATHS_TO_DIRECTORY)
    throw usageError(directoryLinkedTooOften({ path: real, root, limit: MAX_PATHS_TO_DIRECTORY }));
  visits.set(real, count);
  const all: ControlEntry[] = [];
  const listed = await readdir(join(root, relative), { withFileTypes: true });
  for (const entry of listed.sort((a, b) => (a.name < b.name ? -1 : 1))) {
    const name = relative === '' ? entry.name : `${relative}/${entry.name}`;
    const path = join(root, name);
    const linkTarget = entry.isSymbolicLink() ? await readlink(path) : undefined;
    const followed = linkTarget === undefined ? entry : await stat(path).catch(() => undefined);
    if (followed === undefined || (linkTarget !== undefined && (await isLinkLoop(root, name)))) {
      all.push({ name, type: 'link', linkTarget, file: undefined });
    } else if (followed.isDirectory()) {
      all.push(
        { name, type: 'directory', linkTarget, file: undefined },
        ...(await entriesBelow(root, name, visits)),
      );
    } else if (followed.isFIFO()) {
      throw usageError({ ...fileNotRegular({ path }), where: { file: path } });
    } else {
      all.push({ name, type: 'file', linkTarget, file: await readControlFile(path) });
    }
  }
  return all;
}

/** Whether a symlink points to one of its ancestor directories, which would be a loop. */
async function isLinkLoop(root: string, name: string): Promise<boolean> {
  const target = await realpath(join(root, name));
  const parts = name.split('/');
  const passed = await Promise.all(parts.map((_, depth) => realpath(join(root, ...parts.slice(0, depth)))));
  return passed.some((directory) => `${directory}${sep}`.startsWith(`${target}${sep}`));
}

/** The SHA-1 of the file that `controlFile` finds, only if the file is too large to hold in memory. */
export function largeFileSha1(name: string, searchPath: readonly string[]): ControlFact<string | undefined> {
  const candidates = candidatesFor(name, searchPath, 'files');
  return {
    key: `control-sha1:${candidates.join(':')}`,
    lasts: 'until-local-action',
    async read() {
      for (const path of candidates) {
        const found = await stat(path).catch(() => undefined);
        if (found === undefined) continue;
        if (!found.isFile() || found.size <= MAX_IN_MEMORY_BYTES) return undefined;
        const hash = createHash('sha1');
        for await (const chunk of createReadStream(path)) hash.update(chunk);
        return hash.digest('hex');
      }
      return undefined;
    },
  };
}
