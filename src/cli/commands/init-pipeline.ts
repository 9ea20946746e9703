import { existsSync } from 'node:fs';
import { usageError } from '../../core/errors.ts';
import { writeWhole } from '../../engine/actions/save.ts';
import { type Platform, pipeline, pipelineFiles } from '../../gitops/pipelines/pipeline.ts';
import type { OwnFlagName } from '../catalogue/entries.ts';
import type { Invocation } from '../command.ts';
import { type ExitCode, exit } from '../exit-codes.ts';
import { keyOfName } from '../flags.ts';
import { inventoryFlagWithCi, pipelineFileExists } from './error-codes.ts';

/** Flags of `fleet init` that describe an inventory, and so conflict with --ci. */
const inventoryFlags: readonly OwnFlagName[] = [
  'server',
  'agent',
  'k3s-version',
  'token',
  'no-token',
  'token-from-env',
  'cluster-name',
];

/** The manual setup on each platform. */
const next = {
  github: 'an environment `fleet` for the default branch only, with the secrets',
  gitlab: 'the protected variables',
  gitea: 'a runner `fleet`, and the secrets',
};

/** `fleet init --ci PLATFORM`: prints the pipeline, or writes it with `--out`. */
export async function writePipeline(
  platform: Platform,
  { flags, console }: Pick<Invocation, 'flags' | 'console'>,
): Promise<ExitCode> {
  const misplaced = inventoryFlags.find((name) => [flags.values[keyOfName(name)]].flat().some(Boolean));
  if (misplaced !== undefined) {
    throw usageError(inventoryFlagWithCi({ flag: `--${misplaced}` }));
  }
  const path = flags.text('out');
  const settings = `add ${next[platform]}: see docs/automation.md.`;
  if (path === undefined) {
    console.asIs(pipeline(platform).trimEnd());
    console.note(
      `${platform} expects the pipeline in ${pipelineFiles[platform]}: write it there with --out. Then ${settings}`,
    );
    return exit.ok;
  }
  if (existsSync(path) && !flags.has('force')) {
    throw usageError(pipelineFileExists({ path }));
  }
  await writeWhole(path, '0644', (file) => file.writeFile(pipeline(platform)), { keepsAccess: true });
  console.note(`Wrote ${path}.`);
  console.note(`Next: add known_hosts and the fleet package to the repository, then ${settings}`);
  return exit.ok;
}
