import { createReadStream } from 'node:fs';
import { orElse } from '../../../core/or-else.ts';
import { filesInTar, textOf } from '../../../core/tar.ts';
import { unpacked } from '../../../core/unpacked.ts';
import { cachedStringsIn, readSize } from '../../../engine/transfer/local-file.ts';
import { type ImageName, imageText, parseImageName } from '../../rules/image-name.ts';

/** `index.json` of an OCI image layout, as containerd and OCI tools write it. */
interface Index {
  readonly manifests?: readonly {
    readonly digest?: string;
    readonly annotations?: Readonly<Record<string, string>>;
  }[];
}

/**
 * The references of the images in an archive, by tag and by digest. Cached until the archive changes.
 * @throws Error if the archive cannot be read
 */
export function imagesInArchive(path: string): Promise<readonly string[]> {
  return cachedStringsIn(path, 'images', async () => {
    const names: string[] = [];
    for await (const { name, content } of filesInArchive(path)) {
      if (name === 'index.json') names.push(...namesInIndex(JSON.parse(await textOf(content)) as Index));
      // If an archive has both files, manifest.json comes last.
      if (name !== 'manifest.json') continue;
      const images = JSON.parse(await textOf(content)) as readonly { RepoTags?: readonly string[] | null }[];
      names.push(...images.flatMap(({ RepoTags }) => RepoTags ?? []).flatMap(fullName));
      break;
    }
    return [...new Set(names)].sort();
  });
}

/** The files in an image archive, compressed or not. */
export function filesInArchive(path: string): ReturnType<typeof filesInTar> {
  return filesInTar(unpacked(createReadStream(path, { highWaterMark: readSize })));
}

function namesInIndex({ manifests = [] }: Index): readonly string[] {
  return manifests.flatMap(({ digest, annotations }) => {
    const name = annotations?.['io.containerd.image.name'];
    if (name === undefined) return [];
    return fullName(name).flatMap((full) =>
      digest === undefined ? [full] : [full, imageText({ ...parseImageName(full), tag: undefined, digest })],
    );
  });
}

function fullName(name: string): readonly string[] {
  // Old docker writes `<none>:<none>`.
  return orElse(() => [imageText(parseImageName(name))], []);
}

/** Whether the archives contain an image. With a digest, the tag is ignored. */
export function isAmong(names: ReadonlySet<string>, image: ImageName): boolean {
  return names.has(imageText(image.digest === undefined ? image : { ...image, tag: undefined }));
}
