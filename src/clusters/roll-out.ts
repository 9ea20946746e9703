import { count } from '../core/wording.ts';
import type { RolloutPause } from '../k3s/inventory/rollout-pauses.ts';
import type { Member } from './member.ts';
import type { Batch } from './order.ts';

/** The outcome of a cluster, which decides whether the rollout continues. */
export type End = 'done' | 'failed' | 'postponed' | 'interrupted';

export interface RollOutOptions {
  readonly batches: readonly Batch[];
  readonly atOnce: number;
  /** No further cluster starts after this many failures. */
  readonly stopAfter?: number;
  /** When an earlier run completed a cluster; `undefined` if it is pending. */
  readonly doneAt: (member: Member) => Date | undefined;
  readonly work: (member: Member) => Promise<End>;
  /** @param ended when the last cluster of the batch was done, and whether that was in this run. @returns whether to continue */
  readonly pause: (
    pause: RolloutPause,
    batch: Batch,
    ended: { readonly at: Date; readonly isNow: boolean },
  ) => Promise<boolean>;
  /** Called once. @param rule for users: `3 clusters have failed` */
  readonly onStopped: (rule: string) => void;
  /** When it fires, no other cluster starts. */
  readonly signal: AbortSignal;
}

/**
 * Processes the pending clusters batch by batch, up to `atOnce` in parallel.
 * @returns whether every cluster was started
 */
export async function rollOut(options: RollOutOptions): Promise<boolean> {
  const { batches, signal, stopAfter = Number.POSITIVE_INFINITY } = options;
  const failures = { all: 0, ofWave: new Map<number, number>() };
  const isPending = (member: Member): boolean => options.doneAt(member) === undefined;
  let notStarted = batches.flatMap(({ clusters }) => clusters).filter(isPending).length;
  let isStopped = false;

  const workOn = async (member: Member, { wave, stopAfter: inWave = Number.POSITIVE_INFINITY }: Batch) => {
    if ((await options.work(member)) !== 'failed') return;
    const ofWave = (failures.ofWave.get(wave) ?? 0) + 1;
    failures.ofWave.set(wave, ofWave);
    failures.all += 1;
    if (isStopped || notStarted === 0 || (failures.all < stopAfter && ofWave < inWave)) return;
    isStopped = true;
    const failed = failures.all < stopAfter ? ofWave : failures.all;
    options.onStopped(`${count(failed, 'cluster')} ${failed === 1 ? 'has' : 'have'} failed`);
  };
  const mayStart = (): boolean => !isStopped && !signal.aborted;

  for (const batch of batches) {
    const waiting = batch.clusters.filter(isPending);
    const isNow = waiting.length > 0;
    const next = waiting.values();
    const worker = async (): Promise<void> => {
      while (mayStart()) {
        const { value: member } = next.next();
        if (member === undefined) return;
        notStarted -= 1;
        await workOn(member, batch);
      }
    };
    await Promise.all(Array.from({ length: Math.min(options.atOnce, waiting.length) }, worker));
    if (notStarted === 0) return true;
    if (!mayStart()) return false;
    if (batch.pause === undefined) continue;
    const ended = isNow ? new Date() : latest(batch.clusters.map(options.doneAt));
    if (!(await options.pause(batch.pause, batch, { at: ended, isNow }))) return false;
  }
  return notStarted === 0;
}

function latest(times: readonly (Date | undefined)[]): Date {
  return new Date(Math.max(0, ...times.map((time) => time?.getTime() ?? 0)));
}
