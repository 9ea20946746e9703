import { type Notice, type Refuse, refuseWith } from '../../engine/step.ts';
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
import type { K3sNodeView } from '../node-view/node-view.ts';
import { type K3sArch, k3sArchitectures } from '../rules/version.ts';
import type { ArchiveDefect } from './archive-defect.ts';
import {
  archiveDefective,
  archivesRefused,
  k3sImagesOfOtherVersion,
  k3sImagesOnlyOnNode,
  k3sImagesUnchanged,
  k3sImagesWouldBeDeleted,
} from './error-codes.ts';
import type { ArchiveContent } from './facts/archived-images.ts';
import { type ChecksummedFile, desiredImages, imagesFolderOf, type ObservedAirgap } from './needs.ts';
import { hasK3sRegistry } from './registries.ts';
import { hasPauseImage, isBuiltFor, platformsText, runsOn } from './rules/image-platforms.ts';

/** Why nodes of one architecture cannot use an archive. */
export interface ArchiveProblem {
  readonly defect: ArchiveDefect;
  /** The archive is intact, and airgap_dir also serves the architecture that it is for. */
  readonly mayBeForOthers: boolean;
}

/** Judges an archive without a node, so that `fleet up`, `fleet validate` and `fleet airgap verify` agree. */
export function archiveProblem(
  file: AirgapFile,
  { images, problem }: ArchiveContent,
  arch: K3sArch,
  folder: readonly AirgapFile[],
): ArchiveProblem | undefined {
  if (problem !== undefined) return { defect: { kind: 'unusable', reason: problem }, mayBeForOthers: false };
  const fits = isReleaseArchive(file.name) ? isBuiltFor : runsOn;
  if (images.some((image) => fits(image, arch))) return undefined;
  return {
    defect: { kind: 'other-architecture', platforms: platformsText(images), arch },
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
  const { airgapDir, host, arch, imagesFolder, wanted } = node;
  const archives = problemsOf(node).filter(({ isRefused }) => isRefused);
  if (archives.length > 0) return refuseWith(archivesRefused({ airgapDir, host, archives }));
  const lost = lostK3sArchives(node);
  if (lost.length === 0) return undefined;
  return refuseWith(
    k3sImagesWouldBeDeleted({ airgapDir, host, arch, desired: wanted.text, imagesFolder, lost }),
  );
}

/** @param replaced the archives on the node that an unfinished upgrade has already replaced */
export function archiveWarnings(node: NodeArchives, replaced: readonly string[]): readonly Notice[] {
  const { airgapDir, arch, folder, wanted } = node;
  const partly = desiredOf(node).flatMap((file) => {
    const { images } = contentOf(node, file);
    const foreign = images.filter((image) => !runsOn(image, arch));
    if (foreign.length === 0 || foreign.length === images.length) return [];
    const defect: ArchiveDefect = {
      kind: 'partly-other-architecture',
      images: foreign.map(({ names }) => names[0] ?? ''),
      platforms: platformsText(foreign),
      arch,
    };
    return [{ file: file.name, defect }];
  });
  const misnamed = misnamedImagesIn(folder, wanted.text).map(({ name }) => ({
    file: name,
    defect: { kind: 'misnamed' } as const,
  }));
  return [
    ...[...problemsOf(node), ...partly, ...misnamed].map(({ file, defect }) =>
      archiveDefective({ airgapDir, file, defect }),
    ),
    ...otherVersions(node, replaced),
  ];
}

/** Whether an archive of airgap_dir has the images of k3s. */
export function hasK3sImages(node: Pick<NodeArchives, 'contents' | 'arch'>, file: AirgapFile): boolean {
  return hasPauseImage(contentOf(node, file).images.filter((image) => runsOn(image, node.arch)));
}

function problemsOf(
  node: NodeArchives,
): readonly (ArchiveProblem & { readonly file: string; readonly isRefused: boolean })[] {
  return desiredOf(node).flatMap((file) => {
    const problem = archiveProblem(file, contentOf(node, file), node.arch, node.folder);
    if (problem === undefined) return [];
    const replaces = [...node.archives.keys()].some(
      (name) => archiveStem(name) === archiveStem(baseName(file)),
    );
    const isRefused = !isOnNode(node, file) && (replaces || !problem.mayBeForOthers);
    return [{ ...problem, file: file.name, isRefused }];
  });
}

/** The node's archives with the images of k3s, if the run would delete or overwrite all of them without a successor. */
function lostK3sArchives(node: NodeArchives): readonly string[] {
  if (node.hasK3sRegistry || desiredOf(node).some((file) => hasK3sImages(node, file))) return [];
  const sources = k3sArchivesOn(node);
  return sources.some((source) => stays(node, source)) ? [] : sources.map(([name]) => name);
}

/** Checksums tell the version of an archive. Without them, one that an upgrade leaves unchanged is of the version before. */
function otherVersions(node: NodeArchives, replaced: readonly string[]): readonly Notice[] {
  const { airgapDir, arch, inspection, installed, wanted } = node;
  const images = { airgapDir, arch, desired: wanted.text };
  const running = installed.version?.text ?? wanted.text;
  const isUpgrade = running !== wanted.text;
  const isOld = ([name]: readonly [string, ImageArchive]): boolean => isUpgrade && !replaced.includes(name);
  const sources = desiredOf(node).filter((file) => hasK3sImages(node, file));
  if (sources.length === 0) {
    const kept = node.hasK3sRegistry ? [] : k3sArchivesOn(node).filter(isOld);
    return kept.map(([file]) => k3sImagesOnlyOnNode({ ...images, file, running }));
  }
  // An archive of the user may also have a pause image.
  const own = sources.filter((file) => isReleaseArchive(file.name));
  const warnings = (own.length > 0 ? own : sources).map(({ name: file, sha256 }): Notice | undefined => {
    const versions = inspection.files.get(file)?.releases ?? [];
    if (versions.includes(wanted.text)) return undefined;
    if (versions.length > 0) return k3sImagesOfOtherVersion({ ...images, file, versions });
    const isUnchanged = [...node.archives].some((each) => each[1].sha256 === sha256 && isOld(each));
    return isUnchanged ? k3sImagesUnchanged({ ...images, file, running }) : undefined;
  });
  return warnings.every((warning) => warning !== undefined) ? warnings : [];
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
