import type { HostFacts } from '../../ansible/facts/host.ts';
import { listed } from '../../core/words.ts';
import type { Upload } from '../../engine/action.ts';
import { ask, askControl, type Queries } from '../../engine/fact.ts';
import type { HostView } from '../../engine/step.ts';
import { isBundleManaged } from '../facts/airgap-bundle.ts';
import {
  type AirgapFile,
  baseName,
  binaryIn,
  chartsIn,
  filesFor,
  hasBinaryFor,
  hasReleaseImages,
  imagesIn,
  installScriptIn,
  isReleaseArchive,
  manifestsIn,
  releaseFolders,
} from '../facts/airgap-folder.ts';
import { type AirgapInspection, airgapInspection, nothingInspected } from '../facts/airgap-inspection.ts';
import { type InstalledBinary, installedBinary } from '../facts/binary.ts';
import { type ImageArchives, imageArchives, imagesFolderIn } from '../facts/images.ts';
import type { SelinuxPolicy } from '../host/facts/selinux-policy.ts';
import { hasPolicyPackage, installerOf } from '../host/selinux-obstacles.ts';
import { transferOptions } from '../node/upload-options.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { askAirgapFolder, askRelease } from '../node-view/queries.ts';
import { selinuxTarget } from '../rules/selinux-source.ts';
import {
  binaryName,
  compareVersions,
  type K3sArch,
  type K3sVersion,
  k3sArchitectures,
  mustParseVersion,
  parseVersion,
} from '../rules/version.ts';
import { type ArchiveContents, archiveContents } from './facts/archived-images.ts';
import type { AirgapProblem, CompletingPull, Remedy } from './remedies.ts';
import { packagesFor, transactionalProblem } from './selinux.ts';

export interface ChecksummedFile extends AirgapFile {
  readonly sha256: string;
}

/** The content of airgap_dir, and the files that a node already has. */
export interface ObservedAirgap {
  readonly installed: InstalledBinary;
  readonly wanted: K3sVersion;
  readonly folder: readonly AirgapFile[];
  readonly inspection: AirgapInspection;
  readonly contents: ArchiveContents;
  readonly archives: ImageArchives;
}

export function airgapQueries(node: K3sNodeView): Queries<ObservedAirgap> {
  const { airgapDir, k3sVersion } = node.settings;
  return {
    installed: ask(installedBinary),
    wanted: askRelease(node),
    folder: askAirgapFolder(node),
    inspection: askControl(airgapDir === undefined ? nothingInspected : airgapInspection(airgapDir)),
    contents: askControl(archiveContents(airgapDir, parseVersion(k3sVersion)?.text)),
    archives: ask(imageArchives(imagesFolderOf(node))),
  };
}

export function imagesFolderOf({ settings }: Pick<K3sNodeView, 'settings'>): string {
  return imagesFolderIn(settings.k3sServerLocation);
}

/** Uploads a file from airgap_dir to a directory on the node. */
export function uploadAction(file: ChecksummedFile, to: string, node: K3sNodeView, host: HostView): Upload {
  return {
    kind: 'upload',
    source: { from: 'file', path: file.path, sha256: file.sha256 },
    path: `${to}/${baseName(file)}`,
    mode: '0644',
    owner: 'root',
    group: 'root',
    ...transferOptions(node, host),
  };
}

export function withSums(
  files: readonly AirgapFile[],
  inspection: AirgapInspection,
): readonly ChecksummedFile[] {
  return files.map((file) => ({ ...file, sha256: inspection.files.get(file.name)?.sha256 ?? '' }));
}

/** The image archives that a node needs. */
export function desiredImages(
  folder: readonly AirgapFile[],
  inspection: AirgapInspection,
  arch: K3sArch,
  release: string,
): readonly ChecksummedFile[] {
  return withSums(imagesIn(folder, arch, release), inspection);
}

/** The state of airgap_dir and of one node before any upload. */
export interface AirgapSituation {
  readonly folder: readonly AirgapFile[];
  readonly inspection: AirgapInspection;
  readonly contents: ArchiveContents;
  readonly release: K3sVersion;
  readonly arch: K3sArch;
  /** A node that already has the desired version needs no binary. */
  readonly installed: K3sVersion | undefined;
  readonly archives: ImageArchives;
  /** The checksums of the charts that the node has, by name. */
  readonly charts: ReadonlyMap<string, string>;
  /** Where the archives are uploaded. */
  readonly imagesFolder: string;
  readonly freeBytesForImages: number | undefined;
  /** Whether the node has run this release before, so that containerd may still have its images. */
  readonly returns: boolean;
  readonly selinux: SelinuxPolicy;
  /** Whether the node may reboot for changes that need it. */
  readonly mayReboot: boolean;
  readonly os: HostFacts['os'];
  readonly packageManager?: HostFacts['packageManager'];
  /** Only servers need charts and manifests. */
  readonly isServer: boolean;
  /** Whether the inventory names an install script. */
  readonly hasCustomScript: boolean;
  /** Whether images can come from a registry. */
  readonly hasRegistry: boolean;
}

