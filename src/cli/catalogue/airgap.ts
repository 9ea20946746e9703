import { exampleMinor, exampleVersion } from '../../k3s/rules/example-version.ts';
import { officialInstallUrl } from '../../k3s/rules/paths.ts';
import type { Flag } from '../flags.ts';
import type { Argument, CatalogueEntry } from './entry.ts';

const bundle: Argument = {
  name: '[path]',
  description: 'The bundle directory. Default: airgap.',
  completes: 'file',
};

const pullFlags = [
  {
    flags: '-i, --inventory <path>',
    description:
      'Download everything that the clusters of this inventory need. The other inventory and connection flags apply only with it.',
    repeatable: true,
    completes: 'file',
  },
  {
    flags: '--version <versions>',
    description: `Comma-separated versions (${exampleVersion}), minor versions (${exampleMinor}) or channels (stable). Default: from the inventory with -i, else from the existing bundle, else stable.`,
    repeatable: true,
  },
  {
    flags: '--arch <architectures>',
    description:
      'Comma-separated architectures: amd64, arm64, arm. Default: from the hosts with -i, else from the existing bundle, else amd64.',
    repeatable: true,
  },
  {
    flags: '--upgrade-path',
    description:
      'Add the latest patch of every minor version between the oldest and the newest one; with -i, starting at the version that the hosts run.',
  },
  {
    flags: '--out <path>',
    description: 'The bundle directory. Default: airgap; with -i, airgap_dir.',
    completes: 'file',
  },
  { flags: '--artifact-url <url>', description: 'URL of a mirror of the k3s release downloads.' },
  { flags: '--channels-url <url>', description: 'URL of the k3s channel server.' },
  {
    flags: '--install-script <path or url>',
    description: `Path or URL of the k3s install script. Default: ${officialInstallUrl}.`,
    completes: 'file',
  },
  {
    flags: '--ca-file <path>',
    description: 'Additional CA certificates to trust, as PEM.',
    completes: 'file',
  },
  {
    flags: '--images <images or path>',
    description:
      'Additional container images, comma-separated or in a file with one per line. Pulled for every --arch.',
    repeatable: true,
    completes: 'file',
  },
  {
    flags: '--registries <path>',
    description:
      "Mirrors, passwords and CAs of image registries, in the format of k3s' registries.yaml. Default with -i: registries_config_yaml. Credentials of docker login are used too.",
    completes: 'file',
  },
  {
    flags: '--chart <chart>',
    description:
      'A Helm chart for the servers: https://HOST/PATH/NAME@VERSION, oci://HOST/PATH/NAME@VERSION, or REPO/NAME@VERSION with a REPO from helm repo list.',
    repeatable: true,
  },
  {
    flags: '--manifest <path or url>',
    description: 'A Kubernetes manifest for the servers.',
    repeatable: true,
    completes: 'file',
  },
  {
    flags: '--selinux <systems>',
    description:
      'The k3s SELinux policy and its dependencies for these systems, comma-separated: el7, el8, el9, coreos, microos, slemicro.',
    repeatable: true,
  },
  {
    flags: '--selinux-url <url>',
    description: 'A mirror of https://rpm.rancher.io/k3s/stable/common; name its key with --rpm-key.',
  },
  {
    flags: '--rpm-repo <system=url>',
    description:
      'The distribution repository that provides container-selinux and selinux-policy for one --selinux system.',
    repeatable: true,
  },
  {
    flags: '--rpm-key <path or url>',
    description:
      'A public key for verifying packages on the nodes, in addition to the Rancher and distribution keys.',
    repeatable: true,
    completes: 'file',
  },
  {
    flags: '--fleet <path or url>',
    description:
      'The standalone fleet binary for an offline control node, such as fleet-linux-x64.tar.xz. A standalone fleet adds itself automatically.',
    repeatable: true,
    completes: 'file',
  },
  { flags: '--jobs <number>', description: 'Number of parallel downloads. Default: 4.' },
  {
    flags: '--sign-key <path>',
    description: 'Sign the file list with this private key (Ed25519 or P-256, as PEM).',
    completes: 'file',
  },
] as const satisfies readonly Flag[];

