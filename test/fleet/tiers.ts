/** The tiers of the tests on containers. Tier 2 has all that this file does not name. */
import type { NodeFamily } from './image.ts';

/** Tier 1, which `npm test` runs beside the unit tests: fleet's main job. */
export const mainJobTests: readonly string[] = [
  // Install, a second run, a change and reset, on each family.
  'test/up/families.e2e.test.ts',
  'test/up/upgrade.e2e.test.ts',
  'test/airgap/silence.e2e.test.ts',
];

/** The node images that these tests use. */
export const mainJobFamilies: readonly NodeFamily[] = [
  'debian',
  'ubuntu',
  'rocky',
  'opensuse',
  'arch',
  'alpine',
];

/** Tier 3, which `.ci/run` leaves to the workflows: the forms in which fleet is released, and other control nodes. */
export const packagingTests: readonly string[] = [
  'test/cli/container-image.e2e.test.ts',
  'test/cli/packed.e2e.test.ts',
  'test/cli/single-file/file.e2e.test.ts',
  'test/cli/single-file/other-systems.e2e.test.ts',
];
