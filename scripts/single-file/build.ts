/** Builds fleet as one file that needs no Node, for this machine or the named platforms: `npm run single-file -- [PLATFORM …]`. */

import { statSync } from 'node:fs';
import { relative } from 'node:path';
import { parseArgs } from 'node:util';
import { type FleetPlatform, fleetPlatforms, localFleetPlatform } from '../../src/core/fleet-file.ts';
import { buildFile } from './build-file.ts';
import { packedByNpm } from './npm.ts';

const { values, positionals } = parseArgs({
  options: { out: { type: 'string', default: 'release' } },
  allowPositionals: true,
});
const named = positionals.length > 0 ? positionals : [localFleetPlatform() ?? 'this machine'];
const platforms = named.map((name): FleetPlatform => {
  const platform = fleetPlatforms.find((each) => each === name);
  if (platform === undefined)
    throw new Error(`there is no file without Node for ${name}, but for ${fleetPlatforms.join(', ')}`);
  return platform;
});

await packedByNpm('.', [], async (npmPackage) => {
  for (const platform of platforms) {
    const path = await buildFile(platform, npmPackage, values.out);
    process.stdout.write(`${relative('', path)}: ${Math.round(statSync(path).size / 1e6)} MB\n`);
  }
});
