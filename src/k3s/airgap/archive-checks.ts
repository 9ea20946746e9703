import { listed } from '../../core/words.ts';
import { type Notice, type Refuse, refuse } from '../../engine/step.ts';
import {
  type AirgapFile,
  archiveStem,
  baseName,
  hasBinaryFor,
  isNamedFor,
  isReleaseArchive,
  misnamedImagesIn,
} from '../facts/airgap-folder.ts';
import type { ImageArchive } from '../facts/images.ts';
import type { K3sNodeView } from '../node/node.ts';
import { type K3sArch, k3sArchitectures } from '../rules/version.ts';
import type { ArchiveContent } from './facts/archived-images.ts';
import { type ChecksummedFile, desiredImages, imagesFolderOf, type ObservedAirgap } from './needs.ts';
import { hasK3sRegistry } from './registries.ts';
import { hasPauseImage, isBuiltFor, platformsText, runsOn } from './rules/image-platforms.ts';

/** Why nodes of one architecture cannot use an archive. */
export interface ArchiveProblem {
  /** Without the file name: `it is empty`. */
  readonly because: string;
  readonly fix: string;
  /** The archive is intact, and airgap_dir also serves the architecture that it is for. */
  readonly mayBeForOthers: boolean;
}

export const replaceArchive =
  'Download or save the archive again (docker save, ctr images export), or move the file out of airgap_dir.';

/** Judges an archive without a node, so that `fleet up`, `fleet validate` and `fleet airgap verify` agree. */
export function archiveProblem(
  file: AirgapFile,
  { images, problem }: ArchiveContent,
  arch: K3sArch,
  folder: readonly AirgapFile[],
): ArchiveProblem | undefined {
  if (problem !== undefined) return { because: problem, fix: replaceArchive, mayBeForOthers: false };
  const fits = isReleaseArchive(file.name) ? isBuiltFor : runsOn;
  if (images.some((image) => fits(image, arch))) return undefined;
  return {
    because: `its images are for ${platformsText(images)}, not for ${arch}`,
    fix: `Save the images for linux/${arch}. If the archive is meant for other nodes, put their architecture into its name, as in app-arm64.tar.`,
    mayBeForOthers:
      !isNamedFor(file, arch) &&
      k3sArchitectures.some(
        (other) => hasBinaryFor(folder, other) && images.some((image) => fits(image, other)),
      ),
  };
}

/** One node and the archives that it would get. */
export interface NodeArchives extends ObservedAirgap {
  readonly airgapDir: string;
  readonly host: string;
  readonly arch: K3sArch;
  readonly imagesFolder: string;
  /** Whether the node can pull the images of k3s. */
  readonly hasK3sRegistry: boolean;
}

export function nodeArchives(observed: ObservedAirgap, node: K3sNodeView, arch: K3sArch): NodeArchives {
  return {
    ...observed,
    airgapDir: node.settings.airgapDir ?? '',
    host: node.host,
    arch,
    imagesFolder: imagesFolderOf(node),
    hasK3sRegistry: hasK3sRegistry(node),
  };
}

/** Why the archives must not be sent. An archive that the node already has is only a warning, so that the node stays manageable. */
export function whyNotArchives(node: NodeArchives): Refuse | undefined {
  const refused = problemsOf(node).filter(({ isRefused }) => isRefused);
  const cannotServe = `airgap_dir ${node.airgapDir} cannot serve ${node.host}`;
  if (refused.length > 0) {
    return {
      verdict: 'refuse',
      code: 'AIRGAP_ARCHIVE',
      because: `${cannotServe}: ${refused.map(({ file, because }) => `${file.name}: ${because}`).join('; ')}`,
      fix: [...new Set(refused.map(({ fix }) => fix))].join(' '),
    };
  }
  const lost = lostK3sArchives(node);
  if (lost.length === 0) return undefined;
  return refuse(
    `${cannotServe}: it has no archive with the images of k3s for ${node.arch}, and ${listed(lost)}, their only source on the node, would be deleted`,
    `Put k3s-airgap-images-${node.arch}.tar.zst of ${node.wanted.text} into airgap_dir; check that git does not ignore it. If the node pulls these images, name the mirror of docker.io in registries_config_yaml, or delete the archive in ${node.imagesFolder} yourself.`,
    'AIRGAP_K3S_IMAGES',
  );
}

