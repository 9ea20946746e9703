import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { version } from '../../core/fleet-version.ts';
import { packageRoot } from '../../core/package-root.ts';

/** The path of the pipeline file on each supported platform. */
export const pipelineFiles = {
  github: '.github/workflows/fleet.yml',
  gitlab: '.gitlab-ci.yml',
  gitea: '.gitea/workflows/fleet.yml',
} as const;

export type Platform = keyof typeof pipelineFiles;

/**
 * Renders the pipeline of a platform from the templates in pipelines/. A line that ends with `#github` or `#gitea` applies only to
 * that platform, and `INCLUDE FILE` inserts a script.
 */
export function pipeline(platform: Platform): string {
  const template = read(platform === 'gitlab' ? 'gitlab.yml' : 'actions.yml');
  return template
    .replaceAll('PLATFORM', platform)
    .replaceAll('VERSION', version)
    .split('\n')
    .flatMap((line) => {
      const [, kept = line, only = platform] = /^(.*?) *#(github|gitea)$/.exec(line) ?? [];
      return only === platform ? included(kept) : [];
    })
    .join('\n');
}

function included(line: string): readonly string[] {
  const [, indent = '', file] = /^( *)INCLUDE (\S+)$/.exec(line) ?? [];
  if (file === undefined) return [line];
  return read(file)
    .trimEnd()
    .split('\n')
    .map((each) => (each === '' ? '' : indent + each));
}

function read(file: string): string {
  return readFileSync(join(packageRoot(), 'pipelines', file), 'utf8');
}
