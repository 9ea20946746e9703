import type { Problem } from '../../core/errors.ts';
import type { HostQueries } from '../operation/query-hosts.ts';
import type { Claims } from '../volumes/error-codes.ts';
import { groupsOf } from '../volumes/groups.ts';
import type { MovedVolume } from '../volumes/rules/move.ts';
import {
  backupLacks,
  claimsMadeAgain,
  earlierClusterFound,
  momentsMixed,
  volumesMayBeNew,
} from './error-codes.ts';
import { installationOf } from './facts.ts';
import { copyOf } from './needs.ts';
import type { RestorePlan, RestoreRequest } from './restore-plan.ts';

/** The losses that a restore leaves alone. Without a warning it would end as if all were well. */
export async function doubtsAbout(
  plan: RestorePlan,
  query: HostQueries,
  { claims: named = [] }: RestoreRequest,
): Promise<readonly Problem[]> {
  const mixed = mixedMoments(plan).map((volumes) => momentsMixed({ volumes }));
  if (named.length > 0) return mixed;
  const { newest, all, earlier, survey, snapshotOf, needs } = plan;
  const remade = newest.volumes
    .filter(({ name, claim }) => claim !== '' && survey?.volumes.every((one) => one.name !== name))
    .map(({ claim }) => claim);
  const lacking = (snapshotOf?.failed ?? []).filter(
    (failed) => !all.some(({ volumes }) => volumes.some(({ name, claim }) => (claim || name) === failed)),
  );
  const anew = await begunAnew(plan, query);
  return [
    ...mixed,
    ...(earlier !== undefined && (snapshotOf !== undefined || needs.length === 0)
      ? [earlierClusterFound(earlier)]
      : []),
    ...(lacking.length === 0 ? [] : [backupLacks({ path: newest.path, failed: lacking })]),
    ...(remade.length === 0 || plan.finishes ? [] : [claimsMadeAgain({ claims: remade })]),
    ...(anew.length === 0 ? [] : [volumesMayBeNew({ claims: anew })]),
  ];
}

/** The volumes that a pod uses together, and that will not all be of one backup. An excluded one never is. */
function mixedMoments({ survey, needs, all }: RestorePlan): readonly Claims[] {
  if (survey === undefined) return [];
  const sourceOf = ({ name }: MovedVolume): string | undefined => {
    const need = needs.find(({ volume }) => volume.name === name);
    return need?.next === 'restore' ? need.copy.backup.path : undefined;
  };
  return groupsOf(survey.volumes, survey.scheduling)
    .map(({ volumes }) => volumes.filter((volume) => copyOf(volume, all, true) !== undefined))
    .filter((volumes) => new Set(volumes.map(sourceOf)).size > 1);
}

/** The claims with data whose directory the kubelet may have created again, if their copy does not tell which directory it is of. */
async function begunAnew(
  { survey, machines, all }: RestorePlan,
  query: HostQueries,
): Promise<readonly string[]> {
  const claims = (survey?.volumes ?? []).map(async (volume) => {
    const { saved } = copyOf(volume, all, false) ?? {};
    const machine = machines.find(({ node }) => node === volume.node);
    const isKnown = survey?.judged.some((one) => one.name === volume.name && one.saved !== undefined);
    if (isKnown || saved?.isHostPath !== true || machine?.contents.get(volume.path) !== 'data') return [];
    const fact = installationOf(volume.path);
    return (await query.host(machine.host.name, [fact])).of(fact) === saved.installation ? [] : volume.claim;
  });
  return (await Promise.all(claims)).flat();
}
