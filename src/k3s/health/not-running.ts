import { groupBy } from '../../core/grouping.ts';
import type { StringMap } from '../../kubernetes/api-object.ts';
import { jobLabel } from '../charts/facts/helm-job-log.ts';
import { lastEventAmong } from '../pods/pod-events.ts';
import { errorGraceS, judgePod, type NodeStates } from '../pods/pod-verdict.ts';
import { selects } from '../rules/selectors.ts';
import { addonNamespace } from './facts/absent-addons.ts';
import type { ClusterWorkloads } from './facts/cluster-workloads.ts';
import type { UnmetBudget } from './facts/unmet-budgets.ts';
import {
  type Evidence,
  failed,
  isLive,
  type JudgedPod,
  type Named,
  type NotRunning,
  titleOf,
  worstOf,
} from './finding.ts';
import { unlessLasting } from './outage.ts';
import { judgeReplicas } from './replicas.ts';
import { failedRun, judgeCronJob, judgeOpenJob } from './runs.ts';

/** These end by themselves. */
export function isRun({ kind }: Pick<Named, 'kind'>): boolean {
  return kind === 'Job' || kind === 'CronJob';
}

/** False for what is merely starting while its workload has all its replicas, and for a starting Job or bare pod. */
export function isListed({ isStarting, kind, ready = 0, wanted = 1 }: NotRunning): boolean {
  return !isStarting || (!isRun({ kind }) && kind !== 'Pod' && ready < wanted);
}

/** For those who wait for pods to run, and not for a time without trouble. */
export function atPresent(all: readonly NotRunning[]): readonly NotRunning[] {
  return all.flatMap((one) => {
    if (!one.mayBeOver) return one;
    return (one.ready ?? 0) < (one.wanted ?? 0) ? { ...one, isStarting: true } : [];
  });
}

/** All that is not shown to work, each with its most serious reason. A pure function. */
export function notRunningIn(workloads: ClusterWorkloads, nodes: NodeStates): readonly NotRunning[] {
  const { nowS, controllers, events = [], absentAddons = [] } = workloads;
  const evidence = { nowS, events };
  const around = { nowS, nodes, lastEvent: lastEventAmong(events.filter(({ kind }) => kind === 'Pod')) };
  const judged = workloads.pods.map((pod): JudgedPod => ({ pod, verdict: judgePod(pod, around) }));
  const byWorkload = new Map(
    groupBy(judged, ({ pod }) => pod.workload).map((same) => [same[0].pod.workload, same]),
  );
  const podsOf = (named: Named): readonly JudgedPod[] => byWorkload.get(titleOf(named)) ?? [];
  const listed = new Set(
    [...controllers, ...(workloads.jobs ?? []).map((job) => ({ ...job, kind: 'Job' }))].map(titleOf),
  );
  const others = [...byWorkload].flatMap(([title, pods]) => (listed.has(title) ? [] : [pods]));
  const all: readonly NotRunning[] = [
    ...controllers.flatMap((one) => judgeReplicas(one, podsOf(one), evidence) ?? []),
    ...ofJobs(workloads, podsOf, evidence),
    ...others.flatMap((pods) => ofOtherOwner(pods, evidence) ?? []),
    ...(workloads.budgets ?? []).flatMap((one) => ofBudget(one, workloads, others.flat()) ?? []),
    ...absentAddons.map(({ name, reason, hasFailed }) => ({
      kind: 'Deployment',
      namespace: addonNamespace,
      name,
      reason,
      isStarting: !hasFailed,
    })),
  ];
  const keyOf = ({ namespace, name, kind }: Named): string => `${namespace}/${name} ${kind}`;
  return groupBy(all, keyOf)
    .map((same) => same.find(({ isStarting }) => !isStarting) ?? same[0])
    .sort((one, other) => (keyOf(one) < keyOf(other) ? -1 : 1));
}

