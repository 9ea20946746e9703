import type { CatalogueEntry } from './entry.ts';

export const tryCommand = {
  name: 'try',
  summary: 'Create a local test cluster in Docker containers',
  details:
    'Needs only Docker. The containers run systemd and sshd, and fleet installs k3s on them as on any machine. It adds the ' +
    'cluster to your kubeconfig, and writes an inventory for all other commands. Running it again starts stopped machines and applies ' +
    'the inventory; higher counts add machines.',
  arguments: [{ name: '[down]', description: 'Remove the cluster instead.' }],
  groups: ['output'],
  flags: [
    { flags: '--servers <number>', description: 'Number of servers: 1, 3 or 5. Default: 1.' },
    { flags: '--agents <number>', description: 'Number of agents. Default: 0.' },
    {
      flags: '--name <name>',
      description:
        'The cluster name, also used for its directory, kubeconfig context and containers. Default: fleet-try.',
    },
    {
      flags: '--k3s-version <version>',
      description: 'A k3s version or channel; changing it upgrades the cluster. Default: stable.',
    },
    {
      flags: '--from <folder>',
      description: 'Install k3s from a `fleet airgap pull` bundle, without internet access.',
      completes: 'folder',
    },
    {
      flags: '--image <name>',
      description: 'A prebuilt image for the machines. Default: built from debian:12-slim.',
    },
    {
      flags: '--timeout <time>',
      description: 'Timeout for a machine to start and accept SSH: `300` (seconds) or `10m`. Default: 2m.',
    },
  ],
  usual: ['servers', 'agents', 'k3s-version', 'name'],
  examples: [
    ['Create a cluster of one server', 'fleet try'],
    ['Create a highly available cluster with two agents', 'fleet try --servers 3 --agents 2'],
  ],
  subcommands: [
    {
      name: 'down',
      summary: 'Remove the test cluster, from any directory',
      groups: ['output'],
      flags: [{ flags: '--name <name>', description: 'The cluster name. Default: fleet-try.' }],
      usual: ['name'],
      examples: [['Remove the cluster and all its resources', 'fleet try down']],
    },
  ],
} as const satisfies CatalogueEntry;
