import { apiPath, withQuery } from '../../../kubernetes/api-object.ts';
import type { Api } from '../../../kubernetes/api-reader.ts';
import { type ListedPod, listedPod, podsIn } from '../../pods/listed-pod.ts';
import { passingConfigErrors } from '../../pods/pod-verdict.ts';
import type { HelmAttempts } from '../chart-errors.ts';
import { emptyIfRefused } from './helm-releases.ts';

/** Set by k3s on the jobs of a chart and their pods, and by fleet on its HelmCharts. */
export const jobLabel = 'helmcharts.helm.cattle.io/chart';

/** A pod in which k3s runs Helm. */
export interface HelmPod extends ListedPod {
  /** Its failed attempts; 0 once it has succeeded. */
  readonly failures: number;
  readonly isRunning: boolean;
  /** Of the last attempt that has ended, in seconds since 1970; 0 without one. */
  readonly attempt: { readonly fromS: number; readonly toS: number };
  /** Whether the kubelet backs off, or reports an error. */
  readonly isStuck: boolean;
  /** Empty without one. */
  readonly waitingMessage: string;
}

function helmPodOf(pod: ListedPod): HelmPod {
  const {
    state,
    reason = '',
    message = '',
    restarts = 0,
    exit,
  } = pod.containers.find(({ role }) => role === 'main') ?? {};
  const isStuck = /BackOff|Err/.test(reason) && !passingConfigErrors.test(message);
  const { atS = 0, ranForS = 0 } = exit ?? {};
  return {
    ...pod,
    // The restart count rises only with the restart.
    failures: pod.phase !== 'Succeeded' && exit?.code ? restarts + Number(state !== 'running') : 0,
    isRunning: state === 'running',
    attempt: { fromS: atS - ranForS, toS: atS },
    isStuck,
    waitingMessage: message || (isStuck ? reason : ''),
  };
}

/** Stands for the pod of a job that has none. */
export const noPod: HelmPod = helmPodOf(listedPod({ metadata: { name: '', uid: '', resourceVersion: '' } }));

/** @param namespace default: all */
export async function listHelmPods(
  api: Api,
  labelSelector: string,
  namespace?: string,
): Promise<readonly HelmPod[]> {
  return (await api.list(podsIn({ namespace, labelSelector }))).map(helmPodOf);
}

export function isUnfinished({ phase }: HelmPod): boolean {
  return phase === 'Pending' || phase === 'Running';
}

/** @param others the pods of the other charts' jobs */
export function attemptsOf({ failures, attempt }: HelmPod, others: readonly HelmPod[]): HelmAttempts {
  return {
    failures,
    areOthersBusy: others.some((other) => isUnfinished(other) || other.attempt.toS >= attempt.fromS),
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
