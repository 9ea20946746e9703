import { readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { textInTar } from '../core/archives/tar.ts';
import type { ErrorCode } from '../core/declare-error.ts';
import { asFleetErrors, FleetError, FleetErrors } from '../core/errors.ts';
import { makeFolder } from '../core/make-folder.ts';
import { localFile } from '../engine/transfer/local-file.ts';
import type { BundleFile } from '../k3s/facts/airgap-bundle.ts';
import { type ImageName, imageFileName, imageText } from '../k3s/registries/rules/image-name.ts';
import { type K3sArch, type K3sVersion, parseVersion } from '../k3s/rules/version.ts';
import { checkConfig, manifestFor, writeImageArchive } from './image-archive.ts';
import { type ArchiveIndex, archiveIndex } from './image-lookup.ts';
import { type PullContext, settled } from './pull-context.ts';
import { hexOf, type Manifest, type Registries, type Repository } from './registry.ts';

/** Holds image layers until bundle.json is written. fleet ignores dotfiles in an airgap directory. */
export const blobsFolder = '.blobs';

export interface ImageTargets {
  readonly architectures: readonly K3sArch[];
  /** Accepts an image that lacks some architectures: the nodes may not have them, or its pods may run only on matching nodes. */
  readonly allowsMissingArchitectures?: boolean;
  /** The k3s versions in the same pull. */
  readonly versions?: readonly K3sVersion[];
}

/**
 * Fetches container images as one archive for each image and architecture. Shared layers are fetched once.
 * @param blobs shared by all calls for a bundle
 * @throws FleetErrors for all images that failed
 */
export async function pullImages(
  images: readonly ImageName[],
  { architectures, allowsMissingArchitectures = false, versions = [] }: ImageTargets,
  registries: Registries,
  blobs: Blobs,
  pull: PullContext,
): Promise<readonly BundleFile[]> {
  const before = [...pull.before.values()].flatMap(({ version = '' }) => parseVersion(version) ?? []);
  // Two tags with one digest can have the same file. Either will do, because pods look up the digest.
  const unique = new Map(images.map((image) => [imageFileName(image), image]));
  const files = await settled(
    [...unique.values()].map(async (image) => {
      const { repository, manifest: found } = await pull.limit(() => registries.find(image));
      const missing: FleetError[] = [];
      const fetched = await settled(
        architectures.map(async (arch): Promise<readonly BundleFile[]> => {
          try {
            const indexes: Manifest[] = [];
            const manifest = await pull.limit(() =>
              manifestFor(image, repository, found, arch, (index) => indexes.push(index)),
            );
            const index = archiveIndex(image, manifest, indexes, [...before, ...versions]);
            return [await pullImage(image, arch, repository, manifest, index, blobs, pull)];
          } catch (error) {
            if (!allowsMissingArchitectures || !(error instanceof FleetError) || error.code !== 'IMAGE_ARCH')
              throw error;
            missing.push(error);
            return [];
          }
        }),
      );
      if (fetched.every((each) => each.length === 0)) FleetErrors.throwIfAny(missing);
      for (const { message } of missing) pull.onNote(message);
      return fetched.flat();
    }),
  );
  return files.flat();
}

const unavailableImageCodes: ReadonlySet<ErrorCode> = new Set(['IMAGE_NOT_FOUND', 'IMAGE_ARCH']);

/** Fetches images that pods may need. A missing image is not an error. */
export async function pullOptionalImages(
  images: readonly ImageName[],
  ...rest: [ImageTargets, Registries, Blobs, PullContext]
): Promise<readonly BundleFile[]> {
  const [, , , pull] = rest;
  const files = await settled(
    images.map((image) =>
      pullImages([image], ...rest).catch((error: unknown) => {
        const errors = asFleetErrors(error);
        if (errors.some(({ code }) => !unavailableImageCodes.has(code))) throw error;
        pull.onNote(
          `skipped an image that may not be needed: ${errors.map(({ message }) => message).join('; ')}`,
        );
        return [];
      }),
    ),
  );
  return files.flat();
}

async function pullImage(
  image: ImageName,
  arch: K3sArch,
  repository: Repository,
  manifest: Manifest,
  index: ArchiveIndex,
  blobs: Blobs,
  pull: PullContext,
): Promise<BundleFile> {
  const path = `images/${imageFileName(image)}-${arch}.tar`;
  const target = join(pull.folder, path);
  const listed = pull.before.get(path);
  const existing = await localFile(target).catch(() => undefined);
  if (
    existing !== undefined &&
    listed?.digest === manifest.digest &&
    listed.sha256 === existing.sha256 &&
    (await textInTar(target, 'index.json')) === index.text
  ) {
    pull.onProgress({ path, doneBytes: existing.size, totalBytes: existing.size, state: 'there already' });
    return listed;
  }
  const { config, layers = [] } = manifest.content;
  const parts = new Map(
    [...(config === undefined ? [] : [config]), ...layers].map((part) => [part.digest, part]),
  );
  const total = [...parts.values()].reduce((sum, { size }) => sum + size, 0);
  pull.onProgress({ path, doneBytes: 0, totalBytes: total, state: 'waiting' });
  const done = new Map<string, number>();
  await settled(
    [...parts.keys()].map((digest) =>
      blobs.fetch(repository, digest, (bytes) => {
        done.set(digest, bytes);
        const doneBytes = [...done.values()].reduce((sum, each) => sum + each, 0);
        pull.onProgress({ path, doneBytes, totalBytes: total, state: 'loading' });
      }),
    ),
  );
  if (config !== undefined) checkConfig(image, await readFile(blobs.at(config.digest), 'utf8'), arch);
  makeFolder(dirname(target));
  await writeImageArchive(target, image, manifest, (digest) => blobs.at(digest), index);
  const { size, sha256 } = await localFile(target);
  pull.onProgress({ path, doneBytes: size, totalBytes: size, state: 'done' });
  return {
    path,
    kind: 'image',
    arch,
    image: imageText(image),
    digest: manifest.digest,
    sizeBytes: size,
    sha256,
    origin: repository.url,
  };
}

/** Fetches each layer and config once. */
export class Blobs {
  readonly #fetched = new Map<string, Promise<void>>();

  constructor(private readonly pull: PullContext) {}

  at(digest: string): string {
    return join(this.pull.folder, blobsFolder, hexOf(digest));
  }

  async fetch(repository: Repository, digest: string, onBytes: (doneBytes: number) => void): Promise<void> {
    const begun = this.#fetched.get(digest);
    if (begun !== undefined) {
      await begun;
      return onBytes((await localFile(this.at(digest))).size);
    }
    const fetched = this.#fetch(repository, digest, onBytes);
    this.#fetched.set(digest, fetched);
    return fetched;
  }

  async #fetch(repository: Repository, digest: string, onBytes: (doneBytes: number) => void): Promise<void> {
    const path = this.at(digest);
    const existing = await localFile(path).catch(() => undefined);
    if (existing?.sha256 === hexOf(digest)) return onBytes(existing.size);
    makeFolder(dirname(path));
    await this.pull.limit(() => repository.blob(digest, path, onBytes));
  }
}
