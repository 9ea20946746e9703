import { basename, dirname } from 'node:path';
import { FleetError } from '../../core/errors.ts';
import { goodCopyFound } from '../backups/error-codes.ts';
import { type Backup, type Copy, findBackups } from '../backups/folder.ts';
import { labelOf } from '../backups/format.ts';
import { timeText } from '../history/history.ts';
import { stagesOf } from '../recovery/stages.ts';
import type { Restoring } from './runs.ts';

/**
 * Checks the files that the stages need, before anything changes. A restore reads each volume to its end before it replaces anything, and
 * a dry run does that here. An older copy never takes the place of a damaged one unasked.
 * @throws FleetError BACKUP_DAMAGED, with the command that takes the newest good copies
 */
export async function openCopies(restoring: Restoring): Promise<void> {
  const { way, wish, files, options } = restoring;
  const [newest] = wish.backups;
  const resets = stagesOf(way, 'reset').some(({ data }) => data === 'snapshot');
  // A wrong key must show before the day on which it is needed.
  const ofSnapshot = await damageOf(
    resets ? files.checkSnapshot(newest) : files.checkKey(newest, options.requiresKey),
  );
  const check = (copy: Copy): Promise<void> =>
    options.dryRun ? files.checkVolume(copy) : files.openVolume(copy);
  const copies = stagesOf(way, 'fill').flatMap(({ because, copy }) =>
    because === 'excluded' ? [] : (copy ?? []),
  );
  const damaged = new Map<Copy, FleetError>();
  for (const copy of copies) {
    const damage = await damageOf(check(copy));
    if (damage !== undefined) damaged.set(copy, damage);
  }
  const [damage = undefined] = [ofSnapshot ?? [], ...damaged.values()].flat();
  if (damage === undefined) return;
  const siblings = findBackups(dirname(newest.path)).backups.filter(
    ({ cluster }) => cluster.id === newest.cluster.id,
  );
  const before = ({ createdAt }: Backup): readonly Backup[] =>
    siblings.filter((one) => one.createdAt < createdAt);
  const base = ofSnapshot && (await firstGood(before(newest), (backup) => files.checkSnapshot(backup)));
  const pinned: Copy[] = [];
  for (const copy of copies) {
    const ofClaim = (backup: Backup): readonly Copy[] =>
      backup.volumes.flatMap((saved) => (labelOf(saved) === labelOf(copy.saved) ? { backup, saved } : []));
    // With an older snapshot, the volumes still get their newest copies.
    const good = damaged.has(copy)
      ? await firstGood(before(copy.backup).flatMap(ofClaim), check)
      : base && copy;
    if (damaged.has(copy) && good === undefined) throw damaged.get(copy);
    if (good !== undefined) pinned.push(good);
  }
  const found = ofSnapshot ? base : pinned[0]?.backup;
  if (found === undefined) throw damage;
  const claims = [
    ...pinned.map(({ saved, backup }) => `${labelOf(saved)}@${basename(backup.path)}`),
    ...(options.claims ?? []).filter(
      (claim) => !pinned.some(({ saved }) => labelOf(saved) === claim.split('@')[0]),
    ),
  ];
  const words = [
    base?.path ?? options.path,
    ...(options.gone ?? []).flatMap((host) => ['--gone', host]),
    ...claims.flatMap((claim) => ['--claim', claim]),
  ];
  throw new FleetError({
    ...goodCopyFound({ damage: damage.message, time: timeText(found.createdAt), words }),
    where: damage.where,
  });
}

function damageOf(check: Promise<void>): Promise<FleetError | undefined> {
  return check.then(
    () => undefined,
    (error: unknown) =>
      error instanceof FleetError && error.code === 'BACKUP_DAMAGED' ? error : Promise.reject(error),
  );
}

async function firstGood<Item>(
  items: readonly Item[],
  check: (item: Item) => Promise<void>,
): Promise<Item | undefined> {
  for (const item of items) if ((await damageOf(check(item))) === undefined) return item;
  return undefined;
}
