import {
  type ApiObject,
  apiPath,
  type Condition,
  conditionOf,
  secondsOf,
} from '../../../kubernetes/api-object.ts';
import type { Api } from '../../../kubernetes/api-reader.ts';

export interface CronJobState {
  readonly namespace: string;
  readonly name: string;
  readonly isSuspended: boolean;
  /** Why the latest run that has ended has failed. */
  readonly failure: string | undefined;
}

type CronJobObject = ApiObject<
  {
    readonly suspend?: boolean;
    readonly jobTemplate?: { readonly spec?: { readonly ttlSecondsAfterFinished?: number } };
  },
  {
    readonly active?: readonly unknown[];
    readonly lastScheduleTime?: string;
    readonly lastSuccessfulTime?: string;
  }
>;

interface ListedCronJob extends Omit<CronJobState, 'failure'> {
  readonly uid: string;
  readonly succeededAtS: number;
  /** Of a run that has ended, and that the controller has not recorded as a success. */
  readonly unsuccessfulAtS: number | undefined;
}

interface Run {
  readonly cronJobUid: string;
  readonly createdAtS: number;
  readonly hasEnded: boolean;
  readonly failure: string | undefined;
}

/** The controller records a success only if it has seen the finished Job, which a shorter lifetime can prevent. */
const leastTtlS = 10;

/** The Jobs are listed only if a CronJob is not suspended. */
export async function listCronJobs(api: Api): Promise<readonly CronJobState[]> {
  const cronJobs = await api.list({ path: apiPath('batch/v1', 'cronjobs'), pick: cronJobOf });
  const runs = cronJobs.every(({ isSuspended }) => isSuspended)
    ? []
    : await api.list({ path: apiPath('batch/v1', 'jobs'), pick: runOf });
  return cronJobs.map((cronJob) => {
    const { namespace, name, isSuspended, uid } = cronJob;
    const own = runs.filter(({ cronJobUid }) => cronJobUid === uid);
    return { namespace, name, isSuspended, failure: isSuspended ? undefined : failureOf(cronJob, own) };
  });
}

/** History limits and `ttlSecondsAfterFinished` delete Jobs, so the CronJob's own status counts too. */
function failureOf(
  { succeededAtS, unsuccessfulAtS }: ListedCronJob,
  runs: readonly Run[],
): string | undefined {
  if (unsuccessfulAtS !== undefined && runs.every(({ createdAtS }) => createdAtS < unsuccessfulAtS))
    return 'its latest run did not succeed, and the Job has been deleted';
  const [latest] = runs.filter(({ hasEnded }) => hasEnded).sort((a, b) => b.createdAtS - a.createdAtS);
  return latest !== undefined && latest.createdAtS >= succeededAtS ? latest.failure : undefined;
}

function cronJobOf({ metadata, spec = {}, status = {} }: CronJobObject): ListedCronJob {
  const succeededAtS = secondsOf(status.lastSuccessfulTime) ?? 0;
  const scheduledAtS = secondsOf(status.lastScheduleTime) ?? 0;
  const recordsSuccess = (spec.jobTemplate?.spec?.ttlSecondsAfterFinished ?? leastTtlS) >= leastTtlS;
  const isUnsuccessful = recordsSuccess && !status.active?.length && scheduledAtS > succeededAtS;
  return {
    namespace: metadata.namespace ?? '',
    name: metadata.name,
    uid: metadata.uid,
    isSuspended: spec.suspend === true,
    succeededAtS,
    unsuccessfulAtS: isUnsuccessful ? scheduledAtS : undefined,
  };
}

function runOf({
  metadata,
  status = {},
}: ApiObject<unknown, { readonly conditions?: readonly Condition[] }>): Run | undefined {
  const owner = metadata.ownerReferences?.find(({ kind }) => kind === 'CronJob');
  if (owner === undefined) return undefined;
  const [failed, complete] = ['Failed', 'Complete']
    .map((type) => conditionOf(status.conditions, type))
    .map((condition) => (condition?.status === 'True' ? condition : undefined));
  return {
    cronJobUid: owner.uid,
    createdAtS: secondsOf(metadata.creationTimestamp) ?? 0,
    hasEnded: (failed ?? complete) !== undefined,
    failure:
      failed && `its latest run, the Job ${metadata.name}, has failed: ${failed.message ?? failed.reason}`,
  };
}
