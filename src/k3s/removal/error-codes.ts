import { declareError } from '../../core/declare-error.ts';
import { count, nameList, oneLine } from '../../core/wording.ts';
import { deletionNotConfirmed } from '../../engine/approval/error-codes.ts';
import { hostUnknown } from '../../engine/hosts/error-codes.ts';
import { notAK3sNode } from '../node-view/error-codes.ts';
import { limitMeaningless } from '../operation/error-codes.ts';
import { hostsUnavailable, lastServerDemoted } from '../planner/error-codes.ts';
import { goneHostReachable } from '../restore/error-codes.ts';
import { noApiReady } from '../snapshots/error-codes.ts';

export const hostOutsideCluster = notAK3sNode.variant({
  message: ({ host, cluster }: { host: string; cluster: string }) =>
    `${host} is not a node of the cluster ${cluster}`,
  fix: 'See `fleet inventory --graph`.',
  library: { fix: 'Name only servers and agents of the cluster in the option hosts.' },
  example: { host: 'node1', cluster: 'production' },
});

export const nodeToRemoveUnknown = hostUnknown.variant({
  message: ({ name }: { name: string; nodes: readonly string[] }) =>
    `${name} is neither in the inventory nor a node of the cluster`,
  fix: ({ nodes }) => `The cluster has ${count(nodes.length, 'node')}: ${nameList(nodes, 12)}.`,
  example: { name: 'node9', nodes: ['server1', 'node1'] },
});

export const nodeToRemoveUnmanaged = hostUnknown.variant({
  message: ({ name }: { name: string }) => `${name} is a node of the cluster, but not in the inventory`,
  fix: 'Add --gone to remove it from the cluster; k3s stays installed on it.',
  library: { fix: 'Set the option gone to remove it from the cluster; k3s stays installed on it.' },
  example: { name: 'node1' },
});

export const removingAllServers = lastServerDemoted.variant({
  message: ({ servers }: { servers: readonly string[] }) =>
    `without ${nameList(servers)} the cluster has no server`,
  fix: 'Keep a server, or add another one and run fleet up first. Only to delete the whole cluster, with its datastore and its volumes, use fleet reset.',
  example: { servers: ['server1'] },
});

const startOrRestore =
  'Bring the servers up first: fleet start. If most of them are permanently lost, continue with the data of a remaining server: fleet recover. Only if that fails, restore a snapshot:';

export const noRemainingServerAnswers = noApiReady.variant({
  message: 'none of the remaining servers answers, so nothing can be removed from the cluster',
  fix: ({ unreachable }: { unreachable: readonly string[] }) =>
    `${startOrRestore} fleet snapshot restore NAME${unreachable.map((name) => ` --gone ${name}`).join('')}`,
  library: {
    fix: ({ unreachable }) =>
      `${startOrRestore} call restoreSnapshot${unreachable.length === 0 ? '' : ` with ${unreachable.join(', ')} in the option gone`}.`,
  },
  example: { unreachable: ['server2', 'server3'] },
});

export const unreachableNodeReady = goneHostReachable.variant({
  message: ({ host, node, reason }: { host: string; node: string; reason: string }) =>
    `${host} cannot be reached (${reason}), but its node ${node} is Ready: k3s runs there and would stay`,
  fix: 'Make it reachable, so that k3s can be uninstalled; or remove only its Node with --gone.',
  library: {
    fix: 'Make it reachable, so that k3s can be uninstalled; or remove only its Node with the option gone.',
  },
  example: { host: 'node1', node: 'node1', reason: 'connection refused' },
});

interface VolumesOnHosts {
  readonly hosts: readonly string[];
  readonly nodes: readonly string[];
  readonly volumes: readonly string[];
  readonly clusterName: string;
}

/** `fleet remove --gone` connects to no host outside the inventory, so it leaves the disk as it is. */
function keepingAdvice({ hosts, nodes }: VolumesOnHosts, stop: string, removal: string): string {
  const rest = nodes.length === 0 ? '' : `, and ${removal}`;
  return `To keep the data and its claims, leave k3s on the disk: ${stop}, take ${nameList(hosts, 12)} out of the inventory${rest}.`;
}

/** Each has its own line, because one may be a leftover and the next the only copy of a database. */
function linesOf(volumes: readonly string[]): string {
  return volumes.length === 1 ? ` ${volumes[0]}` : volumes.map((one) => `\n${oneLine(one)}`).join('');
}

export const volumesOnHosts = deletionNotConfirmed.variant({
  message: ({ hosts, volumes }: VolumesOnHosts) =>
    `removing ${nameList(hosts, 12)} would delete the data of${linesOf(volumes)}`,
  fix: (found) =>
    `${keepingAdvice(found, `run fleet stop --pods --limit ${found.hosts.join(',')}`, `run fleet remove --gone ${found.nodes.join(' ')}`)} To delete them, once you have copied what you need, add --delete-volumes --confirm ${found.clusterName}`,
  library: {
    fix: (found) =>
      `${keepingAdvice(found, 'stop k3s there', 'call removeNodes with the option gone')} To delete them, once you have copied what you need, set the option deleteVolumes, and clusterName to ${JSON.stringify(found.clusterName)}.`,
  },
  example: {
    hosts: ['node1'],
    nodes: ['node1'],
    volumes: ['the claim shop/data-db-0 (10Gi)'],
    clusterName: 'shop',
  },
});

