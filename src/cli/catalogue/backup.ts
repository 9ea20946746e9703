import type { Argument, CatalogueEntry } from './entry.ts';
import { changeClusterGroups, changeGroups, confirm, olderCommit } from './shared.ts';
import { identity, passphraseFile, recipient } from './snapshot.ts';

const path = {
  name: '<path>',
  description: 'A backup, or a directory with some.',
  completes: 'folder',
} as const satisfies Argument;

const subcommands = [
  {
    name: 'save',
    summary: 'Copy the datastore and all local-path volumes here, encrypted',
    details:
      'Pods that write pause briefly, and none restarts. It fails if a volume is missing. --quiet keeps warnings.',
    groups: changeClusterGroups,
    flags: [
      {
        flags: '--to <folder>',
        description: 'The target, which gets a directory per cluster. Required.',
        completes: 'folder',
      },
      recipient,
      passphraseFile,
      {
        flags: '--keep <count>',
        description: 'Delete all but this many, except for the last copy of a volume.',
      },
      {
        flags: '--claim <namespace/name>',
        description: 'Save this claim although it has begun anew.',
        repeatable: true,
      },
      {
        flags: '--init',
        description: 'Begin anew in a directory whose backups are gone.',
      },
    ],
    usual: ['inventory', 'to', 'recipient', 'keep', 'all'],
    without: ['limit'],
    examples: [
      ['Save with a passphrase', 'fleet backup save --to /backup'],
      ['Save with a public key', 'fleet backup save --to /backup --recipient "$PUBLIC_KEY" --keep 7'],
    ],
  },
  {
    name: 'ls',
    summary: 'List the backups in a directory, without key or cluster',
    arguments: [path],
    groups: ['output'],
    usual: ['output'],
    examples: [['Show each with its claims', 'fleet backup ls /backup -v']],
  },
  {
    name: 'verify',
    summary: 'Prove that backups can be restored',
    details: 'Without a key it checks only sizes and checksums.',
    arguments: [path],
    groups: ['output'],
    flags: [identity, passphraseFile],
    usual: ['identity'],
    examples: [['Read all files', 'fleet backup verify /backup --identity key.txt']],
  },
  {
    name: 'restore',
    summary: 'Bring back what is lost: the cluster, its empty machines, or volumes',
    details:
      'Shows a plan and asks for the cluster name. A living cluster is not reset, and a volume with data stays. After an interruption, run it again.',
    arguments: [path],
    groups: changeGroups,
    flags: [
      identity,
      passphraseFile,
      {
        flags: '--gone <host>',
        description: 'A host that is lost for good: its node goes, and other nodes get its volumes.',
        hosts: 'names',
      },
      {
        flags: '--claim <namespace/name>',
        description:
          'Restore these claims although they have data, which is set aside: shop/*, or shop/db@BACKUP.',
        repeatable: true,
      },
      ...olderCommit,
      confirm,
    ],
    usual: ['inventory', 'identity', 'gone', 'claim', 'check', 'confirm'],
    without: ['limit'],
    examples: [
      ['After the loss of any disk', 'fleet backup restore /backup --identity key.txt'],
      ['Take one claim back', 'fleet backup restore /backup --identity key.txt --claim shop/data-db-0'],
    ],
  },
] as const satisfies readonly CatalogueEntry[];

export const backupCommand = {
  name: 'backup',
  summary: 'Save the cluster with its volumes, and bring them back',
  arguments: [
    { name: '<action>', description: 'save, ls, verify or restore.' },
    { name: '[path]', description: 'A backup, or a directory with some.' },
  ],
  groups: changeClusterGroups,
  subcommands,
  usual: ['output'],
  examples: [
    ['Save all that a new cluster needs', 'fleet backup save --to /backup'],
    ['After the loss of any disk', 'fleet backup restore /backup'],
  ],
} as const satisfies CatalogueEntry;
