import type { CatalogueEntry } from '../command.ts';
import {
  changeClusterGroups,
  changeGroups,
  readOnlyClusterGroups,
  tolerateDown,
  waveGroups,
} from './shared.ts';

export const operationCommands: readonly CatalogueEntry[] = [
  {
    name: 'reset',
    summary: 'Remove k3s from the hosts',
    details: 'Prompts for the cluster name as confirmation. With --yes, pass the name with --confirm.',
    groups: changeGroups,
    flags: [
      { flags: '--confirm <cluster>', description: 'The name of the cluster, for use without a terminal.' },
    ],
    examples: ['fleet reset', 'fleet reset --yes --confirm lab'],
  },
  {
    name: 'remove',
    summary: 'Remove hosts from the cluster and uninstall k3s there',
    details:
      'For each host in turn: drains the node, deletes it, waits until its etcd member is gone, uninstalls k3s and reverts the ' +
      'host preparation. Refuses to remove the last server or to lose etcd quorum. For a dead host, only its Node object is deleted.',
    arguments: [
      {
        name: '<host...>',
        description: 'Hosts or groups of the inventory; with --gone also nodes that are no longer in it.',
        completes: 'pattern',
      },
    ],
    groups: changeGroups,
    flags: [
      {
        flags: '--gone',
        description:
          'Remove nodes that are unreachable or not in the inventory. k3s stays installed on them.',
      },
    ],
    examples: ['fleet remove agent-3', 'fleet remove server-3 --yes', 'fleet remove --gone old-agent'],
  },
  {
    name: 'stop',
    summary: 'Stop k3s, agents before servers',
    details:
      'k3s stays stopped until `fleet start`, `fleet up` or the next boot. Containers keep running unless --pods is given. With --limit, it ' +
      'refuses to stop so many servers that the others lose quorum.',
    groups: waveGroups,
    flags: [{ flags: '--pods', description: 'Also kill the containers, without a graceful shutdown.' }],
    examples: ['fleet stop', 'fleet stop --pods --yes', 'fleet stop --limit agent-2'],
  },
  {
    name: 'start',
    summary: 'Start k3s where it is stopped, all servers together',
    groups: changeClusterGroups,
    examples: ['fleet start'],
  },
  {
    name: 'restart',
    summary: 'Restart k3s, servers one at a time',
    details:
      'Each server restarts after the previous one is ready and an etcd voting member again; then the agents restart in batches of `agent_batch`.',
    groups: waveGroups,
    examples: ['fleet restart', 'fleet restart --limit server --yes'],
  },
  {
    name: 'repair',
    summary: 'Clean up after interrupted runs',
    details:
      'Uncordons nodes that fleet cordoned, releases locks of dead runs, and removes their finished jobs and temporary files. ' +
      '`up` does the same, but keeps partial uploads and resumes them.',
    groups: changeGroups,
    examples: ['fleet repair', 'fleet repair --check'],
  },
  {
    name: 'reboot',
    summary: 'Reboot the nodes, servers one at a time',
    details:
      'Each node is drained before it reboots, as before an upgrade, and is uncordoned once it is ready. ' +
      'Set `drain: false` to skip the drain.',
    groups: waveGroups,
    flags: [
      {
        flags: '--if-needed',
        description:
          'Reboot only nodes that need it: for a new kernel, or because the package manager requires it.',
      },
      tolerateDown,
    ],
    examples: ['fleet reboot --if-needed', 'fleet reboot --limit agent', 'fleet reboot --yes'],
  },
  {
    name: 'snapshot',
    summary: 'Save, fetch and restore snapshots of the cluster datastore',
    details:
      '`save` takes a snapshot on a server (with --all, in every cluster). `ls` lists the snapshots of all servers, even if the API server is down. `get` downloads one with the encrypted ' +
      'cluster token that a restore needs. `delete` removes one. `schedule` shows the automatic snapshot schedule. `restore` resets the whole cluster to a snapshot: ' +
      'it prompts for the cluster name, keeps a copy of the current datastores, and resumes after an interruption when run again.',
    arguments: [
      {
        name: '<action>',
        description: 'save, ls, get, delete, schedule or restore.',
        completes: ['save', 'ls', 'get', 'delete', 'schedule', 'restore'],
      },
      {
        name: '[snapshot]',
        description: 'The snapshot name. For save, a name prefix; for restore, a name or a local file.',
        completes: 'file',
      },
    ],
    groups: changeClusterGroups,
    flags: [
      {
        flags: '--to <folder>',
        description: 'get: the target directory. Default: the current directory.',
        completes: 'folder',
      },
      {
        flags: '--passphrase-file <path>',
        description:
          'get and restore: a file with the passphrase of the token. Default: FLEET_SNAPSHOT_PASSPHRASE, or a prompt.',
        completes: 'file',
      },
      {
        flags: '--recipient <key>',
        description: 'get: encrypt the token for this age recipient (age1…) instead of with a passphrase.',
        repeatable: true,
      },
      {
        flags: '--without-token',
        description:
          'get: skip the token. Without it, the snapshot can be restored only on the same cluster.',
      },
      {
        flags: '--token <path>',
        description:
          'restore: a file with the token, encrypted by `get` or plain. Default: SNAPSHOT.token.age next to the snapshot.',
        completes: 'file',
      },
      {
        flags: '--identity <path>',
        description: 'restore: the age identity file that decrypts the token.',
        completes: 'file',
      },
      { flags: '--s3', description: 'restore: the snapshot is in the object store of server_config_yaml.' },
      {
        flags: '--gone <host>',
        description: 'restore: a host that is permanently lost; its node is removed from the cluster.',
        repeatable: true,
      },
      { flags: '--back', description: 'restore: undo a restore that failed before it replaced any data.' },
      {
        flags: '--confirm <cluster>',
        description: 'restore: the name of the cluster, for use without a terminal.',
      },
    ],
    examples: [
      'fleet snapshot save before-migration',
      'fleet snapshot save --all',
      'fleet snapshot get before-migration-server1-1763682000 --to /backup',
      'fleet snapshot restore before-migration-server1-1763682000',
      'fleet snapshot restore /backup/nightly-server1-1763682000 --gone server2 --gone server3',
    ],
  },
  {
    name: 'certs',
    summary: 'Show when the certificates of every node expire',
    details:
      'Warns about certificates that expire within 30 days. Exit code 1 if one has expired or a node is unreachable.',
    groups: readOnlyClusterGroups,
    examples: ['fleet certs', 'fleet certs --output json'],
  },
  {
    name: 'rotate',
    summary: 'Rotate certificates, CAs, the token or the secrets encryption keys',
    details:
      '`certs`: new certificates and keys for every node, then a new kubeconfig. `token`: k3s generates a new token, and every node restarts ' +
      'with it. `encryption-keys`: all Secrets are encrypted with a new key, or for the first time. `ca`: new CAs, signed by the old ones so that they stay ' +
      'trusted, or custom CAs with `--path`. A snapshot is saved first; servers restart one at a time.',
    arguments: [
      {
        name: '<what>',
        description: 'certs, token, encryption-keys or ca.',
        completes: ['certs', 'token', 'encryption-keys', 'ca'],
      },
    ],
    groups: changeGroups,
    flags: [
      {
        flags: '--path <folder>',
        description:
          'With `ca`: a directory with custom CAs, as for `k3s certificate rotate-ca`: server-ca.crt, server-ca.key and the four other CAs.',
        completes: 'folder',
      },
    ],
    examples: [
      'fleet rotate certs',
      'fleet rotate token --yes',
      'fleet rotate encryption-keys',
      'fleet rotate ca --path ./new-ca',
    ],
  },
];
