import { asDict, type Dict, isDict } from '../../../core/dict.ts';
import { orElse } from '../../../core/or-else.ts';
import { type ImageName, imageText, parseImageName } from '../../registries/rules/image-name.ts';

/*
 * The images that k3s gets from the files of an archive. Source: `ImportIndex` in core/images/archive/importer.go of containerd, and
 * `retagImages` in pkg/agent/containerd/containerd.go of k3s. k3s imports an image with missing content without an error.
 */

/** A regular file of an image archive. */
export interface ArchivedFile {
  /** `sha256:…`. */
  readonly digest: string;
  /** The digest after decompression, as in `diff_ids`. `undefined` for a compressed file that is named by its digest. */
  readonly diffId: string | undefined;
  /** `undefined` if it is not JSON. */
  readonly json: unknown;
}

export interface ArchivedImage {
  /** The references under which the kubelet finds the image, the tag first. */
  readonly names: readonly string[];
  /** `linux/arm64`: those for which the archive has all layers. `any` if the image does not say. */
  readonly platforms: readonly string[];
}

export const anyPlatform = 'any';
/** Indexes can contain indexes, but real images do not go deeper. */
const maxIndexDepth = 4;

/** The digest in the name of a blob: `blobs/sha256/HEX`, or `HEX.tar.gz` as crane and kaniko write it. */
export function digestInName(name: string): string | undefined {
  const hex = /(?:^|\/)([0-9a-f]{64})(?:\.tar\.gz)?$/.exec(name)?.[1];
  return hex === undefined ? undefined : `sha256:${hex}`;
}

/** @throws Error with the reason why k3s would not import the files, or no pod could start from an image */
export function imagesInLayout(files: ReadonlyMap<string, ArchivedFile>): readonly ArchivedImage[] {
  for (const [name, { digest }] of files)
    if (name.startsWith('blobs/sha256/') && (digestInName(name) ?? digest) !== digest)
      throw new Error(`its file ${name} does not match its digest`);
  for (const name of ['oci-layout', 'manifest.json'])
    if (files.has(name) && files.get(name)?.json === undefined) throw new Error(`its ${name} is damaged`);
  const images = files.has('oci-layout') ? inOciLayout(files) : inDockerLayout(files);
  const named = images.filter(({ names }) => names.length > 0);
  if (named.length > 0) return named;
  throw new Error(
    images.length === 0
      ? 'it contains no image'
      : 'its images have no full names with a tag, so no pod can use them',
  );
}

function inDockerLayout(files: ReadonlyMap<string, ArchivedFile>): readonly ArchivedImage[] {
  const manifest = files.get('manifest.json')?.json;
  if (manifest === undefined)
    throw new Error('it has no manifest.json and no oci-layout, so it is truncated or not an image archive');
  if (!Array.isArray(manifest)) throw new Error('its manifest.json is not a list of images');
  const fileAt = (name: unknown): ArchivedFile => {
    const file = typeof name === 'string' ? files.get(name) : undefined;
    if (file === undefined)
      throw new Error(`it lacks ${JSON.stringify(name)}, which its manifest.json names`);
    return file;
  };
  return manifest.map(asDict).map(({ Config, RepoTags, Layers }) => {
    const config = fileAt(Config).json;
    if (!isDict(config)) throw new Error(`its image config ${String(Config)} is damaged`);
    const [layers, diffIds] = [listOf(Layers), listOf(asDict(config.rootfs).diff_ids)];
    if (layers.length !== diffIds.length)
      throw new Error(`its image config ${String(Config)} does not list the layers of its manifest.json`);
    for (const [position, name] of layers.entries()) {
      const { digest, diffId } = fileAt(name);
      const isIntact =
        diffId === undefined ? digest === digestInName(String(name)) : diffId === diffIds[position];
      if (!isIntact) throw new Error(`its layer ${String(name)} does not match its digest`);
    }
    const names = listOf(RepoTags).flatMap((tag) => {
      // Old docker writes this for an image without a name.
      if (tag === '<none>:<none>') return [];
      const image = imageNamed(tag);
      if (image === undefined)
        throw new Error(`its manifest.json has the invalid name ${JSON.stringify(tag)}`);
      return [imageText(image)];
    });
    return { names, platforms: [platformOf(config)] };
  });
}

function inOciLayout(files: ReadonlyMap<string, ArchivedFile>): readonly ArchivedImage[] {
  if (asDict(files.get('oci-layout')?.json).imageLayoutVersion !== '1.0.0')
    throw new Error('its oci-layout does not have the version 1.0.0');
  const index = files.get('index.json')?.json;
  if (!isDict(index)) throw new Error('its index.json is missing or damaged');
  const blobs = new Map([...files.values()].map((file) => [file.digest, file]));
  const blobOf = (descriptor: unknown): ArchivedFile | undefined =>
    blobs.get(String(asDict(descriptor).digest));
  const platformsOf = (descriptor: unknown, depth: number): readonly string[] => {
    const manifest = blobOf(descriptor)?.json;
    if (!isDict(manifest) || depth > maxIndexDepth) return [];
    if (Array.isArray(manifest.manifests))
      return [...new Set(manifest.manifests.flatMap((each) => platformsOf(each, depth + 1)))];
    const config = blobOf(manifest.config);
    if (config === undefined || !listOf(manifest.layers).every(blobOf)) return [];
    const platform = platformOf(asDict(config.json));
    // An attestation of BuildKit.
    return platform === 'unknown/unknown' ? [] : [platform];
  };
  return listOf(index.manifests).map((descriptor) => {
    const names = namesOf(asDict(descriptor));
    const platforms = names.length === 0 ? [] : platformsOf(descriptor, 0);
    if (names.length > 0 && platforms.length === 0)
      throw new Error(`it lacks a layer, the config or the manifest of ${names[0]}`);
    return { names, platforms };
  });
}

/** containerd stores the name as it is written, and the kubelet asks for full names. */
function namesOf({ annotations, digest }: Dict): readonly string[] {
  const { 'io.containerd.image.name': own, 'org.opencontainers.image.ref.name': standard } =
    asDict(annotations);
  const written = own || standard;
  const image = imageNamed(written);
  if (image === undefined || imageText(image) !== written) return [];
  return [...new Set([imageText(image), imageText({ ...image, tag: undefined, digest: String(digest) })])];
}

function platformOf({ os, architecture }: Dict): string {
  return typeof architecture === 'string' && architecture !== ''
    ? `${typeof os === 'string' && os !== '' ? os : 'linux'}/${architecture}`
    : anyPlatform;
}

function imageNamed(text: unknown): ImageName | undefined {
  return typeof text === 'string' ? orElse(() => parseImageName(text), undefined) : undefined;
}

function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}
