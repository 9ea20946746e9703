import { existsSync, mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative, sep } from 'node:path';
import pLimit from 'p-limit';
import { asFleetErrors, FleetError, usageError } from '../core/errors.ts';
import { orElse } from '../core/or-else.ts';
import { retry } from '../core/retry.ts';
import { makePrivateFolder } from '../core/state-folder.ts';
import { jsonText } from '../core/whole-number.ts';
import { gitFailed } from '../k3s/checkout/error-codes.ts';
import { git, worktreeRootOf } from '../k3s/checkout/git.ts';
import { type OperationContext, warn } from '../k3s/operation/context.ts';
import { branchMissing, branchUnreachable, commitNotOnBranch } from './error-codes.ts';
import type { Tip } from './job.ts';
import { currentBranch, remoteOf, repositoryNames, type Source } from './source.ts';

/** The files of one commit, in a temporary directory. */
export interface Tree {
  readonly root: string;
  /** The directory that corresponds to the worker's own. */
  readonly folder: string;
}

/** The branch after an attempt to fetch it. */
interface Fetched {
  /** The commits that it was at, newest first. */
  readonly commits: readonly string[];
  readonly failure: FleetError | undefined;
}

/** The clone in which a worker was started. Its working tree is never changed, so several workers can share it. */
export class Checkout {
  readonly #oneAtATime = pLimit(1);
  /** A fetch that has not begun yet. */
  #nextFetch: Promise<Fetched> | undefined;

  private constructor(
    readonly top: string,
    readonly branch: string,
    /** Absent if the clone has none: then its own branch counts. */
    private readonly remote: string | undefined,
    private readonly context: Pick<OperationContext, 'emit'>,
  ) {}

  /** @param named default: the branch that is checked out. @throws FleetError if the branch cannot be fetched */
  static async open(named: string | undefined, context: Pick<OperationContext, 'emit'>): Promise<Checkout> {
    const top = await worktreeRootOf(process.cwd());
    const branch = named ?? (await currentBranch(top));
    if (branch === undefined || (await git(top, 'check-ref-format', `refs/heads/${branch}`)) === undefined)
      throw usageError(branchMissing({ clone: top, branch: named }));
    const checkout = new Checkout(top, branch, await remoteOf(top, branch), context);
    await checkout.#fetch();
    if ((await git(top, 'rev-parse', '--verify', '--quiet', checkout.#ref)) === undefined)
      throw usageError(branchMissing({ clone: top, branch }));
    return checkout;
  }

  get #ref(): string {
    return this.remote === undefined
      ? `refs/heads/${this.branch}`
      : `refs/remotes/${this.remote}/${this.branch}`;
  }

  async source(): Promise<Source> {
    return { repository: await repositoryNames(this.top, this.remote, this.#ref), branches: [this.branch] };
  }

  /** Checks out a commit of the branch, also if the remote is unreachable. @throws FleetError COMMIT_NOT_ON_BRANCH */
  async treeOf(commit: string): Promise<Tree> {
    const { commits, failure } = await this.#fetched();
    if (!commits.includes(commit)) throw failure ?? this.#notOnBranch(commit);
    if (failure !== undefined) warn(this.context, failure.toFault());
    return this.#oneAtATime(() => this.#checkOut(commit));
  }

  /** Asks the remote where the branch is now. @throws FleetError if it does not answer, or the commit has left the branch */
  async tipAfter(commit: string): Promise<Tip> {
    const { commits, failure } = await this.#fetched();
    if (failure !== undefined)
      throw new FleetError(branchUnreachable({ branch: this.branch, cause: failure }));
    if (!commits.includes(commit)) throw this.#notOnBranch(commit);
    return { branch: this.branch, commit: commits[0] ?? commit };
  }

  #notOnBranch(commit: string): FleetError {
    return new FleetError(commitNotOnBranch({ branch: this.branch, commit }));
  }

  /** Jobs share a fetch only if it begins after they have asked: a running one may have missed a push. */
  #fetched(): Promise<Fetched> {
    this.#nextFetch ??= this.#oneAtATime(async () => {
      this.#nextFetch = undefined;
      const failure = await this.#fetch().catch((error: unknown) => asFleetErrors(error)[0]);
      // The other commits of a merged pull request were never the state of the branch, and were not reviewed one by one.
      const commits = (await git(this.top, 'rev-list', '--first-parent', this.#ref, '--')) ?? '';
      return { commits: commits.split('\n'), failure };
    });
    return this.#nextFetch;
  }

  async remove({ root }: Tree): Promise<void> {
    rmSync(root, { recursive: true, force: true });
    await this.#oneAtATime(() => git(this.top, 'worktree', 'remove', '--force', root)).catch(() => {});
  }

  async #checkOut(commit: string): Promise<Tree> {
    const root = realpathSync(mkdtempSync(join(tmpdir(), 'fleet-worker-')));
    const tree = { root, folder: join(root, relative(this.top, process.cwd())) };
    try {
      await this.#shared('worktree', 'add', '--quiet', '--detach', root, commit);
      if (existsSync(join(root, '.gitmodules')))
        await git(root, 'submodule', 'update', '--quiet', '--init', '--recursive');
      mkdirSync(tree.folder, { recursive: true });
      await this.#linkOwnFiles(root);
      return tree;
    } catch (error) {
      void this.remove(tree);
      throw error;
    }
  }

  /** What git ignores belongs to this site: keys, airgap bundles, node_modules. Journals must outlive the tree. */
  async #linkOwnFiles(root: string): Promise<void> {
    const journals = relative(this.top, join(process.cwd(), '.fleet'));
    makePrivateFolder('.fleet');
    const ignored = await git(
      this.top,
      'ls-files',
      '-z',
      '--others',
      '--ignored',
      '--exclude-standard',
      '--directory',
    );
    for (const path of [journals, ...(ignored ?? '').split('\0').filter((one) => one !== '')]) {
      const [own, link] = [this.top, root].map((folder) => join(folder, path.replace(/\/$/, ''))) as [
        string,
        string,
      ];
      // A file of the commit wins.
      orElse(() => {
        mkdirSync(dirname(link), { recursive: true });
        symlinkSync(own, link);
      }, undefined);
    }
  }

  async #fetch(): Promise<undefined> {
    if (this.remote === undefined) return;
    await this.#shared(
      'fetch',
      '--quiet',
      '--no-tags',
      this.remote,
      `+refs/heads/${this.branch}:${this.#ref}`,
    );
  }

  /** Another worker in this clone may be writing the same file of git. */
  #shared(...args: readonly string[]): Promise<unknown> {
    return retry(
      () => git(this.top, ...args),
      (error, retries) => {
        const output = error instanceof FleetError ? gitFailed.detailsOf(error)?.stderr : undefined;
        if (retries >= 5 || !/\block\b|commondir/.test(output ?? '')) throw error;
        return 200;
      },
    );
  }
}

/** A copy of plain data whose paths in the tree begin at the worker's directory: the tree is gone when somebody reads them. */
export function withRelativePaths<Data>(data: Data, { root, folder }: Tree): Data {
  const inJson = (path: string): string => JSON.stringify(path && join(path, sep)).slice(1, -1);
  const text = jsonText(data)
    .replaceAll(inJson(folder), '')
    .replaceAll(inJson(root), () => inJson(relative(folder, root)));
  return JSON.parse(text) as Data;
}
