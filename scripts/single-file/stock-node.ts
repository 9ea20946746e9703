import { createHash } from 'node:crypto';
import { createWriteStream, existsSync, mkdirSync, readFileSync, renameSync } from 'node:fs';
import { basename, join } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { filesInTar } from '../../src/core/archives/tar.ts';
import { unpacked } from '../../src/core/archives/unpacked.ts';
import { fileChunks } from '../../src/core/file-chunks.ts';
import { linuxBuilders, type NodePackage } from './nodes.ts';
import { packedByNpm } from './npm.ts';
import { root } from './root.ts';

/** The path of this Node. */
export function stockNode(node: NodePackage): Promise<string> {
  return stockFile(node, node.program);
}

/** The LICENSE of a version of Node. It is the same for all systems, and the package for Windows lacks it. */
export async function stockLicense(version: string): Promise<string> {
  const node = linuxBuilders.find((builder) => builder.version === version);
  if (node === undefined) throw new Error(`linuxBuilders has no Node ${version} to take its LICENSE from`);
  return readFileSync(await stockFile(node, 'LICENSE'), 'utf8');
}

/** The path of a file of the package, which stays in .cache for the next time. @throws Error if npm has another package than expected */
async function stockFile({ name, version, integrity }: NodePackage, inPackage: string): Promise<string> {
  const folder = join(root, '.cache', 'node', `${name}-${version}`);
  const path = join(folder, basename(inPackage));
  if (existsSync(path)) return path;
  mkdirSync(folder, { recursive: true });
  await packedByNpm(`${name}@${version}`, [], async (file) => {
    const sum = createHash('sha512');
    await pipeline(fileChunks(file), sum);
    const found = `sha512-${sum.digest('base64')}`;
    if (found !== integrity) throw new Error(`${name}@${version} is not the expected file: it has ${found}`);
    for await (const entry of filesInTar(unpacked(fileChunks(file)))) {
      if (entry.name !== `package/${inPackage}`) continue;
      const temporary = `${path}.${process.pid}`;
      await pipeline(Readable.from(entry.content), createWriteStream(temporary, { mode: 0o755 }));
      renameSync(temporary, path);
      return;
    }
    throw new Error(`${name}@${version} has no ${inPackage}`);
  });
  return path;
}
