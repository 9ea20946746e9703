import { type ShellScript, sh } from '../core/shell.ts';
import { localFile } from '../engine/transfer/local-file.ts';
import { type AirgapFile, airgapFolder, baseName, binaryIn, imagesIn } from '../k3s/facts/airgap-folder.ts';
import { recordImages } from '../k3s/facts/images.ts';
import { fileSource, stagedFrom } from '../k3s/node/binary.ts';
import { binaryPath, stagedFolder } from '../k3s/rules/paths.ts';
import type { K3sArch } from '../k3s/rules/version.ts';
import { beginToUnpack } from '../k3s/upgrade/unpack.ts';
import type { Release } from './release.ts';

/** The mount point of the airgap directory in a machine. */
export const releasesFolder = '/opt/k3s-releases';

const dataFolder = '/var/lib/rancher/k3s';

/**
 * A script for new machines that puts k3s and its images where `fleet up` would upload them. That saves uploading several
 * hundred megabytes for each machine. @returns an empty script if the directory lacks the version; `fleet up` reports that
 */
export async function supplyScript({ folder, version }: Release, arch: K3sArch): Promise<ShellScript> {
  const files = await airgapFolder(folder).read();
  const binary = binaryIn(files, arch, version);
  if (binary === undefined) return sh``;
  const images = imagesIn(files, arch, version);
  const sums = await Promise.all(
    images.map(async (file) => ({ name: baseName(file), sha256: (await localFile(file.path)).sha256 })),
  );
  const mountedPath = ({ name }: AirgapFile): string => `${releasesFolder}/${name}`;
  const staged = stagedFrom(fileSource(binary));
  const target = `${dataFolder}/agent/images`;
  const unpacking = beginToUnpack(staged, dataFolder);
  return sh`if [ -e ${mountedPath(binary)} ] && [ ! -e ${binaryPath} ] && [ ! -e ${target} ]; then
  mkdir -p ${stagedFolder} ${target} && cp ${mountedPath(binary)} ${staged} && chmod 755 ${staged} || exit 1
  ${unpacking.script}
  for image in ${images.map(mountedPath)}; do ln -s "$image" ${target}/; done
  (${recordImages(target, sums)})
fi`;
}
