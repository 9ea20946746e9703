import type { CatalogueEntry } from './entry.ts';
import {
  acceptUnavailable,
  changeClusterGroups,
  changeGroups,
  confirm,
  readOnlyClusterGroups,
  tolerateDown,
  waveGroups,
} from './shared.ts';

export const operationCommands = [
  {
    name: 'reset',
    summary: 'Uninstall k3s from all hosts and delete the cluster data',
    details: 'Prompts for the cluster name as confirmation. With --yes, pass the name with --confirm.',
    groups: changeGroups,
    flags: [
      confirm,
      { flags: '--keep-volumes', description: 'Leave the directories of local volumes on the hosts.' },
    ],
    usual: ['inventory', 'limit', 'check', 'confirm', 'yes'],
    examples: [
      ['Delete the cluster, after typing its name', 'fleet reset'],
      ['The same in a script, for the cluster "lab"', 'fleet reset --yes --confirm lab'],
    ],
  },
  {
    name: 'remove',
    summary: 'Remove hosts from the cluster and uninstall k3s there',
    details:
      'Moves the local volumes of the hosts to other nodes. Then, for each host in turn: drains the node, deletes it, waits until its etcd member is gone, uninstalls k3s and reverts the ' +
      'host preparation. Refuses to remove the last server, to lose etcd quorum, or to delete local volumes unasked. For a dead host, only its Node object is deleted.',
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
      {
        flags: '--volumes-to <host>',
        description:
          'Move the local volumes to this host. Default: nodes that have room and can run their pods.',
      },
      {
        flags: '--delete-volumes',
        description:
          'Delete the local volumes of the hosts, with their claims, instead of moving them. Asks for the name of the cluster.',
      },
      confirm,
    ],
    usual: ['inventory', 'gone', 'volumes-to', 'delete-volumes', 'check', 'yes'],
    without: ['limit'],
    examples: [
      ['Move the volumes of an agent, drain it and remove it', 'fleet remove agent3'],
      ['Delete the node of a machine that no longer exists', 'fleet remove --gone old-agent'],
    ],
  },
  {
    name: 'stop',
    summary: 'Stop k3s, agents before servers',
    details:
      'k3s stays stopped until `fleet start`, `fleet up` or the next boot. Containers keep running unless --pods is given. With --limit, it ' +
      'refuses to stop so many servers that the others lose quorum.',
    groups: waveGroups,
    flags: [
      {
        flags: '--pods',
        description: 'Also end the pods within their grace periods, and unmount their volumes.',
      },
    ],
    usual: ['inventory', 'limit', 'pods', 'yes'],
    examples: [
      ['Stop k3s on one node; its containers keep running', 'fleet stop --limit agent2'],
      ['Stop the whole cluster with all containers', 'fleet stop --pods'],
    ],
  },
  {
    name: 'start',
    summary: 'Start k3s where it is stopped, all servers together',
    groups: changeClusterGroups,
    usual: ['inventory', 'limit', 'yes'],
    examples: [['Start the cluster after `fleet stop`', 'fleet start']],
  },
  {
    name: 'restart',
    summary: 'Restart k3s, servers one at a time',
    details:
      'Each server restarts after the previous one is ready and an etcd voting member again; then the agents restart in batches of `agent_batch`.',
    groups: waveGroups,
    flags: [acceptUnavailable],
    usual: ['inventory', 'limit', 'yes'],
    examples: [
      ['Restart k3s on every node', 'fleet restart'],
      ['Restart only the servers, without a prompt', 'fleet restart --limit server --yes'],
    ],
  },
  {
    name: 'repair',
    summary: 'Clean up after interrupted runs',
    details:
      'Finishes or undoes the move of a volume, and binds a local volume to the only node that has its directory. ' +
      'Uncordons nodes that fleet cordoned, releases locks of dead runs, and removes their finished jobs and temporary files. ' +
      '`up` does the latter too, but keeps partial uploads and resumes them.',
    groups: changeGroups,
    usual: ['inventory', 'check', 'yes'],
    examples: [
      ['Show what interrupted runs left behind', 'fleet repair --check'],
      ['Clean it up', 'fleet repair'],
    ],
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
      acceptUnavailable,
    ],
    usual: ['inventory', 'if-needed', 'limit', 'yes'],
    examples: [
      ['Reboot the nodes that have a new kernel or otherwise need it', 'fleet reboot --if-needed'],
      ['Reboot all agents', 'fleet reboot --limit agent'],
    ],
  },
  {
    name: 'certs',
    summary: 'Show when the certificates of every node expire',
    details:
      'Warns about certificates that expire within 30 days, also in the kubeconfig on this machine. Exit code 1 if one has expired or a node is unreachable.',
    groups: readOnlyClusterGroups,
    usual: ['inventory', 'all', 'output'],
    examples: [
      ['Show the expiry dates of one cluster', 'fleet certs'],
      ['Check all clusters from a script', 'fleet certs --all -i clusters/ --output json'],
    ],
  },
] as const satisfies readonly CatalogueEntry[];
