import { declareError, type ProblemTexts, wordedForLibrary } from '../../core/declare-error.ts';
import { quote } from '../../core/shell.ts';
import { nameList, oneLine } from '../../core/wording.ts';
import { listed } from '../../core/words.ts';
import type { Revision } from '../checkout/checkout.ts';
import { gitMissing } from '../checkout/error-codes.ts';
import { clusterRecordFormat, type RestoreRecord, type RotationRecord } from '../facts/cluster-record.ts';
import { clusterDataLost, noServerReady } from '../planner/error-codes.ts';
import { twoClusters } from '../rules/error-codes.ts';
import { clusterRecordPath, defaultDataFolder } from '../rules/paths.ts';
import { recoverCall, recoverCommand } from '../rules/recovery-advice.ts';
import { exampleMove, type MovedVolumes, moveText, oldCopyPath } from '../volumes/rules/move.ts';
import { appliedText, type ComparedCommits, type Divergence, timesText } from './applied-commit.ts';
import { commitText } from './history.ts';
import { historyFormat, historyPath } from './history-file.ts';

interface Behind extends ComparedCommits, Pick<Divergence, 'decidedBy' | 'isDetached'> {
  readonly refusesOlder: boolean;
}

function behindFix({ refusesOlder, isDetached }: Behind, refuseOption: string, howToAllow: string): string {
  if (refusesOlder)
    return `Run it on the newest commit. ${refuseOption} forbids going back: commit a git revert instead.`;
  return isDetached
    ? 'Check out the newest commit, unless you mean to go back.'
    : `Update the checkout: git pull. If you mean to go back, ${howToAllow}.`;
}

export const checkoutBehind = declareError('CHECKOUT_BEHIND', {
  explanation:
    'The git checkout is behind the commit that was last applied, so a run would undo newer changes. To go back on purpose, commit a git revert, or add --allow-older-commit.',
  message: (behind: Behind) => {
    const byTime = behind.decidedBy === 'time' ? `; ${timesText(behind)}` : '';
    return `this checkout at ${commitText(behind.own)} is behind ${appliedText(behind.applied)}, and the files of the cluster differ${byTime}`;
  },
  fix: (behind) => behindFix(behind, '--refuse-older-commit', 'add --allow-older-commit'),
  library: {
    fix: (behind) => behindFix(behind, 'The option refuseOlderCommit', 'set the option allowOlderCommit'),
  },
  example: {
    own: { commit: '3f2a9c1d7b40', modified: false, committedAt: '2026-02-27T16:05:00Z' },
    applied: {
      git: { commit: '8be51e07c9d2', modified: false, committedAt: '2026-03-01T09:20:00Z' },
      user: 'ops@laptop',
      startedAt: '2026-03-01T09:30:00Z',
      outcome: 'succeeded',
    },
    decidedBy: 'ancestry',
    isDetached: false,
    refusesOlder: false,
  },
});

export const applyingOlderCommit = declareError('GOING_BACK', {
  explanation:
    'The run applies a commit that is older than the one last applied, which undoes the newer changes.',
  message: (revision: Pick<Revision, 'commit' | 'modified'>) =>
    `applying the older commit ${commitText(revision)}`,
  fix: 'Revert the newer commits in git, or the next run from there applies them again.',
  example: { commit: '3f2a9c1d7b40', modified: false },
});

interface GitFailure {
  readonly cause: ProblemTexts;
}

const gitAdvice = {
  fix: ({ cause }: GitFailure) => cause.fix,
  library: {
    fix: ({ cause }: GitFailure) =>
      wordedForLibrary(cause).fix ??
      'Fix the error that `git status` shows in the directory of the inventory.',
  },
  example: { cause: gitMissing() as ProblemTexts },
};

export const checkoutUnknown = declareError('CHECKOUT_UNKNOWN', {
  explanation:
    'git is missing, or fails in the directory of the inventory, where `git status` shows the error. The run continues without the check for an old checkout, unless older commits are refused.',
  message: ({ cause }: GitFailure) =>
    `the commit of this checkout is neither compared with the applied one nor recorded: ${cause.message}`,
  ...gitAdvice,
});

export const checkoutUnverified = checkoutUnknown.variant({
  message: ({ cause }: GitFailure) =>
    `older commits are refused, and git cannot show that this checkout is not one: ${cause.message}`,
  ...gitAdvice,
});

export const historyNotSaved = declareError('HISTORY_NOT_SAVED', {
  explanation: "A host's copy of the cluster history could not be written. The run continues.",
  message: ({ host, reason }: { host: string; reason: string }) =>
    `cannot save the history on ${host}: ${reason}`,
  fix: 'Check the disk of the host. The next run that changes the cluster copies the history from the other servers.',
  example: { host: 'server1', reason: 'No space left on device' },
});