/** All reasons why airgap_dir is insufficient for this node, with the file names. */
export function airgapProblems(situation: AirgapSituation): readonly AirgapProblem[] {
  const { folder, inspection, release, arch } = situation;
  if (lacksVersion(situation))
    return solvedBy('add-version', [`it lacks ${release.text}, and has ${listed(versionsIn(situation))}`]);
  const script = installScriptIn(folder, release.text);
  const images = desiredImages(folder, inspection, arch, release.text);
  const needsBinary = situation.installed?.text !== release.text;
  const binary = binaryIn(folder, arch, release.text);
  const isNew = situation.installed === undefined;
  const used = [
    ...(needsBinary && binary !== undefined ? [binary] : []),
    ...images,
    ...(isNew && !situation.hasCustomScript && script !== undefined ? [script] : []),
    ...(situation.isServer ? [...chartsIn(folder), ...manifestsIn(folder)] : []),
    ...(needsPolicy(situation) ? policyFilesIn(folder) : []),
  ];
  // Packages for other systems are not installed, and a chart that the node already has is not sent.
  const installed = packagesFor(folder, situation.os);
  const isSent = (file: AirgapFile): boolean =>
    policyFilesIn([file]).length > 0
      ? installed.includes(file)
      : situation.charts.get(baseName(file)) !== inspection.files.get(file.name)?.sha256;
  const damaged = used.flatMap((file) => {
    const damage = isSent(file) ? inspection.files.get(file.name)?.damage : undefined;
    const mismatches = checksumProblems(file, inspection);
    const reason = damage ?? (mismatches.length > 0 ? situation.contents.get(file.name)?.problem : undefined);
    const isUnlisted = mismatches.length > 0 && inspection.files.get(file.name)?.published === undefined;
    return solvedBy(
      isUnlisted ? 'remove-files' : 'pull-files',
      reason === undefined ? mismatches : [...mismatches, `${file.name}: ${reason}`],
    );
  });
  return [
    ...(needsBinary && binary === undefined ? missingBinary(situation) : []),
    ...(needsBinary && binary !== undefined && damaged.length === 0
      ? solvedBy(
          hasOtherVersion(situation) ? 'add-version' : 'pull-files',
          binaryProblems(binary, inspection, arch, release.text),
        )
      : []),
    ...(!situation.hasRegistry &&
    hasReleaseImages(folder, release.text) &&
    !images.some((file) => isReleaseArchive(file.name))
      ? solvedBy('pull-files', [`k3s-airgap-images-${arch}.tar.zst, the images for ${arch}, is missing`])
      : []),
    ...(isNew && script === undefined && !situation.hasCustomScript
      ? solvedBy('pull-files', ['k3s-install.sh, the install script, is missing'])
      : []),
    ...selinuxProblems(situation),
    ...damaged,
    ...solvedBy('free-space', spaceProblems(situation)),
  ];
}

function solvedBy(remedy: Remedy, reasons: readonly string[]): readonly AirgapProblem[] {
  return reasons.map((reason) => ({ reason, remedy }));
}

/** The versions of the bundle, or else those that have a subdirectory; oldest first. */
function versionsIn({ folder, inspection }: AirgapSituation): readonly string[] {
  return (inspection.bundle?.versions ?? releaseFolders(folder)).toSorted((one, other) =>
    compareVersions(mustParseVersion(one), mustParseVersion(other)),
  );
}

/** Without an index, a binary outside the subdirectories may have any version, and a node that has the version needs none. */
export function lacksVersion(situation: AirgapSituation): boolean {
  const { inspection, release, installed } = situation;
  const versions = versionsIn(situation);
  if (versions.length === 0 || versions.includes(release.text)) return false;
  return (
    inspection.bundle !== undefined ||
    (installed?.text !== release.text && architecturesOf(situation).length === 0)
  );
}

/** The architectures that have a binary for the desired version. */
function architecturesOf({ folder, release }: AirgapSituation): readonly K3sArch[] {
  return k3sArchitectures.filter((arch) => hasBinaryFor(filesFor(folder, release.text), arch));
}

function missingBinary(situation: AirgapSituation): readonly AirgapProblem[] {
  const { folder, arch } = situation;
  const missing = `${binaryName(arch)}, the binary for ${arch}, is missing`;
  const others = architecturesOf(situation);
  return others.length === 0
    ? solvedBy(folder.length === 0 ? 'fill' : 'pull-files', [missing])
    : solvedBy('add-architecture', [`it has k3s only for ${listed(others)}: ${missing}`]);
}

