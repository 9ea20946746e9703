import type { Flag } from '../flags.ts';
import type { Argument, CatalogueEntry } from './entry.ts';
import { changeClusterGroups, changeGroups, confirm, readOnlyGroups } from './shared.ts';

const name: Argument = { name: '<snapshot>', description: 'A name that `fleet snapshot ls` shows.' };

export const passphraseFile = {
  flags: '--passphrase-file <path>',
  description:
    'A file with the passphrase of the encrypted files. Default: FLEET_SNAPSHOT_PASSPHRASE, or a prompt.',
  completes: 'file',
} as const satisfies Flag;

export const identity = {
  flags: '--identity <path>',
  description: 'The age identity file that decrypts the files, instead of a passphrase.',
  completes: 'file',
} as const satisfies Flag;

export const recipient = {
  flags: '--recipient <key>',
  description: 'Encrypt for this age recipient (age1…) instead of with a passphrase.',
  repeatable: true,
} as const satisfies Flag;

export const restoreFlags = [
  {
    flags: '--gone <host>',
    description: 'A host that is permanently lost; its node is removed from the cluster.',
    hosts: 'names',
  },
  confirm,
  { flags: '--s3', description: 'The snapshot is in the object store of server_config_yaml.' },
  {
    flags: '--token <path>',
    description:
      'A file with the token, encrypted by `fleet snapshot get` or plain. Default: SNAPSHOT.token.age next to the snapshot.',
    completes: 'file',
  },
  passphraseFile,
  identity,
] as const satisfies readonly Flag[];

const subcommands = [
  {
    name: 'save',
    summary: 'Take a snapshot on a server',
    arguments: [
      { name: '[prefix]', description: 'The beginning of its name; the node and the time are appended.' },
    ],
    groups: changeClusterGroups,
    usual: ['inventory', 'all'],
    examples: [
      ['Take a snapshot before a risky change', 'fleet snapshot save before-migration'],
      ['Take one in every cluster', 'fleet snapshot save --all -i clusters/'],
    ],
  },
  {
    name: 'ls',
    summary: 'List the snapshots of all servers, even if the API server is down',
    groups: readOnlyGroups,
    usual: ['inventory', 'output'],
    examples: [['Show names, sizes, versions and locations', 'fleet snapshot ls']],
  },
  {
    name: 'get',
    summary: 'Download a snapshot and the token that a restore needs, encrypted',
    arguments: [name],
    groups: readOnlyGroups,
    flags: [
      {
        flags: '--to <folder>',
        description: 'The target directory. Default: the current directory.',
        completes: 'folder',
      },
      {
        flags: '--encrypt',
        description:
          'Write the snapshot encrypted, as SNAPSHOT.age. This is the default, and wins over --no-encrypt.',
      },
      {
        flags: '--no-encrypt',
        description:
          'Write the snapshot in plain text, which exposes its Secrets. The token stays encrypted.',
      },
      passphraseFile,
      recipient,
      {
        flags: '--without-token',
        description: 'Skip the token. Without it, the snapshot can be restored only on the same cluster.',
      },
    ],
    usual: ['inventory', 'to', 'recipient', 'passphrase-file'],
    examples: [
      [
        'Keep a copy outside the cluster',
        'fleet snapshot get before-migration-server1-1763682000 --to /backup',
      ],
    ],
  },
  {
    name: 'delete',
    summary: 'Delete a snapshot',
    arguments: [name],
    groups: changeGroups,
    usual: ['inventory', 'yes'],
    examples: [['Delete one by its name', 'fleet snapshot delete before-migration-server1-1763682000']],
  },
  {
    name: 'schedule',
    summary: 'Show the schedule of automatic snapshots',
    groups: readOnlyGroups,
    usual: ['inventory', 'output'],
    examples: [['Show the schedule and the last snapshot of each server', 'fleet snapshot schedule']],
  },
  {
    name: 'restore',
    summary: 'Reset the whole cluster to a snapshot',
    details:
      'Prompts for the cluster name, keeps a copy of the current datastores, and resumes after an interruption when run again.',
    arguments: [
      {
        name: '[snapshot]',
        description: 'A name that `fleet snapshot ls` shows, or a local file.',
        completes: 'file',
      },
    ],
    groups: changeGroups,
    flags: [
      ...restoreFlags,
      { flags: '--back', description: 'Undo a restore that failed before it replaced any data.' },
    ],
    usual: ['inventory', 'gone', 'check', 'confirm'],
    without: ['limit'],
    examples: [
      ['Restore a snapshot that a server has', 'fleet snapshot restore before-migration-server1-1763682000'],
      [
        'Restore a local file after the loss of a server',
        'fleet snapshot restore /backup/nightly-server1-1763682000 --gone server2',
      ],
    ],
  },
] as const satisfies readonly CatalogueEntry[];

export const snapshotCommand = {
  name: 'snapshot',
  summary: 'Save, download and restore snapshots of the datastore',
  arguments: [
    { name: '<action>', description: 'save, ls, get, delete, schedule or restore.' },
    { name: '[snapshot]', description: 'A name; for restore also a local file.' },
  ],
  groups: changeClusterGroups,
  subcommands,
  usual: ['inventory'],
  examples: [
    ['Take a snapshot before a risky change', 'fleet snapshot save before-migration'],
    ['Go back to it', 'fleet snapshot restore before-migration-server1-1763682000'],
  ],
} as const satisfies CatalogueEntry;
