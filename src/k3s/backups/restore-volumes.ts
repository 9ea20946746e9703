import { FleetError, FleetErrors } from '../../core/errors.ts';
import { groupBy } from '../../core/grouping.ts';
import { oneLine } from '../../core/wording.ts';
import { firstNodeOf } from '../inventory/cluster.ts';
import { settingsOf } from '../inventory/settings.ts';
import { note } from '../operation/context.ts';
import type { HostQueries } from '../operation/query-hosts.ts';
import { type RunOutcome, succeeded } from '../operation/run.ts';
import { stampOf } from '../restore/restore-target.ts';
import { queryServers, readyServer } from '../snapshots/server-states.ts';
import { healthOf } from '../status/health.ts';
import { ClusterObserver, type ObservedCluster } from '../status/observe-cluster.ts';
import { untilHealthy } from '../status/wait.ts';
import { judgeDirectories } from '../volumes/begun-anew.ts';
import { volumesBegunAnew } from '../volumes/error-codes.ts';
import { existingPaths } from '../volumes/facts/directories.ts';
import { asidePath, type Refill } from '../volumes/rules/refill.ts';
import { idOf } from '../volumes/rules/saved-directory.ts';
import { awaitPods } from './await-pods.ts';
import { restoredNotRunning, volumesKept, volumesWithoutCopy } from './error-codes.ts';
import type { Need } from './needs.ts';
import type { OpenFiles } from './open-files.ts';
import { directoriesIn, recordDirectories } from './record.ts';
import { planRefills } from './refills.ts';
import { needsNow } from './restore-plan.ts';

import { apply, limitedTo, querying, type Restoring } from './restoring.ts';
import { type Survey, surveyCluster } from './survey.ts';

export interface RestoredVolume {
  /** `namespace/name`; empty for a retained volume without a claim. */
  readonly claim: string;
  readonly host: string;
  /** The directory with what the volume had before. */
  readonly setAside?: string;
}

/**
 * The last stage of a restore: it puts the volumes back, and waits for the workloads.
 * @param known the survey, if nothing has changed since
 * @throws FleetErrors for the volumes that it cannot bring back, and the workloads that do not run
 */
export async function restoreVolumes(
  restoring: Restoring,
  files: OpenFiles,
  known: Survey | undefined,
): Promise<RunOutcome & { readonly volumes: readonly RestoredVolume[] }> {
  const { loaded, plan, options, context } = restoring;
  const { name: server } = plan.survey
    ? plan.server
    : readyServer((await queryServers(loaded, context)).servers).host;
  const { survey, needs, refills, errors } = await querying(loaded, context, async (query) => {
    const survey = known ?? (await surveyCluster(loaded, query, server, plan.all));
    const needs = needsNow(loaded, survey, plan.all, options.claims ?? [], []);
    for (const need of needs) if (need.next === 'restore') await files.openVolume(need.copy);
    const placing = { survey, files, stamp: stampOf(new Date()), claims: options.claims ?? [] };
    return { survey, needs, ...(await planRefills(loaded, query, needs, placing)) };
  });
  const inputs = {
    speaker: [server],
    refills,
    refilled_volumes: refills.map(({ volumes }) => volumes[0]?.name ?? ''),
  };
  const outcome: RunOutcome =
    refills.length === 0
      ? { status: 'unchanged', errors: [], plan: [] }
      : await apply(restoring, loaded, { playbook: 'restore-volumes', activity: 'repair', inputs });
  return querying(loaded, context, async (query) => {
    const volumes = (await Promise.all(refills.map((refill) => restoredVolumes(query, refill)))).flat();
    for (const { claim, host, setAside } of volumes)
      if (setAside !== undefined)
        note(context, `The previous content of ${claim} is kept until you delete it: ${host}: ${setAside}`);
    if (!succeeded(outcome)) return { ...outcome, volumes };
    await recordRestored(restoring, query, refills, needs);
    const restored = volumes.map(({ claim }) => claim);
    const missing = needs.map(({ volume }) => volume.claim).filter((claim) => !restored.includes(claim));
    const late = await awaitWorkloads(restoring, query, { server, survey, restored, missing });
    FleetErrors.throwIfAny([...errorsOf(needs), ...errors, ...late]);
    return { ...outcome, volumes };
  });
}

