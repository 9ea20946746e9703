import { existsSync } from 'node:fs';
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { Compression } from '../../core/archives/unpacked.ts';
import { FleetError } from '../../core/errors.ts';
import type { ControlFact } from '../../engine/fact.ts';
import { isManifest } from '../rules/addons.ts';
import type { SelinuxTarget } from '../rules/selinux-source.ts';
import { type K3sArch, k3sArchitectures, parseVersion } from '../rules/version.ts';
import { airgapDirMissing, airgapDirUnreadable } from './error-codes.ts';

export interface AirgapFile {
  /** Relative to the folder: `k3s`, `v1.33.4+k3s1/k3s`. */
  readonly name: string;
  readonly path: string;
  readonly sizeBytes: number;
}

/** Image archives for every release. */
const imagesFolder = 'images';
const chartsFolder = 'charts';
const manifestsFolder = 'manifests';
/** Has a subdirectory for each `SelinuxTarget`. */
const selinuxFolder = 'selinux';
/** fleet itself, which no node needs. */
const fleetFolder = 'fleet';
const sharedFolders = [imagesFolder, chartsFolder, manifestsFolder, selinuxFolder, fleetFolder];

/**
 * The files in an airgap folder and in its subfolders with a release name (`v1.33.4+k3s1/`), `images/`, `charts/`, `manifests/`,
 * `selinux/*` and `fleet/`. @throws FleetError AIRGAP_DIR if the folder cannot be read
 */
export function airgapFolder(folder: string): ControlFact<readonly AirgapFile[]> {
  return {
    key: `airgap:${folder}`,
    read: async () => {
      try {
        return await filesIn(folder, '');
      } catch (cause) {
        const isMissing = (cause as NodeJS.ErrnoException).code === 'ENOENT' && !existsSync(folder);
        throw new FleetError({
          ...(isMissing ? airgapDirMissing : airgapDirUnreadable)({ directory: folder }),
          where: { file: folder },
          blame: 'usage',
          cause,
        });
      }
    },
  };
}

async function filesIn(folder: string, below: string): Promise<readonly AirgapFile[]> {
  const names = (await readdir(join(folder, below))).filter((name) => !name.startsWith('.')).sort();
  const files = await Promise.all(
    names.map(async (base): Promise<readonly AirgapFile[]> => {
      const name = below === '' ? base : `${below}/${base}`;
      const path = join(folder, name);
      const found = await stat(path);
      if (found.isFile()) return [{ name, path, sizeBytes: found.size }];
      if (!found.isDirectory()) return [];
      const isRead =
        below === ''
          ? sharedFolders.includes(base) || parseVersion(base)?.text === base
          : below === selinuxFolder;
      return isRead ? filesIn(folder, name) : [];
    }),
  );
  return files.flat();
}

/** Placeholder for an unset `airgap_dir`. */
export const noAirgapFolder: ControlFact<readonly AirgapFile[]> = { key: 'airgap:', read: async () => [] };

export function baseName({ name }: Pick<AirgapFile, 'name'>): string {
  return name.slice(name.lastIndexOf('/') + 1);
}

/** The k3s versions that have a subdirectory. */
export function releaseFolders(files: readonly AirgapFile[]): readonly string[] {
  const folders = files.flatMap(({ name }) => (name.includes('/') ? [name.slice(0, name.indexOf('/'))] : []));
  return [...new Set(folders)].filter((folder) => !sharedFolders.includes(folder));
}

/** The files for a k3s version: everything in its subdirectory, plus the shared files that it does not override. */
export function filesFor(files: readonly AirgapFile[], release: string): readonly AirgapFile[] {
  const own = files.filter(({ name }) => name.startsWith(`${release}/`));
  const names = new Set(own.map(baseName));
  const shared = files.filter(
    (file) =>
      (!file.name.includes('/') || file.name.startsWith(`${imagesFolder}/`)) && !names.has(baseName(file)),
  );
  return [...own, ...shared];
}

/** Helm charts for the servers. */
export function chartsIn(files: readonly AirgapFile[]): readonly AirgapFile[] {
  return files.filter(({ name }) => name.startsWith(`${chartsFolder}/`) && isChartFile(name));
}

/** Whether a file has the name of a packed chart. */
export function isChartFile(name: string): boolean {
  return /^[^.].*\.(tgz|tar\.gz)$/.test(name);
}

/** Manifests for the servers. */
export function manifestsIn(files: readonly AirgapFile[]): readonly AirgapFile[] {
  return files.filter((file) => file.name.startsWith(`${manifestsFolder}/`) && isManifest(baseName(file)));
}

/** RPM packages and keys for one kind of system. */
export function selinuxFilesIn(files: readonly AirgapFile[], target: SelinuxTarget): readonly AirgapFile[] {
  return files.filter(({ name }) => name.startsWith(`${selinuxFolder}/${target}/`));
}

/** The k3s binary of a release for an architecture. */
export function binaryIn(
  files: readonly AirgapFile[],
  arch: K3sArch,
  release: string,
): AirgapFile | undefined {
  const candidates = filesFor(files, release);
  return binaryNames(arch)
    .map((name) => candidates.find((file) => baseName(file) === name))
    .find((file) => file !== undefined);
}

/** File names of the binary, best first: k3s-ansible's names and those of the release assets. */
export function binaryNames(arch: K3sArch): readonly string[] {
  return { amd64: ['k3s-amd64', 'k3s'], arm64: ['k3s-arm64'], arm: ['k3s-armhf', 'k3s-arm'] }[arch];
}

