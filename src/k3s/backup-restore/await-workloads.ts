import { setTimeout as sleep } from 'node:timers/promises';
import { formatDeadline } from '../../core/duration-text.ts';
import { FleetError } from '../../core/errors.ts';
import { PrintedMessages } from '../../core/repeated-messages.ts';
import { oneLine } from '../../core/wording.ts';
import { askApi } from '../backups/storage.ts';
import { atPresent, isRun } from '../health/not-running.ts';
import { firstNodeOf } from '../inventory/cluster.ts';
import { settingsOf } from '../inventory/settings.ts';
import { note, type OperationContext } from '../operation/context.ts';
import { type HostQueries, withHostQueries } from '../operation/query-hosts.ts';
import { errorGraceS } from '../pods/pod-verdict.ts';
import { stagesOf } from '../recovery/stages.ts';
import { machinesOf, workingServer } from '../restore/observation.ts';
import { restoredNotRunning } from '../status/error-codes.ts';
import { healthOf } from '../status/health.ts';
import { ClusterObserver, type ObservedCluster } from '../status/observe-cluster.ts';
import { untilHealthy } from '../status/wait.ts';
import { claimPods } from '../volumes/claim-pods.ts';
import { type Pod, provenAfterS } from '../workloads/workload-state.ts';
import { limitedTo, type Restoring } from './runs.ts';

/** The end of a restore, which needs no run and no lock. */

export interface Awaited {
  readonly restored: readonly string[];
  /** Their pods count only while they start, as after a restore that was killed in this wait. */
  readonly others: readonly string[];
  /** No pod that uses one of these can start. */
  readonly missing: readonly string[];
  /** The workloads that had a pod with a restored claim. */
  readonly workloads: readonly string[];
}

/** A Job may end instead. A pure function. */
export function whyNotRunning(
  all: readonly Pod[],
  { restored, missing, workloads }: Awaited,
): readonly string[] {
  const pods = all.filter(({ isTerminating }) => !isTerminating);
  const waiting = pods.filter((pod) => {
    const uses = (claims: readonly string[]): boolean => pod.claims.some((claim) => claims.includes(claim));
    if (uses(missing) || pod.workload.startsWith('Job ')) return false;
    if (uses(restored)) return !pod.isAvailable || pod.runsForS < provenAfterS;
    return !pod.isReady && (pod.isStarting || pod.ageS < errorGraceS);
  });
  return [
    ...workloads
      .filter((name) => !/^(?:Pod|Job) /.test(name) && !pods.some(({ workload }) => workload === name))
      .map((name) => `${name} has no pod`),
    ...waiting.map(
      ({ namespace, name, reason }) => `pod ${namespace}/${name}: ${reason || 'it has just started'}`,
    ),
  ];
}

/** @returns the reasons that are left at the deadline */
async function untilNone(
  reasons: () => Promise<readonly string[]>,
  forMs: number,
  context: OperationContext,
): Promise<readonly string[]> {
  const deadline = performance.now() + forMs;
  const printed = new PrintedMessages();
  for (;;) {
    const left = await reasons().catch(({ message }: Error) => [message]);
    const leftMs = deadline - performance.now();
    if (left[0] === undefined || leftMs <= 0) return left;
    const text = oneLine(left[0]);
    if (!printed.has(text)) note(context, `waiting for up to ${formatDeadline(leftMs)}: ${text}`);
    printed.add(text);
    await sleep(500, undefined, { signal: context.signal });
  }
}

interface Ending {
  /** Claims. */
  readonly restored: readonly string[];
  /** The cluster has new servers, so all workloads count, and not only those with volumes. */
  readonly isWhole: boolean;
}

/** @returns an error for the workloads that do not run in time. Those whose volume is still missing do not count. */
export function awaitWorkloads(
  restoring: Restoring,
  { restored, isWhole }: Ending,
): Promise<readonly FleetError[]> {
  const { loaded, observation, wish, way, context } = restoring;
  const waitMs = settingsOf(firstNodeOf(loaded.cluster())).workloadTimeoutS * 1000;
  const unplaced = stagesOf(way, 'fill', 'bind').flatMap(({ volume: { claim } }) =>
    restored.includes(claim) ? [] : claim,
  );
  const missing = [...(way.left?.claims ?? []), ...unplaced];
  const usersOf = (some: readonly string[]): readonly string[] =>
    (wish.storage?.scheduling.pods ?? []).flatMap(({ claims, workload, isTerminating }) =>
      !isTerminating && claims.some((claim) => some.includes(claim)) ? workload : [],
    );
  const others = wish.storage?.volumes.map(({ claim }) => claim) ?? [];
  const awaited = { restored, missing, others, workloads: [...new Set(usersOf(restored))] };
  const fact = claimPods([...restored, ...others].map((claim) => ({ claim })));
  const server = workingServer(observation)?.host ?? '';
  const isAway = observation.silent.some(({ node }) => observation.nodes?.some(({ name }) => name === node));
  return withHostQueries(loaded, context, { asRoot: true }, async (query) => {
    const ofPods = await untilNone(
      async () => whyNotRunning(await askApi(query, server, fact), awaited),
      waitMs,
      context,
    );
    const reasons =
      ofPods.length > 0 || !isWhole || isAway
        ? ofPods
        : await problemsOfCluster(restoring, query, usersOf(missing), waitMs);
    return reasons.length === 0 ? [] : [new FleetError(restoredNotRunning({ waitMs, reasons }))];
  });
}

/** @param exempt workloads as `Kind namespace/name` */
async function problemsOfCluster(
  { loaded, observation, context }: Restoring,
  query: HostQueries,
  exempt: readonly string[],
  forMs: number,
): Promise<readonly string[]> {
  const observer = new ClusterObserver(
    limitedTo(
      loaded,
      machinesOf(observation).map(({ host }) => host),
    ),
    query,
  );
  // The restore has reported the volumes. A load balancer may need settings for the new machines, and Jobs and budgets tell of the
  // time of the backup.
  const observe = async (timeoutMs?: number): Promise<ObservedCluster> => {
    const { services, ...rest } = await observer.observe(timeoutMs);
    const pods = atPresent(services?.pods ?? []).filter(
      ({ kind, namespace, name }) =>
        !isRun({ kind }) &&
        kind !== 'PodDisruptionBudget' &&
        !exempt.includes(`${kind} ${namespace}/${name}`),
    );
    return {
      ...rest,
      services: services && { ...services, pods, gone: [], addresses: [], lostVolumes: [], begunAnew: [] },
    };
  };
  const observed = await untilHealthy({ observe }, { forMs, signal: context.signal }, (text) =>
    note(context, text),
  );
  const { failures, starting } = healthOf(observed);
  return [...failures, ...starting].map(oneLine);
}
