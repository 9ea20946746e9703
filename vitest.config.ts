import { defineConfig } from 'vitest/config';
import { LongestFiles, LongestFirst } from './test/fleet/file-durations.ts';
import { testsForLinux } from './test/fleet/needs-linux.ts';
import { mainJobTests, packagingTests, variantTests } from './test/fleet/tiers.ts';

const isLinux = process.platform === 'linux' && process.env.FLEET_TEST_PORTABLE === undefined;

/** 1: what `npm test` runs. 2: the rest of `.ci/run`. 3: packaging and other control nodes. Unset: all, also the variants. */
const tier = process.env.FLEET_TEST_TIER;
const testsOfTier = tier === '1' ? mainJobTests : tier === '3' ? packagingTests : undefined;

const setupFiles = ['test/fleet/guard-tests.ts', 'test/fleet/problem-equality.ts'];

export default defineConfig({
  test: {
    globalSetup: ['test/cli/build-command.ts'],
    sequence: { sequencer: LongestFirst },
    reporters: [
      'default',
      ...(process.env.GITHUB_ACTIONS === 'true' ? ['github-actions'] : []),
      new LongestFiles(),
    ],
    projects: [
      {
        test: {
          name: 'unit',
          setupFiles,
          include: tier === '2' || tier === '3' ? [] : ['test/**/*.test.ts'],
          exclude: ['test/**/*.{e2e,real}.test.ts', ...(isLinux ? [] : testsForLinux())],
          // Far more than any test needs, here and below: tests must also pass on a busy machine.
          testTimeout: 120_000,
          hookTimeout: 120_000,
          maxWorkers: 3,
          // Loading the sources anew for each file takes half of the time. Tests put back what they change in the process.
          isolate: false,
          sequence: { groupOrder: 0 },
        },
      },
      {
        test: {
          name: 'e2e',
          setupFiles,
          include: [...(testsOfTier ?? ['test/**/*.e2e.test.ts'])],
          exclude: tier === '2' ? [...mainJobTests, ...packagingTests, ...Object.keys(variantTests)] : [],
          testTimeout: 1_200_000,
          hookTimeout: 1_200_000,
          // Five keep two processors busy. More would only keep more clusters running, each with its heartbeats and polls.
          maxWorkers: 5,
          // Of concurrent tests in one file: the labs on which test/up/takeover/ plays many seeds.
          maxConcurrency: Number(process.env.FLEET_TEST_LABS ?? 5),
          // Importing testcontainers and the sources anew takes 2 s for each file.
          isolate: false,
          // After the unit tests, which report faults in minutes.
          sequence: { groupOrder: 1 },
        },
      },
      {
        test: {
          name: 'real',
          setupFiles,
          include: ['test/**/*.real.test.ts'],
          // A real k3s under software emulation needs minutes for each start.
          testTimeout: 3_600_000,
          hookTimeout: 3_600_000,
          // A real cluster keeps a processor busy by itself.
          maxWorkers: 1,
          sequence: { groupOrder: 2 },
        },
      },
    ],
  },
});
