import { createReadStream } from 'node:fs';
import { type FileHandle, open, readdir, rm, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { type FileInTar, filesInTar, TarError, tarEnd, tarHeader, tarPadding } from '../core/archives/tar.ts';
import { writeAtomically } from '../core/atomic-write.ts';
import { FleetError, usageError } from '../core/errors.ts';
import { makeFolder } from '../core/make-folder.ts';
import { whyFailed } from '../core/system-failure.ts';
import { partOf } from '../engine/http/web.ts';
import { readSize } from '../engine/transfer/local-file.ts';
import { bundleListName } from '../k3s/facts/airgap-bundle.ts';
import { requireBundleList } from './bundle-list.ts';
import { archivePartMissing, bundleFileMissing } from './error-codes.ts';
import { signatureNames } from './signature.ts';

/**
 * Writes a bundle as one tar, or as parts of at most `splitBytes` (`NAME.001` …) that `cat` can join. The tar is not compressed, because
 * the files are. bundle.json comes last, so a partly unpacked directory has none.
 * @returns the paths of the written files
 */
export async function packBundle(
  folder: string,
  path: string,
  splitBytes: number | undefined,
): Promise<readonly string[]> {
  const { files, madeAt } = await requireBundleList(folder);
  makeFolder(dirname(path));
  // Earlier files would take up space, and their parts could be mixed up with the new ones.
  for (const old of [path, ...(await partsBeside(path))]) await rm(old, { force: true });
  const inFolder = await readdir(folder);
  const extra = signatureNames.filter((name) => inFolder.includes(name));
  const out = new Parts(path, splitBytes);
  try {
    for (const name of [...files.map((file) => file.path), ...extra, bundleListName]) {
      const source = join(folder, name);
      const found = await stat(source).catch((cause) => {
        throw new FleetError({ ...bundleFileMissing({ folder, path: source }), cause });
      });
      await out.write(
        tarHeader(
          { name, sizeBytes: found.size },
          (found.mode & 0o111) === 0 ? 0o644 : 0o755,
          new Date(madeAt),
        ),
      );
      for await (const chunk of createReadStream(source, { highWaterMark: readSize })) await out.write(chunk);
      await out.write(tarPadding(found.size));
    }
    await out.write(tarEnd);
    return await out.end();
  } finally {
    await out.close();
  }
}

/** Unpacks a file from `packBundle`, or its parts if `path` names the first one. @throws FleetError TAR_WRONG, FILE_UNREADABLE */
export async function unpackBundle(path: string, folder: string): Promise<void> {
  makeFolder(folder);
  const parts = await partsOf(path);
  let hasList = false;
  try {
    for await (const file of filesInTar(bytesOf(parts), { isStrict: true })) {
      await unpackFile(file, folder);
      hasList ||= file.name === bundleListName;
    }
    // Without its list, the directory would pass for one that was made by hand.
    if (!hasList) throw new TarError(`it has no ${bundleListName}`);
  } catch (error) {
    throw error instanceof TarError ? new TarError(error.reason, path) : error;
  }
}

/** A name is too long, or is used for both a file and a directory. */
const nameErrors: readonly unknown[] = ['ENAMETOOLONG', 'ENOTDIR', 'EISDIR', 'EEXIST'];

async function unpackFile({ name, mode, content }: FileInTar, folder: string): Promise<void> {
  if (name.split('/').some((part) => ['', '.', '..'].includes(part)))
    throw new TarError(`it contains a path outside the target directory: ${JSON.stringify(name)}`);
  const target = join(folder, name);
  try {
    makeFolder(dirname(target));
    await writeAtomically(target, content, (mode & 0o111) === 0 ? 0o644 : 0o755, partOf(target));
  } catch (error) {
    if (!name.includes('\0') && !nameErrors.includes((error as NodeJS.ErrnoException).code)) throw error;
    throw new TarError(`its file ${JSON.stringify(name)} cannot be written: ${whyFailed(error)}`);
  }
}

async function partsOf(path: string): Promise<readonly string[]> {
  const stem = path.replace(/\.\d{3}$/, '');
  if (stem === path && (await stat(path).catch(() => undefined)) !== undefined) return [path];
  const parts = await partsBeside(stem);
  const missing = parts.findIndex((part, index) => part !== partName(stem, index));
  if (parts.length === 0 || missing >= 0) {
    throw usageError(archivePartMissing({ path: parts.length === 0 ? path : partName(stem, missing) }));
  }
  return parts;
}

/** The existing parts of a file, in order. */
async function partsBeside(path: string): Promise<readonly string[]> {
  const names = await readdir(dirname(path)).catch(() => []);
  return names
    .filter(
      (name) => name.startsWith(`${basename(path)}.`) && /^\.\d{3}$/.test(name.slice(basename(path).length)),
    )
    .sort()
    .map((name) => join(dirname(path), name));
}

async function* bytesOf(parts: readonly string[]): AsyncGenerator<Buffer> {
  for (const part of parts) yield* createReadStream(part, { highWaterMark: readSize });
}

function partName(path: string, index: number): string {
  return `${path}.${String(index + 1).padStart(3, '0')}`;
}

/** Writes one file, or several if it would be larger than the limit. */
class Parts {
  readonly #most: number | undefined;
  readonly #written: string[] = [];
  #file: FileHandle | undefined;
  #left = 0;

  constructor(
    private readonly path: string,
    splitBytes: number | undefined,
  ) {
    this.#most = splitBytes;
  }

  async write(bytes: Buffer): Promise<void> {
    for (let at = 0; at < bytes.length; ) {
      const file = this.#file === undefined || this.#left === 0 ? await this.#next() : this.#file;
      const { bytesWritten } = await file.write(bytes, at, Math.min(bytes.length - at, this.#left));
      at += bytesWritten;
      this.#left -= bytesWritten;
    }
  }

  async #next(): Promise<FileHandle> {
    await this.end();
    const name = this.#most === undefined ? this.path : partName(this.path, this.#written.length);
    this.#file = await open(name, 'w');
    this.#written.push(name);
    this.#left = this.#most ?? Number.POSITIVE_INFINITY;
    return this.#file;
  }

  /** Syncs before it returns the names, because the user may then remove the disk. */
  async end(): Promise<readonly string[]> {
    await this.#file?.sync();
    await this.close();
    return this.#written;
  }

  async close(): Promise<void> {
    await this.#file?.close();
    this.#file = undefined;
  }
}