/** @param replaced the archives on the node that an unfinished upgrade has already replaced */
export function archiveWarnings(node: NodeArchives, replaced: readonly string[]): readonly Notice[] {
  const { airgapDir, arch, folder, wanted } = node;
  const partly = desiredOf(node).flatMap((file) => {
    const { images } = contentOf(node, file);
    const foreign = images.filter((image) => !runsOn(image, arch));
    if (foreign.length === 0 || foreign.length === images.length) return [];
    const names = foreign.map(({ names }) => names[0]).join(', ');
    const because = `it has ${names} for ${platformsText(foreign)}, not for ${arch}`;
    return [
      { file, because, fix: `If pods with these images run on such nodes, save them for linux/${arch}.` },
    ];
  });
  const misnamed = misnamedImagesIn(folder, wanted.text).map((file) => ({
    file,
    because: 'k3s imports no file with this ending, so it is not sent',
    fix: 'Name image archives .tar, .tar.zst, .tar.gz, .tar.bz2 or .tar.lz4, in lower case.',
  }));
  return [
    ...[...problemsOf(node), ...partly, ...misnamed].map(({ file, because, fix }) => ({
      code: 'AIRGAP_ARCHIVE',
      message: `${file.name} in airgap_dir ${airgapDir}: ${because}`,
      fix,
    })),
    ...otherVersions(node, replaced).map((message) => ({
      code: 'AIRGAP_IMAGES_VERSION',
      message,
      fix: `Put k3s-airgap-images-${arch}.tar.zst of ${wanted.text} into airgap_dir, with sha256sum-${arch}.txt of that version. Otherwise CoreDNS and other components may lack their images.`,
    })),
  ];
}

/** Whether an archive of airgap_dir has the images of k3s. */
export function hasK3sImages(node: Pick<NodeArchives, 'contents' | 'arch'>, file: AirgapFile): boolean {
  return hasPauseImage(contentOf(node, file).images.filter((image) => runsOn(image, node.arch)));
}

function problemsOf(
  node: NodeArchives,
): readonly (ArchiveProblem & { readonly file: AirgapFile; readonly isRefused: boolean })[] {
  return desiredOf(node).flatMap((file) => {
    const problem = archiveProblem(file, contentOf(node, file), node.arch, node.folder);
    if (problem === undefined) return [];
    const replaces = [...node.archives.keys()].some(
      (name) => archiveStem(name) === archiveStem(baseName(file)),
    );
    const isRefused = !isOnNode(node, file) && (replaces || !problem.mayBeForOthers);
    return [{ ...problem, file, isRefused }];
  });
}

/** The node's archives with the images of k3s, if the run would delete or overwrite all of them without a successor. */
function lostK3sArchives(node: NodeArchives): readonly string[] {
  if (node.hasK3sRegistry || desiredOf(node).some((file) => hasK3sImages(node, file))) return [];
  const sources = k3sArchivesOn(node);
  return sources.some((source) => stays(node, source)) ? [] : sources.map(([name]) => name);
}

/** Checksums tell the version of an archive. Without them, one that an upgrade leaves unchanged is of the version before. */
function otherVersions(node: NodeArchives, replaced: readonly string[]): readonly string[] {
  const { airgapDir, inspection, installed, wanted } = node;
  const running = installed.version?.text;
  const isUpgrade = running !== undefined && running !== wanted.text;
  const isOld = ([name]: readonly [string, ImageArchive]): boolean => isUpgrade && !replaced.includes(name);
  const sources = desiredOf(node).filter((file) => hasK3sImages(node, file));
  if (sources.length === 0) {
    const kept = node.hasK3sRegistry ? [] : k3sArchivesOn(node).filter(isOld);
    return kept.map(
      ([name]) =>
        `airgap_dir ${airgapDir} has no images of k3s ${wanted.text}: ${name} on the node is the archive that ${running} runs with`,
    );
  }
  const versions = sources.map((file): string | undefined => {
    const published = inspection.files.get(file.name)?.releases ?? [];
    if (published.includes(wanted.text)) return undefined;
    if (published.length > 0) return `of ${listed(published)}`;
    const isUnchanged = [...node.archives].some((each) => each[1].sha256 === file.sha256 && isOld(each));
    return isUnchanged ? `that ${running} runs with` : undefined;
  });
  // An archive of the user may also have a pause image.
  const own = sources.flatMap((file, position) => (isReleaseArchive(file.name) ? [position] : []));
  const judged = own.length > 0 ? own : [...sources.keys()];
  if (judged.some((position) => versions[position] === undefined)) return [];
  return judged.map(
    (position) =>
      `${sources[position]?.name} in airgap_dir ${airgapDir} is the archive ${versions[position]}, but the desired version is ${wanted.text}`,
  );
}

function k3sArchivesOn({ archives }: NodeArchives): readonly (readonly [string, ImageArchive])[] {
  return [...archives].filter(([name, { hasK3sImages }]) => hasK3sImages === true || isReleaseArchive(name));
}

function stays(node: NodeArchives, [name, { ours, sha256 }]: readonly [string, ImageArchive]): boolean {
  const successor = desiredOf(node).find((file) => baseName(file) === name);
  return successor === undefined ? ours !== true : successor.sha256 === sha256;
}

function isOnNode({ archives }: NodeArchives, file: ChecksummedFile): boolean {
  return archives.get(baseName(file))?.sha256 === file.sha256;
}

function desiredOf({ folder, inspection, arch, wanted }: NodeArchives): readonly ChecksummedFile[] {
  return desiredImages(folder, inspection, arch, wanted.text);
}

function contentOf({ contents }: Pick<NodeArchives, 'contents'>, { name }: AirgapFile): ArchiveContent {
  return contents.get(name) ?? { images: [], unpackedBytes: 0, problem: 'it appeared during the run' };
}
