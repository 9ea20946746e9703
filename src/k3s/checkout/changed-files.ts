import { lstatSync } from 'node:fs';
import { basename, dirname, join, relative, resolve, sep } from 'node:path';
import { isFolder, realPath } from '../../ansible/inventory/control-machine.ts';
import { globMatcher } from '../../core/glob.ts';
import { pathKey, portablePath } from '../../core/local-system.ts';
import { orElse } from '../../core/or-else.ts';
import { type MergeBase, mergeBaseOf } from './commit.ts';
import { git, worktreeRootOf } from './git.ts';

/** The differences between a commit and the working trees, with full paths. */
export interface Differences {
  readonly changed: readonly string[];
  /** The changed paths that only lead through a symlink to a changed file, with that file. */
  readonly linked?: ReadonlyMap<string, string>;
  /** Changed paths that may point to other files: symlinks, submodules and nested repositories. */
  readonly leading: readonly string[];
  /** Files that are gone, with their new path if they were only renamed. */
  readonly gone: ReadonlyMap<string, string | undefined>;
  /** Paths that git ignores, and so cannot compare. */
  readonly ignored: readonly string[];
  /** Submodules that differ, whose files are not compared. */
  readonly submodules: readonly string[];
  /** The commit that each working tree is compared with. */
  readonly commits: ReadonlyMap<string, string>;
  /** The history is too short to find the merge base. */
  readonly lacksHistory: boolean;
}

/**
 * Compares the working trees of these directories, including uncommitted changes, with their merge base with the named commit.
 * @throws FleetError
 */
export async function differencesSince(named: string, folders: readonly string[]): Promise<Differences> {
  const tops = new Map<string, string[]>();
  for (const folder of new Set(folders)) {
    const top = await worktreeRootOf(folder);
    tops.set(top, [...(tops.get(top) ?? []), folder]);
  }
  const all = [];
  for (const [top, directories] of tops)
    all.push(await differencesIn(top, await mergeBaseOf(top, named), directories));
  return {
    changed: all.flatMap(({ changed }) => changed),
    linked: new Map(all.flatMap(({ linked = [] }) => [...linked])),
    leading: all.flatMap(({ leading }) => leading),
    gone: new Map(all.flatMap(({ gone }) => [...gone])),
    ignored: all.flatMap(({ ignored }) => ignored),
    submodules: all.flatMap(({ submodules }) => submodules),
    commits: new Map(all.flatMap(({ commits }) => [...commits])),
    lacksHistory: all.some(({ lacksHistory }) => lacksHistory),
  };
}

/** Compares one working tree with a commit. @param folders where ignored files are looked for */
export async function differencesIn(
  top: string,
  { commit, isLatest }: MergeBase,
  folders: readonly string[],
): Promise<Differences> {
  // Only exact renames: inventories of different clusters are too similar for fuzzy matching.
  const raw = await git(top, 'diff', '--raw', '-z', '--no-ext-diff', '--find-renames=100%', commit, '--');
  const entries = [...entriesOf((raw ?? '').split('\0'))];
  const others = ['ls-files', '--others', '--exclude-standard', '-z'];
  const unknown = await git(top, ...others);
  const within = folders
    .filter(isFolder)
    .map((folder) => `:(top,literal)${portablePath(relative(top, realPath(folder)))}`);
  const ignored =
    within.length === 0 ? '' : await git(top, ...others, '--ignored', '--directory', '--', ...within);
  const full = (path: string): string => resolve(top, path);
  const [before, added] = [entries.flatMap(({ paths }) => paths).map(full), pathsIn(unknown).map(full)];
  const linked = new Map(await throughLinks(top, before));
  return {
    changed: [...before, ...added, ...linked.keys()],
    linked,
    leading: [
      ...entries.filter(({ modes }) => /1[26]0000/.test(modes)).flatMap(({ paths }) => paths.map(full)),
      ...added.filter((path) => isLink(path) || isFolder(path)),
    ],
    gone: new Map(
      entries
        .filter(({ status }) => 'DR'.includes(status))
        .map(({ paths: [before = '', after] }) => [full(before), after && full(after)]),
    ),
    ignored: pathsIn(ignored).map(full),
    submodules: entries
      .filter(({ modes }) => modes.includes('160000'))
      .flatMap(({ paths }) => paths.map(full)),
    commits: new Map([[top, commit]]),
    lacksHistory: isLatest,
  };
}

/** The other paths of these files, through tracked symlinks: a directory of variables may link to a shared file. */
async function throughLinks(
  top: string,
  files: readonly string[],
): Promise<readonly (readonly [string, string])[]> {
  if (files.length === 0) return [];
  const links = pathsIn(await git(top, 'ls-files', '--stage', '-z'))
    .filter((line) => line.startsWith('120000'))
    .map((line) => resolve(top, line.slice(line.indexOf('\t') + 1)));
  return links.flatMap((link) => {
    const target = realPath(link);
    const reached = files.filter((file) => join(file, sep).startsWith(join(target, sep)));
    return reached.map((file) => [join(link, relative(target, file)), file] as const);
  });
}

function pathsIn(listed: string | undefined): readonly string[] {
  return (listed ?? '').split('\0').filter((path) => path !== '');
}

interface Entry {
  readonly status: string;
  /** The old and the new path of a renamed file, otherwise one. */
  readonly paths: readonly string[];
  /** The old and new file mode, as git prints them. */
  readonly modes: string;
}

