import { createReadStream } from 'node:fs';
import { tarEnd, tarHeader, tarPadding } from '../core/archives/tar.ts';
import { writeAtomically } from '../core/atomic-write.ts';
import { FleetError } from '../core/errors.ts';
import { orElse } from '../core/or-else.ts';
import { partOf } from '../engine/http/web.ts';
import { readSize } from '../engine/transfer/local-file.ts';
import { type ImageName, imageText } from '../k3s/registries/rules/image-name.ts';
import type { K3sArch } from '../k3s/rules/version.ts';
import { blobSizeDiffers, imageLacksArchitecture } from './error-codes.ts';
import { archiveIndex } from './image-lookup.ts';
import { type Descriptor, hexOf, type Manifest, type Repository } from './registry.ts';

/** Indexes can contain indexes, but real images do not go deeper. */
const maxIndexDepth = 3;

/**
 * The manifest of an image for one architecture.
 * @param onIndex called with each index that leads to the manifest
 * @throws FleetError IMAGE_ARCH with the architectures of the image
 */
export async function manifestFor(
  image: ImageName,
  repository: Repository,
  found: Manifest,
  arch: K3sArch,
  onIndex: (index: Manifest) => void = () => {},
): Promise<Manifest> {
  let manifest = found;
  for (let depth = 0; manifest.content.manifests !== undefined; depth += 1) {
    const all = manifest.content.manifests.filter(({ platform }) => platform?.os !== 'unknown');
    const chosen = bestFor(all, arch);
    if (chosen === undefined || depth === maxIndexDepth) throw wrongArch(image, arch, all.map(platformText));
    onIndex(manifest);
    manifest = await repository.manifest(chosen.digest);
  }
  return manifest;
}

/** For k3s `arm` means ARMv7, which also runs images for older versions. */
function bestFor(all: readonly Descriptor[], arch: K3sArch): Descriptor | undefined {
  const variants = arch === 'arm' ? ['v7', 'v6', 'v5', ''] : arch === 'arm64' ? ['v8', ''] : ['', 'v1'];
  return all
    .filter(({ platform }) => platform?.os === 'linux' && platform.architecture === arch)
    .map((descriptor) => ({ descriptor, rank: variants.indexOf(descriptor.platform?.variant ?? '') }))
    .filter(({ rank }) => rank >= 0)
    .sort((a, b) => a.rank - b.rank)
    .at(0)?.descriptor;
}

function platformText({ platform }: Descriptor): string {
  return [platform?.os, platform?.architecture, platform?.variant].filter(Boolean).join('/');
}

/** Checks the architecture of an image without an index. @throws FleetError IMAGE_ARCH */
export function checkConfig(image: ImageName, config: string, arch: K3sArch): void {
  const value: { readonly architecture?: unknown; readonly os?: unknown } = orElse(
    () => JSON.parse(config),
    {},
  );
  if (value.architecture === arch && value.os === 'linux') return;
  throw wrongArch(image, arch, [`${String(value.os)}/${String(value.architecture)}`]);
}

function wrongArch(image: ImageName, arch: K3sArch, platforms: readonly string[]): FleetError {
  return new FleetError(imageLacksArchitecture({ image: imageText(image), arch, platforms }));
}

/**
 * Writes an image as a tar that containerd, k3s, docker and skopeo can import: an OCI layout that also has docker's manifest.json. Layers stay
 * compressed, and the same image always gives the same bytes.
 * @param blobAt the path of the blob with a digest
 * @see https://github.com/opencontainers/image-spec/blob/main/image-layout.md
 */
export async function writeImageArchive(
  path: string,
  image: ImageName,
  manifest: Manifest,
  blobAt: (digest: string) => string,
  { text, indexes } = archiveIndex(image, manifest),
): Promise<void> {
  const { config, layers = [] } = manifest.content;
  if (config === undefined) throw new RangeError(`${imageText(image)} is an index`);
  const blobPath = (digest: string): string => `blobs/sha256/${hexOf(digest)}`;
  const forDocker = [
    {
      Config: blobPath(config.digest),
      RepoTags: image.tag === undefined ? null : [imageText({ ...image, digest: undefined })],
      Layers: layers.map(({ digest }) => blobPath(digest)),
    },
  ];
  const header = (name: string, sizeBytes: number): Buffer =>
    tarHeader({ name, sizeBytes }, 0o644, new Date(0));
  const file = (name: string, bytes: Buffer): readonly Buffer[] => [
    header(name, bytes.length),
    bytes,
    tarPadding(bytes.length),
  ];
  const blobs = new Map([config, ...layers].map((blob) => [blob.digest, blob]));
  async function* tar(): AsyncGenerator<Buffer> {
    yield* file('oci-layout', Buffer.from('{"imageLayoutVersion":"1.0.0"}'));
    yield* file('index.json', Buffer.from(text));
    yield* file('manifest.json', Buffer.from(JSON.stringify(forDocker)));
    for (const { digest, bytes } of [...indexes, manifest]) yield* file(blobPath(digest), bytes);
    for (const { digest, size } of blobs.values()) {
      yield header(blobPath(digest), size);
      const blob = createReadStream(blobAt(digest), { highWaterMark: readSize });
      yield* blob;
      if (blob.bytesRead !== size)
        throw new FleetError(
          blobSizeDiffers({ image: imageText(image), digest, expected: size, found: blob.bytesRead }),
        );
      yield tarPadding(size);
    }
    yield tarEnd;
  }
  await writeAtomically(path, tar(), 0o644, partOf(path));
}
