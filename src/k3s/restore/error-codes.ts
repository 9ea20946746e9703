import { missingArgument } from '../../ansible/steps/error-codes.ts';
import { declareError } from '../../core/declare-error.ts';
import { quote } from '../../core/shell.ts';
import { formatBytes, nameList, oneLine } from '../../core/wording.ts';
import { refused } from '../../engine/error-codes.ts';
import { hostUnknown } from '../../engine/hosts/error-codes.ts';
import { serverNeeded } from '../inventory/error-codes.ts';
import { clusterDataLost } from '../planner/error-codes.ts';
import {
  faultsText,
  ifLost,
  type NeededRecovery,
  recoverCall,
  recoverCommand,
  renameServerFolder,
} from '../rules/recovery-advice.ts';
import { objectStoreUnreadable, snapshotNotFound } from '../snapshots/error-codes.ts';

const exampleSnapshot = 'nightly-server1-1763682000';

export const snapshotNotInDirectory = snapshotNotFound.variant({
  message: ({ name, directory }: { name: string; directory: string }) => `${name} is not in ${directory}`,
  fix: 'See fleet snapshot ls.',
  example: { name: 'nightly', directory: '/var/lib/rancher/k3s/server/db/snapshots' },
});

export const snapshotToRestoreNotFound = snapshotNotFound.variant({
  message: ({ name }: { name: string; nearest: string | undefined }) =>
    `${JSON.stringify(name)} is not a local file, and no server has a snapshot of that name`,
  fix: ({ nearest }) =>
    nearest === undefined ? 'See fleet snapshot ls.' : `Did you mean ${nearest}? See fleet snapshot ls.`,
  example: { name: 'nightly-server1-176368200', nearest: exampleSnapshot },
});

export const snapshotNotSpecified = missingArgument.variant({
  message: 'no snapshot was specified',
  fix: 'Specify a snapshot name or a file: fleet snapshot ls lists the snapshots on the servers.',
});

export const objectStoreNotConfigured = objectStoreUnreadable.variant({
  message: ({ host, reason }: { host: string; reason: string }) =>
    `${host} cannot restore from an object store: ${reason}`,
  fix: 'Complete the etcd-s3 settings in server_config_yaml (a restore cannot read them from a Secret) and run fleet up; or fetch the snapshot with the tools of the object store and restore the file.',
  example: { host: 'server1', reason: 'etcd-s3 is not set' },
});

export const otherDatastore = declareError('OTHER_DATASTORE', {
  explanation: 'A SQLite snapshot cannot be restored on a server with etcd, nor the reverse.',
  message: ({
    snapshot,
    host,
    isSqlite,
  }: {
    snapshot: string;
    host: string;
    isSqlite: boolean;
    isServerEmpty: boolean;
    hasClusterInit: boolean;
    hasOtherServers: boolean;
  }) =>
    isSqlite
      ? `${oneLine(snapshot)} is a SQLite snapshot, but ${host} uses etcd`
      : `${oneLine(snapshot)} is not a SQLite snapshot, but ${host} uses SQLite`,
  fix: ({ host, isSqlite, isServerEmpty, hasClusterInit, hasOtherServers }) => {
    if (!isSqlite)
      return `Convert the server to etcd first: ${hasClusterInit ? '' : 'set `cluster-init: true` in server_config_yaml and '}run fleet up.`;
    const causes = [
      ...(hasClusterInit ? ['cluster-init'] : []),
      ...(hasOtherServers ? [`all servers but ${host}`] : []),
    ];
    const restore =
      causes.length > 0
        ? `Take ${causes.join(' and ')} out of the inventory and restore the file. To move to etcd afterwards, undo that edit and run fleet up.`
        : 'Then restore the file.';
    // Other servers may still run the present cluster.
    return isServerEmpty && !hasOtherServers
      ? restore
      : `Name an etcd snapshot: see fleet snapshot ls. To use this one, download it with fleet snapshot get unless it is a local file, and run fleet stop. On every server that has data, ${renameServerFolder}, which keeps the present datastore and the volumes. ${restore}`;
  },
  example: {
    snapshot: exampleSnapshot,
    host: 'server1',
    isSqlite: false,
    isServerEmpty: false,
    hasClusterInit: false,
    hasOtherServers: false,
  },
});

