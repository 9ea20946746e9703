import { basename, dirname, isAbsolute, join, relative, resolve } from 'node:path';
import { realPath } from '../ansible/inventory/control-machine.ts';
import type { ClusterSet } from '../clusters/load-clusters.ts';
import { usageError } from '../core/errors.ts';
import { expandHome, portablePath } from '../core/local-system.ts';
import { kept } from '../core/once-per.ts';
import { oneLine } from '../core/wording.ts';
import { loadClustersSince } from '../gitops/since/since.ts';
import { git, worktreeRootOf } from '../k3s/checkout/git.ts';
import { filesNotCommitted, inventoryNotInGit } from './error-codes.ts';
import { type Source, sourcesOfHead } from './source.ts';

/** The commit whose files the workers use. */
export interface Commit {
  readonly id: string;
  /** Whose workers may be meant, the most likely first. */
  readonly sources: readonly Source[];
  /** The path of an inventory from the root of the repository. */
  readonly pathOf: (inventory: string) => string;
}

/** HEAD of the repository of the inventories. @throws FleetError if a chosen cluster uses a file that differs from it */
export async function commitOf({ command, inventory, chosen }: ClusterSet): Promise<Commit> {
  const top = await worktreeRootOf(resolve(expandHome(inventory.sources[0] ?? '.')));
  const pathOf = pathsIn(top);
  for (const source of inventory.sources) pathOf(source);
  const id = (await git(top, 'rev-parse', '--verify', '--quiet', 'HEAD'))?.trim();
  const isClean =
    id !== undefined && (await git(top, 'status', '--porcelain', '--', '.', ':!*.fleet/*')) === '';
  if (isClean) return { id, pathOf, sources: await sourcesOfHead(top) };
  const options = { command, changes: false, followsWaves: false, commit: 'HEAD' };
  const { comparison } = await loadClustersSince(inventory, options, { emit: () => {} });
  // An unreadable inventory counts as touched, and has its own error.
  const touched = chosen.filter(({ name, isUnread }) => !isUnread && Object.hasOwn(comparison.touched, name));
  if (id !== undefined && touched.length === 0) return { id, pathOf, sources: await sourcesOfHead(top) };
  const files = new Set(touched.map(({ name }) => oneLine(comparison.touched[name] ?? '')));
  throw usageError(filesNotCommitted({ files: [...files] }));
}

/** Makes paths relative to the root of a working tree. The function throws FleetError INVENTORY_NOT_IN_GIT. */
export function pathsIn(top: string): (path: string) => string {
  const folders = new Map<string, string>();
  return (path) => {
    const full = resolve(expandHome(path));
    // The inventory itself may be a link, which is a file of the repository.
    const folder = kept(folders, dirname(full), () => realPath(dirname(full)));
    const inside = portablePath(relative(top, join(folder, basename(full))));
    if (!`${inside}/`.startsWith('../') && !isAbsolute(inside) && !path.includes(',')) return inside || '.';
    throw usageError(inventoryNotInGit({ path, repository: top }));
  };
}
