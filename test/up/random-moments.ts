/** Random moments at which a test interrupts a run. They are the same each time, unless `FLEET_TEST_SEED` is set. */

import { setTimeout as after } from 'node:timers/promises';
import type { StampedEvent } from '../../src/engine/event.ts';
import { withVariants } from '../fleet/variants.ts';
import type { FleetProcess } from './fleet-cli.ts';

/** The seed of the random moments. Tests have it in their titles, so that every report contains it. */
export const seed = Number(process.env.FLEET_TEST_SEED ?? 20_261_121);

/** The seeds of scenarios that `FLEET_TEST_SEEDS` names, such as `7,31` or `1-200`, or else these, of which the further ones are variants. */
export function seedsOr(
  usual: readonly number[],
  further: readonly number[],
): ReturnType<typeof withVariants<number>> {
  const named = process.env.FLEET_TEST_SEEDS;
  return named === undefined ? withVariants(usual, further) : withVariants(seedsIn(named), []);
}

function seedsIn(ranges: string): readonly number[] {
  return ranges.split(',').flatMap((range) => {
    const [, first, last = first] = /^(\d+)(?:-(\d+))?$/.exec(range) ?? [];
    if (first === undefined)
      throw new Error(`FLEET_TEST_SEEDS has ${range}, which is neither like 7 nor like 1-200`);
    return Array.from({ length: Number(last) - Number(first) + 1 }, (_, index) => Number(first) + index);
  });
}

/** mulberry32: small, and the same everywhere. */
export function randomOf(start: number): () => number {
  let state = start;
  return () => {
    state = (state + 0x6d2b79f5) | 0;
    let mixed = Math.imul(state ^ (state >>> 15), 1 | state);
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed;
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  };
}

/** How many runs of each kind are killed, if `FLEET_TEST_KILLS` says so. Normal runs of the tests kill few, to be quick. */
export const killedRuns =
  process.env.FLEET_TEST_KILLS === undefined ? undefined : Number(process.env.FLEET_TEST_KILLS);

/**
 * For each of `count` runs, with its number: at which share of it it is killed, and at which later share the next run is. One of these
 * moments lies in each of as many equal parts of a run.
 */
export function momentPairs(count: number): readonly (readonly [number, readonly [number, number]])[] {
  const random = randomOf(seed);
  const shares = Array.from({ length: 2 * count }, (_, index) => (index + random()) / (2 * count));
  return shares
    .slice(0, count)
    .map((share, index) => [index + 1, [share, shares[index + count] ?? 1]] as const);
}

/** A moment of a run, described by an event of an earlier run of the same kind. */
export interface Moment {
  /** For messages: `12 ms after task-finished Servers and agents server-1 k3s binary (40 % of the run)`. */
  readonly words: string;
  /** Resolves when the run reaches this moment. @throws if it ends earlier */
  reached(running: FleetProcess): Promise<void>;
}

/** Events that every run of a kind has, even with nothing to do. The number of other events depends on what is uploaded. */
const landmarks: ReadonlySet<string> = new Set(['run-started', 'play-started', 'task-finished']);

/** @param timeline the events of a complete run of the same kind */
export function momentAt(timeline: readonly StampedEvent[], share: number): Moment {
  const times = timeline.map(({ at }) => Date.parse(at));
  const begun = times[0] ?? 0;
  const atMs = begun + share * ((times.at(-1) ?? begun) - begun);
  const index = timeline.findLastIndex(
    ({ kind }, each) => landmarks.has(kind) && (times[each] ?? atMs) <= atMs,
  );
  const landmark = timeline[index];
  if (landmark === undefined) throw new Error('a run begins with a landmark');
  const delayMs = atMs - (times[index] ?? atMs);
  const name = nameOf(landmark);
  return {
    words: `${Math.round(delayMs)} ms after ${name} (${Math.round(share * 100)} % of the run)`,
    async reached(running) {
      await running.until((happened) => nameOf(happened) === name);
      await after(delayMs);
    },
  };
}

function nameOf(event: StampedEvent): string {
  const { kind, play, host, task } = { play: '', host: '', task: '', ...event };
  return [kind, play, host, task].filter((part) => part !== '').join(' ');
}