/** --delete-volumes would take the volumes in use too. */
export const directoriesNotMovable = deletionNotConfirmed.variant({
  message: ({ hosts, volumes }: Pick<VolumesOnHosts, 'hosts' | 'volumes'>) =>
    `removing ${nameList(hosts, 12)} would delete what no volume of the local-path provisioner has on that node:${linesOf(volumes)}`,
  fix: 'Look at what is in there, move it out of that directory or delete it, and run again: the other volumes then move.',
  example: { hosts: ['node1'], volumes: ['/var/lib/rancher/k3s/storage/pvc-7d1c_shop_old'] },
});

export const volumeTargetUnusable = declareError('VOLUME_TARGET', {
  explanation:
    'The host that is named for the volumes of a removal is not one that stays in the cluster, or they are to be deleted.',
  message: ({ host, why }: { host: string; why: string }) => `${host} cannot take the volumes: ${why}`,
  fix: 'Give --volumes-to one host that stays, by its name in the inventory, or leave it out.',
  library: { fix: 'Set volumesTo to one host that stays, by its name in the inventory, or leave it out.' },
  example: { host: 'node1', why: 'it is being removed' },
});

export const endpointLeaves = declareError('ENDPOINT_LEAVES', {
  explanation: 'The host that is being removed is the address at which nodes and clients reach the API.',
  message: ({ host }: { host: string }) =>
    `api_endpoint is ${host} itself: kubectl, and nodes that start before the next fleet up, look for the API there`,
  fix: 'Take it out of the inventory, give api_endpoint to another server if it names this one, and run fleet up.',
  example: { host: 'server1' },
});

export const removalDeletesPods = declareError('REMOVAL_DELETES_PODS', {
  explanation: 'The node runs pods without a controller, which do not move to another node.',
  message: ({ node, pods }: { node: string; pods: readonly string[] }) =>
    `removing ${node} deletes ${pods.join(', ')} permanently: no controller recreates them`,
  fix: 'Give them a Deployment or another controller first.',
  example: { node: 'node1', pods: ['default/debug'] },
});

export const leftBehind = declareError('LEFT_BEHIND', {
  explanation: 'Files, devices or processes remain on a host after k3s was uninstalled.',
  message: ({ host, leftovers }: { host: string; leftovers: readonly string[] }) =>
    `${host} still has ${leftovers.join(', ')}`,
  fix: 'fleet keeps these, because other programs may use them. Remove files by hand if you do not need them. Devices and processes end with a reboot. Snapshots and token files contain secrets of the cluster, and may be its only backup.',
  example: { host: 'node1', leftovers: ['/etc/cni/net.d', '/opt/cni/bin'] },
});

export const nodesNotInInventory = declareError('NODE_NOT_IN_INVENTORY', {
  explanation: 'The cluster has Nodes that match no host of the inventory. fleet does not manage them.',
  message: ({ nodes }: { nodes: readonly string[] }) =>
    `the cluster has ${nodes.length === 1 ? 'a node' : 'nodes'} that the inventory does not contain: ${nodes.join(', ')}`,
  fix: 'Add the host to the inventory, or remove the node: fleet up --prune, or fleet remove --gone NODE.',
  library: {
    fix: 'Add the host to the inventory, or remove the node: call apply with the option prune, or removeNodes with the option gone.',
  },
  example: { nodes: ['node1'] },
});

export const tokensNotInInventory = nodesNotInInventory.variant({
  message: ({ nodes }: { nodes: readonly string[] }) =>
    `${nodes.join(', ')} can still join with a bootstrap token, although neither the cluster nor the inventory has such a node`,
  fix: 'To delete it, run fleet up --prune, or fleet remove --gone NODE.',
  library: {
    fix: 'To delete it, call apply with the option prune, or removeNodes with the option gone.',
  },
  example: { nodes: ['node1'] },
});

interface RemovedNodes {
  readonly nodes: readonly string[];
  /** Those without a bootstrap token of their own. */
  readonly sharing: readonly string[];
}

export const credentialsLeft = declareError('CREDENTIALS_LEFT', {
  explanation:
    'A node is removed, but k3s stays on its disk. Kubernetes cannot revoke a certificate. This is a warning.',
  message: ({ nodes, sharing }: RemovedNodes) =>
    `the certificates on ${nodes.join(', ')} stay valid: with them one can list all pods, change the status, labels and annotations of every Node, remove etcd members, pose as a server, register the Node again, and read the Secrets of the pods that it then gets${sharing.length === 0 ? '' : `; ${sharing.join(', ')} had no bootstrap token, and may join at the next boot with the cluster's token`}`,
  fix: ({ sharing }) =>
    `Wipe the disk. If you cannot, ${sharing.length === 0 ? '' : 'run fleet rotate token, '}keep the device away from the API's port, and see docs/trust.md#a-device-is-gone.`,
  example: { nodes: ['node3'], sharing: [] },
});

export const pruneLimited = limitMeaningless.variant({
  message: 'only part of the cluster is selected',
  fix: 'Leave out --limit.',
  library: { fix: 'Load the cluster without the option limit.' },
});

export const pruneWithUnreachableHosts = hostsUnavailable.variant({
  message: ({ hosts }: { hosts: readonly string[] }) =>
    `${hosts.join(', ')} did not answer, so their node names are unknown`,
  fix: 'Bring them back, or remove the nodes by name: fleet remove --gone NODE',
  library: { fix: 'Bring them back, or remove the nodes by name: call removeNodes with the option gone.' },
  example: { hosts: ['node1'] },
});
