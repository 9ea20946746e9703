import { execFileSync, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename, join, resolve } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { brotliCompressSync, constants } from 'node:zlib';
import { build } from 'esbuild';
import { bytesAsset, type Program, programAsset } from '../../src/cli/single-file/program.ts';
import { filesInTar } from '../../src/core/archives/tar.ts';
import { unpacked } from '../../src/core/archives/unpacked.ts';
import { fileChunks } from '../../src/core/file-chunks.ts';
import { type FleetPlatform, fleetFileName, localFleetPlatform } from '../../src/core/fleet-file.ts';
import { version } from '../../src/core/fleet-version.ts';
import { licenseFiles } from '../../src/core/license-files.ts';
import { bundledFiles, packagesOf } from '../licenses/bundled-packages.ts';
import { type Documents, withNode } from '../licenses/documents.ts';
import { linuxBuilders, type NodePackage, nodes } from './nodes.ts';
import { root } from './root.ts';
import { stockLicense, stockNode } from './stock-node.ts';

/**
 * Builds fleet for a platform as one file that needs no Node, with Node's single executable applications.
 * @param npmPackage what `npm pack` made of fleet
 * @returns its path; its licences and its bill of materials are beside it
 */
export async function buildFile(platform: FleetPlatform, npmPackage: string, out: string): Promise<string> {
  const builder = await stockNode(builderFor(platform));
  const executable = await stockNode(nodes[platform]);
  const folder = mkdtempSync(join(root, '.cache', 'single-file-'));
  const inFolder = (name: string): string => join(folder, name);
  try {
    const { metafile } = await build({
      absWorkingDir: root,
      entryPoints: ['src/cli/single-file/start.ts'],
      outfile: inFolder('start.cjs'),
      bundle: true,
      format: 'cjs',
      platform: 'node',
      target: 'node24',
      minifySyntax: true,
      logLevel: 'warning',
      metafile: true,
    });
    const files = await filesIn(npmPackage);
    const { version: nodeVersion } = nodes[platform];
    const documents = withNode(documentsIn(files), nodeVersion, await stockLicense(nodeVersion));
    for (const { name, version } of packagesOf(bundledFiles(metafile), root)) {
      if (!documents.text.includes(`\n${name} ${version} (`))
        throw new Error(`start.ts bundles ${name}@${version}, whose licence is not in the npm package`);
    }
    const { program, bytes } = programOf(withDocuments(files, documents));
    writeFileSync(inFolder(programAsset), JSON.stringify(program));
    writeFileSync(inFolder(bytesAsset), compressed(bytes));
    const config = {
      main: inFolder('start.cjs'),
      output: inFolder('fleet.blob'),
      disableExperimentalSEAWarning: true,
      // NODE_OPTIONS of the user's shell is meant for other programs, and all flags are fleet's.
      execArgvExtension: 'none',
      assets: Object.fromEntries([programAsset, bytesAsset].map((name) => [name, inFolder(name)])),
    };
    writeFileSync(inFolder('config.json'), JSON.stringify(config));
    execFileSync(builder, ['--experimental-sea-config', inFolder('config.json')], { stdio: 'pipe' });
    const unfinished = inFolder(fleetFileName(platform));
    copyFileSync(executable, unfinished);
    inject(inFolder('fleet.blob'), unfinished);
    mkdirSync(out, { recursive: true });
    const output = resolve(out, fleetFileName(platform));
    copyFileSync(unfinished, output);
    // For the archive. Named after the file, so that unpacking it overwrites no LICENSE of the user.
    writeFileSync(resolve(out, `fleet-${platform}.LICENSES.txt`), documents.text);
    writeFileSync(resolve(out, `fleet-${platform}.cdx.json`), documents.sbom);
    return output;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/**
 * Puts the prepared program into a copy of Node, under the names by which Node looks for it. In a process of its own, so that the
 * harmless warnings of postject about sections of ELF files are not shown.
 */
function inject(blob: string, node: string): void {
  const postject = createRequire(import.meta.url).resolve('postject/dist/cli.js');
  const fuse = ['--sentinel-fuse', 'NODE_SEA_FUSE_fce680ab2cc467b6e072b8b5df1996b2'];
  const args = [postject, node, 'NODE_SEA_BLOB', blob, ...fuse, '--macho-segment-name', 'NODE_SEA'];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  if (status !== 0) throw new Error(`postject could not write ${basename(node)}:\n${stdout}${stderr}`);
}

/** @throws Error if this machine cannot build for the platform */
function builderFor(platform: FleetPlatform): NodePackage {
  const here = localFleetPlatform();
  const builder =
    platform === here
      ? nodes[platform]
      : linuxBuilders.find(({ version }) => here === 'linux-x64' && version === nodes[platform].version);
  if (builder === undefined)
    throw new Error(`${fleetFileName(platform)} is built on ${platform} or linux-x64`);
  return builder;
}

interface PackageFile {
  /** Relative to the package. */
  readonly path: string;
  readonly mode: number;
  readonly content: Buffer;
}

async function filesIn(npmPackage: string): Promise<PackageFile[]> {
  const files: PackageFile[] = [];
  for await (const { name, mode, content } of filesInTar(unpacked(fileChunks(npmPackage))))
    files.push({ path: name.replace(/^package\//, ''), mode, content: await buffer(content) });
  return files;
}

function documentsIn(files: readonly PackageFile[]): Documents {
  const read = (name: string): string => {
    const file = files.find(({ path }) => path === `dist/${name}`);
    if (file === undefined) throw new Error(`the npm package has no dist/${name}`);
    return file.content.toString();
  };
  return { text: read(licenseFiles.text), sbom: read(licenseFiles.sbom) };
}

function withDocuments(files: readonly PackageFile[], { text, sbom }: Documents): PackageFile[] {
  const replaced = new Map([
    [`dist/${licenseFiles.text}`, Buffer.from(text)],
    [`dist/${licenseFiles.sbom}`, Buffer.from(sbom)],
  ]);
  return files.map((file) => ({ ...file, content: replaced.get(file.path) ?? file.content }));
}

/** The package has most code twice, as the command and as the library, and only the largest window sees both. */
function compressed(bytes: Buffer): Buffer {
  const params = {
    [constants.BROTLI_PARAM_QUALITY]: 6,
    [constants.BROTLI_PARAM_LGWIN]: constants.BROTLI_MAX_WINDOW_BITS,
  };
  return brotliCompressSync(bytes, { params });
}

/** The files in the form in which they are unpacked at the first start. */
function programOf(packed: readonly PackageFile[]): { readonly program: Program; readonly bytes: Buffer } {
  const files = packed.map(({ path, mode, content }) => ({ path, bytes: content.length, mode }));
  const bytes = Buffer.concat(packed.map(({ content }) => content));
  const sum = createHash('sha256').update(JSON.stringify(files)).update(bytes).digest('hex');
  return { program: { name: `${version}-${sum.slice(0, 16)}`, files }, bytes };
}
