import { createHash, type Hash } from 'node:crypto';
import { posix } from 'node:path';
import pLimit from 'p-limit';
import { type FileInTar, filesInTar, TarError } from '../../../core/archives/tar.ts';
import { compressionOf, DecompressorError, unpacked, withHead } from '../../../core/archives/unpacked.ts';
import { ZstdWindowError } from '../../../core/archives/zstd.ts';
import { fileChunks } from '../../../core/file-chunks.ts';
import { orElse } from '../../../core/or-else.ts';
import { headOf, placeholderProblem } from '../../../core/placeholder-file.ts';
import { whyFailed } from '../../../core/system-failure.ts';
import { visible } from '../../../core/terminal-text.ts';
import type { ControlFact } from '../../../engine/fact.ts';
import { cachedStringsIn, readSize } from '../../../engine/transfer/local-file.ts';
import { type AirgapFile, airgapFolder, archivesFor, compressionByName } from '../../facts/airgap-folder.ts';
import { type ImageName, imageText } from '../../registries/rules/image-name.ts';
import {
  type ArchivedFile,
  type ArchivedImage,
  digestInName,
  imagesInLayout,
} from '../rules/image-layout.ts';

/** The result of reading an image archive to its end. */
export interface ArchiveContent {
  /** Empty if there is a problem. */
  readonly images: readonly ArchivedImage[];
  readonly unpackedBytes: number;
  /** Why k3s could not use the archive, or why fleet cannot tell: `it is empty`. */
  readonly problem?: string;
}

/** By the name of the file in airgap_dir. */
export type ArchiveContents = ReadonlyMap<string, ArchiveContent>;

/** `MaxDecoderMemory` in pkg/tarfile/tarfile.go of rancher/wharfie, with which k3s opens archives. */
const largestZstdWindowBytes = 32 * 1024 * 1024;
/** Registries accept manifests up to this size. */
const largestJsonBytes = 4 * 1024 * 1024;
/** Bounds the memory for a tar of something else. An image has some dozen files. */
const maxFiles = 100_000;
/** Change it with the rules, so that cached results of older rules are not used. */
const cacheKey = 'archive-content-1';
/** Bounds the memory for a directory with many archives. */
const inTurn = pLimit(2);

/**
 * The content of the image archives that nodes may get from an airgap directory.
 * @param release `undefined` for all versions
 */
export function archiveContents(folder: string | undefined, release?: string): ControlFact<ArchiveContents> {
  return {
    key: `airgap-archives:${folder ?? ''}:${release ?? ''}`,
    lasts: 'until-local-action',
    read: async () =>
      contentsOf(folder === undefined ? [] : archivesFor(await airgapFolder(folder).read(), release)),
  };
}

export async function contentsOf(archives: readonly AirgapFile[]): Promise<ArchiveContents> {
  return new Map(
    await Promise.all(archives.map(async ({ name, path }) => [name, await archiveContent(path)] as const)),
  );
}

/** Cached until the archive changes, unless the problem is one of this machine. */
export async function archiveContent(path: string): Promise<ArchiveContent> {
  try {
    const [content = ''] = await inTurn(() =>
      cachedStringsIn(path, cacheKey, async () => [JSON.stringify(await readArchive(path))]),
    );
    return JSON.parse(content) as ArchiveContent;
  } catch (error) {
    return unusable(`fleet cannot read it: ${whyFailed(error)}`);
  }
}

/** The problems that the first bytes show. k3s chooses the decompressor by the name alone. */
export async function archiveHeadProblem(path: string): Promise<string | undefined> {
  const head = await headOf(path);
  const [named, found] = [compressionByName(path), compressionOf(head)];
  const placeholder = placeholderProblem(head);
  if (placeholder !== undefined) return placeholder;
  if (named !== found) {
    const is = found === undefined ? `not compressed with ${named}` : `compressed with ${found}`;
    return `it is ${is}, but by its name k3s reads it as ${named ?? 'a plain tar'}`;
  }
  // The flag for independent blocks: pierrec/lz4 2.6, which k3s uses, reads no others.
  if (found === 'lz4' && head.length > 4 && (head.readUInt8(4) & 0x20) === 0)
    return 'it has linked lz4 blocks (lz4 -BD), which k3s cannot read';
  return undefined;
}

