import type { Redis } from 'ioredis';
import { FleetError } from '../core/errors.ts';
import { nameList, oneLine } from '../core/wording.ts';
import { note, type OperationContext, warn } from '../k3s/operation/context.ts';
import { type FailedCluster, rolloutRunning, waveHadFailures } from './error-codes.ts';
import { BEAT_MS } from './redis.ts';
import type { Roster } from './roster.ts';
import { sourcesMatch } from './source.ts';
import { Wave, type WaveHead } from './wave.ts';

/**
 * Ends the unfinished waves of this source that have one of these clusters: their running clusters finish, and no other starts.
 * Otherwise an old commit could be applied after a newer one.
 * @returns when the workers completed clusters of this rollout, by name
 * @throws FleetError ROLLOUT_RUNNING if the command of such a wave is alive
 */
export async function takeOverWaves(
  redis: Redis,
  roster: Roster,
  { rollout, clusters, source }: Omit<WaveHead, 'owner'>,
  context: Pick<OperationContext, 'emit'>,
): Promise<ReadonlyMap<string, Date>> {
  const wanted = new Set(clusters);
  const waves = (await Wave.open(redis)).filter(
    ({ head }) => sourcesMatch(head.source, source) && head.clusters.some((name) => wanted.has(name)),
  );
  for (const { wave, head } of waves) {
    note(context, `Found an unfinished wave of ${oneLine(head.owner)}.`);
    if (await isCommandAlive(wave, roster))
      throw new FleetError(
        rolloutRunning({ owner: head.owner, clusters: head.clusters.filter((name) => wanted.has(name)) }),
      );
  }
  const completed = new Map<string, Date>();
  for (const { wave, head } of waves) {
    await wave.close();
    await untilIdle(head, roster, context);
    const failed: FailedCluster[] = [];
    for (const name of head.clusters) {
      const { result, at = 0 } = (await wave.progressOf(name)) ?? {};
      const { state, fault } = result?.row ?? {};
      if (state === 'failed') failed.push({ name, code: fault?.code });
      if (head.rollout === rollout && (state === 'well' || state === 'changed'))
        completed.set(name, new Date(at));
    }
    if (failed.length > 0) warn(context, waveHadFailures({ owner: head.owner, failed }));
    await wave.remove();
  }
  return completed;
}

/** A command that was killed a moment ago differs from a living one only by its next beat. Takes at most `COMMAND_ALIVE_MS`. */
async function isCommandAlive(wave: Wave, roster: Roster): Promise<boolean> {
  let expiresAt: number | undefined;
  for (; ; await roster.nextBeat) {
    const askedAt = Date.now();
    const leftMs = await wave.commandAliveMs();
    if (leftMs === 0) return false;
    expiresAt ??= Date.now() + leftMs;
    if (askedAt + leftMs > expiresAt + BEAT_MS / 2) return true;
  }
}

/** Has no deadline of its own: each step of a running operation has one, and a dead worker is absent. */
async function untilIdle(
  { clusters, owner }: WaveHead,
  roster: Roster,
  context: Pick<OperationContext, 'emit'>,
): Promise<void> {
  const names = new Set(clusters);
  const running = (): readonly string[] => roster.changing.filter((name) => names.has(name));
  await roster.refresh();
  if (running().length > 0)
    note(
      context,
      `Waiting for the clusters that ${oneLine(owner)} left running: ${nameList(running().map(oneLine))}.`,
    );
  while (running().length > 0) await roster.nextBeat;
}