const subcommands = [
  {
    name: 'pull',
    summary: 'Download k3s, images and charts into a bundle',
    details:
      'Downloads k3s releases into a directory for the variable airgap_dir, and optionally container images, Helm charts, manifests and ' +
      'SELinux packages, all verified against published checksums. With -i it downloads the releases for the architectures of the hosts, ' +
      'the charts, and the images of charts and manifests. After an interruption, run it again to resume.',
    arguments: [{ ...bundle, description: 'The same as --out.' }],
    groups: ['inventory', 'connection', 'output'],
    flags: pullFlags,
    usual: ['inventory', 'version', 'arch', 'out', 'images', 'chart'],
    examples: [
      ['Download everything that an inventory needs', 'fleet airgap pull -i inventory.yml'],
      [
        'Download one version for two architectures',
        `fleet airgap pull --version ${exampleVersion} --arch amd64,arm64 --out ./airgap`,
      ],
    ],
  },
  {
    name: 'verify',
    summary: 'Check every file of a bundle against its checksum',
    arguments: [bundle],
    groups: ['output'],
    flags: [
      {
        flags: '--verify-key <path>',
        description:
          'Require a signature of the file list by this public key: Ed25519 or P-256 (cosign) as PEM, or minisign.',
        completes: 'file',
      },
    ],
    usual: ['verify-key'],
    examples: [['Check the files and the signature', 'fleet airgap verify ./airgap --verify-key bundle.pub']],
  },
  {
    name: 'ls',
    summary: 'List the files of a bundle',
    arguments: [bundle],
    groups: ['output'],
    usual: ['output'],
    examples: [['Show versions, architectures and sizes', 'fleet airgap ls ./airgap']],
  },
  {
    name: 'prune',
    summary: 'Remove old k3s versions from a bundle',
    arguments: [bundle],
    groups: ['output'],
    flags: [
      { flags: '--keep <number>', description: 'Number of versions to keep, newest first. Default: 1.' },
    ],
    usual: ['keep'],
    examples: [['Keep the two newest versions', 'fleet airgap prune ./airgap --keep 2']],
  },
  {
    name: 'pack',
    summary: 'Write a bundle to an archive',
    arguments: [bundle],
    groups: ['output'],
    flags: [
      { flags: '--out <path>', description: 'The archive. Default: DIRECTORY.tar.', completes: 'file' },
      {
        flags: '--split <size>',
        description: 'Split the archive into parts of at most this size, in bytes or with k, M or G: 3900M.',
      },
    ],
    usual: ['out', 'split'],
    examples: [
      [
        'Write parts that fit a FAT32 file system',
        'fleet airgap pack ./airgap --out /media/stick/k3s.tar --split 3900M',
      ],
    ],
  },
  {
    name: 'unpack',
    summary: 'Extract and verify an archive',
    arguments: [
      { name: '<archive>', description: 'An archive from `fleet airgap pack`.', completes: 'file' },
    ],
    groups: ['output'],
    flags: [
      { flags: '--out <path>', description: 'The bundle directory. Default: airgap.', completes: 'file' },
    ],
    usual: ['out'],
    examples: [
      ['Extract an archive, or all its parts', 'fleet airgap unpack /media/stick/k3s.tar --out ./airgap'],
    ],
  },
] as const satisfies readonly CatalogueEntry[];

export const airgapCommand = {
  name: 'airgap',
  summary: 'Make a bundle for nodes without internet access',
  arguments: [
    { name: '<action>', description: 'pull, verify, ls, prune, pack or unpack.' },
    { ...bundle, description: 'The bundle directory; for unpack, the archive.' },
  ],
  groups: ['inventory', 'connection', 'output'],
  subcommands,
  examples: [
    ['Download everything that an inventory needs', 'fleet airgap pull -i inventory.yml'],
    ['Write it to an archive, to carry it to the site', 'fleet airgap pack ./airgap --out k3s.tar'],
  ],
} as const satisfies CatalogueEntry;
