import { join } from 'node:path';
import type { Problem } from '../../core/errors.ts';
import { quote } from '../../core/shell.ts';
import {
  backupLacks,
  claimsDeleted,
  claimsMadeAgain,
  earlierClusterFound,
  momentsMixed,
  volumesMayBeNew,
} from '../backups/error-codes.ts';
import { installationOf } from '../backups/facts.ts';
import type { Backup } from '../backups/folder.ts';
import { labelOf } from '../backups/format.ts';
import { note, warn } from '../operation/context.ts';
import { withHostQueries } from '../operation/query-hosts.ts';
import { stagesOf } from '../recovery/stages.ts';
import { copyOf } from '../recovery/volume-stages.ts';
import type { Claims } from '../volumes/error-codes.ts';
import { groupsOf } from '../volumes/groups.ts';
import type { MovedVolume } from '../volumes/rules/move.ts';
import type { Restoring } from './runs.ts';

/** Says what a restore leaves alone, and which command would bring it back. Otherwise it would end as if all were well. */
export async function reportDoubts(restoring: Restoring, isIdle: boolean): Promise<void> {
  const { wish, way, context } = restoring;
  const [newest] = wish.backups;
  const mixed = mixedMoments(restoring).map((volumes) => momentsMixed({ volumes }));
  const others = wish.claims.length > 0 ? [] : await ofOtherClaims(restoring);
  for (const warning of [...mixed, ...(way.warnings ?? []), ...others]) warn(context, warning);
  if (isIdle)
    note(
      context,
      `Nothing to restore: no volume has lost its data.\nTo take a volume back to the backup, add --claim NAMESPACE/NAME.\n${objectsAdvice(newest)}\nTo test the backup: fleet backup verify`,
    );
  const isRemade = stagesOf(way, 'fill').some(
    ({ volume, copy }) => copy !== undefined && copy.saved.name !== volume.name,
  );
  if (isRemade && wish.storage !== undefined)
    note(
      context,
      `Only the data of the claims comes back. Objects that were made by hand, such as Secrets, do not.\n${objectsAdvice(newest)}`,
    );
}

function objectsAdvice({ path, snapshot, token }: Backup): string {
  const how =
    snapshot === undefined
      ? 'restore the external database with its own tools'
      : `fleet snapshot restore ${quote(join(path, snapshot.name))} --token ${quote(join(path, token.name))}`;
  return `To take all objects of the cluster back, which undoes their later changes: ${how}`;
}

async function ofOtherClaims(restoring: Restoring): Promise<readonly Problem[]> {
  const { backups, earlier, storage, isExcluded } = restoring.wish;
  const [{ stages, left }, [newest]] = [restoring.way, backups];
  const saved = backups.flatMap(({ volumes }) => volumes);
  const exists = (claim: string): boolean => storage?.claims.some((one) => one.claim === claim) ?? true;
  const deleted = [...new Set(saved.map(({ claim }) => claim))].filter(
    (claim) => claim !== '' && !exists(claim) && !isExcluded(claim),
  );
  const remade = newest.volumes.flatMap(({ name, claim }) =>
    storage?.claims.some((one) => one.claim === claim && one.volume !== name) && !left?.claims.includes(claim)
      ? claim
      : [],
  );
  const lacking =
    storage === undefined
      ? newest.failed.filter((label) => !saved.some((one) => labelOf(one) === label))
      : [];
  const anew = await begunAnew(restoring);
  return [
    ...(earlier !== undefined && (storage === undefined || stages.length === 0)
      ? [earlierClusterFound(earlier)]
      : []),
    ...(lacking.length === 0 ? [] : [backupLacks({ path: newest.path, failed: lacking })]),
    ...(deleted.length === 0 ? [] : [claimsDeleted({ claims: deleted })]),
    ...(remade.length === 0 ? [] : [claimsMadeAgain({ claims: remade })]),
    ...(anew.length === 0 ? [] : [volumesMayBeNew({ claims: anew })]),
  ];
}

/** The volumes that a pod uses together, and that will not all be of one backup. An excluded one never is. */
function mixedMoments({ wish: { storage, backups }, way }: Restoring): readonly Claims[] {
  if (storage === undefined) return [];
  const sourceOf = ({ name }: MovedVolume): string | undefined =>
    stagesOf(way, 'fill').find(({ volume }) => volume.name === name)?.copy?.backup.path;
  const isSaved = (volume: MovedVolume): boolean =>
    backups.some(({ volumes }) => volumes.some((one) => labelOf(one) === labelOf(volume)));
  return groupsOf(storage.volumes, storage.scheduling)
    .map(({ volumes }) => volumes.filter(isSaved))
    .filter((volumes) => new Set(volumes.map(sourceOf)).size > 1);
}

/** The claims with data whose directory the kubelet may have created again, if their copy does not tell which directory it is of. */
function begunAnew({ loaded, wish, context }: Restoring): Promise<readonly string[]> {
  return withHostQueries(loaded, context, { asRoot: true }, async (query) => {
    const claims = (wish.storage === undefined ? [] : wish.judged).map(async (volume) => {
      const { saved } = copyOf(volume, wish.backups) ?? {};
      if (volume.saved !== undefined || saved?.isHostPath !== true || volume.directory?.isEmpty !== false)
        return [];
      return (await query.ask(volume.host, installationOf(volume.path))) === saved.installation
        ? []
        : volume.claim;
    });
    return (await Promise.all(claims)).flat();
  });
}