export const snapshotUnverified = declareError('SNAPSHOT_UNVERIFIED', {
  explanation:
    'fleet cannot read the snapshot, so its checksum, version and token are unknown. A restore only warns, and a rollback is refused.',
  message: ({ snapshot, reason }: { snapshot: string; reason: string }) =>
    `${oneLine(snapshot)} cannot be verified before k3s stops: ${reason}`,
  fix: 'Check its name. Or copy it to the control node, and name that file.',
  example: { snapshot: exampleSnapshot, reason: 'curl: (22) The requested URL returned error: 404' },
});

export const goneHostUnknown = hostUnknown.variant({
  message: ({ host }: { host: string }) => `${host} is not a host of the cluster`,
  fix: 'See fleet inventory --graph.',
  library: { fix: 'Name only servers and agents of the cluster in the option gone.' },
  example: { host: 'server9' },
});

function goneAdvice(hosts: readonly string[]): string {
  return `Bring the machines back; or, if they are off and permanently lost: ${hosts.map((name) => `--gone ${name}`).join(' ')}`;
}

function goneCallAdvice(hosts: readonly string[]): string {
  return `Bring the machines back; or, if they are off and permanently lost, add ${hosts.join(', ')} to the option gone.`;
}

export const serversUnreachable = declareError('SERVERS_SILENT', {
  explanation:
    'A restore or a recovery must reach every server. An unreachable one must be declared permanently lost.',
  message: ({ servers, reason }: { servers: readonly string[]; reason: string }) =>
    `${nameList(servers)} cannot be reached (${reason}): a server that still runs would keep the old database beside the restored one`,
  fix: ({ servers }) => goneAdvice(servers),
  library: { fix: ({ servers }) => goneCallAdvice(servers) },
  example: { servers: ['server2'], reason: 'connection timed out' },
});

export const agentsUnreachable = serversUnreachable.variant({
  message: ({ agents, reason }: { agents: readonly string[]; reason: string }) =>
    `${nameList(agents)} cannot be reached (${reason}): a rollback must stop every node`,
  fix: ({ agents }) => goneAdvice(agents),
  library: { fix: ({ agents }) => goneCallAdvice(agents) },
  example: { agents: ['node1'], reason: 'connection timed out' },
});

export const goneHostReachable = declareError('HOST_ALIVE', {
  explanation: 'A host would be treated as permanently lost, but it is reachable or its Node is Ready.',
  message: ({ host }: { host: string }) => `${host} is reachable, so it is not gone`,
  fix: ({ host }) => `Leave out --gone ${host}: it takes part in the restore.`,
  library: { fix: ({ host }) => `Remove ${host} from the option gone: it takes part in the restore.` },
  example: { host: 'server2' },
});

export const noServerToRestoreOn = serverNeeded.variant({
  message: 'no server is left to restore on',
  fix: 'Put a new machine into the server group, and run this again.',
});

export const noInterruptedRestore = declareError('NOTHING_TO_TAKE_BACK', {
  explanation:
    'A restore cannot be abandoned: none was interrupted, or the snapshot is already restored and the restore must be finished.',
  message: 'there is no interrupted restore',
  fix: 'To undo a finished restore, restore the snapshot before-restore-… (fleet snapshot ls).',
});

export const snapshotAlreadyRestored = noInterruptedRestore.variant({
  message: ({ snapshot }: { snapshot: string; phase: string }) =>
    `${snapshot} has replaced the database already`,
  fix: ({ snapshot, phase }) =>
    `Finish the restore: \`fleet ${phase === 'started' ? 'up' : `snapshot restore ${oneLine(quote(snapshot))}`}\`. To undo it, restore the snapshot before-restore-… (fleet snapshot ls).`,
  example: { snapshot: exampleSnapshot, phase: 'restored' },
});

