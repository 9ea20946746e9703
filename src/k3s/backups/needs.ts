import { nearest } from '../../core/nearest.ts';
import type { MovedVolume } from '../volumes/rules/move.ts';
import type { Backup } from './folder.ts';
import type { SavedVolume } from './format.ts';
import type { Machine } from './survey.ts';

/** Decides the least that each volume needs. All functions are pure. */

export interface Copy {
  readonly backup: Backup;
  readonly saved: SavedVolume;
}

export type TiedVolume = MovedVolume & { readonly node: string };

export type Need<Volume = TiedVolume> = { readonly volume: Volume } & (
  | {
      /** `on` is absent if its node is gone, so that it comes to another. */
      readonly next: 'restore';
      readonly copy: Copy;
      readonly on?: Machine;
      readonly setsAside: boolean;
    }
  /** Its node is gone, and this one has its directory. */
  | { readonly next: 'bind'; readonly on: Machine }
  /** Its node may still have it, but cannot be asked. */
  | { readonly next: 'unreachable'; readonly on?: Machine }
  /** Its data is gone, and no backup has it. */
  | { readonly next: 'lost'; readonly on?: Machine }
  /** It has other data than at its last backup, which only the user may replace. */
  | { readonly next: 'begun anew'; readonly on: Machine }
);

export interface Situation {
  /** Newest first. */
  readonly backups: readonly Backup[];
  readonly machines: readonly Machine[];
  /** Whether a Node is declared gone, was removed, or never comes back. */
  readonly isGone: (node: string) => boolean;
  /** Those of `--claim`. */
  readonly claims: readonly string[];
  readonly isExcluded: (claim: string) => boolean;
  /** The names of those PersistentVolumes. */
  readonly begunAnew: readonly string[];
}

/** A claim that was made again has another PersistentVolume, which gets old data only on request. */
export function copyOf(volume: MovedVolume, backups: readonly Backup[], byClaim: boolean): Copy | undefined {
  const copies = backups.flatMap((backup) => backup.volumes.map((saved) => ({ backup, saved })));
  return copies.find(({ saved }) => (byClaim ? saved.claim === volume.claim : saved.name === volume.name));
}

export function needsOf<Volume extends TiedVolume>(
  volumes: readonly Volume[],
  { backups, machines, isGone, claims, isExcluded, begunAnew }: Situation,
): readonly Need<Volume>[] {
  return volumes.flatMap((volume): Need<Volume> | [] => {
    const { claim, node, path } = volume;
    const isNamed = claims.includes(claim);
    const copy = isExcluded(claim) && !isNamed ? undefined : copyOf(volume, backups, isNamed);
    const own = machines.find((machine) => machine.node === node);
    const isThere = own !== undefined && own.failed === undefined;
    if (!isThere && !isGone(node)) return { volume, next: 'unreachable', on: own };
    const on = isThere ? own : machines.find(({ contents }) => contents.get(path) === 'data');
    const content = on?.contents.get(path) ?? 'missing';
    const isLost = content === 'missing' || (content === 'empty' && (copy?.saved.files ?? 0) > 0);
    if (copy !== undefined && (isNamed || isLost))
      return { volume, next: 'restore', copy, on, setsAside: content === 'data' };
    if (isLost) return { volume, next: 'lost', on };
    if (isThere && begunAnew.includes(volume.name)) return { volume, next: 'begun anew', on: own };
    return isThere || on === undefined ? [] : { volume, next: 'bind', on };
  });
}

/** The volumes that the snapshot of a backup has, as far as the backups tell. */
export function volumesOfSnapshot(newest: Backup, backups: readonly Backup[]): readonly TiedVolume[] {
  const all = backups.flatMap(({ volumes }) => volumes);
  const failed = newest.failed.flatMap((one) => all.find(({ name, claim }) => (claim || name) === one) ?? []);
  return [...newest.volumes, ...failed];
}

/** For a claim that is not among them. */
export function similarClaim(claim: string, claims: readonly string[]): string | undefined {
  return claims.find((one) => one.endsWith(`/${claim}`)) ?? nearest(claim, claims);
}
