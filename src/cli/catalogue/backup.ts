import type { Argument, CatalogueEntry } from './entry.ts';
import { changeClusterGroups, changeGroups, confirm } from './shared.ts';
import { identity, passphraseFile, recipient } from './snapshot.ts';

const path = {
  name: '<path>',
  description: 'A backup, or the directory that `save` has got with --to.',
  completes: 'folder',
} as const satisfies Argument;

const subcommands = [
  {
    name: 'save',
    summary: 'Copy the datastore and all local-path volumes to this machine, encrypted',
    details:
      'Pods that write are paused for a moment, and none restarts. It waits up to ten minutes for another run or save. The exit code is 1 if a volume is missing. Warnings are shown with --quiet too.',
    groups: changeClusterGroups,
    flags: [
      {
        flags: '--to <folder>',
        description: 'The target directory, which gets one for each cluster. Required.',
        completes: 'folder',
      },
      recipient,
      passphraseFile,
      {
        flags: '--keep <count>',
        description:
          'Delete all but this many backups. The last copy of a volume stays, and for 90 days after it has gone.',
      },
      {
        flags: '--claim <namespace/name>',
        description: 'Accept the new content of this claim, which has lost that of its last backup.',
        repeatable: true,
      },
      {
        flags: '--init',
        description: 'Begin anew in a directory whose backups are gone, such as a new disk at the same path.',
      },
    ],
    usual: ['inventory', 'to', 'recipient', 'keep', 'all'],
    without: ['limit'],
    examples: [
      ['Save with a passphrase', 'fleet backup save --to /backup'],
      [
        'Save every night, without a secret',
        'fleet backup save --to /backup --recipient "$PUBLIC_KEY" --keep 7',
      ],
    ],
  },
  {
    name: 'ls',
    summary: 'List the backups in a directory, without the key and without the cluster',
    arguments: [path],
    groups: ['output'],
    usual: ['output'],
    examples: [
      ['Show their times, sizes and what they lack', 'fleet backup ls /backup'],
      ['Show each claim with its size', 'fleet backup ls /backup -v'],
    ],
  },
  {
    name: 'verify',
    summary: 'Prove that backups can be restored, without the cluster',
    details:
      'Without a key it checks sizes and checksums. With the key it also reads every file as a restore would, and writes nothing to a disk. The exit code is 1 if a claim would not come back.',
    arguments: [path],
    groups: ['output'],
    flags: [identity, passphraseFile],
    usual: ['identity'],
    examples: [
      ['Check the checksums of all backups', 'fleet backup verify /backup'],
      ['Test the key and the content too', 'fleet backup verify /backup --identity key.txt'],
    ],
  },
  {
    name: 'restore',
    summary: 'Bring back what is lost: the cluster, its empty machines, or volumes',
    details:
      'Shows a plan and prompts for the cluster name. A cluster that lives is not reset, and a volume with data stays. Run it again after an interruption.',
    arguments: [path],
    groups: changeGroups,
    flags: [
      identity,
      passphraseFile,
      {
        flags: '--gone <host>',
        description:
          'A host that is permanently lost; its node is removed, and its volumes come to other nodes.',
        hosts: 'names',
      },
      {
        flags: '--claim <namespace/name>',
        description: 'Restore this claim although it has data, which is set aside.',
        repeatable: true,
      },
      confirm,
    ],
    usual: ['inventory', 'identity', 'gone', 'claim', 'check', 'confirm'],
    without: ['limit'],
    examples: [
      ['After the loss of any disk', 'fleet backup restore /backup --identity key.txt'],
      [
        'Take one claim back to last night',
        'fleet backup restore /backup --identity key.txt --claim shop/data-db-0',
      ],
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