export const historyDamaged = declareError('HISTORY_DAMAGED', {
  explanation: "A host's copy of the cluster history cannot be parsed, so fleet ignores it.",
  message: ({ reason }: { reason: string }) => `the history ${historyPath} is damaged: ${reason}`,
  fix: 'The next run that changes the cluster replaces it with the entries of the other servers.',
  example: { reason: 'it is not JSON' },
});

export const historyFormatNewer = declareError('HISTORY_FORMAT', {
  explanation:
    'A newer version of fleet has written the cluster history, so this one cannot check whether its checkout is behind.',
  message: ({ format }: { format: number }) =>
    `the history ${historyPath} has format ${format}, and this fleet knows only format ${historyFormat}`,
  fix: 'Update fleet and the inventory. To apply this inventory unchecked and unrecorded, add --allow-older-commit.',
  library: {
    fix: 'Update fleet and the inventory. To apply this inventory unchecked and unrecorded, set the option allowOlderCommit.',
  },
  example: { format: historyFormat + 1 },
});

export const rollbackUnfinished = declareError('ROLLBACK_UNFINISHED', {
  explanation:
    'A rollback has begun, and not all nodes run again. Another command could start k3s on data that it cannot read.',
  message: ({ from, to }: { from: string; to: string }) =>
    `the rollback from ${from} to ${to} is not finished`,
  fix: ({ from, to }) =>
    `Finish it: run fleet rollback with k3s_version: ${to}. Until it has replaced the data, the same command with k3s_version: ${from} abandons it.`,
  example: { from: 'v1.34.1+k3s1', to: 'v1.33.4+k3s1' },
});

type Restore = Pick<RestoreRecord, 'snapshot' | 'on' | 'phase' | 'isOnEmpty'>;

const exampleRestore: Restore = { snapshot: 'nightly-server1-1763682000', on: 'server1', phase: 'begun' };

export const restoreUnfinished = declareError('RESTORE_UNFINISHED', {
  explanation: 'A restore has begun, and not all nodes run with its data.',
  message: ({ snapshot, on }: Restore) => `the restore of ${oneLine(snapshot)} on ${on} is not finished`,
  fix: ({ snapshot, phase }) =>
    `Finish it: \`fleet snapshot restore ${oneLine(quote(snapshot))}\`.${phase === 'begun' ? ' Or undo it: `fleet snapshot restore --back`.' : ''}`,
  example: exampleRestore,
});

export const restoreNotJoined = restoreUnfinished.variant({
  message: ({ snapshot, on }: Restore) =>
    `the restore of ${oneLine(snapshot)} has started on ${on}, and not all nodes are known to have joined`,
  fix: 'Finish it: run the same restore again, or `fleet up`. Both keep the changes since the restore.',
  example: exampleRestore,
});

export const recoveryUnfinished = declareError('RECOVERY_UNFINISHED', {
  explanation: 'A recovery has begun, and not all nodes run with the data of its source.',
  message: ({ on }: { on: string; gone: readonly string[] }) => `the recovery from ${on} is not finished`,
  fix: (details) => `Finish it: ${recoverCommand(details)}.`,
  library: { fix: (details) => `Finish it: ${recoverCall(details)}.` },
  example: { on: 'server3', gone: ['server1', 'server2'] },
});

const newCredentials = { token: 'token', ca: 'CAs', 'encryption-keys': 'encryption key' } as const;

const ifNodeIsLost = 'If a node is lost or cannot start, see docs/recovery.md#during-a-rotation.';

export const rotationUnfinished = declareError('ROTATION_UNDER_WAY', {
  explanation:
    'A rotation of the token, the CAs or the encryption keys must be finished before other changes.',
  message: ({ of }: Pick<RotationRecord, 'of'>) =>
    `fleet rotate ${of} is not finished, and not every node has the new ${newCredentials[of]}`,
  fix: ({ of }) => `Finish it first: \`fleet rotate ${of}\`. ${ifNodeIsLost}`,
  example: { of: 'token' },
});

export const moveUnfinished = declareError('VOLUME_MOVE_UNDER_WAY', {
  explanation:
    '`fleet remove` has begun to move local volumes to another node, and has not ended. Their data is safe, but their pods may be unable to start.',
  message: (move: MovedVolumes) => `the move of ${moveText(move)} is not finished, so its pods may be down`,
  fix: 'Run `fleet repair`, or the same `fleet remove`: each finishes or undoes it. Do not delete a claim that is Lost meanwhile.',
  example: exampleMove,
});

