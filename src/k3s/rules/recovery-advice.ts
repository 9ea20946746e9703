/**
 * How to repair a node. No advice here deletes a datastore, a key or a volume, as `fleet reset` and `fleet remove` do.
 * Tests run the commands in backticks.
 */

import { quote } from '../../core/shell.ts';
import { oneLine } from '../../core/wording.ts';
import { listed } from '../../core/words.ts';
import { defaultDataFolder } from './paths.ts';

/** What advice must know about a node to fit it. */
export interface AdvisedNode {
  readonly host: string;
  /** The name of its Node, if it is known. */
  readonly name?: string | undefined;
  /** The other servers of the inventory that may run etcd. */
  readonly otherMembers: readonly string[];
  /** The value of a k3s setting in the inventory. */
  readonly setting: (name: string) => string | undefined;
}

/** Why a server cannot take part in etcd with the data that it has. */
export const memberFaults = {
  stale: 'its data is from before a restore or a recovery',
  missing: 'its etcd data is missing',
  removed: 'it is no etcd member any more',
  damaged: 'its etcd data is damaged',
  behind: 'its disk was put back to an earlier state',
  moved: 'its address has changed',
} as const;

export type MemberFault = keyof typeof memberFaults;

export interface RecoverRequest {
  readonly gone?: readonly string[] | undefined;
  readonly from?: string | undefined;
}

export function recoverCommand({ gone = [], from }: RecoverRequest): string {
  const flags = [
    ...gone.flatMap((host) => ['--gone', host]),
    ...(from === undefined ? [] : ['--from', from]),
  ];
  return `\`${oneLine(['fleet', 'recover', ...flags].map(quote).join(' '))}\``;
}

/** `recoverCommand` for users of the library. */
export function recoverCall({ gone = [], from }: RecoverRequest): string {
  const options = [
    ...(gone.length === 0 ? [] : [`${listed(gone)} in the option gone`]),
    ...(from === undefined ? [] : [`${from} in the option from`]),
  ];
  return options.length === 0 ? 'call recover' : `call recover with ${options.join(', and ')}`;
}

export const restoreAdvice =
  'choose the newest intact snapshot in `fleet snapshot ls`, and run `fleet snapshot restore NAME`. That undoes all later changes, and keeps the volumes and a copy of the present database';

export const renameServerFolder = `rename the directory "server" in the data directory (by default ${defaultDataFolder})`;

/** Neither the size of a cluster nor its place in the inventory shows that it is the wanted one. */
export const chooseCluster = `Find the cluster that has your workloads, with sudo k3s kubectl get pods -A on each server. Take the other servers out of the inventory. Or let them join it: stop k3s on them, ${renameServerFolder}, and run fleet up. Their old datastore and their volumes stay on the disk.`;

/** @param logged begins with the paths of the files */
export function newerFilesAdvice({ host }: AdvisedNode, logged: string): string {
  const files = logged.replace(/ newer than datastore.*/s, '').split(', ');
  const command = `for f in ${files.map(quote).join(' ')}; do sudo mv "$f" "$f.old-$(date +%s)"; done`;
  return `move these files aside, and k3s writes them again from the datastore. On ${host} run \`${command}\`. Keep the moved files, which may hold the only copy of a key`;
}

export function damagedEtcdAdvice({ host, otherMembers }: AdvisedNode): string {
  return otherMembers.length === 0
    ? `no other server of the inventory has a copy, so ${restoreAdvice}`
    : `\`fleet recover\` gives ${host} a copy from another server, and keeps its volumes`;
}

/** The variables that a host without a default route still needs, in words. */
export function unsetAddressVariables({ setting }: AdvisedNode): string | undefined {
  const unset = ['node-ip', 'flannel-iface'].filter((key) => setting(key) === undefined);
  return unset.join(' and ').replaceAll('-', '_') || undefined;
}

export const keepData = 'Delete nothing in the data directory of k3s by hand, except old snapshots.';

export function ifLost(gone: readonly string[], command: string): string {
  return `Bring ${listed(gone)} back, or correct the inventory. Only for machines that are off and lost for good: ${command}.`;
}

export interface NeededRecovery {
  readonly gone: readonly string[];
  readonly faults: readonly { readonly host: string; readonly reason: string }[];
}

export function faultsText({ gone, faults }: NeededRecovery): string {
  return [
    ...gone.map((host) => `${host} does not answer`),
    ...faults.map(({ host, reason }) => `${host}: ${reason}`),
  ].join('; ');
}
