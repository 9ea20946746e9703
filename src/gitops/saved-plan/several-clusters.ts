import type { Invocation } from '../../cli/command.ts';
import { type ExitCode, exit } from '../../cli/exit-codes.ts';
import { replay } from '../../cli/saved-plan/replay.ts';
import { optionsOf, planCommand } from '../../cli/saved-plan-flags.ts';
import { changeClusters } from '../../clusters/change-clusters.ts';
import { lookAtClusters, type Work } from '../../clusters/inspect-clusters.ts';
import type { Member } from '../../clusters/member.ts';
import { DoneRecord } from '../../clusters/record.ts';
import { FleetError } from '../../core/errors.ts';
import { newSalt } from '../../core/keyed-digest.ts';
import { nameList, oneLine } from '../../core/wording.ts';
import type { PlannedCluster, Rollout, SavedPlan } from './format.ts';
import { writePlan } from './format.ts';
import { noteSaved, notSaved, planCluster, siteRun, stale, upAsSaved } from './one-cluster.ts';

/** A saved plan, and the file that it is in. */
export interface Approved {
  readonly plan: SavedPlan;
  readonly path: string;
}

/** `fleet plan --all --out FILE` */
export async function savePlans(work: Work, path: string): Promise<ExitCode> {
  const salt = newSalt();
  const planned = new Map<string, PlannedCluster>();
  const code = await lookAtClusters({
    ...work,
    run: async (own, { name }) =>
      planCluster(own, await siteRun(own, 'plan'), salt, (made) => planned.set(name, made)),
  });
  const members = work.batches.flatMap(({ clusters }) => clusters);
  const failed = members.filter(({ name }) => !planned.has(name)).map(({ name }) => oneLine(name));
  if (failed.length > 0) throw notSaved(path, `there are errors in ${nameList(failed)}`);
  await writePlan(path, {
    options: await optionsOf(work.invocation),
    salt,
    rollout: rolloutOf(work),
    clusters: [...planned].map(([name, one]) => ({ name, ...one })),
  });
  noteSaved(work.invocation, path);
  return code;
}

function rolloutOf({ batches, waves: { atOnce, stopAfter, waves } }: Work): Rollout {
  return {
    atOnce,
    ...(stopAfter === undefined ? {} : { stopAfter }),
    waves: waves.length,
    batches: batches.map(({ clusters, ...batch }) => ({
      ...batch,
      clusters: clusters.map(({ name, labels, inventory, cluster }) => ({
        name,
        labels,
        inventory,
        ...(cluster === undefined ? {} : { cluster }),
      })),
    })),
  };
}

/** The clusters of a plan, whatever others there are now. @throws FleetError PLAN_STALE if one is gone */
export function plannedMembers(all: readonly Member[], { plan, path }: Approved): readonly Member[] {
  const wanted = plan.rollout?.batches.flatMap(({ clusters }) => clusters) ?? [];
  const found = wanted.map(
    // An inventory that cannot be read has errors to tell, and is not gone.
    ({ name, inventory }) =>
      all.find((member) => member.name === name) ??
      all.find((member) => member.isUnread === true && member.inventory === inventory),
  );
  const gone = wanted.filter((_, index) => found[index] === undefined).map(({ name }) => oneLine(name));
  if (gone.length > 0) throw stale([`no inventory any more: ${nameList(gone)}`], plan, path);
  return all.filter((member) => found.includes(member));
}

/** `fleet up FILE` for a plan of several clusters: looks at all before it changes the first, and at each again when its turn comes. */
export async function upClustersAsSaved(work: Work, approved: Approved): Promise<ExitCode> {
  const { plan, path } = approved;
  const order = orderDifferences(plan.rollout, rolloutOf(work));
  if (order.length > 0) throw stale(order, plan, path);
  const clusters = new Map(plan.clusters.map((cluster) => [cluster.name, cluster]));
  const run: Work['run'] = (own, { name }) => {
    const saved = clusters.get(name);
    if (saved === undefined) throw new Error(`${name} is not in the plan`);
    return upAsSaved(own, saved, approved);
  };

  // What an earlier run of this plan has done is not to be done any more, and no difference.
  const record = new DoneRecord('up', plan.salt);
  await record.read();
  const batches = work.batches
    .map((batch) => ({
      ...batch,
      clusters: batch.clusters.filter((one) => record.doneAt(one) === undefined),
    }))
    .filter((batch) => batch.clusters.length > 0);
  const looked = await lookAtClusters({
    ...work,
    command: 'plan',
    batches,
    run,
    invocation: withSettings(work.invocation, { check: true }),
  });
  if (looked === exit.stale)
    throw new FleetError({
      code: 'PLAN_STALE',
      message: 'the saved plan does not fit all clusters any more, and none was changed',
      fix: `Undo what differs and run it again, or save a new plan and have it approved: ${planCommand(plan, path)}`,
    });
  if (looked !== exit.changes || work.invocation.settings.check) return looked;
  return changeClusters({ ...work, run, record, invocation: withSettings(work.invocation, { yes: true }) });
}

function withSettings(invocation: Invocation, more: Partial<Invocation['settings']>): Invocation {
  return { ...invocation, settings: { ...invocation.settings, ...more } };
}

function orderDifferences(saved: Rollout | undefined, now: Rollout): readonly string[] {
  const orderIn = (rollout: Rollout | undefined): string =>
    (rollout?.batches ?? [])
      .map(({ clusters }) => clusters.map(({ name }) => name).join(', '))
      .join('; then ');
  const rulesIn = (rollout: Rollout | undefined): string =>
    JSON.stringify([
      rollout?.atOnce,
      rollout?.stopAfter,
      rollout?.batches.map(({ pause, stopAfter }) => [pause?.asks, pause?.durationMs, stopAfter]),
    ]);
  if (orderIn(saved) !== orderIn(now))
    return [oneLine(`another order of the clusters: ${orderIn(now)}, not ${orderIn(saved)}`)];
  return rulesIn(saved) === rulesIn(now) ? [] : ['other pauses or limits in the waves file'];
}

/** `fleet show FILE`: what `plan --all` printed. */
export async function showPlans(invocation: Invocation, plan: SavedPlan, rollout: Rollout): Promise<void> {
  const { atOnce, stopAfter, waves, batches } = rollout;
  const events = new Map(plan.clusters.map((cluster) => [cluster.name, cluster.events]));
  await lookAtClusters({
    invocation,
    command: 'plan',
    // Only their number is shown.
    waves: { atOnce, stopAfter, waves: Array.from({ length: waves }, () => ({ clusters: 'all' })) },
    batches: batches.map(({ clusters, pause, ...batch }) => ({
      ...batch,
      ...(pause === undefined ? {} : { pause: { durationMs: undefined, ...pause } }),
      clusters: clusters.map((one) => ({
        ...one,
        otherNames: [],
        where: { file: one.inventory },
        errors: [],
      })),
    })),
    run: (own, { name }) => replay(own, events.get(name) ?? []),
  });
}