async function readArchive(path: string): Promise<ArchiveContent> {
  const problem = await archiveHeadProblem(path);
  if (problem !== undefined) return unusable(problem);
  const files = new Map<string, ArchivedFile>();
  const links = new Map<string, string>();
  const onSymlink = (name: string, target: string): void => {
    if (links.size < maxFiles) links.set(name, posix.join(posix.dirname(name), target));
  };
  let unpackedBytes = 0;
  try {
    for await (const file of filesInArchive(path, onSymlink)) {
      const name = posix.normalize(file.name);
      if (files.size === maxFiles)
        throw new Error(`it has over ${maxFiles} files, so it is not an image archive`);
      if (files.has(name) && ['manifest.json', 'index.json'].includes(name))
        throw new Error('it consists of several archives, of which k3s imports only one');
      files.set(name, await archivedFile(file));
      unpackedBytes += file.sizeBytes;
    }
    // docker save links a layer that several images share.
    for (const [name, target] of links) {
      const file = files.get(target);
      if (file !== undefined) files.set(name, file);
    }
    return { images: imagesInLayout(files), unpackedBytes };
  } catch (error) {
    if (isOfThisMachine(error)) throw error;
    if (error instanceof ZstdWindowError)
      return unusable(`${error.message} for k3s (compress it with at most --long=25 and without --ultra)`);
    return unusable(error instanceof TarError ? error.reason : whyFailed(error));
  }
}

function isOfThisMachine(error: unknown): boolean {
  return error instanceof DecompressorError || (error instanceof Error && 'syscall' in error);
}

function unusable(problem: string): ArchiveContent {
  return { images: [], unpackedBytes: 0, problem: visible(problem) };
}

async function archivedFile({ name, sizeBytes, content }: FileInTar): Promise<ArchivedFile> {
  const { head, whole } = await withHead(content[Symbol.asyncIterator](), 8);
  const hash = createHash('sha256');
  const isCompressed = compressionOf(head) !== undefined;
  if (isCompressed && digestInName(name) === undefined) {
    const diffId = await unpackedDigest(name, hashed(whole, hash));
    return { digest: digestOf(hash), diffId, json: undefined };
  }
  const mayBeJson = sizeBytes <= largestJsonBytes && /^\s*([{[]|$)/.test(head.toString('latin1', 0, 8));
  const kept: Uint8Array[] = [];
  for await (const chunk of hashed(whole, hash)) if (mayBeJson) kept.push(chunk);
  const digest = digestOf(hash);
  const json = mayBeJson
    ? orElse(() => withoutUnread(Buffer.concat(kept).toString('utf8')), undefined)
    : undefined;
  return { digest, diffId: isCompressed ? undefined : digest, json };
}

/** Drops the large fields of configs and attestations, so that they do not stay in memory. */
function withoutUnread(json: string): unknown {
  return JSON.parse(json, (key, value: unknown) =>
    ['history', 'predicate'].includes(key) ? undefined : value,
  );
}

async function unpackedDigest(name: string, packed: AsyncIterable<Uint8Array>): Promise<string> {
  const hash = createHash('sha256');
  try {
    for await (const chunk of unpacked(packed)) hash.update(chunk);
  } catch (error) {
    if (isOfThisMachine(error) || error instanceof TarError) throw error;
    throw new Error(`its file ${name} cannot be unpacked: ${whyFailed(error)}`);
  }
  return digestOf(hash);
}

async function* hashed(chunks: AsyncIterable<Uint8Array>, hash: Hash): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) {
    hash.update(chunk);
    yield chunk;
  }
}

function digestOf(hash: Hash): string {
  return `sha256:${hash.digest('hex')}`;
}

/** The files in an image archive, compressed or not. */
export function filesInArchive(
  path: string,
  onSymlink?: (name: string, target: string) => void,
): ReturnType<typeof filesInTar> {
  return filesInTar(unpacked(fileChunks(path, readSize), largestZstdWindowBytes), { onSymlink });
}

/** The references of images, by tag and by digest. */
export function namesOf(images: readonly ArchivedImage[]): ReadonlySet<string> {
  return new Set(images.flatMap(({ names }) => names));
}

/** Whether the archives contain an image. With a digest, the tag is ignored. */
export function isAmong(names: ReadonlySet<string>, image: ImageName): boolean {
  return names.has(imageText(image.digest === undefined ? image : { ...image, tag: undefined }));
}
