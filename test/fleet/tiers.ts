import type { NodeFamily } from './image.ts';

/** The tests on containers that `npm test` runs beside the unit tests: fleet's main job. `npm run test:all` has the others too. */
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
