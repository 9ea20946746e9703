import { join, relative, resolve } from 'node:path';
import { isFolder, stateOf } from '../../ansible/inventory/control-machine.ts';
import { wavesFileNames } from '../../ansible/inventory/folder-entries.ts';
import { type ClusterSet, type ClusterSetOptions, loadClusters } from '../../clusters/load-clusters.ts';
import type { Member } from '../../clusters/member.ts';
import { inventoriesIn } from '../../clusters/read-members.ts';
import { FleetError } from '../../core/errors.ts';
import { expandHome } from '../../core/local-system.ts';
import { nameList, oneLine } from '../../core/wording.ts';
import { ChangedFiles, differencesSince } from '../../k3s/checkout/changed-files.ts';
import { changedFileOf } from '../../k3s/checkout/used-files.ts';
import { clusterOf, clustersOf } from '../../k3s/inventory/cluster.ts';
import { readInventory } from '../../k3s/load/read-inventory.ts';
import { note, type OperationContext } from '../../k3s/operation/context.ts';
import { filesOfOptions, type InventoryOptions } from '../../k3s/operation/loaded-cluster.ts';
import { type GoneInventory, goneInventories } from './gone-inventories.ts';

/** Which clusters use files that differ from a commit. */
export interface Comparison {
  /** The commit as it was named. */
  readonly commit: string;
  /** For each cluster that uses changed files, one of those files. */
  readonly touched: Readonly<Record<string, string>>;
  readonly untouched: readonly string[];
  readonly gone: readonly GoneInventory[];
}

/** The directories of the inventories, whose working trees are compared. A host list uses the current directory. */
function foldersOf(sources: readonly string[]): readonly string[] {
  return sources.map((source) => {
    const path = resolve(expandHome(source));
    if (isFolder(path)) return path;
    return source.includes(',') ? process.cwd() : resolve(path, '..');
  });
}

interface Since {
  readonly changed: ChangedFiles;
  readonly gone: readonly GoneInventory[];
  /** The inventories that still exist. */
  readonly left: readonly string[];
}

/** @param all whether each entry of a directory is an inventory @throws FleetError if git cannot compare */
async function changesSince(
  commit: string,
  sources: readonly string[],
  all: boolean,
  context: Pick<OperationContext, 'emit'>,
): Promise<Since> {
  const differences = await differencesSince(commit, foldersOf(sources));
  const { submodules, lacksHistory } = differences;
  if (submodules.length > 0)
    note(
      context,
      `Files in submodules are not compared, so all of them count as changed: ${nameList(submodules.map((path) => oneLine(relative(process.cwd(), path))))}`,
    );
  if (lacksHistory)
    note(
      context,
      `Git found no merge base with ${oneLine(commit)}, so later changes on that branch count too. In a shallow clone, run \`git fetch --unshallow\`.`,
    );
  const gone = await goneInventories(sources, differences, all, (name) => wavesFileNames.includes(name));
  const left = [];
  for (const source of sources) if (await isLeft(source, gone, all)) left.push(source);
  return { changed: new ChangedFiles(differences), gone, left };
}

/** Whether an inventory source remains. A missing path that git never had is a typo, which the command itself reports. */
async function isLeft(source: string, gone: readonly GoneInventory[], all: boolean): Promise<boolean> {
  const isGone = gone.some(({ inventory }) => join(inventory, '/').startsWith(join(source, '/')));
  if (!isGone) return true;
  if (stateOf(resolve(expandHome(source))).kind === 'missing') return false;
  if (!all) return true;
  try {
    return (await inventoriesIn(source)).length > 0;
  } catch (error) {
    if (error instanceof FleetError && error.code === 'CLUSTERS_NONE') return false;
    throw error;
  }
}

/** Like `loadClusters`, and chooses only the clusters that may use a file which differs from the commit. */
export async function loadClustersSince(
  inventory: InventoryOptions,
  options: ClusterSetOptions & { readonly commit: string },
  context: Pick<OperationContext, 'emit'>,
): Promise<{ readonly set: ClusterSet; readonly comparison: Comparison }> {
  const { commit, wavesFile } = options;
  const { changed, gone, left } = await changesSince(commit, inventory.sources, true, context);
  const set = await loadClusters(
    { ...inventory, sources: left },
    { ...options, changedFileOf: (fleet, cluster) => changedFileOf(fleet, cluster, changed) },
  );
  const members = set.chosen;
  const wavesFiles =
    wavesFile === undefined
      ? foldersOf(inventory.sources).flatMap((folder) => wavesFileNames.map((name) => join(folder, name)))
      : [wavesFile];
  const common = commonFile(inventory, changed, wavesFiles);
  const fileOf = (member: Member): string | undefined => {
    // If two clusters share a machine, the change may be in the other one.
    const isUnclear = member.isUnread || member.errors.some(({ code }) => code === 'MACHINE_TWICE');
    return common ?? member.changedFile ?? (isUnclear ? member.inventory : undefined);
  };
  const touched = members.filter((member) => fileOf(member) !== undefined);
  const files = touched.map((member) => [
    member.name,
    relative(process.cwd(), resolve(fileOf(member) ?? '')),
  ]);
  return {
    set: { ...set, chosen: touched },
    comparison: {
      commit,
      touched: Object.fromEntries(files) as Record<string, string>,
      untouched: members.filter((member) => !touched.includes(member)).map(({ name }) => name),
      gone,
    },
  };
}

/** A changed file among those that the flags name, or ansible.cfg. It affects every cluster. */
function commonFile(
  inventory: InventoryOptions,
  changed: ChangedFiles,
  wavesFiles: readonly string[],
): string | undefined {
  const files = [...wavesFiles, ...filesOfOptions(inventory)];
  return files.map((file) => changed.at(resolve(expandHome(file)))).find((found) => found !== undefined);
}

/**
 * The comparison for one inventory, if none of its clusters uses a changed file; otherwise `undefined`.
 * @throws FleetError if git cannot compare
 */
export async function untouchedSince(
  inventory: InventoryOptions,
  commit: string,
  context: Pick<OperationContext, 'emit'>,
): Promise<Comparison | undefined> {
  const { changed, gone, left } = await changesSince(commit, inventory.sources, false, context);
  if (left.length === 0) return { commit, touched: {}, untouched: [], gone };
  if (commonFile(inventory, changed, []) !== undefined) return undefined;
  try {
    const fleet = await readInventory(inventory);
    const clusters =
      inventory.cluster === undefined ? clustersOf(fleet) : [clusterOf(fleet, inventory.cluster)];
    if (clusters.length === 0) return undefined;
    for (const cluster of clusters)
      if ((await changedFileOf(fleet, cluster, changed)) !== undefined) return undefined;
    return { commit, touched: {}, untouched: clusters.map(({ name }) => name), gone };
  } catch {
    // The operation that follows reports the errors of the inventory.
    return undefined;
  }
}
