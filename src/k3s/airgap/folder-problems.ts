import {
  type AirgapFile,
  hasBinaryFor,
  ignoredImagesIn,
  isForOthers,
  isNamedFor,
  releaseFolders,
} from '../facts/airgap-folder.ts';
import type { AirgapInspection } from '../facts/airgap-inspection.ts';
import { k3sArchitectures } from '../rules/version.ts';
import { archiveProblem } from './archive-checks.ts';
import { type DefectTexts, describeDefect } from './archive-defect.ts';
import type { ArchiveContent } from './facts/archived-images.ts';
import { binaryProblems } from './needs.ts';

export type FileProblem = DefectTexts;

export const importedFormats = 'it reads .tar, and .tar compressed by zstd, gzip, bzip2 or lz4';

/**
 * Why a run would refuse an archive for a new node. Without nodes, their architectures are those in the name of the archive, or else
 * those of the binaries.
 */
export function archiveProblemIn(
  folder: readonly AirgapFile[],
  file: AirgapFile,
  content: ArchiveContent,
): FileProblem | undefined {
  if (content.problem !== undefined) return describeDefect({ kind: 'unusable', reason: content.problem });
  const found = k3sArchitectures
    .filter((arch) => !isForOthers(file, arch) && (isNamedFor(file, arch) || hasBinaryFor(folder, arch)))
    .map((arch) => archiveProblem(file, content, arch, folder))
    .find((problem) => problem?.mayBeForOthers === false);
  return found && describeDefect(found.defect);
}

/** Why a run would refuse a file other than an image archive, in a sentence with its name. Checksums are not compared. */
export function otherFileProblem(file: AirgapFile, inspection: AirgapInspection): string | undefined {
  const damage = inspection.files.get(file.name)?.damage;
  if (damage !== undefined) return `${file.name}: ${damage}`;
  const arch = k3sArchitectures.find((each) => hasBinaryFor([file], each));
  return arch && binaryProblems(file, inspection, arch, releaseFolders([file])[0])[0];
}

/** The archives that k3s would ignore, by name. @param release `undefined` for all versions */
export function ignoredArchivesIn(
  folder: readonly AirgapFile[],
  release?: string,
): ReadonlyMap<string, FileProblem> {
  const releases = release === undefined ? ['', ...releaseFolders(folder)] : [release];
  const problem = {
    because: `k3s cannot import it: ${importedFormats}`,
    fix: 'Unpack the archive on this machine to a .tar file.',
  };
  return new Map(
    releases
      .flatMap((each) => k3sArchitectures.flatMap((arch) => ignoredImagesIn(folder, arch, each)))
      .map(({ name }) => [name, problem]),
  );
}
