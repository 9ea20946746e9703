import type { Host } from '../fleet.ts';
import type { Play } from '../play.ts';
import { stepsOf } from '../tasks/entries.ts';
import type { PreviewedHost, Rollout, Stop } from '../waves.ts';

/** The rest of a play with `rollout_stages: true`, which only brings files for a later rolling play. */
export interface Staging {
  readonly hosts: readonly string[];
  /** @returns whether the run continues */
  readonly run: () => Promise<boolean>;
}

/**
 * The hosts that may go through a play while the first wave of a later rollout runs. None if a host is expected to fail there, because
 * that must stop the run before the wave.
 */
export function stagedDuringFirstWave(
  play: Play,
  expected: Rollout | Stop,
  previews: readonly PreviewedHost[],
): readonly Host[] {
  if (play.vars.rollout_stages !== true || expected.verdict === 'stop') return [];
  const [first] = expected.waves;
  const steps = stepsOf(play);
  const mayFail =
    expected.failed.length > 0 ||
    previews.some(({ failsIn }) => failsIn !== undefined && steps.includes(failsIn));
  if (first?.overlapsStaging !== true || mayFail) return [];
  return play.hosts.filter(({ name }) => !first.hosts.includes(name));
}
