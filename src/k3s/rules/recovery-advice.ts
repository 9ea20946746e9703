/**
 * How to repair a node by hand. No advice here deletes a datastore, a key or a volume, as `fleet reset` and `fleet remove` do.
 * Tests run the commands in backticks.
 */
import { quote } from '../../core/shell.ts';
import { defaultDataFolder } from './paths.ts';

/** What advice must know about a node to fit it. */
export interface AdvisedNode {
  readonly host: string;
  /** The name of its Node, if it is known. */
  readonly name?: string | undefined;
  readonly dataFolder: string;
  /** The other servers of the inventory that may run etcd. */
  readonly otherMembers: readonly Member[];
  /** The value of a k3s setting in the inventory. */
  readonly setting: (name: string) => string | undefined;
}

export interface Member {
  readonly host: string;
  readonly hasExtraArgs: boolean;
}

export const lostQuorumPage = 'docs/snapshots.md#most-servers-are-lost';

export const restoreAdvice =
  'choose the newest snapshot in `fleet snapshot ls`, and run `fleet snapshot restore NAME`. That undoes all later changes, and keeps the volumes and a copy of the present database';

export const renameServerFolder = `rename the directory "server" in the data directory (by default ${defaultDataFolder})`;

/** Neither the size of a cluster nor its place in the inventory shows that it is the wanted one. */
export const chooseCluster = `Find the cluster that has your workloads, with sudo k3s kubectl get pods -A on each server. Take the other servers out of the inventory. Or let them join it: stop k3s on them, ${renameServerFolder}, and run fleet up. Their old datastore and their volumes stay on the disk.`;

/** @param logged begins with the paths of the files */
export function newerFilesAdvice({ host }: AdvisedNode, logged: string): string {
  const files = logged.replace(/ newer than datastore.*/s, '').split(', ');
  const command = `for f in ${files.map(quote).join(' ')}; do sudo mv "$f" "$f.old-$(date +%s)"; done`;
  return `move these files aside, and k3s writes them again from the datastore. On ${host} run \`${command}\`. Keep the moved files, which may hold the only copy of a key`;
}

/**
 * Gives a server a new etcd member at the next `fleet up`. With a tombstone k3s moves the data aside only if it has a server to
 * join. If the data were moved by hand, a server with `cluster-init` would bootstrap a second cluster at its next start.
 * Source: `Register` in pkg/etcd of k3s.
 */
export function replaceMember({ host, dataFolder }: AdvisedNode): string {
  return `on ${host} run \`sudo touch ${quote(`${dataFolder}/server/db/etcd/tombstone`)}\``;
}

/** k3s reads its config files, but not the arguments of its service. These are not printed, because they may hold secrets. */
export function runServer({ host, hasExtraArgs }: Member, command: string): string {
  return `on ${host} run \`${command}\`${hasExtraArgs ? ' with the flags in extra_server_args' : ''}`;
}

/** Makes a stopped server the only etcd member, with its data. k3s refuses that while `server` is set. */
export function resetMembership(member: Member): string {
  return runServer(member, 'sudo k3s server --cluster-reset --server=');
}

export function damagedEtcdAdvice(node: AdvisedNode): string {
  const [other, third] = node.otherMembers;
  if (other === undefined) return `no other server of the inventory has a copy, so ${restoreAdvice}`;
  const outcome = `With \`fleet up\` ${node.host} then gets a new copy, and keeps its volumes. Otherwise see ${lostQuorumPage}`;
  return third === undefined
    ? `if ${other.host} is the only other etcd member and its data is intact, run \`fleet stop\`, ${resetMembership(other)}, and ${replaceMember(node)}. ${outcome}`
    : `if fleet status shows another server as ready, ${replaceMember(node)}. ${outcome}`;
}

/** The variables that a host without a default route still needs, in words. */
export function unsetAddressVariables({ setting }: AdvisedNode): string | undefined {
  const unset = ['node-ip', 'flannel-iface'].filter((key) => setting(key) === undefined);
  return unset.join(' and ').replaceAll('-', '_') || undefined;
}
