import pLimit from 'p-limit';
import type { Host } from '../fleet.ts';
import type { Play } from '../play.ts';
import type { BatchShared, RunContext } from '../run-context.ts';
import { Barrier, meets } from './barrier.ts';
import { HostRun } from './host-run.ts';

export function newShared(barrier: Iterable<string>, forks = 1): BatchShared {
  return {
    once: new Map(),
    throttles: new Map(),
    decisions: new Map(),
    barrier: new Barrier(barrier),
    forks: pLimit(forks),
    ended: false,
    fatal: false,
    failures: 0,
  };
}

/** Runs a play on the hosts of a batch. */
export async function runBatch(
  context: RunContext,
  play: Play,
  batch: readonly Host[],
  forks: number,
): Promise<BatchShared> {
  const together = meets(play) || context.confirmTask !== undefined;
  const limit = pLimit(context.mode === 'plan' ? 1 : together ? Math.max(1, batch.length) : forks);
  // In check mode hosts go one after the other, so none may wait for another.
  const shared = newShared(context.mode === 'plan' ? [] : batch.map((host) => host.name), forks);
  context.clock.barrier();
  await Promise.all(batch.map((host) => limit(() => new HostRun(context, play, host, batch, shared).run())));
  return shared;
}
