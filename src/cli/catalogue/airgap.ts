import type { CatalogueEntry } from '../command.ts';

export const airgapCommand: CatalogueEntry = {
  name: 'airgap',
  summary: 'Download, verify and pack a bundle for nodes without internet access',
  details:
    '`pull` downloads k3s releases into a directory for the variable airgap_dir, and optionally container images, Helm charts, manifests and ' +
    'SELinux packages, all verified against published checksums. With an explicit `-i` it reads the inventory and downloads everything that its ' +
    'clusters need: releases for the architectures of their hosts, charts, and the images of charts and manifests. After an interruption, run it again to resume. `verify` checks every ' +
    'file of a bundle, `ls` lists the files, `prune` removes old versions, `pack` writes the bundle to an archive, and `unpack` extracts one.',
  arguments: [
    {
      name: '<action>',
      description: 'pull, verify, ls, prune, pack or unpack.',
      completes: ['pull', 'verify', 'ls', 'prune', 'pack', 'unpack'],
    },
    {
      name: '[path]',
      description: 'The bundle directory; for unpack, the archive. Default: airgap.',
      completes: 'file',
    },
  ],
  groups: ['inventory', 'connection', 'output'],
  flags: [
    {
      flags: '--version <versions>',
      description:
        'pull: comma-separated versions (v1.33.4+k3s1), minor versions (v1.33) or channels (stable). Default: from the inventory with -i, else from the existing bundle, else stable.',
      repeatable: true,
    },
    {
      flags: '--arch <architectures>',
      description:
        'pull: comma-separated architectures: amd64, arm64, arm. Default: from the hosts with -i, else from the existing bundle, else amd64.',
      repeatable: true,
    },
    {
      flags: '--upgrade-path',
      description:
        'pull: add the latest patch of every minor version between the oldest and the newest one; with -i, starting at the version that the hosts run.',
    },
    {
      flags: '--out <path>',
      description:
        'pull and unpack: the target directory (default: airgap; with -i, airgap_dir). pack: the archive (default: DIRECTORY.tar).',
      completes: 'file',
    },
    { flags: '--artifact-url <url>', description: 'pull: URL of a mirror of the k3s release downloads.' },
    { flags: '--channels-url <url>', description: 'pull: URL of the k3s channel server.' },
    {
      flags: '--install-script <path or url>',
      description: 'pull: path or URL of the k3s install script. Default: https://get.k3s.io.',
      completes: 'file',
    },
    {
      flags: '--ca-file <path>',
      description: 'pull: additional CA certificates to trust, as PEM.',
      completes: 'file',
    },
    {
      flags: '--images <images or path>',
      description:
        'pull: additional container images, comma-separated or in a file with one per line. Pulled for every --arch.',
      repeatable: true,
      completes: 'file',
    },
    {
      flags: '--registries <path>',
      description:
        "pull: mirrors, passwords and CAs of image registries, in the format of k3s' registries.yaml. Default with -i: registries_config_yaml. Credentials of docker login are used too.",
      completes: 'file',
    },
    {
      flags: '--chart <chart>',
      description:
        'pull: a Helm chart for the servers: https://HOST/PATH/NAME@VERSION, oci://HOST/PATH/NAME@VERSION, or REPO/NAME@VERSION with a REPO from helm repo list.',
      repeatable: true,
    },
    {
      flags: '--manifest <path or url>',
      description: 'pull: a Kubernetes manifest for the servers.',
      repeatable: true,
      completes: 'file',
    },
    {
      flags: '--selinux <systems>',
      description:
        'pull: the k3s SELinux policy and its dependencies for these systems, comma-separated: el7, el8, el9, coreos, microos, slemicro.',
      repeatable: true,
    },
    {
      flags: '--selinux-url <url>',
      description: 'pull: a mirror of https://rpm.rancher.io/k3s/stable/common; name its key with --rpm-key.',
    },
    {
      flags: '--rpm-repo <system=url>',
      description:
        'pull: the distribution repository that provides container-selinux and selinux-policy for one --selinux system.',
      repeatable: true,
    },
    {
      flags: '--rpm-key <path or url>',
      description:
        'pull: a public key for verifying packages on the nodes, in addition to the Rancher and distribution keys.',
      repeatable: true,
      completes: 'file',
    },
    {
      flags: '--fleet <path or url>',
      description:
        'pull: the standalone fleet binary for an offline control node, such as fleet-linux-x64.tar.xz. A standalone fleet adds itself automatically.',
      repeatable: true,
      completes: 'file',
    },
    { flags: '--jobs <number>', description: 'pull: number of parallel downloads. Default: 4.' },
    {
      flags: '--sign-key <path>',
      description: 'pull: sign the file list with this private key (Ed25519 or P-256, as PEM).',
      completes: 'file',
    },
    {
      flags: '--verify-key <path>',
      description:
        'verify: require a signature of the file list by this public key: Ed25519 or P-256 (cosign) as PEM, or minisign.',
      completes: 'file',
    },
    { flags: '--keep <number>', description: 'prune: number of versions to keep, newest first. Default: 1.' },
    {
      flags: '--split <size>',
      description:
        'pack: split the archive into parts of at most this size, in bytes or with k, M or G: 3900M.',
    },
  ],
  examples: [
    'fleet airgap pull -i inventory.yml',
    'fleet airgap pull --version v1.33.4+k3s1 --arch amd64,arm64 --out ./airgap',
    'fleet airgap pull --version v1.31,v1.33 --upgrade-path',
    'fleet airgap pull --images busybox:1.36,registry.example.org/shop/web:2.1 --chart oci://registry.example.org/charts/shop@1.4.0',
    'fleet airgap pull --selinux el9 --rpm-repo el9=https://mirror.example.org/rocky/9/AppStream/x86_64/os',
    'fleet airgap verify ./airgap --verify-key bundle.pub',
    'fleet airgap pack ./airgap --out /media/stick/k3s.tar --split 3900M',
    'fleet airgap unpack /media/stick/k3s.tar --out ./airgap',
  ],
};
