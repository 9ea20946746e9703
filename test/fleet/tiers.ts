/** The tiers of the tests. Tier 2 has all tests on containers that this file does not name. */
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

/**
 * Variants are further seeds and cases of what another test shows already. Tiers 1 and 2 leave them out, so only the workflows run
 * them. No other test may depend on the state that a variant leaves.
 */
export const runsVariants = !['1', '2'].includes(process.env.FLEET_TEST_TIER ?? '');

/** The rows of a table that are variants. */
export function variants<const Rows extends readonly unknown[]>(...rows: Rows): Rows[number][] {
  return runsVariants ? [...rows] : [];
}

/** Files that have only variants, each with the test that stays. */
export const variantTests: Readonly<Record<string, string>> = {
  'test/ansible/compat/harden.e2e.test.ts': 'test/ansible/oracle/oracle.e2e.test.ts',
  'test/ansible/steps/families.e2e.test.ts': 'test/up/families.e2e.test.ts',
  'test/fleet/stand-in.e2e.test.ts': 'test/up/up.e2e.test.ts',
  'test/k3s/host/firewall.e2e.test.ts': 'test/up/firewalls.e2e.test.ts',
  'test/up/api-vip.e2e.test.ts': 'test/k3s/api-vip/facts/api-vip.e2e.test.ts',
  'test/up/config-change.e2e.test.ts': 'test/up/day2.e2e.test.ts',
  'test/up/first-start.e2e.test.ts': 'test/up/advice.e2e.test.ts',
  'test/up/full-disk.e2e.test.ts': 'test/up/upgrade.e2e.test.ts',
  'test/up/host-requirements.e2e.test.ts': 'test/up/families.e2e.test.ts',
  'test/up/install-script.e2e.test.ts': 'test/up/techno-tim.e2e.test.ts',
  'test/up/killed-rollback.e2e.test.ts': 'test/up/life/life.e2e.test.ts',
  'test/up/known-charts.e2e.test.ts': 'test/up/charts.e2e.test.ts',
  'test/up/life/recover.e2e.test.ts': 'test/up/life/life.e2e.test.ts',
  'test/up/life/recovery.e2e.test.ts': 'test/up/life/life.e2e.test.ts',
  'test/up/linked-paths.e2e.test.ts': 'test/up/own-disk.e2e.test.ts',
  'test/up/offline-upgrade.e2e.test.ts': 'test/up/upgrade.e2e.test.ts',
  'test/up/own-address.e2e.test.ts': 'test/up/rotate.e2e.test.ts',
  'test/up/pipelines.e2e.test.ts': 'test/gitops/pipelines/flows.test.ts',
  'test/up/preflight-faults.e2e.test.ts': 'test/up/faults.e2e.test.ts',
  'test/up/restore.e2e.test.ts': 'test/up/rotate.e2e.test.ts',
  'test/up/rollback.e2e.test.ts': 'test/up/life/life.e2e.test.ts',
  'test/up/snapshots.e2e.test.ts': 'test/up/life/life.e2e.test.ts',
  'test/up/starts.e2e.test.ts': 'test/up/advice.e2e.test.ts',
  'test/up/status.e2e.test.ts': 'test/up/day2.e2e.test.ts',
};
