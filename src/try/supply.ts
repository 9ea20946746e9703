import { type ShellScript, sh } from '../core/shell.ts';
import { localFile } from '../engine/transfer/local-file.ts';
import { type AirgapFile, airgapFolder, baseName, binaryIn, imagesIn } from '../k3s/facts/airgap-folder.ts';
import { rememberImages } from '../k3s/facts/images.ts';
import { fileSource, stagedFrom } from '../k3s/node/binary.ts';
import { binaryPath, stagedFolder } from '../k3s/rules/paths.ts';
import type { K3sArch } from '../k3s/rules/version.ts';
import { beginToUnpack } from '../k3s/upgrade/unpack.ts';
import type { Release } from './release.ts';

/** Where machines see the folder of their release. */
export const releasesFolder = '/opt/k3s-releases';

const dataFolder = '/var/lib/rancher/k3s';

/**
 * A script for new machines that puts k3s and its images where `fleet up` would send them, which then has nothing to send: several
 * hundred megabytes for each machine. @returns an empty script if the folder lacks the release; `fleet up` says so
 */
export async function supplyScript({ folder, version }: Release, arch: K3sArch): Promise<ShellScript> {
  const files = await airgapFolder(folder).read();
  const binary = binaryIn(files, arch, version);
  if (binary === undefined) return sh``;
  const images = imagesIn(files, arch, version);
  const sums = await Promise.all(
    images.map(async (file) => ({ name: baseName(file), sha256: (await localFile(file.path)).sha256 })),
  );
  const there = ({ name }: AirgapFile): string => `${releasesFolder}/${name}`;
  const staged = stagedFrom(fileSource(binary));
  const target = `${dataFolder}/agent/images`;
  const unpacking = beginToUnpack(staged, dataFolder);
  return sh`if [ -e ${there(binary)} ] && [ ! -e ${binaryPath} ] && [ ! -e ${target} ]; then
  mkdir -p ${stagedFolder} ${target} && cp ${there(binary)} ${staged} && chmod 755 ${staged} || exit 1
  ${unpacking.script}
  for image in ${images.map(there)}; do ln -s "$image" ${target}/; done
  (${rememberImages(target, sums)})
fi`;
}
