/**
 * The tiers of the tests, which `FLEET_TEST_TIER` chooses. Each test that needs no real k3s is in one of them.
 *
 * 1. `npm test`: the unit tests but for the slowest files, and the main job on containers.
 * 2. The rest of `.ci/run`.
 * 3. `npm run test:variants`: what `.ci/run` leaves out.
 */
import { recordedSeconds } from './file-durations.ts';
import { hasOnlyVariants, kindOf, textOf } from './test-files.ts';

/** An installation, a second run and an upgrade, from a download server and without internet. They need only the Debian node. */
const mainJobTests: readonly string[] = [
  'test/up/up.e2e.test.ts',
  'test/up/upgrade.e2e.test.ts',
  'test/airgap/silence.e2e.test.ts',
];

/** Unit files that take this long wait for tier 2. Most of them start fleet or a shell for each case. */
const slowUnitSeconds = 15;

function hasVariants(file: string): boolean {
  return hasOnlyVariants(file) || /\/variants\.ts'|\bseedsOr\(/.test(textOf(file));
}

export interface Selection {
  readonly files: readonly string[];
  /** Chooses among the tests of these files, as vitest's `--tags-filter` does. */
  readonly tagsFilter?: string[];
}

/** @param tier without one, all tests are chosen */
export function testsOfTier(tier: string | undefined, files: readonly string[]): Selection {
  if (tier === undefined) return { files };
  if (tier === '3') return { files: files.filter(hasVariants), tagsFilter: ['variant'] };
  if (tier !== '1' && tier !== '2') throw new Error(`FLEET_TEST_TIER is 1, 2 or 3, not ${tier}`);
  const seconds = recordedSeconds();
  const isFirst = (file: string): boolean =>
    kindOf(file) === 'unit' ? (seconds[file] ?? 0) < slowUnitSeconds : mainJobTests.includes(file);
  return {
    files: files.filter((file) => isFirst(file) === (tier === '1') && !hasOnlyVariants(file)),
    tagsFilter: ['!variant'],
  };
}