/** A restored volume has a new directory, which must not count as begun anew. New servers also learn of the other volumes. */
async function recordRestored(
  { loaded, plan, context }: Restoring,
  query: HostQueries,
  refills: readonly Refill[],
  needs: readonly Need[],
): Promise<void> {
  if (refills.length === 0 && !plan.lacksRecord) return;
  const hosted = refills.flatMap(({ to, volumes }) =>
    volumes.map((volume) => ({ ...volume, host: to.host })),
  );
  const found = await judgeDirectories(loaded, query.reader(hosted), hosted, { saved: {}, pinned: [] });
  const restored = found.flatMap(({ name, directory }) => {
    const need = needs.find(({ volume }) => volume.name === name);
    if (need?.next !== 'restore') return [];
    const { origin = idOf(directory), writtenAtS = [] } = need.copy.saved.directory ?? {};
    return [[name, { inode: directory.inode, bornS: directory.bornS, origin, writtenAtS }] as const];
  });
  const [known, renewed] = [directoriesIn(plan.all), Object.fromEntries(restored)];
  await recordDirectories(loaded, query, (present) => ({ ...known, ...present, ...renewed }), context);
}

async function restoredVolumes(
  query: HostQueries,
  { to, volumes, stamp }: Refill,
): Promise<readonly RestoredVolume[]> {
  const fact = existingPaths(volumes.map((volume) => asidePath(volume, stamp)));
  const existing = (await query.host(to.host, [fact])).of(fact) ?? [];
  return volumes.map((volume) => {
    const setAside = asidePath(volume, stamp);
    return { claim: volume.claim, host: to.host, ...(existing.includes(setAside) ? { setAside } : {}) };
  });
}

export function errorsOf(needs: readonly Need[]): readonly FleetError[] {
  const lost = needs.filter(({ next }) => next === 'lost');
  const anew = needs.flatMap((need) =>
    need.next === 'begun anew' ? { ...need.volume, host: need.on.host.name } : [],
  );
  const kept = groupBy(
    needs.filter(({ next }) => next === 'unreachable'),
    ({ volume }) => volume.node,
  );
  return [
    ...kept.map((onNode) => {
      const [{ on, volume }] = onNode;
      const details = {
        name: on?.host.name ?? volume.node,
        reason: on?.failed?.message,
        volumes: onNode.map((one) => one.volume),
      };
      return new FleetError({ ...volumesKept(details), host: on?.host.name });
    }),
    ...(anew.length === 0 ? [] : [new FleetError(volumesBegunAnew({ volumes: anew }))]),
    ...(lost.length === 0
      ? []
      : [new FleetError(volumesWithoutCopy({ volumes: lost.map(({ volume }) => volume) }))]),
  ];
}

interface Ending {
  readonly server: string;
  readonly survey: Survey;
  /** Claims. */
  readonly restored: readonly string[];
  readonly missing: readonly string[];
}

/** The pods of the volumes. After the loss of the cluster all workloads, unless some cannot run. */
async function awaitWorkloads(
  { loaded, plan, context }: Restoring,
  query: HostQueries,
  { server, survey, restored, missing }: Ending,
): Promise<readonly FleetError[]> {
  const waitMs = settingsOf(firstNodeOf(loaded.cluster())).workloadTimeoutS * 1000;
  const pods = survey.scheduling.pods.filter(({ claims }) =>
    claims.some((claim) => restored.includes(claim)),
  );
  const awaited = {
    restored,
    missing,
    others: survey.volumes.map(({ claim }) => claim),
    workloads: [...new Set(pods.flatMap(({ workload, isTerminating }) => (isTerminating ? [] : workload)))],
  };
  const reasons = await awaitPods(query, server, awaited, waitMs, context);
  if (reasons.length > 0) return [new FleetError(restoredNotRunning({ waitMs, reasons }))];
  const isAway = survey.machines.some(
    ({ failed, node }) => failed && survey.nodes.some(({ name }) => name === node),
  );
  if ((plan.snapshotOf ?? plan.newServers) === undefined || missing.length > 0 || isAway) return [];
  const present = survey.machines.flatMap(({ host, failed }) => (failed === undefined ? host.name : []));
  const observer = new ClusterObserver(limitedTo(loaded, present), query);
  // A load balancer is no workload, and may need settings for the new machines.
  const observe = async (timeoutMs?: number): Promise<ObservedCluster> => {
    const { services, ...rest } = await observer.observe(timeoutMs);
    return { ...rest, services: services && { ...services, addresses: [] } };
  };
  const observed = await untilHealthy({ observe }, { forMs: waitMs, signal: context.signal }, (text) =>
    note(context, text),
  );
  const { failures, starting } = healthOf(observed);
  const problems = [...failures, ...starting].map(oneLine);
  return problems.length === 0 ? [] : [new FleetError(restoredNotRunning({ waitMs, reasons: problems }))];
}
