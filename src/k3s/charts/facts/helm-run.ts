import type { ApiFact } from '../../../engine/fact.ts';
import { type ApiObject, apiPath, type Condition, conditionOf } from '../../../kubernetes/api-object.ts';
import type { Api } from '../../../kubernetes/api-reader.ts';
import { awaitsCreation, lastEventAmong, listEvents } from '../../pods/pod-events.ts';
import type { HelmFailure } from '../chart-errors.ts';
import { chartAnnotation, chartsPath, unmanagedAnnotation } from './helm-charts.ts';
import { attemptsOf, type HelmPod, helmError, jobLabel, listHelmPods, noPod } from './helm-job-log.ts';
import { listReleases, releaseInfo } from './helm-releases.ts';

/** The job that installs a HelmChart of fleet. */
export interface HelmJob {
  /** Whether the HelmChart exists. */
  readonly isThere: boolean;
  /** Whether fleet has paused k3s' controller for the chart. */
  readonly isPaused: boolean;
  /** `undefined` without a job. */
  readonly uid: string | undefined;
  /** Of the job before fleet's last change. */
  readonly previousUid: string | undefined;
  /** Whether the existing job has succeeded. */
  readonly isComplete: boolean;
  /** Those of earlier jobs count too. */
  readonly hasPods: boolean;
  /** During an uninstall it is the pod of that job. */
  readonly pod: HelmPod;
}

/** The progress of a HelmChart that fleet manages. */
export type HelmRun =
  | (HelmJob &
      HelmFailure & {
        /** Whether the job belongs to the current spec. k3s creates a new job for each change. */
        readonly hasBegun: boolean;
        /** False if the error is one of the pod, before Helm has run. */
        readonly hasHelmFailed: boolean;
        /** What holds up the start of the job's pod. */
        readonly lastEvent?: string | undefined;
      })
  | { readonly unavailable: string };

/**
 * Helm's error is in the release if one was created, else in the pod log.
 * @param namespace of the release
 */
export function helmRun(name: string, namespace: string): ApiFact<HelmRun> {
  return {
    key: `kubernetes:helm-run:${namespace}/${name}`,
    read: (api) => readHelmRun(api, name, namespace),
    unavailable: ({ message }) => ({ unavailable: message }),
    volatile: true,
  };
}

async function readHelmRun(api: Api, name: string, namespace: string): Promise<HelmRun> {
  const [job, releases] = await Promise.all([readHelmJob(api, name), listReleases(api, { namespace, name })]);
  const { pod } = job;
  const release = releases.get(`${namespace} ${name}`);
  const status = release?.status ?? '';
  const [error, others, events] = await Promise.all([
    release?.status === 'failed'
      ? releaseInfo(api, release).then(({ description }) => description)
      : helmError(api, pod),
    pod.failures > 0 ? listHelmPods(api, `${jobLabel},${jobLabel}!=${name}`) : [],
    awaitsCreation(pod) ? listEvents(api, 'involvedObject.kind=Pod', 'kube-system') : [],
  ]);
  const podError = pod.isStuck && pod.failures === 0 ? pod.waitingMessage : (pod.unscheduled ?? '');
  return {
    ...job,
    hasBegun: !job.isPaused && job.uid !== undefined && job.uid !== job.previousUid,
    status,
    hasHelmFailed: pod.failures > 0 || status === 'failed',
    lastEvent: lastEventAmong(events)(pod),
    ...attemptsOf(pod, others),
    // The running attempt may succeed.
    ...(pod.isRunning ? { failures: 0 } : {}),
    error: error || podError,
  };
}

export async function readHelmJob(api: Api, name: string): Promise<HelmJob> {
  const [namespace, labelSelector] = ['kube-system', `${jobLabel}=${name}`];
  const [[chart], jobs, pods] = await Promise.all([
    api.list({
      path: chartsPath({ fieldSelector: `metadata.name=${name}` }),
      pick: marksOf,
      onlyMetadata: true,
    }),
    api.list({ path: apiPath('batch/v1', 'jobs', { namespace, labelSelector }), pick: jobOf }),
    listHelmPods(api, labelSelector, namespace),
  ]);
  const jobFor = (action: string) => jobs.find((job) => job.name === `helm-${action}-${name}`);
  const job = jobFor('install');
  const current = jobFor('delete') ?? job;
  return {
    isThere: chart !== undefined,
    isPaused: chart?.isPaused === true,
    uid: job?.uid,
    previousUid: chart?.previousUid,
    isComplete: job?.isComplete === true,
    hasPods: pods.length > 0,
    // The pod of a replaced job may still be there, with its old failure.
    pod: pods.find(({ owner }) => owner.uid === current?.uid) ?? noPod,
  };
}

function marksOf({ metadata: { annotations = {} } }: ApiObject): Pick<HelmJob, 'isPaused' | 'previousUid'> {
  return {
    isPaused: annotations[unmanagedAnnotation] === 'fleet',
    previousUid: annotations[chartAnnotation],
  };
}

function jobOf({
  metadata: { name, uid },
  status,
}: ApiObject<unknown, { readonly conditions?: readonly Condition[] }>): Pick<
  HelmJob,
  'uid' | 'isComplete'
> & { readonly name: string } {
  return { name, uid, isComplete: conditionOf(status?.conditions, 'Complete')?.status === 'True' };
}
