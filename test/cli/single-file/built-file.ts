import { cpSync, mkdirSync, mkdtempSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, inject } from 'vitest';
import about from '../../../package.json' with { type: 'json' };
import { schemas } from '../../../scripts/schemas.ts';
import { buildFile } from '../../../scripts/single-file/build-file.ts';
import { nodes } from '../../../scripts/single-file/nodes.ts';
import { packedByNpm } from '../../../scripts/single-file/npm.ts';
import { root } from '../../../scripts/single-file/root.ts';
import { stockNode } from '../../../scripts/single-file/stock-node.ts';
import type { FleetPlatform } from '../../../src/core/fleet-file.ts';

/**
 * The file without Node, built in a folder as a release builds it, from the command that this run of the tests has built. It may be a tenth
 * larger than its Node.
 */
export async function builtFile(platform: FleetPlatform, folder: string): Promise<string> {
  const source = mkdtempSync(join(folder, 'package-'));
  for (const path of ['package.json', ...about.files.filter((name) => !['dist', 'schemas'].includes(name))])
    cpSync(join(root, path), join(source, path), { recursive: true });
  cpSync(dirname(inject('fleetCommand')), join(source, 'dist'), { recursive: true });
  mkdirSync(join(source, 'schemas'));
  for (const [path, text] of schemas()) writeFileSync(join(source, path), text);
  const file = await packedByNpm(source, ['--ignore-scripts'], (packed) =>
    buildFile(platform, packed, folder),
  );
  expect(statSync(file).size).toBeLessThan(statSync(await stockNode(nodes[platform])).size * 1.1);
  return file;
}
