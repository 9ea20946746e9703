import { cpSync, mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { inject } from 'vitest';
import about from '../../package.json' with { type: 'json' };
import { schemas } from '../../scripts/schemas.ts';
import { root } from '../../scripts/single-file/root.ts';

/** A new directory in a folder, with the files of the npm package and the command that this run of the tests has built. */
export function builtPackage(folder: string): string {
  const source = mkdtempSync(join(folder, 'package-'));
  for (const path of ['package.json', ...about.files.filter((name) => !['dist', 'schemas'].includes(name))])
    cpSync(join(root, path), join(source, path), { recursive: true });
  cpSync(dirname(inject('fleetCommand')), join(source, 'dist'), { recursive: true });
  mkdirSync(join(source, 'schemas'));
  for (const [path, text] of schemas()) writeFileSync(join(source, path), text);
  return source;
}
