import { dirname, join, resolve } from 'node:path';
import { FleetError } from '../../core/errors.ts';
import { packageRoot } from '../../core/package-root.ts';
import { isFile } from '../inventory/control-machine.ts';
import { playbookNotBundled } from './error-codes.ts';

let bundledFolder: string | undefined;

/** Whether a directory holds this package's playbooks. The user's variables are elsewhere. */
export function isBundledFolder(folder: string): boolean {
  bundledFolder ??= dirname(bundledPlaybook('site'));
  return resolve(folder) === bundledFolder;
}

/**
 * The path of a playbook of this package, e.g. `site` or `site.yml`.
 * @throws FleetError PLAYBOOK_NOT_BUNDLED
 */
export function bundledPlaybook(name: string): string {
  const file = /\.ya?ml$/.test(name) ? name : `${name}.yml`;
  const path = join(packageRoot(), 'playbooks', file);
  if (isFile(path)) return path;
  throw new FleetError({ ...playbookNotBundled({ file }), blame: 'fleet' });
}
