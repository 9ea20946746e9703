import { inventoryOfMember } from '../clusters/member.ts';
import { usageError } from '../core/errors.ts';
import type { InventoryOptions } from '../k3s/operation/loaded-cluster.ts';
import type { AllClusters } from './all-clusters.ts';
import type { OwnFlagName } from './catalogue/entries.ts';
import type { Invocation } from './command.ts';
import { flagNeedsOneCluster } from './error-codes.ts';
import { type ExitCode, exit } from './exit-codes.ts';
import { keyOfName } from './flags.ts';
import { inventoryOptions } from './options.ts';

/** Runs a command on one cluster, or with `--all` on several. If `--cluster` names one of these exactly, it is shown in full. */
export async function oneOrAll(
  invocation: Invocation,
  one: (inventory: InventoryOptions) => Promise<ExitCode>,
  several: (all: AllClusters) => Promise<ExitCode>,
): Promise<ExitCode> {
  const { settings, console } = invocation;
  if (!settings.all) return one(inventoryOptions(invocation));
  return withAllClusters(invocation, (all) => {
    const [first] = all.set.chosen;
    const isNamed = first !== undefined && first.name === settings.cluster && settings.output !== 'json';
    if (isNamed && all.context.workers === undefined)
      return one(inventoryOfMember(all.set.inventory, first, console.redactor));
    refuseSingleClusterFlags(invocation);
    return several(all);
  });
}

/** Imports the multi-cluster code lazily, to keep start-up fast. */
export async function withAllClusters(
  invocation: Invocation,
  use: (all: AllClusters) => Promise<ExitCode>,
): Promise<ExitCode> {
  const { loadAll } = await import('./all-clusters.ts');
  if (invocation.settings.queue === undefined || !invocation.command.groups.includes('queue'))
    return use(await loadAll(invocation));
  return (await import('./queued-clusters.ts')).withQueuedClusters(invocation, use);
}

const singleClusterFlags: readonly OwnFlagName[] = ['step', 'list-hosts', 'list-steps', 'list-tags', 'print'];

export function refuseSingleClusterFlags({ flags }: Invocation): void {
  const given = singleClusterFlags.find((name) => flags.has(keyOfName(name)));
  if (given === undefined) return;
  throw usageError(flagNeedsOneCluster({ flag: `--${given}` }));
}

/** For the flags in `singleClusterFlags`, which `oneOrAll` refuses for several clusters. */
export function onlyOne(
  invocation: Invocation,
  one: (inventory: InventoryOptions) => Promise<ExitCode>,
): Promise<ExitCode> {
  return oneOrAll(invocation, one, async () => exit.usage);
}
