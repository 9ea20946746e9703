import { resolve } from 'node:path';
import { expandHome } from '../core/local-system.ts';
import { ChangedFiles, differencesIn } from '../k3s/checkout/changed-files.ts';
import { git } from '../k3s/checkout/git.ts';
import { filesOfOptions, type InventoryOptions } from '../k3s/operation/loaded-cluster.ts';
import type { Tree } from './checkout.ts';
import type { Tip } from './job.ts';

/** The files of a tree that are different at the tip of the branch. */
export async function changesUpTo({ commit }: Tip, { root }: Tree): Promise<ChangedFiles> {
  const differences = await differencesIn(root, { commit, isLatest: false }, []);
  // The links to the worker's own files are untracked, and no change of the branch.
  const untracked = await pathsFrom(root, 'ls-files', '-z', '--others', '--exclude-standard');
  const committed = await pathsFrom(root, 'diff-tree', '-z', '-r', '--name-only', 'HEAD', commit);
  const isOfBranch = (path: string): boolean => committed.has(path) || !untracked.has(path);
  return new ChangedFiles({
    ...differences,
    changed: differences.changed.filter(isOfBranch),
    leading: differences.leading.filter(isOfBranch),
  });
}

async function pathsFrom(root: string, ...args: readonly string[]): Promise<ReadonlySet<string>> {
  const paths = ((await git(root, ...args)) ?? '').split('\0');
  return new Set(paths.filter((path) => path !== '').map((path) => resolve(root, path)));
}

/** A changed file that every cluster uses. The tip may be the first commit with an ansible.cfg. */
export function changedCommonFile(inventory: InventoryOptions, changed: ChangedFiles): string | undefined {
  return ['ansible.cfg', ...filesOfOptions(inventory)].flatMap(
    (file) => changed.at(resolve(expandHome(file))) ?? [],
  )[0];
}
