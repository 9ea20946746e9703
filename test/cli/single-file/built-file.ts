import { cpSync, mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { inject } from 'vitest';
import about from '../../../package.json' with { type: 'json' };
import { schemas } from '../../../scripts/schemas.ts';
import { buildFile } from '../../../scripts/single-file/build-file.ts';
import { packedByNpm } from '../../../scripts/single-file/npm.ts';
import { root } from '../../../scripts/single-file/root.ts';
import type { FleetPlatform } from '../../../src/core/fleet-file.ts';

/** The file without Node, built in a folder as a release builds it, from the command that this run of the tests has built. */
export function builtFile(platform: FleetPlatform, folder: string): Promise<string> {
  const source = mkdtempSync(join(folder, 'package-'));
  for (const path of ['package.json', ...about.files.filter((name) => !['dist', 'schemas'].includes(name))])
    cpSync(join(root, path), join(source, path), { recursive: true });
  cpSync(dirname(inject('fleetCommand')), join(source, 'dist'), { recursive: true });
  mkdirSync(join(source, 'schemas'));
  for (const [path, text] of schemas()) writeFileSync(join(source, path), text);
  return packedByNpm(source, ['--ignore-scripts'], (packed) => buildFile(platform, packed, folder));
}
