import { createHash } from 'node:crypto';
import { join, relative, resolve, sep } from 'node:path';
import { realPath } from '../../ansible/inventory/control-machine.ts';
import type { LoadedFleet } from '../../ansible/inventory/loaded-fleet.ts';
import { expandHome } from '../../core/local-system.ts';
import { cacheByString } from '../../core/once-per.ts';
import type { Cluster } from '../inventory/cluster.ts';
import { ChangedFiles, differencesIn } from './changed-files.ts';
import { git } from './git.ts';
import type { Head } from './head.ts';
import { isSameProject, repositoryName } from './repository-name.ts';
import { changedPathsOf } from './used-files.ts';

/** The state in git of the files that a cluster uses. */
export interface Revision {
  /** Absent without a remote. */
  readonly repository?: string;
  /** Identifies the repository under any URL. Absent in a shallow clone. */
  readonly rootCommit?: string;
  readonly commit: string;
  /** The committer date, which a rebase renews. UTC in ISO 8601. */
  readonly committedAt: string;
  /** The used files have uncommitted changes. */
  readonly modified: boolean;
  /** Of the used files in the commit, so that a clone without this commit can compare them. */
  readonly filesDigest: string;
}

/** Where a checkout stands relative to another revision. */
export interface Order {
  readonly isBehind: boolean;
  readonly decidedBy: 'ancestry' | 'time';
}

/** The latest ancestors of a commit. One call of git serves all clusters of a repository. */
const recentAncestors = cacheByString((key): Promise<string | undefined> => {
  const [top = '', commit = ''] = key.split('\0');
  // The full comparison reports the error.
  return git(top, 'rev-list', '--max-count=1000', commit, '--').catch(() => undefined);
});

/** The working tree from which a cluster was loaded. Its methods throw a FleetError if git fails. */
export class Checkout {
  #revision: Promise<Revision | undefined> | undefined;
  /** The used files that the commit has. */
  #tracked: readonly string[] = [];

  /** @param otherFiles used besides those that the inventory leads to */
  constructor(
    private readonly head: Head,
    private readonly fleet: LoadedFleet,
    private readonly cluster: Cluster,
    private readonly otherFiles: readonly string[],
  ) {}

  /** Fast path. After `false`, `orderTo` decides. */
  async surelyContains(other: string): Promise<boolean> {
    const { top, commit } = this.head;
    if (commit === undefined) return false;
    return commit === other || (await recentAncestors(`${top}\0${commit}`))?.includes(other) === true;
  }

  /** `undefined` if none of the used files is committed. */
  revision(): Promise<Revision | undefined> {
    this.#revision ??= this.#readRevision();
    return this.#revision;
  }

