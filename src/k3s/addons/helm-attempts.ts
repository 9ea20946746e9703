import type { HelmAttempts } from '../charts/chart-errors.ts';
import { type Field, stringAt } from '../facts/kubectl-get.ts';

/** The attempts of a pod in which k3s runs Helm. */
export const attemptFields = {
  phase: stringAt('.status.phase'),
  restarts: stringAt('.status.containerStatuses[*].restartCount'),
  exitCodes: ofEndedAttempts('exitCode'),
  startedAt: ofEndedAttempts('startedAt'),
  finishedAt: ofEndedAttempts('finishedAt'),
  runningSince: stringAt('.status.containerStatuses[*].state.running.startedAt'),
};

type HelmPod = { readonly [Name in keyof typeof attemptFields]: string };

/** The newest first: now and before the last restart. */
function ofEndedAttempts(part: string): Field<string> {
  return stringAt(
    `.status.containerStatuses[*].state.terminated.${part}`,
    `.status.containerStatuses[*].lastState.terminated.${part}`,
  );
}

function isUnfinished({ phase }: HelmPod): boolean {
  return phase === 'Pending' || phase === 'Running';
}

/** @param others the pods of the other charts' jobs */
export function attemptsOf(pod: HelmPod, others: readonly HelmPod[]): HelmAttempts {
  // The API's timestamps sort as strings.
  const [attemptedAt = ''] = (pod.startedAt || pod.finishedAt).split(' ');
  // The restart count rises only with the restart.
  const failures = Number(pod.restarts) + (pod.runningSince === '' ? 1 : 0);
  return {
    failures: pod.phase !== 'Succeeded' && /[1-9]/.test(pod.exitCodes) ? failures : 0,
    areOthersBusy: others.some((other) => isUnfinished(other) || other.finishedAt >= attemptedAt),
  };
}
