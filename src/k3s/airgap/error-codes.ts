import { declareError } from '../../core/declare-error.ts';
import { listed } from '../../core/words.ts';
import { refused } from '../../engine/error-codes.ts';
import { exampleVersion } from '../rules/example-version.ts';
import type { K3sArch } from '../rules/version.ts';
import { type ArchiveDefect, describeDefect } from './archive-defect.ts';
import { pullCommand } from './pull-command.ts';
import { remedyText, type UnservedHost } from './remedies.ts';

interface DefectiveArchive {
  readonly file: string;
  readonly defect: ArchiveDefect;
}

export const archiveDefective = declareError('AIRGAP_ARCHIVE', {
  explanation:
    'k3s cannot use an image archive of airgap_dir: it is damaged, not an image archive, misnamed, or for another architecture. It is only a warning for a node that already has the same file; `fleet airgap verify` checks all files.',
  message: ({ airgapDir, file, defect }: DefectiveArchive & { airgapDir: string }) =>
    `${file} in airgap_dir ${airgapDir}: ${describeDefect(defect).because}`,
  fix: ({ defect }) => describeDefect(defect).fix,
  example: {
    airgapDir: '/srv/airgap',
    file: 'shop.tar',
    defect: { kind: 'unusable', reason: 'it is empty' },
  },
});

export const archivesRefused = archiveDefective.variant({
  message: ({
    airgapDir,
    host,
    archives,
  }: {
    airgapDir: string;
    host: string;
    archives: readonly DefectiveArchive[];
  }) =>
    `airgap_dir ${airgapDir} cannot serve ${host}: ${archives.map(({ file, defect }) => `${file}: ${describeDefect(defect).because}`).join('; ')}`,
  fix: ({ archives }) => [...new Set(archives.map(({ defect }) => describeDefect(defect).fix))].join(' '),
  example: {
    airgapDir: '/srv/airgap',
    host: 'node1',
    archives: [
      { file: 'shop.tar', defect: { kind: 'other-architecture', platforms: 'arm64', arch: 'amd64' } },
    ],
  },
});

const olderVersion = 'v1.31.8+k3s1';

const exampleHost: UnservedHost = {
  airgapDir: '/srv/airgap',
  host: 'node1',
  arch: 'amd64',
  version: exampleVersion,
  problems: [{ reason: `it lacks ${exampleVersion}, and has ${olderVersion}`, remedy: 'add-version' }],
  pull: { versions: [exampleVersion], architectures: ['amd64'] },
};

function reasonsOf({ problems }: UnservedHost): readonly string[] {
  return problems.map(({ reason }) => reason);
}

export const airgapDirInsufficient = refused.variant({
  message: (
    unserved: UnservedHost & {
      /** The bundle or its binary is for another version. */
      hasOtherVersion: boolean;
      /** The charts and images that the inventory needs, and airgap_dir lacks. */
      missingContent: readonly string[];
      inventories: readonly string[];
    },
  ) =>
    `airgap_dir ${unserved.airgapDir} cannot serve ${unserved.host}: ${[...reasonsOf(unserved), ...unserved.missingContent].join('; ')}`,
  fix: (unserved, { variable }) => {
    if (unserved.missingContent.length > 0)
      return `Fetch what the inventory needs, on a machine with internet access: ${pullCommand(unserved.inventories, unserved.airgapDir)}. If nodes get images from a registry, name its mirror or login in registries_config_yaml.`;
    const choice = `\nOr ${variable === undefined ? 'choose' : `set ${variable} to`} a version that airgap_dir has.`;
    return `${remedyText(unserved)}${unserved.hasOtherVersion ? choice : ''}`;
  },
  about: ({ version, hasOtherVersion }) => (hasOtherVersion ? { version } : undefined),
  example: { ...exampleHost, hasOtherVersion: true, missingContent: [], inventories: ['inventory.yml'] },
});

export const airgapDirLacksLaterVersion = refused.variant({
  message: (unserved: UnservedHost) =>
    `airgap_dir ${unserved.airgapDir} cannot serve ${unserved.host} with ${unserved.version}, which this upgrade installs later: ${reasonsOf(unserved).join('; ')}`,
  fix: remedyText,
  about: ({ version }) => ({ version }),
  example: exampleHost,
});

/** The images of k3s that a node needs. */
interface K3sImages {
  readonly airgapDir: string;
  readonly arch: K3sArch;
  readonly desired: string;
}

