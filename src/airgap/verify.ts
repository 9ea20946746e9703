import { readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { textInTar } from '../core/archives/tar.ts';
import { listed } from '../core/words.ts';
import { localFile } from '../engine/transfer/local-file.ts';
import { archiveContent } from '../k3s/airgap/facts/archived-images.ts';
import { archiveProblemIn, ignoredArchivesIn, otherFileProblem } from '../k3s/airgap/folder-problems.ts';
import { type BundleFile, bundleListName, isBundleManaged } from '../k3s/facts/airgap-bundle.ts';
import { type AirgapFile, airgapFolder, isImageArchive } from '../k3s/facts/airgap-folder.ts';
import { type AirgapInspection, airgapInspection } from '../k3s/facts/airgap-inspection.ts';
import { parseImageName } from '../k3s/registries/rules/image-name.ts';
import { supportedReleases } from '../k3s/rules/supported-releases.ts';
import { releasesWithout } from './image-lookup.ts';
import { type ListSignature, listSignature, signatureNames } from './signature.ts';

/** The result for one file of an airgap directory. */
export interface FileVerdict {
  readonly path: string;
  /** `outdated`: as listed, but pods would not find the image in it. `unlisted`: no checksum is listed for it. */
  readonly state: 'right' | 'missing' | 'damaged' | 'outdated' | 'unlisted';
  readonly because: string;
}

export interface FolderVerdict {
  readonly kind: 'bundle' | 'made by hand';
  readonly files: readonly FileVerdict[];
  /** `undefined` if no key was given. */
  readonly signature: ListSignature | undefined;
  /** No file is missing, damaged or outdated, a bundle has no additional files in the directories that it manages, and the signature is valid. */
  readonly isRight: boolean;
}

/**
 * Compares every file of an airgap directory with its checksum in bundle.json, or in `sha256sum-<arch>.txt` if there is no bundle, and
 * judges its content as a run does.
 * @throws FleetError AIRGAP_DIR, AIRGAP_BUNDLE, SIGN_KEY
 */
export async function verifyFolder(folder: string, verifyKeyFile?: string): Promise<FolderVerdict> {
  const present = await airgapFolder(folder).read();
  const inspection = await airgapInspection(folder).read();
  const { bundle, files } = inspection;
  const judged = (verdict: FileVerdict): Promise<FileVerdict> => withContent(verdict, present, inspection);
  const signature = await signatureState(folder, verifyKeyFile);
  if (bundle === undefined) {
    const bySums = [...files].map(([path, { sha256, published }]) =>
      published === undefined
        ? unlisted(path, 'not in any checksum file of the directory')
        : compared(path, sha256, published.sha256, published.by),
    );
    const verdicts = await Promise.all(bySums.map(judged));
    const isRight = verdicts.every(({ state }) => state !== 'damaged') && isAccepted(signature);
    return { kind: 'made by hand', files: verdicts, signature, isRight };
  }
  const verdicts = await Promise.all(
    bundle.files.map((file) => verdictOf(folder, file, bundle.versions, judged)),
  );
  const known = new Set([bundleListName, ...signatureNames, ...bundle.files.map(({ path }) => path)]);
  const extra = await Promise.all(
    present
      .filter(({ name }) => !known.has(name))
      .map(({ name }) => judged(unlisted(name, `not listed in ${bundleListName}`))),
  );
  const isRight =
    verdicts.every(({ state }) => state === 'right') &&
    extra.every(({ path, state }) => state === 'unlisted' && !isBundleManaged(path)) &&
    isAccepted(signature);
  return { kind: 'bundle', files: [...verdicts, ...extra], signature, isRight };
}

async function verdictOf(
  folder: string,
  { path, sha256, sizeBytes, kind, image }: BundleFile,
  releases: readonly string[],
  judged: (verdict: FileVerdict) => Promise<FileVerdict>,
): Promise<FileVerdict> {
  const found = await stat(join(folder, path)).catch(() => undefined);
  if (found === undefined || !found.isFile()) return { path, state: 'missing', because: 'it does not exist' };
  const bySum: FileVerdict =
    found.size === sizeBytes
      ? compared(path, (await localFile(join(folder, path))).sha256, sha256, bundleListName)
      : { path, state: 'damaged', because: `it has ${found.size} bytes, not ${sizeBytes}` };
  const verdict = await judged(bySum);
  if (verdict.state !== 'right' || kind !== 'image' || image === undefined) return verdict;
  const index = isImageArchive({ name: path })
    ? await textInTar(join(folder, path), 'index.json')
    : undefined;
  // A bundle can have only images. Then any k3s version may import them.
  const versions = releases.length > 0 ? releases : [`${supportedReleases.newest}.0+k3s1`];
  const without = index === undefined ? [] : releasesWithout(parseImageName(image), index, versions);
  if (without.length === 0) return verdict;
  const where = releases.length > 0 ? ` on ${listed(without)}` : '';
  return {
    path,
    state: 'outdated',
    because: `pods${where} would not find ${image} in it: pull this image again`,
  };
}

/** A file is also damaged if a run would refuse it for its content, even with the listed checksum. */
async function withContent(
  verdict: FileVerdict,
  present: readonly AirgapFile[],
  inspection: AirgapInspection,
): Promise<FileVerdict> {
  const file = present.find(({ name }) => name === verdict.path);
  if (file === undefined) return verdict;
  const problem = isImageArchive(file)
    ? archiveProblemIn(present, file, await archiveContent(file.path))?.because
    : (inspection.files.get(file.name)?.damage ??
      otherFileProblem(file, inspection) ??
      ignoredArchivesIn(present).get(file.name)?.because);
  if (problem === undefined) return verdict;
  const because = verdict.state === 'damaged' ? `${verdict.because}; ${problem}` : problem;
  return { path: verdict.path, state: 'damaged', because };
}

function compared(path: string, found: string, listed: string, list: string): FileVerdict {
  return found === listed
    ? { path, state: 'right', because: `as ${list} says` }
    : { path, state: 'damaged', because: `its sha256 is ${found}, but ${list} says ${listed}` };
}

function unlisted(path: string, because: string): FileVerdict {
  return { path, state: 'unlisted', because };
}

function isAccepted(signature: FolderVerdict['signature']): boolean {
  return signature === undefined || signature === 'right';
}

async function signatureState(
  folder: string,
  keyFile: string | undefined,
): Promise<FolderVerdict['signature']> {
  if (keyFile === undefined) return undefined;
  const list = await readFile(join(folder, bundleListName), 'utf8').catch(() => '');
  return listSignature(folder, list, keyFile);
}
