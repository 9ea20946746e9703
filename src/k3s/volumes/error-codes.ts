import { declareError } from '../../core/declare-error.ts';
import { quote } from '../../core/shell.ts';
import { count } from '../../core/wording.ts';
import { moveUnfinished } from '../history/error-codes.ts';
import type { LostVolume } from './lost-volumes.ts';
import {
  claimsText,
  exampleMove,
  type MovedVolume,
  type MovedVolumes,
  moveText,
  newCopyPath,
  type PlannedMove,
} from './rules/move.ts';
import { emptyVolumeAdvice, type StrandedVolume, volumeText } from './volume-text.ts';

interface LostVolumes {
  readonly volumes: readonly LostVolume[];
}

/** Further claims are only counted. */
const maxListed = 10;

function lineOf({ claim, path, host }: LostVolume): string {
  return `${claim}: ${host === undefined ? `the node with ${path} has left the cluster` : `${path} does not exist on ${host}`}`;
}

export const volumeDataMissing = declareError('VOLUME_DATA_MISSING', {
  explanation:
    'A claim is bound to a local volume whose directory is gone, as after a node was reinstalled, or a restore has brought back a deleted claim. Its pod cannot start. `fleet up` warns, and `fleet status` fails.',
  message: ({ volumes }: LostVolumes) =>
    [
      `the data of ${count(volumes.length, 'claim')} is missing:`,
      ...volumes.slice(0, maxListed).map(lineOf),
      ...(volumes.length > maxListed ? [`and ${volumes.length - maxListed} more`] : []),
    ].join('\n'),
  fix: ({ volumes: [first] }) =>
    `If the data still exists, bring back its node or disk. If another node has that directory, fleet repair binds the volume to it. If you have a backup: fleet backup restore DIR. ${emptyVolumeAdvice(first?.claim)}`,
  example: {
    volumes: [
      {
        name: 'pvc-1f0c',
        claim: 'shop/data-db-0',
        path: '/var/lib/rancher/k3s/storage/pvc-1f0c_shop_data-db-0',
        host: 'agent1',
      },
    ],
  },
});

export const volumesBegunAnew = declareError('VOLUME_BEGUN_ANEW', {
  explanation:
    'A local volume has another directory than at its last backup, and that is no copy of it. If the disk of a `hostPath` volume is away, the kubelet creates an empty directory, and the application begins anew. `fleet status` fails, and the volume is neither saved, restored nor moved until you decide.',
  message: ({ volumes }: { volumes: readonly (MovedVolume & { host: string })[] }) =>
    [
      `${count(volumes.length, 'claim')} ${volumes.length === 1 ? 'has' : 'have'} lost the content of the last backup:`,
      ...volumes
        .slice(0, maxListed)
        .map(
          ({ name, claim, path, host }) => `${claim || name}: ${path} on ${host} is another directory now`,
        ),
      ...(volumes.length > maxListed ? [`and ${volumes.length - maxListed} more`] : []),
    ].join('\n'),
  fix: ({ volumes: [first] }) => {
    const claim = `--claim ${quote(first?.claim || (first?.name ?? ''))}`;
    return `If its disk is not mounted, mount it, and delete the pod. If the disk is lost, fleet backup restore DIR ${claim} brings back the last backup, and sets the new content aside. Only if the new content is right: fleet backup save --to DIR ${claim}`;
  },
  library: {
    fix: 'If its disk is not mounted, mount it, and delete the pod. If the disk is lost, name the claim in the option claims of restoreBackup. Only if the new content is right, name it in that of saveBackup.',
  },
  example: {
    volumes: [
      { name: 'pvc-1f0c', claim: 'shop/data-db-0', path: '/mnt/usb/pvc-1f0c_shop_data-db-0', host: 'agent1' },
    ],
  },
});

export const volumeWithoutNode = declareError('VOLUME_WITHOUT_NODE', {
  explanation: 'The node affinity of a PersistentVolume matches only Nodes that are deleted.',
  message: (volume: StrandedVolume) => `no remaining node can mount ${volumeText(volume)}`,
  fix: 'Its pods stay Pending until a node with that name joins, or you recreate the claim. With a backup, fleet backup restore DIR puts it on another node.',
  example: { name: 'pvc-7d1c', claim: 'shop/db', nodes: ['node1'] },
});

