import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { FleetError } from '../../core/errors.ts';
import { licenseFiles } from '../../core/license-files.ts';
import { packageRoot } from '../../core/package-root.ts';
import type { RunCommand } from '../command.ts';
import { exit } from '../exit-codes.ts';
import { licensesMissing } from './error-codes.ts';

/** Prints the licence texts, or the bill of materials. */
export const licenses: RunCommand = async ({ settings, console }) => {
  const path = join(packageRoot(), 'dist', licenseFiles[settings.output === 'json' ? 'sbom' : 'text']);
  if (!existsSync(path)) {
    throw new FleetError(licensesMissing({ path }));
  }
  console.asIs(readFileSync(path, 'utf8').trimEnd());
  return exit.ok;
};
