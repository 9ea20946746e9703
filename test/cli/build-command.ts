/**
 * Gives the test files of a vitest run fleet as it is built for users. The tests start it a thousand times: from the sources each start
 * takes 1.7 s of processor time, built 0.3 s.
 */
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { build as esbuild } from 'esbuild';
import type { TestProject } from 'vitest/node';
import { isBuilt, lastSourceChange } from '../../scripts/last-build.ts';
import { filesReaching } from '../fleet/test-files.ts';

declare module 'vitest' {
  interface ProvidedContext {
    /** Path of the command `fleet` as built from the sources when this run of the tests began, behind `guarded-command.ts`. */
    readonly fleetCommand: string;
  }
}

const root = path.resolve(import.meta.dirname, '../..');
/** Below the root, because the command looks for its playbooks in the folders above it. */
const builds = path.join(root, '.cache', 'fleet-command');
/** Has the last bundle that tests have built, under the time of the last change of its sources. */
const keptBundles = path.join(root, '.cache', 'fleet-bundle');

/** For vitest's `globalSetup`. Each run has its own copy, because another run at the same time may have other sources. */
export async function setup(project: TestProject): Promise<() => void> {
  mkdirSync(builds, { recursive: true });
  for (const owner of readdirSync(builds))
    if (!isRunning(Number(owner))) rmSync(path.join(builds, owner), { recursive: true, force: true });
  const folder = path.join(builds, String(process.pid));
  const dist = path.join(folder, 'dist');
  const command = path.join(dist, 'guarded-fleet.js');
  const dialLog = path.join(folder, 'dialed.log');
  // Node keys its compile cache by path, so each run would otherwise add a copy to the developer's cache directory.
  process.env.NODE_COMPILE_CACHE ??= path.join(folder, 'compiled');
  const build = async (moduleIds: readonly string[]): Promise<void> => {
    const files = moduleIds.map((id) => path.relative(root, id).replaceAll(path.sep, '/'));
    if (filesReaching(/inject\('fleetCommand'\)/, files).length === 0) return;
    try {
      await provideBundle(dist);
      await buildGuard(command, dialLog);
    } catch (error) {
      // Tests that do not start the command can run while the sources do not compile; the others see this error.
      mkdirSync(dist, { recursive: true });
      writeFileSync(command, `throw new Error(${JSON.stringify(String(error))});\n`);
    }
  };
  await build(project.vitest.state.getPaths());
  project.onTestsRerun((specifications) => build(specifications.map(({ moduleId }) => moduleId)));
  project.provide('fleetCommand', command);
  return () => {
    const dialed = existsSync(dialLog) ? readFileSync(dialLog, 'utf8') : '';
    rmSync(folder, { recursive: true, force: true });
    // Also where the test expected the command to fail.
    if (dialed === '') return;
    process.stderr.write(dialed);
    process.exitCode = 1;
  };
}

/** Copies a bundle of the current sources, and builds one only if neither `npm run build` nor an earlier run has. */
async function provideBundle(dist: string): Promise<void> {
  const kept = path.join(keptBundles, String(lastSourceChange()));
  const ready = isBuilt() ? path.join(root, 'dist') : kept;
  if (existsSync(ready)) {
    rmSync(dist, { recursive: true, force: true });
    cpSync(ready, dist, { recursive: true, filter: (source) => source !== path.join(ready, 'types') });
    return;
  }
  const { bundle } = await import('../../scripts/bundle.ts');
  await bundle(dist);
  // At once, so that no other run copies half of it.
  const copy = `${dist}-copy`;
  cpSync(dist, copy, { recursive: true });
  if (existsSync(kept)) return;
  rmSync(keptBundles, { recursive: true, force: true });
  mkdirSync(keptBundles, { recursive: true });
  renameSync(copy, kept);
}

async function buildGuard(outfile: string, dialLog: string): Promise<void> {
  const networkNamespace = process.platform === 'linux' ? readlinkSync('/proc/self/ns/net') : undefined;
  await esbuild({
    entryPoints: [path.join(import.meta.dirname, 'guarded-command.ts')],
    outfile,
    bundle: true,
    format: 'esm',
    platform: 'node',
    define: {
      TESTS: JSON.stringify({ dialLog, networkNamespace, commandLog: process.env.FLEET_TEST_COMMAND_LOG }),
    },
  });
}

function isRunning(owner: number): boolean {
  try {
    return process.kill(owner, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}
