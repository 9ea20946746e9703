import type { ErrorCode } from '../core/declare-error.ts';
import { FleetErrors } from '../core/errors.ts';
import { confined } from '../k3s/load/read-inventory.ts';
import { type InventoryOptions, toleratedByExisting } from '../k3s/operation/loaded-cluster.ts';
import { chooseClusters } from './choose.ts';
import type { Member } from './member.ts';
import { type Batch, inOrder } from './order.ts';
import { type ReadOptions, readMembers } from './read-members.ts';
import { oneWave, readWaves, type Waves, wavesFileOf } from './waves-file.ts';

/** The clusters of several inventories. */
export interface ClusterSet {
  readonly command: string;
  readonly inventory: InventoryOptions;
  readonly all: readonly Member[];
  /** The clusters that the operation runs on. */
  readonly chosen: readonly Member[];
  readonly waves: Waves;
  /** Whether the clusters will be changed. If so, all inventories were validated. */
  readonly changes: boolean;
}

export interface ClusterSetOptions extends Pick<ReadOptions, 'fingerprint' | 'changedFileOf'> {
  readonly command: string;
  readonly changes: boolean;
  /** Whether a waves file orders the clusters. */
  readonly followsWaves: boolean;
  /** Default: waves.yml beside the inventories. */
  readonly wavesFile?: string;
  /** Codes of errors that do not keep a change from starting. */
  readonly tolerates?: readonly ErrorCode[];
}

/** Finds all clusters of the inventories, and chooses those that `inventory.cluster` matches. */
export async function loadClusters(
  inventory: InventoryOptions,
  options: ClusterSetOptions,
): Promise<ClusterSet> {
  const { command, changes, fingerprint, changedFileOf } = options;
  const { sources, cluster, noPrograms } = inventory;
  const wavesFile = options.followsWaves ? wavesFileOf(options.wavesFile, sources) : undefined;
  const waves =
    wavesFile === undefined
      ? oneWave
      : await readWaves(wavesFile, noPrograms ? confined(sources).files : undefined);
  const all = await readMembers(inventory, {
    checks: changes,
    compares: ['validate', 'check', 'plan', 'up'].includes(command),
    tolerates: options.tolerates ?? (['up', 'upgrade'].includes(command) ? [] : toleratedByExisting),
    wavesFile,
    fingerprint,
    changedFileOf,
  });
  return {
    command,
    inventory,
    all,
    chosen: cluster === undefined ? all : chooseClusters(all, cluster),
    waves,
    changes,
  };
}

/** The chosen clusters in batches. */
export interface ClusterOrder extends Pick<ClusterSet, 'command' | 'inventory' | 'waves'> {
  readonly batches: readonly Batch[];
  /** What a worker needs to know besides the command and the cluster. */
  readonly request?: (member: Member) => WorkRequest;
}

/** Plain data without secrets. `src/queue/job.ts` has its schema. */
export interface WorkRequest {
  /** Default: the command. */
  readonly operation?: 'up';
  readonly waitMs?: number;
  readonly salt?: string;
  readonly baseline?: object;
  readonly saved?: object;
}

/** @throws FleetErrors if the waves do not match the clusters; before a change also if any chosen inventory has an error */
export function orderClusters({ command, inventory, all, chosen, waves, changes }: ClusterSet): ClusterOrder {
  if (changes) {
    // A file that several inventories share is reported once.
    const errors = chosen.flatMap((member) => member.errors);
    const distinct = new Map(
      errors.map((error) => [JSON.stringify([error.code, error.message, error.where]), error]),
    );
    FleetErrors.throwIfAny([...distinct.values()]);
  }
  return { command, inventory, waves, batches: all.length === 0 ? [] : inOrder(chosen, all, waves) };
}

export function membersOf({ batches }: Pick<ClusterOrder, 'batches'>): readonly Member[] {
  return batches.flatMap(({ clusters }) => clusters);
}

/** The same order with only some of its clusters. */
export function filterOrder(order: ClusterOrder, keeps: (member: Member) => boolean): ClusterOrder {
  const batches = order.batches.map((batch) => ({ ...batch, clusters: batch.clusters.filter(keeps) }));
  return { ...order, batches: batches.filter(({ clusters }) => clusters.length > 0) };
}