export const bindingUnfinished = moveUnfinished.variant({
  message:
    'PersistentVolumes are being bound to the nodes that have their directories, so their pods may be down',
  fix: 'Run `fleet repair`. Do not delete a claim that is Lost meanwhile.',
});

export const movedPodsNotReady = declareError('MOVED_PODS_NOT_READY', {
  explanation:
    'A pod has started on a moved volume, and may have written to it, but has not become ready. The volume stays on the new node, and the old node keeps its copy.',
  message: ({ move, reason }: { move: MovedVolumes; reason?: string }) =>
    `after the move of ${moveText(move)}, a pod has started there and has not become ready${reason ? ` (${reason})` : ''}; ${move.from.host} still has ${move.volumes.map(oldCopyPath).join(', ')}`,
  fix: 'Repair the workload. When it is ready, run `fleet repair` or the same `fleet remove`, which deletes the old copy. To return to that copy instead, see docs/volumes.md#if-a-move-stops.',
  example: { move: exampleMove },
});

export const caRotationInterrupted = declareError('CA_ROTATION_BROKEN_OFF', {
  explanation:
    'A CA rotation must be finished before other changes: until then the servers look like two clusters.',
  message: ({ server }: { server: string }) =>
    `a CA rotation was interrupted on ${server}, and not all nodes have the new CAs`,
  fix: `Finish it: \`fleet rotate ca\`. It resumes with the CAs that were already created. ${ifNodeIsLost}`,
  example: { server: 'server1' },
});

/** Servers, each with its data directory and the mount point that had its database. */
interface Places {
  readonly places: readonly {
    readonly host: string;
    readonly directory: string;
    readonly mount: string;
    readonly hasOldCopy?: boolean | undefined;
  }[];
}

const examplePlaces: Places = {
  places: [{ host: 'server1', directory: defaultDataFolder, mount: '/var/lib/rancher' }],
};

function hostsIn({ places }: Places): string {
  return listed(places.map(({ host }) => host));
}

function missingText(details: Places): string {
  const directories = [...new Set(details.places.map(({ directory }) => `${directory}/server/db`))];
  return `the database of ${hostsIn(details)} is missing in ${oneLine(listed(directories))}`;
}

export const dataNotMounted = declareError('DATA_NOT_MOUNTED', {
  explanation:
    'The file system that had the database of a server is not mounted. k3s does not create an empty cluster in its place.',
  message: (details: Places) => {
    const mounts = oneLine(listed([...new Set(details.places.map(({ mount }) => mount))]));
    const copies = hostsIn({ places: details.places.filter(({ hasOldCopy }) => hasOldCopy) });
    return `${missingText(details)}: nothing is mounted at ${mounts}${copies && `, and k3s on ${copies} uses another copy beneath the mount point`}`;
  },
  fix: ({ places }) => {
    const running = places.flatMap(({ host, hasOldCopy }) => (hasOldCopy ? [host] : [])).join(',');
    // k3s and its pods would keep the files of the copy open.
    const stop = running && `run \`fleet stop --pods --limit ${quote(running)}\`, and `;
    const commands = places.map(
      ({ host, mount }) => `on ${host} run \`sudo mount ${oneLine(quote(mount))}\``,
    );
    const otherwise = running
      ? 'Changes since the boot stay in the copy. Only if you mean to continue without the disk,'
      : 'Only if the disk is lost for good, mount a new one there, or';
    return `Mount the disk: ${stop}${commands.join(', ')}. Then run \`fleet start\`. ${otherwise} delete ${clusterRecordPath} on that server.`;
  },
  example: examplePlaces,
});

export const allDatabasesLost = clusterDataLost.variant({
  message: (details: Places) => `${missingText(details)}, and no other server has the data of the cluster`,
  fix: 'Check that the right disks are mounted. If the data is lost, choose a snapshot in fleet snapshot ls or a file, and run `fleet snapshot restore NAME`. With a backup, `fleet backup restore DIR` also brings back lost volumes. Without either the objects are lost. To begin anew, and keep the directories of the local volumes: fleet reset --keep-volumes, then fleet up; see docs/recovery.md.',
  library: {
    fix: 'Check that the right disks are mounted. If the data is lost, call restoreSnapshot or restoreBackup. Without either, call reset with the option keepVolumes, then apply; see docs/recovery.md.',
  },
  example: examplePlaces,
});

const replaceServers =
  'If a server is only off or cut off, bring it back: nothing is lost. If all are lost for good, install a new machine, and put it in their place in the inventory.';

