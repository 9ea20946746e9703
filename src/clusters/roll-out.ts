import { count } from '../core/wording.ts';
import type { RolloutPause } from '../k3s/inventory/rollout-pauses.ts';
import type { Member } from './member.ts';
import type { Batch } from './order.ts';

/** The outcome of a cluster, which decides whether the rollout continues. */
export type End = 'done' | 'failed' | 'postponed' | 'interrupted' | 'not-started';

export interface OpenBatch {
  readonly work: (member: Member) => Promise<End>;
  readonly close?: () => Promise<void>;
}

export interface RollOutOptions {
  readonly batches: readonly Batch[];
  readonly atOnce: number;
  /** No further cluster starts after this many failures. */
  readonly stopAfter?: number;
  /** When an earlier run completed a cluster; `undefined` if it is pending. */
  readonly doneAt: (member: Member) => Date | undefined;
  /** Called before the first cluster of a batch starts. @param stopAfter the number of further failures that stops the rollout */
  readonly open: (pending: readonly Member[], stopAfter: number) => Promise<OpenBatch>;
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
  const stop = (rule: string): void => {
    if (!isStopped) options.onStopped(rule);
    isStopped = true;
  };
  const mayStart = (): boolean => !isStopped && !signal.aborted;

  const workOn = async (waiting: readonly Member[], batch: Batch): Promise<void> => {
    const { wave, stopAfter: inWave = Number.POSITIVE_INFINITY } = batch;
    let ofWave = failures.ofWave.get(wave) ?? 0;
    let isHeld = false;
    const { work, close } = await options.open(waiting, Math.min(stopAfter - failures.all, inWave - ofWave));
    const next = waiting.values();
    const lane = async (): Promise<void> => {
      while (mayStart() && !isHeld) {
        const { value: member } = next.next();
        if (member === undefined) return;
        notStarted -= 1;
        const end = await work(member);
        if (end === 'failed') [ofWave, failures.all] = [ofWave + 1, failures.all + 1];
        // A worker may apply the stop rule before the failure is known here.
        if (end === 'not-started') [isHeld, notStarted] = [true, notStarted + 1];
        if (notStarted === 0 || (failures.all < stopAfter && ofWave < inWave)) continue;
        const failed = failures.all < stopAfter ? ofWave : failures.all;
        stop(`${count(failed, 'cluster')} ${failed === 1 ? 'has' : 'have'} failed`);
      }
    };
    await Promise.all(Array.from({ length: Math.min(options.atOnce, waiting.length) }, lane));
    failures.ofWave.set(wave, ofWave);
    await close?.();
    if (isHeld && !signal.aborted) stop(`${batch.name} was closed while this command did not respond`);
  };

  for (const batch of batches) {
    const waiting = batch.clusters.filter(isPending);
    const isNow = waiting.length > 0;
    if (isNow && mayStart()) await workOn(waiting, batch);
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
