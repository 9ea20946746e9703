import { FleetError, FleetErrors, usageError } from '../core/errors.ts';
import { batchesOf } from '../engine/tasks/batches.ts';
import type { RolloutPause } from '../k3s/inventory/rollout-pauses.ts';
import { chooseClusters } from './choose.ts';
import { clustersInNoWave, wavePatternInvalid } from './error-codes.ts';
import type { Member } from './member.ts';
import type { Wave, Waves } from './waves-file.ts';

/** Clusters between two pauses. */
export interface Batch {
  /** For users: `wave 2 of 3 (site=north), batch 1 of 4`. */
  readonly name: string;
  /** Counts from 1. */
  readonly wave: number;
  readonly clusters: readonly Member[];
  readonly pause?: RolloutPause;
  /** No further cluster starts after this many failures in the wave. */
  readonly stopAfter?: number;
}

/**
 * The order in which the chosen clusters are changed.
 * @param all every cluster of the inventories: a wave may have none of the chosen ones, but its names must exist
 * @throws FleetErrors WAVES_FILE if the waves do not fit the clusters
 */
export function inOrder(
  chosen: readonly Member[],
  all: readonly Member[],
  { waves }: Pick<Waves, 'waves'>,
): readonly Batch[] {
  const left = new Set(chosen);
  const errors: FleetError[] = [];
  const batches = waves.flatMap((wave, index): readonly Batch[] => {
    const { clusters: pattern, batch, pause, stopAfter } = wave;
    const members = membersOf(wave, all, errors).filter((member) => left.delete(member));
    const parts = batchesOf(members, batch === undefined ? [] : [batch]);
    const title = `wave ${index + 1} of ${waves.length} (${pattern})`;
    return parts.map((clusters, at) => ({
      name: parts.length === 1 ? title : `${title}, batch ${at + 1} of ${parts.length}`,
      wave: index + 1,
      clusters,
      ...(pause === undefined ? {} : { pause }),
      ...(stopAfter === undefined ? {} : { stopAfter: failureLimit(stopAfter, members.length) }),
    }));
  });
  if (left.size > 0 && errors.length === 0)
    errors.push(
      usageError({
        ...clustersInNoWave({ clusters: [...left].map(({ name }) => name) }),
        where: waves.at(-1)?.where,
      }),
    );
  FleetErrors.throwIfAny(errors);
  return batches;
}

/** An unknown name is an error: a typo in the canary's name must not start all clusters at once. */
function membersOf(
  { clusters, where }: Wave,
  all: readonly Member[],
  errors: FleetError[],
): readonly Member[] {
  try {
    return chooseClusters(all, clusters);
  } catch (error) {
    if (!(error instanceof FleetError)) throw error;
    errors.push(usageError({ ...error.toFault(), ...wavePatternInvalid({ cause: error }), where }));
    return [];
  }
}

/** Converts a limit such as `3` or `5%` to a number of failures: rounded up, at least one. */
export function failureLimit(limit: string, clusters: number): number {
  const amount = Number.parseFloat(limit);
  return limit.endsWith('%') ? Math.max(1, Math.ceil((clusters * amount) / 100)) : amount;
}