export const volumesUnknown = declareError('VOLUMES_UNKNOWN', {
  explanation: 'Nodes are deleted, and fleet could not check whether PersistentVolumes depend on them.',
  message: ({ nodes }: { nodes: readonly string[] }) =>
    `the PersistentVolumes could not be listed, so some may be tied to ${nodes.join(', ')}`,
  fix: 'Check their node affinity on a server: sudo k3s kubectl describe persistentvolumes.',
  example: { nodes: ['node1'] },
});

export type Claims = readonly Pick<MovedVolume, 'name' | 'claim'>[];

export interface NoTarget {
  readonly host: string;
  readonly volumes: Claims;
  readonly unfit: readonly { readonly host: string; readonly reason: string }[];
}

export const noTargetForVolumes = declareError('VOLUME_NOT_MOVABLE', {
  explanation:
    '`fleet remove` moves the local volumes of a host to other nodes, and cannot move these. Nothing was changed.',
  message: ({ host, volumes, unfit }: NoTarget) =>
    [
      `no node can take ${claimsText(volumes)} from ${host}:`,
      ...unfit.slice(0, maxListed).map(({ host, reason }) => `${host}: ${reason}`),
      ...(unfit.length > maxListed ? [`and ${unfit.length - maxListed} more`] : []),
    ].join('\n'),
  fix: 'Remove one of these obstacles, or add a node with `fleet up`, and run again. To remove the host without a move, see docs/volumes.md#without-a-move.',
  example: {
    host: 'agent1',
    volumes: exampleMove.volumes,
    unfit: [{ host: 'agent2', reason: 'it is cordoned' }],
  },
});

export interface Obstacle {
  readonly host: string;
  readonly volumes: Claims;
  readonly cause: 'fixed' | 'down' | 'tolerant' | 'bare' | 'emptyDir' | 'ephemeral' | 'admission';
  /** The path, node, workload or refusal that the cause is about. */
  readonly subject: string;
}

function obstacleTexts({ host, cause, subject }: Obstacle): readonly [reason: string, fix: string] {
  const texts = {
    fixed: [
      `${subject} is a link or a mount point, or has one in it`,
      'Put its files into a plain directory at that path, and run again.',
    ],
    down: [
      `the node ${subject} is not Ready, and its pods may still write`,
      `End them with \`fleet stop --pods --limit ${host}\`, and run again.`,
    ],
    tolerant: [
      `${subject} tolerates a cordon, so its pod would start again during the copy`,
      'Scale it to 0, run again, and scale it up afterwards.',
    ],
    bare: [
      `${subject} has no controller, so it would not come back`,
      'Delete the pod, run again, and create it afterwards.',
    ],
    emptyDir: [
      `${subject} has an emptyDir, and drain_delete_emptydir is off`,
      'Save what you need of the emptyDir, set drain_delete_emptydir, and run again.',
    ],
    ephemeral: [
      `it is an ephemeral volume of ${subject}, and ends with its pod`,
      'Scale that workload to 0, run again, and scale it up afterwards.',
    ],
    admission: [
      `the API would not let fleet create the PersistentVolume again: ${subject}`,
      'Exempt the user system:admin from that policy, and run again.',
    ],
  } as const;
  return texts[cause];
}

export const volumesNotMovable = noTargetForVolumes.variant({
  message: (obstacle: Obstacle) =>
    `${claimsText(obstacle.volumes)} cannot be moved from ${obstacle.host}: ${obstacleTexts(obstacle)[0]}`,
  fix: (obstacle) => obstacleTexts(obstacle)[1],
  example: { host: 'agent1', volumes: exampleMove.volumes, cause: 'bare', subject: 'Pod shop/debug' },
});

export const copyIsPlain = declareError('VOLUME_COPY_PLAIN', {
  explanation:
    'Only GNU tar keeps extended attributes, which include ACLs and capabilities, the holes of sparse files, and fractions of seconds in times. This is a warning.',
  message: ({ withPlainTar, volumes }: Pick<PlannedMove, 'withPlainTar'> & { volumes: Claims }) =>
    `the tar of ${withPlainTar.join(' and ')} cannot keep extended attributes and holes, so the copy of ${claimsText(volumes)} will have none`,
  fix: 'If the application needs them, first install GNU tar there: the package tar.',
  example: { withPlainTar: ['agent2'], volumes: exampleMove.volumes },
});

