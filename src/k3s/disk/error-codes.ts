import { declareError, runAgain } from '../../core/declare-error.ts';
import { formatBytes } from '../../core/wording.ts';
import { listed } from '../../core/words.ts';
import {
  exampleShortage,
  type FileSystem,
  type Shortage,
  shortageAdvice,
  shortageText,
} from '../../engine/hosts/file-systems.ts';
import type { EvictionThreshold } from '../rules/eviction.ts';
import { exampleVersion } from '../rules/example-version.ts';
import { keepData } from '../rules/recovery-advice.ts';

export interface SpaceNeeded {
  readonly host: string;
  readonly shortage: Shortage;
  readonly purposes: readonly string[];
  readonly bytes: number;
  readonly inodes: number;
}

export const noSpace = declareError('NO_SPACE', {
  explanation:
    'A file system of a node has too few free bytes or inodes for a change, or is read-only. fleet has not made that change. For `fleet stop` it is a warning.',
  message: ({ host, shortage, purposes, bytes, inodes }: SpaceNeeded) => {
    const needed = { bytes: formatBytes(bytes), inodes: `${inodes} inodes`, 'write access': 'to write' }[
      shortage.of
    ];
    return `${shortageText(shortage)}, and ${host} needs ${needed} there for ${listed(purposes)}`;
  },
  fix: ({ shortage }, context) =>
    `${shortageAdvice(shortage)}${shortage.of === 'write access' ? '' : ` ${keepData}`} Then ${runAgain(context)}.`,
  example: {
    host: 'server1',
    shortage: exampleShortage('/', 136e6),
    purposes: [`the unpacked k3s ${exampleVersion}`],
    bytes: 300e6,
    inodes: 500,
  },
});

export const noSpaceToStartAgain = noSpace.variant({
  message: ({ host, shortage, bytes }: SpaceNeeded) =>
    `${shortageText(shortage)}, and k3s on ${host} needs ${formatBytes(bytes)} there to start again`,
  fix: ({ shortage }) => `${shortageAdvice(shortage)} Do that before fleet start.`,
  example: { host: 'server1', shortage: exampleShortage('/', 200e6), purposes: [], bytes: 400e6, inodes: 16 },
});

export interface DiskPressure {
  readonly host: string;
  readonly fileSystem: FileSystem;
  readonly threshold: EvictionThreshold;
  /** Free after the change, which writes `purposes`. */
  readonly leftBytes: number;
  readonly purposes: readonly string[];
}

export const diskPressure = declareError('EVICTION_THRESHOLD', {
  explanation:
    'A file system has less free space than the eviction threshold of the kubelet, or would have after a change. It is an error if a k3s release or container images would take a running node below the threshold, and otherwise a warning.',
  message: ({ host, fileSystem, threshold, leftBytes, purposes }: DiskPressure) => {
    const now = `${formatBytes(fileSystem.availableBytes)} of ${formatBytes(fileSystem.sizeBytes)} free`;
    const after =
      purposes.length === 0
        ? ''
        : `, and about ${formatBytes(Math.max(0, leftBytes))} with ${listed(purposes)}`;
    return `the file system ${fileSystem.mountPoint} of ${host} has ${now}${after}; below ${formatBytes(threshold.belowBytes)} (${threshold.setting}) the kubelet evicts pods until ${formatBytes(threshold.untilBytes)} are free`;
  },
  fix: ({ fileSystem: { mountPoint, availableBytes }, threshold: { belowBytes, untilBytes }, leftBytes }) =>
    `Free up at least ${formatBytes((availableBytes < belowBytes ? untilBytes : belowBytes) - leftBytes)} on ${mountPoint}, or enlarge it. Or set lower thresholds with eviction-hard and eviction-minimum-reclaim in kubelet-arg.`,
  example: {
    host: 'server1',
    fileSystem: exampleShortage('/', 1.8e9).fileSystem,
    threshold: { setting: 'nodefs.available<5%', belowBytes: 1.6e9, untilBytes: 4.8e9 },
    leftBytes: 1.5e9,
    purposes: [`the unpacked k3s ${exampleVersion}`],
  },
});
