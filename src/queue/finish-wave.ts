import type { Redis } from 'ioredis';
import pLimit from 'p-limit';
import { Dispatcher } from './dispatcher.ts';
import { queueOf } from './pools.ts';
import { Roster } from './roster.ts';
import { sourcesMatch } from './source.ts';
import type { Route, Wave, WaveWork } from './wave.ts';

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
      const current = (): readonly Route[] =>
        routes.flatMap((route) => [route, ...successorsOf(route, roster)]);
      if ((await dispatcher.run({ id, job, wave, routes: current, since })) === undefined) isStopped = true;
    });
  } finally {
    await dispatcher.close();
    await roster.close();
  }
}

/** The queues that the workers of an earlier fleet's pool have after their update; none if they are of several sources. */
function successorsOf(route: Route, roster: Roster): readonly Route[] {
  if (roster.pools.get(route.queue)?.source !== undefined) return [];
  const successors = [...roster.pools].flatMap(([queue, { source, ...earlier }]) =>
    source !== undefined && sourcesMatch(source, roster.source) && queueOf(earlier) === route.queue
      ? [{ queue, source }]
      : [],
  );
  const isOneSource = successors.every(({ source }) => sourcesMatch(source, successors[0]?.source));
  return isOneSource ? successors.map(({ queue }) => ({ ...route, queue })) : [];
}