export function isBinary(file: AirgapFile): boolean {
  return k3sArchitectures.some((arch) => hasBinaryFor([file], arch));
}

/** Whether the folder has the binary of any version for an architecture. */
export function hasBinaryFor(files: readonly AirgapFile[], arch: K3sArch): boolean {
  return files.some((file) => binaryNames(arch).includes(baseName(file)));
}

export function installScriptIn(files: readonly AirgapFile[], release: string): AirgapFile | undefined {
  return filesFor(files, release).find(isInstallScript);
}

export function isInstallScript(file: AirgapFile): boolean {
  return /^(k3s-)?install\.sh$/.test(baseName(file));
}

/** Whole words in file names, because `alarm` and `charm` also contain `arm`. */
const architectureWords = {
  amd64: /(?<![a-z0-9])(amd64|x86_64)(?![a-z0-9])/,
  arm64: /(?<![a-z0-9])(arm64|aarch64)(?![a-z0-9])/,
  arm: /(?<![a-z0-9])(arm|armhf|armv\d)(?![a-z0-9])/,
} as const;

export function isNamedFor(file: AirgapFile, arch: K3sArch): boolean {
  return architectureWords[arch].test(baseName(file));
}

/** Whether the name of a file has another architecture. */
export function isForOthers(file: AirgapFile, arch: K3sArch): boolean {
  return k3sArchitectures.some((other) => other !== arch && isNamedFor(file, other));
}

/** The archives that k3s imports. Best first: by size, then by the time for unpacking. */
const compressions: Readonly<Record<string, Compression | undefined>> = {
  '.tar.zst': 'zstd',
  '.tzst': 'zstd',
  '.tar.bz2': 'bzip2',
  '.tbz': 'bzip2',
  '.tar.gz': 'gzip',
  '.tgz': 'gzip',
  '.tar.lz4': 'lz4',
  '.tar': undefined,
};
const archiveEndings = Object.keys(compressions);

/** Archives that k3s silently ignores. */
const ignoredEnding = /\.(?:tar\.(?:xz|lzma|lz|lzo|br|Z)|txz|tlz)$/;
/** Other spellings of the endings that k3s knows, and their upper case. */
const misspelledEnding = /\.(?:tar(?:\.(?:zstd?|gz|gzip|bz2?|bzip2|lz4|zip|7z))?|tzst|tbz2?|tgz)$/i;

/** The compression that k3s expects of an archive. */
export function compressionByName(name: string): Compression | undefined {
  return compressions[endingOf({ name }) ?? ''];
}

/** The name of an archive without the ending of its format. */
export function archiveStem(name: string): string {
  return name.slice(0, name.length - (endingOf({ name }) ?? '').length);
}

/** Whether a file has the name under which k3s publishes its images. */
export function isReleaseArchive(name: string): boolean {
  return baseName({ name }).startsWith('k3s-airgap-images-');
}

/** Whether k3s would import a file of the folder as an image archive. */
export function isImageArchive({ name }: Pick<AirgapFile, 'name'>): boolean {
  const [folder = '', below] = name.split('/');
  const isSent = below === undefined || folder === imagesFolder || !sharedFolders.includes(folder);
  return isSent && endingOf({ name }) !== undefined;
}

/** The image archives that a node of any architecture gets. @param release `undefined` for all versions */
export function archivesFor(files: readonly AirgapFile[], release?: string): readonly AirgapFile[] {
  const releases = release === undefined ? ['', ...releaseFolders(files)] : [release];
  return [
    ...new Set(releases.flatMap((each) => k3sArchitectures.flatMap((arch) => imagesIn(files, arch, each)))),
  ];
}

/** Files that look like image archives, but whose ending k3s does not know. */
export function misnamedImagesIn(files: readonly AirgapFile[], release: string): readonly AirgapFile[] {
  return filesFor(files, release).filter(
    (file) => endingOf(file) === undefined && misspelledEnding.test(file.name),
  );
}

/**
 * The image archives of a release for an architecture. Files named after another architecture are left out, and of an archive in
 * several compressions only the best is used.
 */
export function imagesIn(
  files: readonly AirgapFile[],
  arch: K3sArch,
  release: string,
): readonly AirgapFile[] {
  const best = new Map<string, AirgapFile>();
  for (const file of filesFor(files, release)) {
    if (endingOf(file) === undefined || isForOthers(file, arch)) continue;
    const stem = archiveStem(baseName(file));
    const other = best.get(stem);
    if (other === undefined || rank(file) < rank(other)) best.set(stem, file);
  }
  return [...best.values()];
}

/** Image archives for an architecture that k3s cannot import, and that have no copy in a supported compression. */
export function ignoredImagesIn(
  files: readonly AirgapFile[],
  arch: K3sArch,
  release: string,
): readonly AirgapFile[] {
  const stems = new Set(imagesIn(files, arch, release).map((file) => archiveStem(baseName(file))));
  return filesFor(files, release).filter((file) => {
    const stem = baseName(file).replace(ignoredEnding, '');
    return stem !== baseName(file) && !isForOthers(file, arch) && !stems.has(stem);
  });
}

/** Whether the folder has the images of k3s for any architecture. If so, a missing architecture is an oversight. */
export function hasReleaseImages(files: readonly AirgapFile[], release: string): boolean {
  return filesFor(files, release).some(({ name }) => isReleaseArchive(name));
}

function endingOf(file: Pick<AirgapFile, 'name'>): string | undefined {
  return archiveEndings.find((ending) => file.name.endsWith(ending));
}

function rank(file: AirgapFile): number {
  return archiveEndings.indexOf(endingOf(file) ?? '');
}
