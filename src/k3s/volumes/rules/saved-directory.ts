import { type Static, Type } from '@sinclair/typebox';

/**
 * How fleet knows the directory of a volume again. If its disk is away, the kubelet creates an empty directory for a `hostPath` volume, and
 * the application begins anew. A copy on a larger disk is another directory too, but has times from before its own birth. Nothing is put
 * into the volume for this, because `initdb` and others refuse a directory with a foreign file. All functions are pure.
 */

export const savedDirectorySchema = Type.Object({
  inode: Type.String(),
  /** In Unix time; 0 if `stat` or the file system does not tell it. */
  bornS: Type.Integer(),
  /** The same for a directory and its copies. */
  origin: Type.String(),
  /** Some modification times of its entries, in ascending order. */
  writtenAtS: Type.Array(Type.Integer()),
});

export type SavedDirectory = Static<typeof savedDirectorySchema>;
export type Directory = Pick<SavedDirectory, 'inode' | 'bornS'>;

export interface FoundDirectory extends Directory {
  /** It has a time of `writtenAtS`, or a later one from before its birth. Only looked for in another directory than the saved one. */
  readonly hasOldTimes: boolean;
  /** It has only directories, as the kubelet makes them. */
  readonly isEmpty: boolean;
}

/** Some file systems number their inodes anew at each mount. */
export function idOf({ inode, bornS }: Directory): string {
  return bornS > 0 ? `born ${bornS}` : `inode ${inode}`;
}

export type Loss = 'missing' | 'begun anew';

/**
 * The one answer to whether a volume has lost its data. An application may empty its own directory, which is no loss.
 * @param saved absent before its first backup
 * @param volumeCreatedS of the PersistentVolume, which a move creates again after it has verified its copy
 */
export function lossOf(
  found: FoundDirectory | undefined,
  saved?: SavedDirectory,
  volumeCreatedS = 0,
): Loss | undefined {
  if (found === undefined) return 'missing';
  return saved !== undefined && hasBegunAnew(saved, found, volumeCreatedS) ? 'begun anew' : undefined;
}

function hasBegunAnew(saved: SavedDirectory, found: FoundDirectory, volumeCreatedS: number): boolean {
  if (idOf(found) === idOf(saved)) return false;
  if (found.bornS === 0) return !found.hasOldTimes;
  // Such as an old copy beneath a mount point.
  if (found.bornS < saved.bornS) return true;
  return found.bornS > volumeCreatedS && !found.hasOldTimes;
}

const sampleSize = 32;

/** Picks `writtenAtS` from the entries of a volume. */
export class TimeSample {
  readonly #own = new Set<number>();
  readonly #others = new Set<number>();
  readonly #earlier: ReadonlySet<number>;

  /** @param earlier of the last save, because in a copy no entry looks written in place */
  constructor(earlier: readonly number[] = []) {
    this.#earlier = new Set(earlier);
  }

  /** An application that begins anew copies files from its image again, with their times. So entries that were written in place count first. */
  add(mtimeS: number, ctimeS: number | undefined): void {
    if (!Number.isSafeInteger(mtimeS)) return;
    const times = mtimeS === ctimeS || this.#earlier.has(mtimeS) ? this.#own : this.#others;
    times.add(mtimeS);
    if (times.size < 2 * sampleSize) return;
    for (const time of ranked(times).slice(sampleSize)) times.delete(time);
  }

  get times(): number[] {
    return ranked(this.#own.size > 0 ? this.#own : this.#others)
      .slice(0, sampleSize)
      .sort((one, other) => one - other);
  }
}

/** The newest, and then by a hash, which spreads the sample over the life of the volume. */
function ranked(times: ReadonlySet<number>): readonly number[] {
  const newest = Math.max(...times);
  const rank = (time: number): number => (time === newest ? -1 : Math.imul(time, 0x9e3779b1) >>> 0);
  return [...times].sort((one, other) => rank(one) - rank(other));
}
