import { count } from '../../core/wording.ts';
import type { ListedEvent } from '../pods/pod-events.ts';
import { errorGraceS, startGraceS } from '../pods/pod-verdict.ts';
import type { CronJob, Job } from './facts/jobs.ts';
import {
  type Evidence,
  endingOf,
  failed,
  isLive,
  type JudgedPod,
  refusalIn,
  type Why,
  worstOf,
} from './finding.ts';

/** The verdicts on Jobs and CronJobs. Each is `undefined` for one that works. */

/** A Job may retry until its `backoffLimit`. Beyond the default of that, it has this long. */
const retries = { most: 6, forS: 3600 };
/** A Job has no pod while it backs off, which takes up to ten minutes (`MaxJobPodFailureBackOff`). */
const betweenPodsS = startGraceS + errorGraceS;

/** For a Job that has not ended. It works while a container runs, however long that takes. */
export function judgeOpenJob(
  job: Job,
  pods: readonly JudgedPod[],
  { nowS, events }: Evidence,
): Why | undefined {
  if (job.hasEnded || job.isIdle) return undefined;
  const live = pods.filter(isLive);
  if (live.length > 0 && job.isOfChart) return undefined;
  const containers = live.flatMap(({ pod }) => pod.containers);
  const attempts = job.failed + Math.max(0, ...containers.map(({ restarts }) => restarts));
  const isSteady = containers.some(
    ({ role, startedAtS = nowS }) => role !== 'sidecar' && nowS - startedAtS >= startGraceS,
  );
  if (attempts > retries.most && job.succeeded === 0 && !isSteady && nowS - job.startedAtS >= retries.forS)
    return failed(`it has failed ${count(attempts, 'time')} in over an hour`);
  if (live.length > 0) return worstOf(live);
  const isUntried = job.active + job.failed + job.succeeded + pods.length === 0;
  const sinceS = isUntried ? job.startedAtS : job.changedAtS;
  const own = events.filter(({ uid }) => uid === job.uid);
  const why = refusalIn(own, sinceS, nowS) ?? endingOf(pods);
  if (why !== undefined) return why;
  const isStarting = nowS - sinceS < betweenPodsS;
  // Its chart has a verdict of its own.
  if (isStarting && job.isOfChart) return undefined;
  return {
    reason: isUntried || !isStarting ? 'its controller has not created a pod' : 'it waits for its next pod',
    isStarting,
  };
}

/** Of the Jobs of one owner, the latest that has ended decides. */
export function failedRun(jobs: readonly Job[]): Job | undefined {
  const [latest] = jobs.filter(({ hasEnded }) => hasEnded).sort((a, b) => b.createdAtS - a.createdAtS);
  return latest?.failure === undefined ? undefined : latest;
}

/** Its open Jobs are judged by themselves. History limits and `ttlSecondsAfterFinished` delete Jobs, so its own status counts too. */
export function judgeCronJob(
  cronJob: CronJob,
  jobs: readonly Job[],
  { nowS, events }: Evidence,
): Why | undefined {
  const { uid, isActive, scheduledAtS, succeededAtS, editedAtS, recordsSuccess } = cronJob;
  if (isOverdue(cronJob, nowS)) {
    const own = events.filter((one) => one.uid === uid);
    const reason = refusalIn(own, scheduledAtS, nowS, 'its Jobs')?.reason;
    return failed(reason ?? 'it has missed two runs in a row');
  }
  const isUnsuccessful = recordsSuccess && !isActive && scheduledAtS > succeededAtS;
  if (isUnsuccessful && jobs.every(({ createdAtS }) => createdAtS < scheduledAtS))
    return failed('its latest run did not succeed, and the Job has been deleted');
  const run = failedRun(jobs);
  if (run !== undefined && run.createdAtS >= succeededAtS)
    return failed(`its latest run, the Job ${run.name}, has failed: ${run.failure}`);
  if (cronJob.concurrencyPolicy !== 'Replace' || !isActive) return undefined;
  // No Job of it lives long enough to fail.
  const sinceS = Math.max(succeededAtS, editedAtS);
  const hasPod = jobs.some(({ active, hasEnded }) => active > 0 && !hasEnded);
  const refusal = hasPod
    ? undefined
    : refusalIn(
        events.filter((one) => isOfRun(one, cronJob)),
        sinceS,
        nowS,
      );
  if (refusal !== undefined) return refusal;
  return recordsSuccess && scheduledAtS - sinceS > cronJob.longestGapS + startGraceS
    ? failed('its Jobs are replaced before they end')
    : undefined;
}

/** One run may be missed while the cluster is down, or when daylight saving time skips its hour. */
export function isOverdue(cronJob: CronJob, nowS: number): boolean {
  const { isSuspended, isActive, concurrencyPolicy, scheduledAtS, succeededAtS, editedAtS, longestGapS } =
    cronJob;
  if (isSuspended || (isActive && concurrencyPolicy === 'Forbid')) return false;
  // With `Forbid`, a long Job holds up the next until it ends.
  const endedAtS = concurrencyPolicy === 'Forbid' ? succeededAtS : 0;
  return nowS - Math.max(scheduledAtS, editedAtS, endedAtS) >= 2 * longestGapS + startGraceS;
}

/** A CronJob appends the scheduled time in minutes to the names of its Jobs. */
function isOfRun({ kind, namespace, name }: ListedEvent, cronJob: CronJob): boolean {
  return kind === 'Job' && namespace === cronJob.namespace && name.replace(/-\d+$/, '') === cronJob.name;
}