export const snapshotTokenUnknown = declareError('NO_TOKEN', {
  explanation:
    'k3s encrypts the CAs and keys in a snapshot with the cluster token, so a restore needs that token.',
  message: ({ snapshot, server }: { snapshot: string; server: string }) =>
    `${snapshot} can be decrypted only with the token of its cluster, and neither ${server}, the inventory nor an agent has one`,
  fix: 'Give --token FILE, with the .token.age file of fleet snapshot get or a copy of server/token. Or set the variable `token` in the inventory.',
  library: {
    fix: 'Set the option tokenFile to the .token.age file of fleet snapshot get or a copy of server/token. Or set the variable `token` in the inventory.',
  },
  example: { snapshot: exampleSnapshot, server: 'server1' },
});

export const serverHasNoToken = refused.variant({
  message: 'the server has no token',
  fix: 'Name the token of the snapshot: --token FILE.',
  library: { fix: 'Name the token of the snapshot in the option tokenFile.' },
});

interface NoIntactData extends NeededRecovery {
  /** A server whose data is older, but can be read. */
  readonly older: string | undefined;
}

function restoreAdvice(
  { gone, older }: NoIntactData,
  restore: string,
  recover: typeof recoverCommand,
): string {
  const fallback =
    older === undefined
      ? ''
      : ` Or continue with the older data of ${older}: ${recover({ gone, from: older })}.`;
  return `${gone.length === 0 ? `Choose a snapshot in fleet snapshot ls: ${restore}.` : ifLost(gone, restore)}${fallback} If the snapshots or volumes are lost too, restore a backup: docs/backups.md.`;
}

export const noIntactData = clusterDataLost.variant({
  message: (lost: NoIntactData) =>
    `no reachable server has the present data of the cluster: ${faultsText(lost)}`,
  fix: (lost) =>
    restoreAdvice(
      lost,
      `\`fleet snapshot restore NAME${lost.gone.map((host) => ` --gone ${host}`).join('')}\``,
      recoverCommand,
    ),
  library: { fix: (lost) => restoreAdvice(lost, 'call restoreSnapshot', recoverCall) },
  example: { gone: [], faults: [{ host: 'server1', reason: 'its etcd data is damaged' }], older: undefined },
});

export const goneMachineAnswers = goneHostReachable.variant({
  message: ({ machine, witness, place }: { machine: string; witness: string; place: string }) =>
    `${witness} still reaches ${machine} at ${place}, so it is not gone`,
  fix: 'Repair the network or the login, or switch the machine off. If another machine has its address now, take the lost one out of the inventory, and run the same command.',
  example: { machine: 'server1', witness: 'node1', place: '192.0.2.11:2380' },
});

export const oldServerRuns = goneHostReachable.variant({
  message: ({ url, witness }: { url: string; witness: string }) =>
    `${witness} finds k3s running at ${url} with the data of this cluster, which is newer than the snapshot`,
  fix: 'To move to new hardware, put the old server back into the inventory, save a new backup, and switch that machine off. Then restore on the new one: see "Move the only server" in docs/recovery.md.',
  example: { url: 'https://192.0.2.11:6443', witness: 'node1' },
});

export const noRoomForCopy = declareError('RECOVERY_NO_ROOM', {
  explanation:
    'A recovery resets a copy of the database, and ends with a snapshot. Its source has no room for them.',
  message: ({
    directory,
    neededBytes,
    freeBytes,
  }: {
    directory: string;
    neededBytes: number;
    freeBytes: number;
  }) =>
    `a copy of the database and a snapshot need ${formatBytes(neededBytes)} in ${directory}, which has ${formatBytes(freeBytes)} free`,
  fix: 'Free space on that disk, but keep server/db. Then run the same command again.',
  example: { directory: '/var/lib/rancher/k3s/server', neededBytes: 400e6, freeBytes: 90e6 },
});

export const restoreNotRequested = declareError('RESTORE_IN_PLAYBOOK', {
  explanation:
    'A restore replaces the data of a cluster. Only its commands start it, after they were given the name of the cluster.',
  message: ({ step }: { step: string }) => `${step} is part of a restore, which a playbook cannot start`,
  fix: 'Run fleet snapshot restore, fleet recover or fleet rollback instead.',
  library: { fix: 'Call restoreSnapshot, recover or rollback instead.' },
  example: { step: 'k3s_restore_begin' },
});
