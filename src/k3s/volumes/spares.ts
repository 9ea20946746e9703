import { posix } from 'node:path';
import { formatAge } from '../../core/duration-text.ts';
import { formatBytes } from '../../core/wording.ts';
import type { MeasuredDirectory } from './facts/spare-directories.ts';
import type { MovedVolume } from './rules/move.ts';

/** Directories that no volume owns on their node, and which of them may be the data of a volume. All functions are pure. */

export interface Spare extends MeasuredDirectory {
  readonly host: string;
}

/** The provisioner names a directory `VOLUME_NAMESPACE_CLAIM`. Empty for any other name, such as those that fleet gives. */
export function claimOfDirectory(path: string): string {
  const [, namespace, name] = /^pvc-[^_.]+_([^_]+)_([^_]+)$/.exec(posix.basename(path)) ?? [];
  return name === undefined ? '' : `${namespace}/${name}`;
}

/** A node tells its times in whole seconds. */
const precisionMs = 2000;

export function isWrittenSince({ writtenAtMs }: Spare, sinceMs: number): boolean {
  return writtenAtMs + precisionMs > sinceMs;
}

/**
 * The directory in which the application of a volume has gone on since a moment: the volume was moved, or its claim was made again.
 * @param all the volumes of the cluster. A directory of another one does not count
 */
export function survivorOf(
  volume: MovedVolume,
  spares: readonly Spare[],
  all: readonly MovedVolume[],
  sinceMs: number,
): Spare | undefined {
  const isOfClaim = ({ path }: Spare): boolean =>
    volume.claim !== '' && claimOfDirectory(path) === volume.claim && !all.some((one) => one.path === path);
  const [newest] = spares
    .filter((one) => (one.path === volume.path ? !one.isEmpty : isOfClaim(one)))
    .filter((one) => isWrittenSince(one, sinceMs))
    .sort((one, other) => other.writtenAtMs - one.writtenAtMs || other.bornAtMs - one.bornAtMs);
  return newest;
}

/** What a directory is to the user. @param volumes tell the claim of one that a restore has set aside */
export function originOfSpare(path: string, volumes: readonly Pick<MovedVolume, 'name' | 'claim'>[]): string {
  const [, name] = /^(.*)\.before-restore-[\d-]+$/.exec(posix.basename(path)) ?? [];
  const claim = name === undefined ? claimOfDirectory(path) : volumes.find((one) => one.name === name)?.claim;
  if (name !== undefined) return `what ${claim ? `the claim ${claim}` : 'a volume'} had before a restore`;
  return `no volume owns it, so it may be the only copy of ${claim ? `data of the claim ${claim}` : 'its data'}`;
}

export function sizeAndAge({ usedBytes, writtenAtMs }: MeasuredDirectory, nowMs: number): string {
  const age = `written ${formatAge(Math.max(1000, Math.round((nowMs - writtenAtMs) / 1000) * 1000))} ago`;
  return usedBytes === undefined
    ? `too large to measure now, ${age} or later`
    : `${formatBytes(usedBytes)}, ${age}`;
}

/** A spare directory as reports have it. */
export interface KeptDirectory {
  readonly host: string;
  readonly path: string;
  /** Absent if it is too large to be measured in time. */
  readonly usedBytes?: number | undefined;
  /** Its size, its age and what it is. */
  readonly description: string;
}

export function keptDirectories(
  spares: readonly Spare[],
  volumes: readonly Pick<MovedVolume, 'name' | 'claim'>[],
): readonly KeptDirectory[] {
  return spares
    .filter(({ isEmpty }) => !isEmpty)
    .map((spare) => {
      const { host, path, usedBytes } = spare;
      const description = `${sizeAndAge(spare, Date.now())}: ${originOfSpare(path, volumes)}`;
      return { host, path, usedBytes, description };
    });
}

export function keptText(directories: readonly KeptDirectory[]): string {
  return [
    'These directories are kept until you delete them:',
    ...directories.map(({ host, path, description }) => `  ${host}: ${path} (${description})`),
  ].join('\n');
}