const exampleImages: K3sImages = { airgapDir: '/srv/airgap', arch: 'amd64', desired: exampleVersion };
const exampleArchive = 'k3s-airgap-images-amd64.tar.zst';

export const k3sImagesWouldBeDeleted = declareError('AIRGAP_K3S_IMAGES', {
  explanation:
    'The run would delete the only archive with the images of k3s from a node that cannot pull them from a registry.',
  message: ({
    airgapDir,
    host,
    arch,
    lost,
  }: K3sImages & { host: string; imagesFolder: string; lost: readonly string[] }) =>
    `airgap_dir ${airgapDir} cannot serve ${host}: it has no archive with the images of k3s for ${arch}, and ${listed(lost)}, their only source on the node, would be deleted`,
  fix: ({ arch, desired, imagesFolder }) =>
    `Put k3s-airgap-images-${arch}.tar.zst of ${desired} into airgap_dir; check that git does not ignore it. If the node pulls these images, name the mirror of docker.io in registries_config_yaml, or delete the archive in ${imagesFolder} yourself.`,
  example: {
    ...exampleImages,
    host: 'node1',
    imagesFolder: '/var/lib/rancher/k3s/agent/images',
    lost: [exampleArchive],
  },
});

function addK3sImages({ arch, desired }: K3sImages): string {
  return `Put k3s-airgap-images-${arch}.tar.zst of ${desired} into airgap_dir, with sha256sum-${arch}.txt of that version. Otherwise CoreDNS and other components may lack their images.`;
}

export const k3sImagesOfOtherVersion = declareError('AIRGAP_IMAGES_VERSION', {
  explanation: 'The k3s image archive is for a different version than k3s_version.',
  message: ({
    airgapDir,
    file,
    versions,
    desired,
  }: K3sImages & { file: string; versions: readonly string[] }) =>
    `${file} in airgap_dir ${airgapDir} is the archive of ${listed(versions)}, but the desired version is ${desired}`,
  fix: addK3sImages,
  example: { ...exampleImages, file: exampleArchive, versions: [olderVersion] },
});

export const k3sImagesUnchanged = k3sImagesOfOtherVersion.variant({
  message: ({ airgapDir, file, running, desired }: K3sImages & { file: string; running: string }) =>
    `${file} in airgap_dir ${airgapDir} is the archive that ${running} runs with, but the desired version is ${desired}`,
  fix: addK3sImages,
  example: { ...exampleImages, file: exampleArchive, running: olderVersion },
});

export const k3sImagesOnlyOnNode = k3sImagesOfOtherVersion.variant({
  message: ({ airgapDir, file, running, desired }: K3sImages & { file: string; running: string }) =>
    `airgap_dir ${airgapDir} has no images of k3s ${desired}: ${file} on the node is the archive that ${running} runs with`,
  fix: addK3sImages,
  example: { ...exampleImages, file: exampleArchive, running: olderVersion },
});

export const imagesPossiblyMissing = declareError('AIRGAP_IMAGES', {
  explanation:
    'Charts or manifests use images that airgap_dir lacks, or fleet cannot determine which images a chart uses.',
  message: ({
    airgapDir,
    reasons,
  }: {
    airgapDir: string;
    inventories: readonly string[];
    reasons: readonly string[];
  }) => `airgap_dir ${airgapDir} may lack images: ${reasons.join('; ')}`,
  fix: ({ inventories, airgapDir }) =>
    `If nodes cannot get them elsewhere, fetch them on a machine with internet access and Helm: ${pullCommand(inventories, airgapDir)}`,
  example: {
    airgapDir: '/srv/airgap',
    inventories: ['inventory.yml'],
    reasons: ['shop.yaml needs the image registry.example.com/shop/web:2'],
  },
});

export const imagesAlwaysPulled = declareError('AIRGAP_PULL_POLICY', {
  explanation:
    'A container with imagePullPolicy: Always needs its registry, even if the node has imported the image.',
  message: ({ airgapDir, reasons }: { airgapDir: string; reasons: readonly string[] }) =>
    `the kubelet asks the registry for images that airgap_dir ${airgapDir} has: ${reasons.join('; ')}`,
  fix: 'Set imagePullPolicy: IfNotPresent. Otherwise these pods do not start without the registry.',
  example: {
    airgapDir: '/srv/airgap',
    reasons: ['shop.yaml uses registry.example.com/shop/web:2 with imagePullPolicy: Always'],
  },
});
