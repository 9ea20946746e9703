import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { gzipSync } from 'node:zlib';
import { tarEnd, tarHeader, tarPadding } from '../../src/core/archives/tar.ts';

/** Small image archives that containerd imports. The same input gives the same bytes. */

export interface TestImage {
  /** The full name, with a tag. */
  readonly name: string;
  /** Default amd64. */
  readonly arch?: string;
  /** The only file of its only layer. Default: the name. */
  readonly content?: Buffer | string;
  /** In place of that file. */
  readonly files?: TarFiles;
  /** How its containers run, such as `StopSignal`. */
  readonly config?: object;
}

export type TarFiles = Readonly<Record<string, Buffer | string>>;

export const pauseImage = 'docker.io/rancher/mirrored-pause:3.6';

/** What Git leaves in place of a file without Git LFS. */
export const lfsPointer = `version https://git-lfs.github.com/spec/v1\noid sha256:${'4d7a'.repeat(16)}\nsize 184093215\n`;

const hexOf = (bytes: Buffer | string): string => createHash('sha256').update(bytes).digest('hex');

/** An archive of programs and other files. */
export function tarOfAll(files: TarFiles): Buffer {
  const entries = Object.entries(files).flatMap(([name, content]) => {
    const bytes = Buffer.from(content);
    return [
      tarHeader({ name, sizeBytes: bytes.length }, 0o755, new Date(0)),
      bytes,
      tarPadding(bytes.length),
    ];
  });
  return Buffer.concat([...entries, tarEnd]);
}

function partsOf({ name, arch = 'amd64', content = name, files, config }: TestImage): {
  layer: Buffer;
  config: string;
} {
  const layer = tarOfAll(files ?? { file: content });
  const rootfs = { type: 'layers', diff_ids: [`sha256:${hexOf(layer)}`] };
  return { layer, config: JSON.stringify({ architecture: arch, os: 'linux', config, rootfs }) };
}

/** The files of `docker save` before Docker 25. */
export function dockerFiles(...images: readonly TestImage[]): TarFiles {
  const files: Record<string, Buffer | string> = {};
  const manifest = images.map((image, position) => {
    const { layer, config } = partsOf(image);
    files[`${position}/layer.tar`] = layer;
    files[`${hexOf(config)}.json`] = config;
    return { Config: `${hexOf(config)}.json`, RepoTags: [image.name], Layers: [`${position}/layer.tar`] };
  });
  return { ...files, 'manifest.json': JSON.stringify(manifest) };
}

/** The files of `ctr images export`, which k3s publishes: for each name an index of its architectures. */
export function ociFiles(...images: readonly TestImage[]): TarFiles {
  const files: Record<string, Buffer | string> = {};
  const blob = (type: string, content: Buffer | string): object => {
    files[`blobs/sha256/${hexOf(content)}`] = content;
    const mediaType = `application/vnd.oci.image.${type}`;
    return { mediaType, digest: `sha256:${hexOf(content)}`, size: Buffer.byteLength(content) };
  };
  const listing = (type: string, fields: object): object =>
    blob(
      type,
      JSON.stringify({ schemaVersion: 2, mediaType: `application/vnd.oci.image.${type}`, ...fields }),
    );
  const manifestOf = (image: TestImage): object => {
    const { layer, config } = partsOf(image);
    const parts = {
      config: blob('config.v1+json', config),
      layers: [blob('layer.v1.tar+gzip', gzipSync(layer))],
    };
    return {
      ...listing('manifest.v1+json', parts),
      platform: { architecture: image.arch ?? 'amd64', os: 'linux' },
    };
  };
  const manifests = [...new Set(images.map(({ name }) => name))].map((name) => ({
    ...listing('index.v1+json', { manifests: images.filter((image) => image.name === name).map(manifestOf) }),
    annotations: { 'io.containerd.image.name': name },
  }));
  const index = JSON.stringify({ schemaVersion: 2, manifests });
  return { ...files, 'index.json': index, 'oci-layout': '{"imageLayoutVersion":"1.0.0"}' };
}

/** A plain tar of images. */
export function imageArchive(...images: readonly TestImage[]): Buffer {
  return tarOfAll(dockerFiles(...images));
}

/** The images of a k3s release, as a plain tar. Each release has other bytes. */
export function k3sImages(version: string, arch = 'amd64', content: Buffer | string = version): Buffer {
  const names = [pauseImage, 'docker.io/rancher/mirrored-pause:3.10.2'];
  return imageArchive(
    ...names.map((name, position) => ({ name, arch, content: position === 0 ? content : name })),
  );
}

/** Compresses with a program such as zstd. */
export function packedBy(program: string, input: Buffer, ...options: readonly string[]): Buffer {
  return execFileSync(program, ['-c', ...options], { input, maxBuffer: 2 ** 30 });
}

/** A chart as `helm package` writes it. */
export function packedChart(name: string, version = '1.0.0'): Buffer {
  return gzipSync(
    tarOfAll({ [`${name}/Chart.yaml`]: `apiVersion: v2\nname: ${name}\nversion: ${version}\n` }),
  );
}
