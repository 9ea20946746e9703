import { groupBy } from '../../core/grouping.ts';
import { idOf } from '../volumes/rules/saved-directory.ts';
import type { Backup, Copy } from './folder.ts';
import { filesOfVolume, type Hold, heldForDays, labelOf, type SavedVolume } from './format.ts';

/** Decides what `--keep` deletes. All functions are pure. */

const dayMs = 86_400_000;
const warnsForDays = 7;

export interface RetentionRules {
  readonly keep: number;
  /** The claims of the cluster, and the names of its PersistentVolumes. */
  readonly existing: ReadonlySet<string>;
  readonly isExcluded: (claim: string) => boolean;
}

/** The last copy of a volume that the newest backup lacks. */
export interface HeldCopy extends Copy {
  readonly until: Hold['until'];
  /** The volume is gone or has begun anew, and this is the first save to find that, or one in the last week of the copy. */
  readonly warns: boolean;
}

export interface Retention {
  /** For the newest backup. It also has those that are over, while their backup has not expired. */
  readonly holds: Hold[];
  readonly held: readonly HeldCopy[];
  /** Each with the volumes that stay. */
  readonly expired: readonly { readonly backup: Backup; readonly held: readonly SavedVolume[] }[];
}

/**
 * The newest `keep` backups stay whole, complete or not. Of the others only the last good copy of a volume stays: while its claim exists and
 * has no newer one, and from then on for 90 days.
 * @param newest the save that is about to finish, whatever the clock says
 * @param older the other backups of its cluster, newest first
 */
export function retentionOf(
  newest: Pick<Backup, 'createdAt' | 'volumes'>,
  older: readonly Backup[],
  { keep, existing, isExcluded }: RetentionRules,
): Retention {
  const nowMs = Date.parse(newest.createdAt);
  const earlier = new Map(
    older.toReversed().flatMap(({ holds = [] }) => holds.map((hold) => [keyOf(hold), hold] as const)),
  );
  const newer = new NewerCopies(newest.volumes);
  const holds: Hold[] = [];
  const held: HeldCopy[] = [];
  for (const backup of older) {
    for (const saved of backup.volumes) {
      const ofVolume = newer.ofVolume(saved);
      // A retained volume is saved without its claim, by which a restore finds it.
      if (ofVolume.some((other) => other.claim === saved.claim && isSameDirectory(saved, other))) continue;
      const isNeeded =
        (existing.has(saved.name) && ofVolume.length === 0) ||
        (existing.has(saved.claim) && !newer.hasClaim(saved));
      if (!isNeeded && isExcluded(saved.claim)) continue;
      const names = { backup: backup.name, volume: saved.name };
      const before = earlier.get(keyOf(names));
      const until = isNeeded
        ? undefined
        : (before?.until ?? new Date(nowMs + heldForDays * dayMs).toISOString());
      holds.push({ ...names, until });
      const leftMs = until === undefined ? Number.POSITIVE_INFINITY : Date.parse(until) - nowMs;
      const isFirst = before === undefined || (until !== undefined && before.until === undefined);
      const goesOn = isNeeded
        ? existing.has(saved.name)
        : ofVolume.some((other) => isCopied(saved, other) || isSameDirectory(saved, other));
      if (leftMs > 0)
        held.push({ backup, saved, until, warns: !goesOn && (isFirst || leftMs <= warnsForDays * dayMs) });
    }
    // A damaged copy replaces no older one. It stays too, because a NAS may only have failed to answer.
    newer.add(
      backup.volumes.filter((one) => !filesOfVolume(one).some(({ name }) => backup.damaged.includes(name))),
    );
  }
  const staying = older.filter(({ isExpired }) => !isExpired).slice(0, keep - 1);
  const heldIn = new Map(groupBy(held, ({ backup }) => backup.name).map((all) => [all[0].backup, all]));
  const expired = older
    .filter((backup) => !staying.includes(backup))
    .map((backup) => ({ backup, held: (heldIn.get(backup) ?? []).map(({ saved }) => saved) }));
  return { holds, held, expired };
}

function keyOf({ backup, volume }: Hold): string {
  return `${backup}/${volume}`;
}

/** After a restore, a move or a new disk the last copy from before stays too: only the times of some files vouch for the new directory. */
function isSameDirectory(one: SavedVolume, other: SavedVolume): boolean {
  return one.directory === undefined || other.directory === undefined
    ? one.installation === other.installation
    : one.node === other.node && idOf(one.directory) === idOf(other.directory);
}

function isCopied({ directory }: SavedVolume, other: SavedVolume): boolean {
  return directory !== undefined && directory.origin === other.directory?.origin;
}

/** The good copies in the backups so far. */
class NewerCopies {
  readonly #byName = new Map<string, SavedVolume[]>();
  readonly #claims = new Set<string>();

  constructor(volumes: readonly SavedVolume[]) {
    this.add(volumes);
  }

  add(volumes: readonly SavedVolume[]): void {
    for (const volume of volumes) {
      this.#byName.set(volume.name, [...this.ofVolume(volume), volume]);
      this.#claims.add(labelOf(volume));
    }
  }

  ofVolume({ name }: SavedVolume): readonly SavedVolume[] {
    return this.#byName.get(name) ?? [];
  }

  hasClaim({ claim }: SavedVolume): boolean {
    return this.#claims.has(claim);
  }
}