export const allServersSilent = noServerReady.variant({
  message: ({ servers }: { servers: readonly string[] }) => `no server answers: ${nameList(servers, 12)}`,
  fix: `${replaceServers} Then, before fleet up, run fleet backup restore DIR, or with only a snapshot fleet snapshot restore FILE.`,
  library: { fix: `${replaceServers} Then call restoreBackup or restoreSnapshot before apply.` },
  example: { servers: ['server1'] },
});

export const databaseLost = declareError('SERVER_DATA_LOST', {
  explanation: 'A server has lost its database, and other servers may still have the data of the cluster.',
  message: missingText,
  fix: (details) =>
    `Run \`fleet recover\`, which lets ${hostsIn(details)} join the other servers again, and keeps the labels of the Nodes.`,
  example: examplePlaces,
});

export const serversStale = declareError('STALE_SERVERS', {
  explanation:
    'Servers have data from before a restore or a reset of the cluster. The restored side is the cluster, even if the others have a quorum.',
  message: (details: Places & { current: readonly string[]; generation: string }) =>
    `${hostsIn(details)} ${details.places.length === 1 ? 'has' : 'have'} stale data: the cluster has continued ${details.current.length === 0 ? '' : `on ${listed(details.current)} `}as generation ${details.generation}`,
  fix: 'Let them join again, which keeps their volumes and a copy of the stale data: `fleet recover`. Or switch them off, and take them out of the inventory.',
  example: { ...examplePlaces, current: ['server3'], generation: '3f2a9c1d7b40' },
});

interface PendingReset {
  readonly on: string;
  readonly oldMembers: readonly string[];
}

function pendingResetFix({ on, oldMembers }: PendingReset, recover: typeof recoverCommand): string {
  return `Continue with its data: ${recover({ from: on })}. If the reset has failed or was a mistake: ${recover({ from: oldMembers[0] })}.`;
}

const chooseSource = {
  fix: `Choose the server whose data you want: ${recoverCommand({ from: 'HOST' })}. The others keep a copy of theirs.`,
  library: { fix: 'Choose the server whose data you want, and call recover with it in the option from.' },
};

export const resetPending = serversStale.variant({
  message: ({ on, oldMembers }: PendingReset) =>
    `etcd on ${on} was reset by hand and has not started since, and the data of ${listed(oldMembers)} is from before that`,
  fix: (reset) => pendingResetFix(reset, recoverCommand),
  library: { fix: (reset) => pendingResetFix(reset, recoverCall) },
  example: { on: 'server3', oldMembers: ['server1', 'server2'] },
});

export const resetsCompete = twoClusters.variant({
  message: ({ servers }: { servers: readonly string[] }) =>
    `etcd was reset by hand on ${listed(servers)}, and each would start a cluster of its own`,
  ...chooseSource,
  example: { servers: ['server1', 'server2'] },
});

export const generationsDiverged = twoClusters.variant({
  message: ({ sides }: { sides: readonly (readonly string[])[] }) =>
    `the servers have ${sides.length} generations of the cluster, and neither descends from the other: ${sides.map((side) => listed(side)).join('; ')}`,
  ...chooseSource,
  example: { sides: [['server1', 'server2'], ['server3']] },
});

export const clusterReplaced = declareError('CLUSTER_REPLACED', {
  explanation:
    'A server runs another cluster than the one in its record: k3s has created a new one, or the data of another cluster was put there by hand.',
  message: ({ servers }: { servers: readonly string[] }) =>
    `the cluster on ${listed(servers)} is not the one that ran there before`,
  fix: 'Check that the right disks are mounted, or restore a snapshot. To accept the present cluster, run fleet up --force-bootstrap.',
  library: {
    fix: 'Check that the right disks are mounted, or restore a snapshot. To accept the present cluster, apply it with the option forceBootstrap.',
  },
  example: { servers: ['server1'] },
});

export const recordFormatNewer = declareError('CLUSTER_RECORD_FORMAT', {
  explanation:
    'A newer version of fleet has written the cluster record, so this one cannot tell whether an operation is open.',
  message: ({ host, format }: { host: string; format: number }) =>
    `${clusterRecordPath} on ${host} has format ${format}, and this fleet knows only format ${clusterRecordFormat}`,
  fix: 'Update fleet.',
  example: { host: 'server1', format: clusterRecordFormat + 1 },
});

export const recordNotSaved = declareError('CLUSTER_RECORD_NOT_SAVED', {
  explanation: "A server's cluster record or its start guard could not be written. The run continues.",
  message: ({ host, reason }: { host: string; reason: string }) =>
    `cannot save the cluster record on ${host}: ${reason}`,
  fix: 'Check the disk of the host. The next fleet up writes the record again.',
  example: { host: 'server1', reason: 'No space left on device' },
});