/** The Jobs of a CronJob have its name. */
function ofJobs(
  { jobs = [], cronJobs = [] }: ClusterWorkloads,
  podsOf: (named: Named) => readonly JudgedPod[],
  evidence: Evidence,
): readonly NotRunning[] {
  const byOwner = new Map(
    groupBy(jobs, ({ owner, uid }) => owner.uid || uid).map((same) => [
      same[0].owner.uid || same[0].uid,
      same,
    ]),
  );
  const ofCronJobs = cronJobs.flatMap((cronJob) => {
    const own = byOwner.get(cronJob.uid) ?? [];
    byOwner.delete(cronJob.uid);
    if (cronJob.isSuspended) return [];
    const whys = [
      judgeCronJob(cronJob, own, evidence),
      ...own.map((job) => judgeOpenJob(job, podsOf({ ...job, kind: 'Job' }), evidence)),
    ];
    return whys.flatMap((why) =>
      why ? { kind: 'CronJob', namespace: cronJob.namespace, name: cronJob.name, ...why } : [],
    );
  });
  const ofOthers = [...byOwner.values()].flatMap((own) => {
    const run = failedRun(own);
    return own.flatMap((job) => {
      const named = { kind: 'Job', namespace: job.namespace, name: job.name };
      const why =
        job === run && !job.isOfChart && !job.isHook
          ? failed(`the Job has failed, and counts until it is deleted: ${job.failure}`)
          : judgeOpenJob(job, podsOf(named), evidence);
      return why ? { ...named, ...why } : [];
    });
  });
  return [...ofCronJobs, ...ofOthers];
}

/** The pods of an operator, or one pod without a controller. One that has failed counts only if it should not end. */
function ofOtherOwner(
  pods: readonly [JudgedPod, ...JudgedPod[]],
  evidence: Evidence,
): NotRunning | undefined {
  const [{ pod: first }] = pods;
  // Its chart has the verdict, and a Job that is not listed has just been created or deleted.
  if (jobLabel in first.labels || first.owner.kind === 'Job') return undefined;
  const worst = worstOf(pods.filter((one) => isLive(one) || (!one.pod.isTerminating && !one.pod.mayEnd)));
  if (worst === undefined) return undefined;
  // A static pod belongs to its Node.
  const [kind = '', name = ''] =
    first.owner.kind === 'Node' ? ['Pod', first.name] : first.workload.split(/ [^/]*\//);
  const named = { kind, namespace: first.namespace, name };
  return {
    ...named,
    ...(first.mayEnd || kind === 'Pod' ? worst : unlessLasting(worst, named, pods, evidence)),
  };
}

/**
 * A budget counts only for pods of operators: a listed workload says itself how many pods it wants, which may be none.
 * @param others the pods without a listed workload
 */
function ofBudget(
  { namespace, name, selector, owner, healthy, needed, changedAtS }: UnmetBudget,
  { nowS, pods, controllers, jobs = [], cronJobs = [] }: ClusterWorkloads,
  others: readonly JudgedPod[],
): NotRunning | undefined {
  const covers = (one: { readonly namespace: string }, labels: StringMap): boolean =>
    one.namespace === namespace && selects(selector, labels);
  const ownJobs = jobs.filter((job) => job.owner.uid === owner?.uid);
  const templates = [...controllers, ...cronJobs, ...jobs.filter((job) => !ownJobs.includes(job))];
  const covered = others.filter(({ pod }) => covers(pod, pod.labels));
  const isOfListed =
    templates.some((one) => covers(one, one.podLabels)) ||
    pods.some((pod) => pod.owner.kind !== 'Job' && covers(pod, pod.labels));
  if (covered.length === 0 && isOfListed) return undefined;
  const siblings = others.filter(({ pod }) => pod.owner.uid === owner?.uid);
  // These have verdicts of their own.
  if (covered.filter(isLive).length >= needed) return undefined;
  const isAtWork =
    ownJobs.some(({ hasEnded, isIdle }) => !hasEnded && !isIdle) ||
    [...covered, ...siblings].some(({ verdict }) => verdict.state === 'in grace');
  const sinceS = Math.max(changedAtS, ...ownJobs.map((job) => job.changedAtS));
  return {
    kind: 'PodDisruptionBudget',
    namespace,
    name,
    ready: healthy,
    wanted: needed,
    reason: `this PodDisruptionBudget ${owner ? `of the ${owner.kind} ${owner.name} ` : ''}lacks pods`,
    isStarting: isAtWork || nowS - sinceS < errorGraceS,
  };
}
