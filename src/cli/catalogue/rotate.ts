import type { CatalogueEntry } from './entry.ts';
import { acceptUnavailable, changeGroups, olderCommit } from './shared.ts';

const wholeCluster = {
  groups: changeGroups,
  flags: [acceptUnavailable],
  usual: ['inventory', 'check', 'yes'],
  without: ['limit'],
} as const;

const subcommands = [
  {
    name: 'certs',
    summary: 'Renew the certificates and keys of the nodes, and the kubeconfig',
    groups: changeGroups,
    flags: [acceptUnavailable],
    usual: ['inventory', 'limit', 'check', 'yes'],
    examples: [['Renew the certificates of every node', 'fleet rotate certs']],
  },
  {
    name: 'token',
    summary: 'Generate a new token, and restart every node with it',
    ...wholeCluster,
    examples: [['Replace a token that has leaked', 'fleet rotate token']],
  },
  {
    name: 'encryption-keys',
    summary: 'Encrypt all Secrets with a new key, or for the first time',
    ...wholeCluster,
    flags: [acceptUnavailable, ...olderCommit],
    examples: [['Rotate the key without a prompt', 'fleet rotate encryption-keys --yes']],
  },
  {
    name: 'ca',
    summary: 'Replace the certificate authorities',
    details:
      'The new CAs are signed by the old ones, so that they stay trusted; --path installs custom CAs instead.',
    ...wholeCluster,
    flags: [
      {
        flags: '--path <folder>',
        description:
          'A directory with custom CAs, as for `k3s certificate rotate-ca`: server-ca.crt, server-ca.key and the four other CAs.',
        completes: 'folder',
      },
      acceptUnavailable,
    ],
    usual: ['path', ...wholeCluster.usual],
    examples: [
      ['Generate new CAs', 'fleet rotate ca'],
      ['Install custom CAs', 'fleet rotate ca --path ./new-ca'],
    ],
  },
] as const satisfies readonly CatalogueEntry[];

export const rotateCommand = {
  name: 'rotate',
  summary: 'Rotate certificates, CAs, the token or the encryption keys',
  details: 'Servers restart one at a time. Except for `certs`, a snapshot is saved first.',
  arguments: [{ name: '<what>', description: 'certs, token, encryption-keys or ca.' }],
  groups: changeGroups,
  flags: [acceptUnavailable],
  subcommands,
  usual: wholeCluster.usual,
  examples: [
    ['Renew the certificates of every node', 'fleet rotate certs'],
    ['Replace a token that has leaked', 'fleet rotate token'],
  ],
} as const satisfies CatalogueEntry;
