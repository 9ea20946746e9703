import { statSync } from 'node:fs';
import { expect } from 'vitest';
import { buildFile } from '../../../scripts/single-file/build-file.ts';
import { nodes } from '../../../scripts/single-file/nodes.ts';
import { packedByNpm } from '../../../scripts/single-file/npm.ts';
import { stockNode } from '../../../scripts/single-file/stock-node.ts';
import type { FleetPlatform } from '../../../src/core/fleet-file.ts';
import { builtPackage } from '../built-package.ts';

/**
 * The file without Node, built in a folder as a release builds it, from the command that this run of the tests has built. It may be a tenth
 * larger than its Node.
 */
export async function builtFile(platform: FleetPlatform, folder: string): Promise<string> {
  const source = builtPackage(folder);
  const file = await packedByNpm(source, ['--ignore-scripts'], (packed) =>
    buildFile(platform, packed, folder),
  );
  expect(statSync(file).size).toBeLessThan(statSync(await stockNode(nodes[platform])).size * 1.1);
  return file;
}
