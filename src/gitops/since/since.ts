import { join, relative, resolve } from 'node:path';
import { stateOf } from '../../ansible/inventory/control-machine.ts';
import { wavesFileNames } from '../../ansible/inventory/folder-entries.ts';
import type { Invocation } from '../../cli/command.ts';
import { Console } from '../../cli/console.ts';
import type { Settings } from '../../cli/settings.ts';
import { type Comparison, foldersOf, noteLimits, tellComparison } from '../../cli/since.ts';
import type { Member } from '../../clusters/member.ts';
import { inventoriesIn } from '../../clusters/read-members.ts';
import { FleetError } from '../../core/errors.ts';
import { expandHome } from '../../core/local-system.ts';
import { clusterOf, clustersOf } from '../../k3s/inventory/cluster.ts';
import { defaultInventory, loadInventory } from '../../k3s/load/load-cluster.ts';
import { safeJson } from '../../ui/json.ts';
import { ChangedFiles, differencesSince } from './changed-files.ts';
import { type GoneInventory, goneInventories } from './gone-inventories.ts';
import { changedFileOf } from './used-files.ts';

/** What `--since` knows before the inventories are read. */
export interface Since {
  readonly commit: string;
  readonly changed: ChangedFiles;
  readonly gone: readonly GoneInventory[];
  /** The inventories that are there. */
  readonly left: readonly string[];
}

/** @throws FleetError if git cannot compare */
export async function lookSince(
  invocation: Invocation,
  commit: string,
  sources: readonly string[],
): Promise<Since> {
  const { all } = invocation.settings;
  const differences = await differencesSince(commit, foldersOf(sources));
  noteLimits(invocation, commit, differences);
  const gone = await goneInventories(sources, differences, all, (name) => wavesFileNames.includes(name));
  const left = [];
  for (const source of sources) if (await isLeft(source, gone, all)) left.push(source);
  return { commit, changed: new ChangedFiles(differences), gone, left };
}

/** A path that is missing without having been deleted is a typing error, which the command itself reports. */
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

/** The clusters that use a changed file, or may do so. */
export function touchedClusters(
  members: readonly Member[],
  { commit, changed, gone }: Since,
  settings: Settings,
): { readonly touched: readonly Member[]; readonly comparison: Comparison } {
  const common = commonFile(settings, changed, foldersOf(settings.inventory));
  const fileOf = (member: Member): string | undefined => {
    // Of two clusters with one machine, the change may be in the other.
    const isUnclear = member.isUnread || member.errors.some(({ code }) => code === 'MACHINE_TWICE');
    return common ?? member.changedFile ?? (isUnclear ? member.inventory : undefined);
  };
  const touched = members.filter((member) => fileOf(member) !== undefined);
  const files = touched.map((member) => [
    member.name,
    relative(process.cwd(), resolve(fileOf(member) ?? '')),
  ]);
  return {
    touched,
    comparison: {
      commit,
      touched: Object.fromEntries(files) as Record<string, string>,
      untouched: members.filter((member) => !touched.includes(member)).map(({ name }) => name),
      gone,
    },
  };
}

/** A changed file of the command line itself: it matters to every cluster. */
function commonFile(
  { waves, extraVars, limit, vaultPasswordFiles, vaultIds }: Settings,
  changed: ChangedFiles,
  folders: readonly string[],
): string | undefined {
  const files = [
    ...(waves === undefined
      ? folders.flatMap((folder) => wavesFileNames.map((name) => join(folder, name)))
      : [waves]),
    ...[...extraVars, ...(limit?.split(/[,:]/) ?? [])].flatMap((one) =>
      one.startsWith('@') ? one.slice(1) : [],
    ),
    ...vaultPasswordFiles,
    ...vaultIds.map((one) => one.slice(one.indexOf('@') + 1)),
  ];
  return files.map((file) => changed.at(resolve(expandHome(file)))).find((found) => found !== undefined);
}

/**
 * For a command on one inventory: whether there is something to do. If not, it says so.
 * @throws FleetError if git cannot compare
 */
export async function isTouched(invocation: Invocation, command: string, commit: string): Promise<boolean> {
  const { settings, console } = invocation;
  // The command itself reads the inventory again, and prints its warnings.
  const nowhere = { write: () => {} };
  const silent = new Console(settings, { stdout: nowhere, stderr: nowhere, env: process.env }, console);
  const quietly = { settings, console: silent };
  const sources = settings.inventory.length > 0 ? settings.inventory : [defaultInventory];
  const since = await lookSince(invocation, commit, sources);
  const { changed, gone, left } = since;
  const untouched: string[] = [];
  if (left.length > 0) {
    if (commonFile({ ...settings, waves: '' }, changed, []) !== undefined) return true;
    try {
      const fleet = await loadInventory(quietly);
      const { cluster } = settings;
      const clusters = cluster === undefined ? clustersOf(fleet) : [clusterOf(fleet, cluster)];
      if (clusters.length === 0) return true;
      for (const one of clusters) {
        if ((await changedFileOf(fleet, one, changed)) !== undefined) return true;
        untouched.push(one.name);
      }
    } catch {
      // The command itself reports what is wrong with the inventory.
      return true;
    }
  }
  const comparison = { commit, touched: {}, untouched, gone };
  const isDocument = command === 'validate';
  tellComparison(invocation, comparison, isDocument);
  if (settings.output === 'json' && isDocument)
    console.asIs(safeJson({ errors: [], warnings: [], notChecked: [], compared: comparison }, 2));
  return false;
}
