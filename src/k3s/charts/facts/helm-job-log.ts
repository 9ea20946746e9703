import { apiPath, conditionOf, withQuery } from '../../../kubernetes/api-object.ts';
import type { Api } from '../../../kubernetes/api-reader.ts';
import { awaitsCreation } from '../../facts/pod-events.ts';
import { type PodObject, passingConfigErrors } from '../../facts/pod-trouble.ts';
import type { HelmAttempts } from '../chart-errors.ts';
import { emptyIfRefused } from './helm-releases.ts';

/** Set by k3s on the jobs of a chart and their pods, and by fleet on its HelmCharts. */
export const jobLabel = 'helmcharts.helm.cattle.io/chart';

/** A pod in which k3s runs Helm. What it lacks is an empty string. */
export interface HelmPod {
  readonly namespace: string;
  readonly name: string;
  readonly chart: string;
  readonly jobUid: string;
  readonly phase: string;
  readonly createdAt: string;
  /** Its failed attempts; 0 once it has succeeded. */
  readonly failures: number;
  readonly isRunning: boolean;
  readonly isCreating: boolean;
  /** Of the last attempt that has ended. The API's timestamps sort as strings. */
  readonly startedAt: string;
  readonly finishedAt: string;
  /** Whether the kubelet backs off, or reports an error. */
  readonly isStuck: boolean;
  readonly waitingMessage: string;
  readonly unscheduled: string;
}

export function helmPodOf({ metadata, status = {} }: PodObject): HelmPod {
  const { phase = '', conditions, containerStatuses = [] } = status;
  const {
    state: { waiting, running, terminated } = {},
    lastState,
    restartCount = 0,
  } = containerStatuses[0] ?? {};
  const ended = terminated ?? lastState?.terminated;
  const hasFailed = phase !== 'Succeeded' && [terminated, lastState?.terminated].some((one) => one?.exitCode);
  const isStuck =
    /BackOff|Err/.test(waiting?.reason ?? '') && !passingConfigErrors.test(waiting?.message ?? '');
  return {
    namespace: metadata.namespace ?? '',
    name: metadata.name,
    chart: metadata.labels?.[jobLabel] ?? '',
    jobUid: metadata.ownerReferences?.[0]?.uid ?? '',
    phase,
    createdAt: metadata.creationTimestamp ?? '',
    // The restart count rises only with the restart.
    failures: hasFailed ? restartCount + (running === undefined ? 1 : 0) : 0,
    isRunning: running !== undefined,
    isCreating: awaitsCreation(status),
    startedAt: ended?.startedAt ?? ended?.finishedAt ?? '',
    finishedAt: ended?.finishedAt ?? '',
    isStuck,
    waitingMessage: waiting?.message || (isStuck && waiting?.reason) || '',
    unscheduled: (phase === 'Pending' && conditionOf(conditions, 'PodScheduled')?.message) || '',
  };
}

/** Stands for the pod of a job that has none. */
export const noPod: HelmPod = helmPodOf({ metadata: { name: '', uid: '', resourceVersion: '' } });

/** @param namespace default: all */
export function listHelmPods(
  api: Api,
  labelSelector: string,
  namespace?: string,
): Promise<readonly HelmPod[]> {
  return api.list({ path: apiPath('v1', 'pods', { namespace, labelSelector }), pick: helmPodOf });
}

export function isUnfinished({ phase }: HelmPod): boolean {
  return phase === 'Pending' || phase === 'Running';
}

/** @param others the pods of the other charts' jobs */
export function attemptsOf({ failures, startedAt }: HelmPod, others: readonly HelmPod[]): HelmAttempts {
  return {
    failures,
    areOthersBusy: others.some((other) => isUnfinished(other) || other.finishedAt >= startedAt),
  };
}

/** Helm's last error; empty if the pod has not failed or has no log. After a restart it is in the log of the previous container. */
export async function helmError(api: Api, { namespace, name, failures }: HelmPod): Promise<string> {
  if (failures === 0) return '';
  const path = apiPath('v1', 'pods', { namespace, name, subresource: 'log' });
  const logs = await Promise.all(
    ['false', 'true'].map((previous) =>
      api.text(withQuery(path, { previous, tailLines: '100' })).catch(emptyIfRefused),
    ),
  );
  return logs.map(lastErrorIn).find((error) => error !== '') ?? '';
}

/** klipper-helm traces its commands with `+`. It also runs `helm status` and `helm repo remove`, whose errors are expected. */
function lastErrorIn(log: string): string {
  const error = log
    .split(/^(?=\+|Error)/m)
    .findLast((part) => /^Error(?!: (?:release: not found|no repositories|no repo named))/.test(part));
  const lines = (error ?? '').split('\n').map((line) => line.trim().replace(/\s+/g, ' '));
  return lines
    .filter((line) => line !== '')
    .slice(0, 8)
    .join('\n');
}
