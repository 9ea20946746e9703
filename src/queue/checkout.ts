import { existsSync, mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative, sep } from 'node:path';
import pLimit from 'p-limit';
import { asFleetErrors, FleetError, usageError } from '../core/errors.ts';
import { orElse } from '../core/or-else.ts';
import { retry } from '../core/retry.ts';
import { jsonText } from '../core/whole-number.ts';
import { oneLine } from '../core/wording.ts';
import { git, worktreeRootOf } from '../gitops/git.ts';
import { type OperationContext, warn } from '../k3s/operation/context.ts';

/** The files of one commit, in a temporary directory. */
export interface Tree {
  readonly root: string;
  /** The directory that corresponds to the worker's own. */
  readonly folder: string;
}

/** The clone in which a worker was started. Its working tree is never changed, so several workers can share it. */
export class Checkout {
  readonly #oneAtATime = pLimit(1);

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
    const branch = named ?? (await git(top, 'symbolic-ref', '--quiet', '--short', 'HEAD'))?.trim();
    if (branch === undefined || (await git(top, 'check-ref-format', `refs/heads/${branch}`)) === undefined)
      throw noBranch(top, named);
    const remotes = ((await git(top, 'remote')) ?? '').split('\n').filter((name) => name !== '');
    const remote =
      (await git(top, 'config', `branch.${branch}.remote`))?.trim() ??
      (remotes.includes('origin') ? 'origin' : remotes[0]);
    const checkout = new Checkout(top, branch, remotes.includes(remote ?? '') ? remote : undefined, context);
    await checkout.#fetch();
    if ((await git(top, 'rev-parse', '--verify', '--quiet', checkout.#ref)) === undefined)
      throw noBranch(top, branch);
    return checkout;
  }

  get #ref(): string {
    return this.remote === undefined
      ? `refs/heads/${this.branch}`
      : `refs/remotes/${this.remote}/${this.branch}`;
  }

  /** Fetches the branch, and checks out one of its commits. @throws FleetError COMMIT_NOT_ON_BRANCH */
  treeOf(commit: string): Promise<Tree> {
    return this.#oneAtATime(async () => {
      // Always, so that a commit which was taken off the branch is refused.
      const failure = await this.#fetch().catch((error: unknown) => asFleetErrors(error)[0]);
      // The other commits of a merged pull request were never the state of the branch, and were not reviewed one by one.
      const commits = (await git(this.top, 'rev-list', '--first-parent', this.#ref, '--')) ?? '';
      if (!commits.split('\n').includes(commit))
        throw (
          failure ??
          new FleetError({
            code: 'COMMIT_NOT_ON_BRANCH',
            message: `the worker takes only commits of the branch ${oneLine(this.branch)}, and ${commit.slice(0, 12)} is none`,
            fix: `Push the commit to ${oneLine(this.branch)}, or check that branch out and pull it.`,
          })
        );
      if (failure !== undefined) warn(this.context, failure.toFault());
      return this.#checkOut(commit);
    });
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
    mkdirSync(join(this.top, journals), { recursive: true, mode: 0o700 });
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
        if (retries >= 5 || !/\block\b|commondir/.test(String(error))) throw error;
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

function noBranch(top: string, branch: string | undefined): FleetError {
  return usageError({
    code: 'GIT_BRANCH',
    message:
      branch === undefined
        ? `no branch is checked out in ${top}`
        : `there is no branch ${JSON.stringify(branch)} in ${top}`,
    fix: 'Name the branch whose commits the worker takes: --branch main.',
  });
}