/** The output of `git diff --raw -z`: `:MODE MODE HASH HASH STATUS`, then the path or both. */
function* entriesOf(parts: readonly string[]): Generator<Entry> {
  for (let at = 0; parts[at]?.startsWith(':'); ) {
    const [before, after, , , status = ''] = (parts[at] ?? '').slice(1).split(' ');
    const amount = /^[RC]/.test(status) ? 2 : 1;
    yield {
      status: status.slice(0, 1),
      paths: parts.slice(at + 1, at + 1 + amount),
      modes: `${before} ${after}`,
    };
    at += 1 + amount;
  }
}

/** Looks up changed files by path, following symlinks. */
export class ChangedFiles {
  /** The keys of these maps and sets come from `pathKey`. */
  readonly #changed: ReadonlyMap<string, string>;
  readonly #leading: ReadonlySet<string>;
  readonly #ignored: ReadonlySet<string>;
  /** For each directory, one changed file in it or below it. */
  readonly #below = new Map<string, string>();
  readonly #spelled = new Map<string, readonly string[]>();

  constructor(readonly differences: Differences) {
    this.#changed = new Map(
      differences.changed.map((path) => [pathKey(path), differences.linked?.get(path) ?? path]),
    );
    this.#leading = new Set(differences.leading.map((path) => pathKey(path)));
    this.#ignored = new Set(differences.ignored.map((path) => pathKey(path)));
    for (const [key, path] of this.#changed)
      for (let folder = dirname(key); !this.#below.has(folder); folder = dirname(folder))
        this.#below.set(folder, path);
  }

  /** Any changed file. */
  get first(): string | undefined {
    return this.differences.changed[0];
  }

  /** The changed file at a path, which need not exist any more. */
  at(path: string): string | undefined {
    return this.#find(path, (spelled) => this.#exactlyAt(spelled));
  }

  /** A changed file at a path or below it. */
  in(path: string): string | undefined {
    return this.at(path) ?? this.#find(path, (spelled) => this.#below.get(pathKey(spelled)));
  }

  /** The changed files below a directory, with that directory as their prefix even if it is a symlink. */
  allIn(folder: string): readonly string[] {
    if (this.in(folder) === undefined) return [];
    const real = join(realPath(folder), sep);
    return this.differences.changed
      .filter((path) => pathKey(path).startsWith(pathKey(real)))
      .map((path) => join(folder, path.slice(real.length)));
  }

  /** The changed files at a path or below it, with the symlinks that lead there and the files that symlinks there point to. */
  reachedFrom(path: string): readonly string[] {
    return [path, ...(isFolder(path) ? this.allIn(path) : [])]
      .flatMap((file) => this.#spellingsOf(file))
      .flatMap((spelled) => this.#exactlyAt(spelled) ?? []);
  }

  /** The changed files whose paths match a shell pattern. */
  matching(pattern: string): readonly string[] {
    const parts = portablePath(pathKey(pattern)).split('/').map(globMatcher);
    return this.differences.changed.filter((path) => {
      const names = portablePath(pathKey(path)).split('/');
      return names.length === parts.length && names.every((name, index) => parts[index]?.(name));
    });
  }

  /** The content of a deleted file at the base commit. */
  async textBefore(path: string): Promise<string> {
    const tops = [...this.differences.commits.keys()].filter((top) => path.startsWith(join(top, sep)));
    // A submodule has its own working tree inside the outer one.
    const [top] = tops.toSorted((a, b) => b.length - a.length);
    if (top === undefined) return '';
    const name = `${this.differences.commits.get(top)}:${portablePath(relative(top, path))}`;
    return (await git(top, 'show', '--no-textconv', name)) ?? '';
  }

  /** Whether git ignores a file, and cannot compare it. */
  isIgnored(path: string): boolean {
    return this.#find(path, (spelled) => ancestorIn(this.#ignored, spelled)) !== undefined;
  }

  #exactlyAt(spelled: string): string | undefined {
    return this.#changed.get(pathKey(spelled)) ?? ancestorIn(this.#leading, spelled);
  }

  #find(path: string, ask: (spelled: string) => string | undefined): string | undefined {
    for (const spelled of this.#spellingsOf(path)) {
      const found = ask(spelled);
      if (found !== undefined) return found;
    }
    return undefined;
  }

  /** The path with none, some and all links in it followed: both a link and its target may have changed. */
  #spellingsOf(path: string): readonly string[] {
    const known = this.#spelled.get(path);
    if (known !== undefined) return known;
    const above = dirname(path);
    if (above === path) return [path];
    const asWritten = this.#spellingsOf(above).map((folder) => join(folder, basename(path)));
    const all = isLink(path) ? [...new Set([...asWritten, realPath(path)])] : asWritten;
    this.#spelled.set(path, all);
    return all;
  }
}

/** Never throws: most words of a variable are not paths, and some are invalid as paths. */
function isLink(path: string): boolean {
  return orElse(() => lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() === true, false);
}

/** The path itself or its nearest ancestor in the set. */
function ancestorIn(set: ReadonlySet<string>, path: string): string | undefined {
  if (set.size === 0) return undefined;
  for (let at = path; ; at = dirname(at)) {
    if (set.has(pathKey(at))) return at;
    if (at === dirname(at)) return undefined;
  }
}
