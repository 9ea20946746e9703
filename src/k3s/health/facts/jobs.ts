import {
  type ApiObject,
  apiPath,
  type Condition,
  conditionOf,
  controllerOf,
  lastWriteS,
  type Owner,
  type StringMap,
  secondsOf,
} from '../../../kubernetes/api-object.ts';
import type { Collection } from '../../../kubernetes/collection.ts';
import { jobLabel } from '../../charts/facts/helm-job-log.ts';
import { cronSchedule } from '../../rules/cron-schedule.ts';

/** What fleet keeps of Jobs and CronJobs. Times are seconds since 1970. */

export interface Job {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  readonly owner: Owner;
  readonly podLabels: StringMap;
  /** k3s runs Helm in it. */
  readonly isOfChart: boolean;
  /** Its failure is that of a release, and Helm leaves it behind. */
  readonly isHook: boolean;
  /** It is suspended, being deleted, or run by another controller than that of Kubernetes. */
  readonly isIdle: boolean;
  readonly hasEnded: boolean;
  /** Why it has failed. */
  readonly failure: string | undefined;
  /** Numbers of pods. */
  readonly active: number;
  readonly failed: number;
  readonly succeeded: number;
  readonly createdAtS: number;
  /** Its start, or its last resumption. */
  readonly startedAtS: number;
  /** Its last write, also of the status. */
  readonly changedAtS: number;
}

export interface CronJob {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  readonly podLabels: StringMap;
  readonly isSuspended: boolean;
  readonly isActive: boolean;
  /** `Allow`, `Forbid` or `Replace`. */
  readonly concurrencyPolicy: string;
  /** See `CronSchedule`. */
  readonly longestGapS: number;
  /** The last write of its `spec` or `metadata`. */
  readonly editedAtS: number;
  /** 0 for never. */
  readonly scheduledAtS: number;
  readonly succeededAtS: number;
  /** The controller records a success only if it has seen the finished Job, which a short lifetime can prevent. */
  readonly recordsSuccess: boolean;
}

interface JobSpec {
  readonly suspend?: boolean;
  readonly parallelism?: number;
  readonly managedBy?: string;
  readonly ttlSecondsAfterFinished?: number;
  readonly template?: { readonly metadata?: { readonly labels?: StringMap } };
}

type JobObject = ApiObject<
  JobSpec,
  Partial<Record<'active' | 'failed' | 'succeeded', number>> & {
    readonly startTime?: string;
    readonly conditions?: readonly Condition[];
  }
>;

type CronJobObject = ApiObject<
  {
    readonly schedule?: string;
    readonly suspend?: boolean;
    readonly concurrencyPolicy?: string;
    readonly jobTemplate?: { readonly spec?: JobSpec };
  },
  {
    readonly active?: readonly unknown[];
    readonly lastScheduleTime?: string;
    readonly lastSuccessfulTime?: string;
  }
>;

const ownController = 'kubernetes.io/job-controller';
/** See `recordsSuccess`. */
const leastTtlS = 10;

export const listedJobs: Collection<Job> = { path: apiPath('batch/v1', 'jobs'), pick: jobOf };
export const listedCronJobs: Collection<CronJob> = { path: apiPath('batch/v1', 'cronjobs'), pick: cronJobOf };

function jobOf({ metadata, spec = {}, status = {} }: JobObject): Job {
  const { namespace = '', name, uid, labels = {}, deletionTimestamp } = metadata;
  const { suspend, parallelism, managedBy = ownController } = spec;
  const { active = 0, failed = 0, succeeded = 0 } = status;
  const holding = (...types: readonly string[]): Condition | undefined =>
    types.map((type) => conditionOf(status.conditions, type)).find((one) => one?.status === 'True');
  // The second of each comes first, while the pods terminate.
  const [failure, success] = [holding('Failed', 'FailureTarget'), holding('Complete', 'SuccessCriteriaMet')];
  const createdAtS = secondsOf(metadata.creationTimestamp) ?? 0;
  return {
    namespace,
    name,
    uid,
    owner: metadata.ownerReferences?.find(({ kind }) => kind === 'CronJob') ?? controllerOf(metadata),
    podLabels: spec.template?.metadata?.labels ?? {},
    isOfChart: jobLabel in labels,
    isHook: metadata.annotations?.['helm.sh/hook'] !== undefined,
    isIdle: suspend || parallelism === 0 || managedBy !== ownController || deletionTimestamp !== undefined,
    hasEnded: (failure ?? success) !== undefined,
    failure: failure && (failure.message ?? failure.reason ?? failure.type),
    active,
    failed,
    succeeded,
    createdAtS,
    startedAtS: secondsOf(status.startTime) ?? lastWriteS(metadata),
    changedAtS: lastWriteS(metadata),
  };
}

function cronJobOf({ metadata, spec = {}, status = {} }: CronJobObject): CronJob {
  const { namespace = '', name, uid, managedFields = [] } = metadata;
  const { template, ttlSecondsAfterFinished = leastTtlS } = spec.jobTemplate?.spec ?? {};
  return {
    namespace,
    name,
    uid,
    podLabels: template?.metadata?.labels ?? {},
    isSuspended: spec.suspend === true,
    isActive: Boolean(status.active?.length),
    concurrencyPolicy: spec.concurrencyPolicy ?? 'Allow',
    longestGapS: cronSchedule(spec.schedule ?? '')?.longestGapS ?? Infinity,
    editedAtS: lastWriteS({ ...metadata, managedFields: managedFields.filter((one) => !one.subresource) }),
    scheduledAtS: secondsOf(status.lastScheduleTime) ?? 0,
    succeededAtS: secondsOf(status.lastSuccessfulTime) ?? 0,
    recordsSuccess: ttlSecondsAfterFinished >= leastTtlS,
  };
}
