import { join } from 'node:path';
import { filesInTar } from '../../../core/archives/tar.ts';
import { unpacked } from '../../../core/archives/unpacked.ts';
import { writeAtomically } from '../../../core/atomic-write.ts';
import { cacheFolder } from '../../../core/cache-folder.ts';
import { findProgram, isExecutable } from '../../../core/local-system.ts';
import { makeFolder } from '../../../core/make-folder.ts';
import { kept } from '../../../core/once-per.ts';
import { cachedStringsIn, localFile } from '../../../engine/transfer/local-file.ts';
import { archOf, type K3sArch } from '../../rules/version.ts';
import { filesInArchive } from './archived-images.ts';

/** The path of the binary in the image of k3s' Helm jobs, since 2024. */
const pathInImage = 'usr/bin/helm';
const smallestLayerBytes = 1024 * 1024;

/** The architecture of this machine; `undefined` unless it runs Linux, which binaries from images need. */
export function localK3sArch(): K3sArch | undefined {
  return process.platform === 'linux' ? archOf(process.arch === 'x64' ? 'amd64' : process.arch) : undefined;
}

/**
 * The installed Helm, or else the binary from k3s' Helm job image, which the airgap images of every version include.
 * @param archive the path of k3s' images for `localK3sArch`, with a verified checksum
 */
export async function localHelm(archive: string | undefined): Promise<string | undefined> {
  return (await findProgram('helm')) ?? (archive === undefined ? undefined : helmIn(archive));
}

const unpacking = new Map<string, Promise<string | undefined>>();

/** Several charts may need the binary at once, so they share one extraction. */
function helmIn(archive: string): Promise<string | undefined> {
  return kept(unpacking, archive, () => unpackedOnce(archive).finally(() => unpacking.delete(archive)));
}

async function unpackedOnce(archive: string): Promise<string | undefined> {
  const path = join(cacheFolder(), 'programs', `helm-${(await localFile(archive)).sha256}`);
  if (await isExecutable(path)) return path;
  // A negative result is cached too, because reading the archive takes seconds.
  const [found] = await cachedStringsIn(archive, 'helm', async () =>
    (await unpack(archive, path)) ? ['there'] : [],
  );
  if (found === undefined) return undefined;
  return (await isExecutable(path)) || (await unpack(archive, path)) ? path : undefined;
}

async function unpack(archive: string, path: string): Promise<boolean> {
  for await (const { sizeBytes, content } of filesInArchive(archive)) {
    if (sizeBytes < smallestLayerBytes) continue;
    try {
      for await (const file of filesInTar(unpacked(content))) {
        if (file.name !== pathInImage) continue;
        makeFolder(join(path, '..'), 0o700);
        await writeAtomically(path, file.content, 0o700);
        return true;
      }
    } catch (error) {
      // Not every large file of an image is a layer.
      if (!(error instanceof Error) || !('code' in error) || error.code !== 'TAR_WRONG') throw error;
    }
  }
  return false;
}
