import type { Redis } from 'ioredis';
import pLimit from 'p-limit';
import { Dispatcher } from './dispatcher.ts';
import { Roster } from './roster.ts';
import type { Wave, WaveWork } from './wave.ts';

/** Hands out the rest of a wave whose command has died, within the same limits. It releases no other wave. */
export async function finishWave(
  redis: Redis,
  wave: Wave,
  { atOnce, timeoutMs, jobs }: WaveWork,
): Promise<void> {
  const roster = new Roster(redis);
  roster.onBeat.add(() => wave.keepReleased('worker'));
  // The command may only have been slow, and still read the jobs.
  const dispatcher = new Dispatcher(redis, roster, { timeoutMs, removes: false });
  try {
    roster.source = (await wave.head())?.source;
    await roster.refresh();
    const since = Date.now();
    let isStopped = false;
    await pLimit(atOnce).map(jobs, async ({ id, job, routes }) => {
      if (isStopped) return;
      if ((await dispatcher.run({ id, job, wave, routes: () => routes, since })) === undefined)
        isStopped = true;
    });
  } finally {
    await dispatcher.close();
    await roster.close();
  }
}
