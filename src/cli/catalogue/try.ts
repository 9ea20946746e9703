import type { CatalogueEntry } from '../command.ts';

/** A cluster of containers. */
export const tryCommand: CatalogueEntry = {
  name: 'try',
  summary: 'Make a cluster of containers on this machine, to try things on',
  details:
    'Needs Docker and nothing else. The containers run systemd and sshd, and fleet installs k3s on them as on any machine. It adds the ' +
    'cluster to your kubeconfig, and writes an inventory for all other commands. Run again, it starts machines that are down and does ' +
    'what the inventory says; with other numbers it adds machines. `fleet try down` removes the cluster and all that belongs to it.',
  arguments: [{ name: '[down]', description: 'Remove the cluster, from any folder.', completes: ['down'] }],
  groups: ['output'],
  flags: [
    { flags: '--servers <number>', description: 'How many servers: 1, 3 or 5. Default: 1.' },
    { flags: '--agents <number>', description: 'How many agents. Default: 0.' },
    {
      flags: '--name <name>',
      description:
        'The name of the cluster: of its folder, its context for kubectl, and its containers. Default: fleet-try.',
    },
    {
      flags: '--k3s-version <version>',
      description: 'A version or channel of k3s; another one upgrades the cluster. Default: stable.',
    },
    {
      flags: '--from <folder>',
      description: 'Take k3s from a folder that `fleet airgap pull` made, and ask nothing of the internet.',
      completes: 'folder',
    },
    {
      flags: '--image <name>',
      description: 'A ready image for the machines. Default: one that is built from debian:12-slim.',
    },
    {
      flags: '--timeout <time>',
      description: 'Deadline for a machine to start and accept SSH: `300` (seconds) or `10m`. Default: 2m.',
    },
  ],
  examples: [
    'fleet try',
    'fleet try --servers 3 --agents 2',
    'fleet try --k3s-version latest',
    'fleet try --from airgap --name offline',
    'fleet try down',
  ],
};
