import { isAbsolute, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type Static, Type } from '@sinclair/typebox';
import { realPath } from '../ansible/inventory/control-machine.ts';
import { usageError } from '../core/errors.ts';
import { orElse } from '../core/or-else.ts';
import { oneLine } from '../core/wording.ts';
import { git } from '../k3s/checkout/git.ts';
import { repositoryName } from '../k3s/checkout/repository-name.ts';
import { branchAmbiguous } from './error-codes.ts';

export const sourceSchema = Type.Object({
  /** Clones of one repository have one of these names in common. The first is for users; none has credentials. */
  repository: Type.Array(Type.String()),
  /** A worker has one. Empty for a command that cannot determine its branch: any will do. */
  branches: Type.Array(Type.String()),
});

/** The repository and branch of a worker, or of the workers that a command needs. */
export type Source = Static<typeof sourceSchema>;

/** An unknown source matches all: a command then waits for a wave or a worker that may be changing its clusters. */
export function sourcesMatch(one: Source | undefined, other: Source | undefined): boolean {
  if (one === undefined || other === undefined) return true;
  const overlap = (a: readonly string[], b: readonly string[]): boolean =>
    a.length === 0 || b.length === 0 || a.some((name) => b.includes(name));
  return overlap(one.repository, other.repository) && overlap(one.branches, other.branches);
}

/** `main of example.com/shop/clusters` */
export function sourceText({ repository: [name], branches }: Source): string {
  return oneLine(`${branches.join(' or ') || 'any branch'} of ${name}`);
}

async function gitLines(top: string, ...args: readonly string[]): Promise<string[]> {
  return ((await git(top, ...args)) ?? '').split(/\r?\n/).filter((line) => line !== '');
}

/** `undefined` for a detached HEAD. */
export async function currentBranch(top: string): Promise<string | undefined> {
  const [ref] = await gitLines(top, 'symbolic-ref', '--quiet', 'HEAD');
  return ref?.replace(/^refs\/heads\//, '');
}

/** The remote that a branch is fetched from; `undefined` if the clone has none. */
export async function remoteOf(top: string, branch: string | undefined): Promise<string | undefined> {
  const remotes = await gitLines(top, 'remote');
  const configured = branch === undefined ? [] : await gitLines(top, 'config', `branch.${branch}.remote`);
  return [...configured, 'origin', ...remotes].find((name) => remotes.includes(name));
}

/**
 * The names of a clone's repository: its URL before and after `insteadOf`, and for ssh aliases and mirrors the owner and name with
 * the first commit. That commit alone would not do, because forks share it and shallow clones lack it.
 */
export async function repositoryNames(
  top: string,
  remote: string | undefined,
  ref: string,
): Promise<string[]> {
  const [first] = await gitLines(top, 'rev-list', '--first-parent', '--max-parents=0', ref, '--');
  // A container sees the same clone at another path.
  if (remote === undefined) return [realPath(top), `without remote ${first}`];
  const urls = [
    ...(await gitLines(top, 'config', '--get-all', `remote.${remote}.url`)).slice(0, 1),
    ...(await gitLines(top, 'remote', 'get-url', '--', remote)),
  ];
  const locations = urls.flatMap((url) => locationOf(url, top) ?? []);
  if (locations.length === 0) return [`the repository that begins with ${first}`];
  const withoutHost = locations
    .filter((location) => !isAbsolute(location))
    .map((location) => `${location.split('/').slice(1).slice(-2).join('/')} ${first}`);
  return [...new Set([...locations, ...withoutHost])];
}

/** `host/path` or a local path; `undefined` if a secret could remain in it. @see https://git-scm.com/docs/git-clone#_git_urls */
function locationOf(url: string, top: string): string | undefined {
  const path = orElse(() => fileURLToPath(url), url);
  // Only the https URLs of Azure DevOps have `_git`.
  if (/^[^/]{2,}:/.test(path)) return repositoryName(url)?.toLowerCase().replace('/_git/', '/');
  return realPath(resolve(top, path)).replace(/[\\/]?\.git$/, '');
}

/** The sources whose workers may be meant for HEAD, the most likely first. */
export async function sourcesOfHead(top: string): Promise<readonly Source[]> {
  const branch = await currentBranch(top);
  const remote = await remoteOf(top, branch);
  const repository = await repositoryNames(top, remote, 'HEAD');
  const prefix = remote === undefined ? 'refs/heads/' : `refs/remotes/${remote}/`;
  const branchesThat = async (...filter: readonly string[]): Promise<string[]> =>
    (await gitLines(top, 'for-each-ref', '--format=%(refname)', ...filter, prefix))
      .map((ref) => ref.slice(prefix.length))
      .filter((name) => name !== 'HEAD');
  if (branch !== undefined && (await branchesThat()).includes(branch))
    return [{ repository, branches: [branch] }];
  const upstream = branch === undefined ? [] : await gitLines(top, 'config', `branch.${branch}.merge`);
  const candidates = [
    branch === undefined ? [] : [branch],
    upstream.map((ref) => ref.replace(/^refs\/heads\//, '')),
    await branchesThat('--points-at', 'HEAD'),
    await branchesThat('--contains', 'HEAD'),
  ].filter((branches) => branches.length > 0);
  return (candidates.length === 0 ? [[]] : candidates).map((branches) => ({ repository, branches }));
}

/**
 * The first candidate that has had workers; if none has, all of them together.
 * @throws FleetError GIT_BRANCH if it has had workers of several branches
 */
export function chooseSource(candidates: readonly Source[], ofWorkers: readonly Source[]): Source {
  const repository = candidates[0]?.repository ?? [];
  const branchesOf = (sources: readonly Source[]): string[] =>
    [...new Set(sources.flatMap(({ branches }) => branches))].sort();
  for (const candidate of candidates) {
    const branches = branchesOf(ofWorkers.filter((source) => sourcesMatch(source, candidate)));
    if (branches.length === 1) return { repository, branches };
    if (branches.length > 1) throw usageError(branchAmbiguous({ branches }));
  }
  return { repository, branches: branchesOf(candidates) };
}