  async isDetached(): Promise<boolean> {
    return (await this.#git('symbolic-ref', '--quiet', 'HEAD')) === undefined;
  }

  /** `undefined` for a revision of another repository. */
  async orderTo(other: Revision): Promise<Order | undefined> {
    const own = await this.revision();
    if (own === undefined) return undefined;
    const isFetched = await this.#has(other.commit);
    const base = isFetched ? await this.#git('merge-base', own.commit, other.commit) : undefined;
    if (base === other.commit) return { isBehind: false, decidedBy: 'ancestry' };
    if (base === own.commit) return { isBehind: true, decidedBy: 'ancestry' };
    if (!isFetched && !maySharePast(own, other)) return undefined;
    const leadMs = Date.parse(own.committedAt) - Date.parse(other.committedAt);
    // Commit times have whole seconds. A complete clone that lacks a commit cannot be ahead of it.
    const losesTie = !isFetched && own.rootCommit !== undefined;
    return { isBehind: leadMs < 0 || (leadMs === 0 && losesTie), decidedBy: 'time' };
  }

  /** Whether the used files of another revision are neither those of this commit nor those of the working tree. */
  async differsFrom(other: Revision): Promise<boolean> {
    const own = await this.revision();
    if (other.modified) return true;
    if (own?.filesDigest === other.filesDigest) return false;
    // After a `git pull` the working tree no longer has the inventory that was loaded.
    if (!(await this.#has(other.commit)) || (await this.#currentCommit()) !== own?.commit) return true;
    return this.#hasChangesSince(other.commit);
  }

  async #readRevision(): Promise<Revision | undefined> {
    const commit = this.head.commit ?? (await this.#currentCommit());
    if (commit === undefined) return undefined;
    const used = await this.#usedEntries(commit);
    if (used.size === 0) return undefined;
    this.#tracked = [...used.keys()];
    const [repository, rootCommit, stamped = '', modified] = await Promise.all([
      this.#repository(),
      this.#rootOf(commit),
      this.#git('rev-list', '--max-count=1', '--timestamp', commit, '--'),
      this.#hasChangesSince(commit),
    ]);
    return {
      repository,
      rootCommit,
      commit,
      committedAt: new Date(Number.parseInt(stamped, 10) * 1000).toISOString(),
      modified,
      filesDigest: createHash('sha256')
        .update([...used.values()].join('\0'))
        .digest('hex'),
    };
  }

  /** The lines of `git ls-tree` for the used files, by path: `MODE TYPE HASH<tab>PATH`. */
  async #usedEntries(commit: string): Promise<ReadonlyMap<string, string>> {
    const { top } = this.head;
    const entries = ((await this.#git('ls-tree', '-r', '-z', commit)) ?? '')
      .split('\0')
      .filter((line) => line !== '')
      .map((line) => [resolve(top, line.slice(line.indexOf('\t') + 1)), line] as const);
    // Compared with an empty tree, every file has changed.
    const all = new ChangedFiles({
      changed: entries.map(([path]) => path),
      leading: entries.filter(([, line]) => /^1[26]0000/.test(line)).map(([path]) => path),
      gone: new Map(),
      ignored: [],
      submodules: [],
      commits: new Map([[top, commit]]),
      lacksHistory: false,
    });
    const used = new Set((await this.#usedPaths(all)).flatMap((path) => all.reachedFrom(path)));
    return new Map(entries.filter(([path]) => used.has(path)));
  }

  async #hasChangesSince(commit: string): Promise<boolean> {
    const { top } = this.head;
    const folders = this.fleet.folders.filter((one) => join(realPath(one), sep).startsWith(join(top, sep)));
    const differences = await differencesIn(top, { commit, isLatest: false }, folders);
    const isInput = (path: string): boolean => !relative(top, path).split(sep).includes('.fleet');
    const changed = new ChangedFiles({ ...differences, changed: differences.changed.filter(isInput) });
    return (
      this.#tracked.some((path) => changed.at(path) !== undefined) ||
      (await this.#usedPaths(changed)).length > 0
    );
  }

  async #usedPaths(changed: ChangedFiles): Promise<readonly string[]> {
    const paths = this.otherFiles
      .map((file) => resolve(expandHome(file)))
      .filter((path) => changed.at(path) !== undefined);
    for await (const path of changedPathsOf(this.fleet, this.cluster, changed)) paths.push(path);
    return paths;
  }

  async #repository(): Promise<string | undefined> {
    const remotes = (await this.#git('config', '--get-regexp', '^remote\\..*\\.url$'))?.split('\n') ?? [];
    const line = remotes.find((one) => one.startsWith('remote.origin.url ')) ?? remotes[0];
    return line === undefined ? undefined : repositoryName(line.slice(line.indexOf(' ') + 1));
  }

  async #rootOf(commit: string): Promise<string | undefined> {
    if ((await this.#git('rev-parse', '--is-shallow-repository')) === 'true') return undefined;
    return this.#git('rev-list', '--first-parent', '--max-parents=0', commit, '--');
  }

  #currentCommit(): Promise<string | undefined> {
    return this.#git('rev-parse', '--verify', '--quiet', 'HEAD');
  }

  /** Without `--missing`, a partial clone would fetch the commit. */
  async #has(commit: string): Promise<boolean> {
    const flags = ['--missing=allow-any', '--ignore-missing', '--max-count=1'];
    return (await this.#git('rev-list', ...flags, commit, '--')) === commit;
  }

  async #git(...args: readonly string[]): Promise<string | undefined> {
    return (await git(this.head.top, ...args))?.trim();
  }
}

/** True unless root commits or remotes show that these are two repositories. */
function maySharePast(one: Revision, other: Revision): boolean {
  const evidence = [
    ...(one.rootCommit && other.rootCommit ? [one.rootCommit === other.rootCommit] : []),
    ...(one.repository && other.repository ? [isSameProject(one.repository, other.repository)] : []),
  ];
  return evidence.length === 0 || evidence.includes(true);
}
