import type { Host } from '../fleet.ts';
import type { Play } from '../play.ts';
import { Batch } from './batch.ts';
import { HostRun } from './host-run.ts';
import type { RunContext } from './run-context.ts';

/** Runs a play on the hosts of a batch. */
export async function runBatch(
  context: RunContext,
  play: Play,
  hosts: readonly Host[],
  forks: number,
): Promise<Batch> {
  const batch = new Batch(context, play, hosts, forks);
  const runs = batch.running.map((host) => new HostRun(context, play, host, batch));
  const runAll = (): Promise<unknown> => Promise.all(runs.map((run) => run.run()));
  context.clock.barrier();
  await (batch.isLinear ? context.hostvars.holding(runAll) : runAll());
  // The host that failed was rescued in a block that these had not entered.
  if (!batch.isStopped) for (const run of runs) run.member.failIfTakenAlong();
  return batch;
}