export const moveStopped = declareError('VOLUME_MOVE_STOPPED', {
  explanation: 'A step in the move of a local volume cannot be taken. No copy of its data is deleted.',
  message: ({ reason }: { reason: string }) => reason,
  fix: 'Fix the reported cause. If `fleet status` names an unfinished move, run `fleet repair`.',
  example: { reason: 'the PersistentVolume pvc-1f0c was changed meanwhile' },
});

/** Another target does not help then. The reason has passed through a playbook, so only its text is known. */
function isRefusedEviction(reason: string): boolean {
  return /disruption ?budget/i.test(reason);
}

export const moveUndone = declareError('VOLUME_NOT_MOVED', {
  explanation: 'The move of a local volume has failed, and its host stays in the cluster.',
  message: ({ move, reason, isBack }: { move: MovedVolumes; reason: string; isBack: boolean }) =>
    `the move of ${moveText(move)} has failed${isBack ? `, and ${move.from.host} keeps the data and stays in the cluster` : ''}${reason && `: ${reason}`}`,
  fix: ({ reason }) =>
    `Fix the reported cause and run again, or ${isRefusedEviction(reason) ? 'add -e drain=false, which deletes the pods instead of evicting them' : 'name another node with --volumes-to'}.`,
  library: {
    fix: ({ reason }) =>
      `Fix the reported cause and call removeNodes again, or ${isRefusedEviction(reason) ? 'set drain: false, which deletes the pods instead of evicting them' : 'name another node in the option volumesTo'}.`,
  },
  example: {
    move: exampleMove,
    reason: 'pod shop/db-0: the image postgres:15 cannot be pulled',
    isBack: true,
  },
});

export const moveNeedsHost = moveUnfinished.variant({
  message: ({ move, host }: { move: MovedVolumes; host?: string }) =>
    `the move of ${moveText(move)} cannot be finished or undone while ${host === undefined ? 'no API answers' : `${host} does not answer`}`,
  fix: ({ host }) =>
    `Bring ${host ?? 'the servers'} back, and run \`fleet repair\`.${host === undefined ? '' : ` Only if it is lost for good, first run \`fleet remove ${host}\`.`}`,
  example: { move: exampleMove, host: 'agent2' },
});

export const moveInterrupted = moveUnfinished.variant({
  message: 'the move of a volume may be unfinished, and its pods down',
  fix: 'Run `fleet repair`, or the same `fleet remove`: each finishes or undoes it.',
});

export const newCopyLeft = declareError('VOLUME_COPY_LEFT', {
  explanation:
    'The move of a local volume has ended without one of its hosts, or without one of its copies. fleet has deleted nothing. This is a warning.',
  message: ({ to, volumes }: MovedVolumes) =>
    `${to.host} does not answer, and may keep an unfinished copy in ${volumes.map(newCopyPath).join(', ')}`,
  fix: 'Delete it when the host is back. The next move to that host replaces it.',
  example: exampleMove,
});

export const moveAbandoned = newCopyLeft.variant({
  message: ({
    move,
    boundTo,
    copies,
  }: {
    move: MovedVolumes;
    boundTo: 'from' | 'to';
    copies: readonly string[];
  }) =>
    `the move of ${moveText(move)} is given up, because a host or a copy is gone. The volumes are bound to ${move[boundTo].host}; ${copies.length === 0 ? 'no reachable host has a copy' : `there is ${copies.join(', ')}`}`,
  fix: 'To use another copy, see docs/volumes.md#if-a-move-stops.',
  example: {
    move: exampleMove,
    boundTo: 'to',
    copies: ['/var/lib/rancher/k3s/storage/pvc-1f0c.fleet-old on agent1'],
  },
});

export const refillStopped = declareError('VOLUME_NOT_RESTORED', {
  explanation: '`fleet backup restore` cannot put a volume back. It has deleted no data.',
  message: ({ volumes, reason }: { volumes: Claims; reason: string; fix?: string | undefined }) =>
    `${claimsText(volumes)} cannot be restored: ${reason}`,
  fix: ({ fix }) => fix ?? 'Fix the reported cause, and run the same command again.',
  example: { volumes: exampleMove.volumes, reason: '/ has 1.2 GB free, and needs 4.0 GB for volumes' },
});
