import path from 'node:path';
import { defineConfig, type TestUserConfig } from 'vitest/config';
import { testsOfFeatures } from './test/fleet/features.ts';
import { LongestFiles, LongestFirst } from './test/fleet/file-durations.ts';
import { testsForLinux } from './test/fleet/needs-linux.ts';
import { type Kind, kindOf, testFiles } from './test/fleet/test-files.ts';
import { testsOfTier } from './test/fleet/tiers.ts';

const isLinux = process.platform === 'linux' && process.env.FLEET_TEST_PORTABLE === undefined;

const { FLEET_TEST_TIER: tier, FLEET_TEST_FEATURES: names = '' } = process.env;
const { files, tagsFilter } = testsOfTier(tier, testsOfFeatures(names.match(/\S+/g) ?? [], testFiles()));

const sources = path.join(import.meta.dirname, 'src/').replaceAll(path.sep, '/');

function project(name: Kind): TestUserConfig {
  return {
    name,
    include: files.filter((file) => kindOf(file) === name),
    tagsFilter,
    setupFiles: ['test/fleet/guard-tests.ts', 'test/fleet/problem-equality.ts'],
    // Node imports the 1,600 sources itself, as for `npm run fleet`. Through Vite each worker takes three times as long.
    server: { deps: { external: [new RegExp(`^${sources.replace(/[^\w/]/g, '\\$&')}`)] } },
    execArgv: ['--import', 'tsx'],
  };
}

export default defineConfig({
  test: {
    globalSetup: ['test/cli/build-command.ts'],
    tags: [{ name: 'variant', description: 'A further case of what a test of .ci/run shows.' }],
    // Vite does not see which tests import a source.
    forceRerunTriggers: ['**/package.json', '**/vitest.config.ts', `${sources}**`],
    sequence: { sequencer: LongestFirst },
    reporters: [
      'default',
      ...(process.env.GITHUB_ACTIONS === 'true' ? ['github-actions'] : []),
      new LongestFiles(),
    ],
    projects: [
      {
        test: {
          ...project('unit'),
          exclude: isLinux ? [] : [...testsForLinux()],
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
          ...project('e2e'),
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
          ...project('real'),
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
