/**
 * How long each test file takes: the longest are listed at the end of a run. `FLEET_TEST_RECORD=1 sh .ci/run` also records them in
 * `file-durations.json`, from which `vitest.config.ts` takes the order of the files, their shards, and the tier of a unit file.
 */

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { BaseSequencer, type Reporter, type TestModule, type TestSpecification } from 'vitest/node';
import { hasOnlyVariants } from './test-files.ts';

const record = path.join(import.meta.dirname, 'file-durations.json');
const root = path.resolve(import.meta.dirname, '../..');
const nameOf = (moduleId: string): string => path.relative(root, moduleId);

/** How many files are listed. */
const listed = 10;
/** Files that take fewer seconds are not recorded: their order makes no difference. */
const worthRecording = 10;

/** Lists the files that took longest, with their seconds. */
export class LongestFiles implements Reporter {
  onTestRunEnd(modules: readonly TestModule[]): void {
    const seconds = modules
      .map((module) => [nameOf(module.moduleId), Math.round(module.diagnostic().duration / 1000)] as const)
      .sort(([, a], [, b]) => b - a);
    const lines = seconds.slice(0, listed).map(([file, each]) => `${String(each).padStart(5)} s  ${file}`);
    process.stdout.write(`\nLongest test files:\n${lines.join('\n')}\n`);
    if (process.env.FLEET_TEST_RECORD !== '1') return;
    // A run of one tier keeps the durations of the others. A file has one duration, so its variants are recorded only if it has no other tests.
    const own =
      process.env.FLEET_TEST_TIER === '3' ? seconds.filter(([file]) => hasOnlyVariants(file)) : seconds;
    const recorded = Object.entries({ ...recordedSeconds(), ...Object.fromEntries(own) })
      .filter(([file, each]) => each >= worthRecording && existsSync(path.join(root, file)))
      .sort(([a], [b]) => (a < b ? -1 : 1));
    writeFileSync(record, `${JSON.stringify(Object.fromEntries(recorded), null, 2)}\n`);
  }
}

export function recordedSeconds(): Readonly<Record<string, number>> {
  return JSON.parse(readFileSync(record, 'utf8'));
}

/**
 * Divides files among shards of about equal duration: the longest first, each to the shard that has least so far. The result does not
 * depend on the order of the files, because every shard computes it on a machine of its own.
 */
export function shardsOf(
  files: readonly string[],
  count: number,
  seconds: Readonly<Record<string, number>>,
): string[][] {
  const secondsOf = (file: string): number => seconds[file] ?? worthRecording;
  const shards = Array.from({ length: count }, () => ({ files: [] as string[], total: 0 }));
  for (const file of files.toSorted().sort((a, b) => secondsOf(b) - secondsOf(a))) {
    const shortest = shards.reduce((a, b) => (b.total < a.total ? b : a));
    shortest.files.push(file);
    shortest.total += secondsOf(file);
  }
  return shards.map((shard) => shard.files);
}

/** Starts the files with the longest recorded durations first, so that no worker is left with a long file at the end. */
export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const seconds = recordedSeconds();
    const secondsOf = ({ moduleId }: TestSpecification): number => seconds[nameOf(moduleId)] ?? 0;
    return (await super.sort(files)).sort((a, b) => secondsOf(b) - secondsOf(a));
  }

  /** For vitest's `--shard=INDEX/COUNT`, which counts from 1. */
  override async shard(files: TestSpecification[]): Promise<TestSpecification[]> {
    const { index, count } = this.ctx.config.shard ?? { index: 1, count: 1 };
    const names = files.map(({ moduleId }) => nameOf(moduleId));
    const own = new Set(shardsOf(names, count, recordedSeconds())[index - 1]);
    return files.filter(({ moduleId }) => own.has(nameOf(moduleId)));
  }
}
