import { type FleetError, usageError } from '../core/errors.ts';
import { replaceArchive } from '../k3s/airgap/archive-defect.ts';
import { archiveContent, archiveHeadProblem } from '../k3s/airgap/facts/archived-images.ts';
import {
  archiveProblemIn,
  type FileProblem,
  ignoredArchivesIn,
  otherFileProblem,
} from '../k3s/airgap/folder-problems.ts';
import { checksumProblems } from '../k3s/airgap/needs.ts';
import {
  type AirgapFile,
  airgapFolder,
  archivesFor,
  isImageArchive,
  releaseFolders,
} from '../k3s/facts/airgap-folder.ts';
import { airgapInspection } from '../k3s/facts/airgap-inspection.ts';
import { airgapArchiveRefused, airgapFileRefused } from './error-codes.ts';

/**
 * The files of an airgap directory that a run would refuse for their content or checksum.
 * @param release `undefined` for all versions
 * @param isConfined with `--no-programs`: of an archive only the first bytes are read, because the rest may need a program
 */
export async function airgapErrors(
  folder: string,
  release: string | undefined,
  isConfined: boolean,
): Promise<readonly FleetError[]> {
  const files = await airgapFolder(folder).read();
  const inspection = await airgapInspection(folder).read();
  const archives = archivesFor(files, release);
  const ignored = ignoredArchivesIn(files, release);
  const ofArchive = async (file: AirgapFile): Promise<FileProblem | undefined> => {
    if (!isConfined) return archiveProblemIn(files, file, await archiveContent(file.path));
    const because = await archiveHeadProblem(file.path);
    return because === undefined ? undefined : { because, fix: replaceArchive };
  };
  const used = files.filter((file) => releaseFolders([file]).every((own) => own === (release ?? own)));
  const errors = used.map(async (file): Promise<readonly FleetError[]> => {
    const problem = archives.includes(file) ? await ofArchive(file) : ignored.get(file.name);
    if (problem !== undefined)
      return [usageError(airgapArchiveRefused({ file: file.name, directory: folder, problem }))];
    const isSent = inspection.files.has(file.name) && (archives.includes(file) || !isImageArchive(file));
    const damage = isSent
      ? (otherFileProblem(file, inspection) ?? checksumProblems(file, inspection)[0])
      : undefined;
    if (damage === undefined) return [];
    return [usageError(airgapFileRefused({ directory: folder, reason: damage }))];
  });
  return (await Promise.all(errors)).flat();
}