/** The download that adds what the node needs, and keeps what the other nodes need. */
export function completingPull(situation: AirgapSituation): CompletingPull {
  const { folder, inspection, release, arch, os } = situation;
  // The first pull into a directory writes the index, and versions that it does not list no longer count.
  const unlisted = inspection.bundle === undefined ? versionsIn(situation) : [];
  return {
    versions: [...new Set([...unlisted, release.text])],
    architectures: k3sArchitectures.filter((each) => each === arch || hasBinaryFor(folder, each)),
    selinux: needsPolicy(situation) ? selinuxTarget(os) : undefined,
  };
}

/** Whether the bundle, or the binary that the node needs, is for another version than the desired one. */
export function hasOtherVersion(situation: AirgapSituation): boolean {
  if (lacksVersion(situation)) return true;
  const { folder, inspection, release, arch, installed } = situation;
  const binary = installed?.text === release.text ? undefined : binaryIn(folder, arch, release.text);
  const versions = (binary && inspection.files.get(binary.name)?.releases) ?? [];
  return versions.length > 0 && !versions.includes(release.text);
}

/** @param release `undefined` for any version */
export function binaryProblems(
  file: AirgapFile,
  inspection: AirgapInspection,
  arch: K3sArch,
  release: string | undefined,
): readonly string[] {
  const found = inspection.files.get(file.name);
  if (found === undefined) return [];
  if (found.machine === undefined) return [`${file.name} is not an executable`];
  if (found.machine !== arch && found.machine !== 'any') {
    const machine = found.machine === 'other' ? 'another architecture' : found.machine;
    return [`${file.name} is an executable for ${machine}, not for ${arch}`];
  }
  const named = found.releases ?? [];
  if (release === undefined || named.length === 0 || named.includes(release)) return [];
  return [`${file.name} is ${named.join(' or ')}, not ${release}`];
}

export function checksumProblems(file: AirgapFile, { files, bundle }: AirgapInspection): readonly string[] {
  const found = files.get(file.name);
  if (found?.published !== undefined && found.published.sha256 !== found.sha256) {
    return [
      `${file.name} has sha256 ${found.sha256}, but ${found.published.by} says ${found.published.sha256}`,
    ];
  }
  // Users may add files next to a bundle, but the bundle's directories may contain only listed files.
  const isForeign = bundle !== undefined && found?.published === undefined && isBundleManaged(file.name);
  return isForeign ? [`${file.name} is not listed in the bundle`] : [];
}

/** Whether fleet would install the SELinux policy from airgap_dir. */
function needsPolicy(situation: AirgapSituation): boolean {
  const { selinux } = situation;
  if (selinux.mode === 'disabled' || selinux.installed.includes('k3s-selinux')) return false;
  return hasPolicyPackage(situation) && installerOf(selinux, situation) !== 'rpm-ostree';
}

/** The policy packages for all systems. Root installs them, so all are checked for tampering. */
function policyFilesIn(folder: readonly AirgapFile[]): readonly AirgapFile[] {
  return folder.filter(({ name }) => name.startsWith('selinux/') || name.endsWith('.rpm'));
}

function selinuxProblems(situation: AirgapSituation): readonly AirgapProblem[] {
  const { selinux, mayReboot, folder, os } = situation;
  if (selinux.mode !== 'enforcing' || !needsPolicy(situation)) return [];
  if (!packagesFor(folder, os).some((file) => baseName(file).startsWith('k3s-selinux-')))
    return solvedBy('pull-files', [
      `k3s-selinux-*.rpm for ${os.prettyName} is missing, which a node that enforces SELinux needs`,
    ]);
  return selinux.isTransactional === true && !mayReboot
    ? solvedBy('allow-reboot', [transactionalProblem])
    : [];
}

/** For the archives that the node lacks, and the images in them. */
export function bytesForImages({
  folder,
  inspection,
  arch,
  release,
  archives,
  contents,
  returns,
}: AirgapSituation): number {
  return desiredImages(folder, inspection, arch, release.text)
    .filter((file) => archives.get(baseName(file))?.sha256 !== file.sha256)
    .reduce(
      (sum, { name, sizeBytes }) =>
        sum + sizeBytes + (returns ? 0 : (contents.get(name)?.unpackedBytes ?? sizeBytes)),
      0,
    );
}

function spaceProblems(situation: AirgapSituation): readonly string[] {
  const { freeBytesForImages: free, imagesFolder } = situation;
  const bytes = bytesForImages(situation);
  if (free === undefined || bytes <= free) return [];
  return [
    `the image archives and the images in them need ${mebibytes(bytes)} in ${imagesFolder}, and ${mebibytes(free)} are free`,
  ];
}

function mebibytes(bytes: number): string {
  return `${(bytes / 1024 / 1024).toFixed(bytes < 10 * 1024 * 1024 ? 1 : 0)} MiB`;
}
