import { type ShellScript, sh } from '../../../core/shell.ts';
import { scaled } from '../../../core/timeout-factor.ts';
import { type Field, stringAt } from '../../facts/kubectl-get.ts';
import { kubectl } from '../../rules/paths.ts';
import type { HelmAttempts } from '../chart-errors.ts';

/** The attempts of a pod in which k3s runs Helm. */
export const attemptFields = {
  phase: stringAt('.status.phase'),
  restarts: stringAt('.status.containerStatuses[*].restartCount'),
  exitCodes: ofEndedAttempts('exitCode'),
  startedAt: ofEndedAttempts('startedAt'),
  finishedAt: ofEndedAttempts('finishedAt'),
  runningSince: stringAt('.status.containerStatuses[*].state.running.startedAt'),
};

export const helmPodFields = {
  ...attemptFields,
  waitingReason: stringAt('.status.containerStatuses[*].state.waiting.reason'),
  waitingMessage: stringAt('.status.containerStatuses[*].state.waiting.message'),
};

type HelmPod = { readonly [Name in keyof typeof attemptFields]: string };

/** The newest first: now and before the last restart. */
function ofEndedAttempts(part: string): Field<string> {
  return stringAt(
    `.status.containerStatuses[*].state.terminated.${part}`,
    `.status.containerStatuses[*].lastState.terminated.${part}`,
  );
}

export function isUnfinished({ phase }: HelmPod): boolean {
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

/** klipper-helm traces its commands with `+`. It also runs `helm status` and `helm repo remove`, whose errors are expected. */
const lastError = String.raw`/^\+/ { inside = 0 }
/^Error/ { inside = $0 !~ /^Error: (release: not found|no repositories|no repo named)/; if (inside) count = 0 }
inside && NF && count < 8 { $1 = $1; kept[++count] = $0 }
END { for (i = 1; i <= count; i++) print kept[i]; exit !count }`;

/** Defines `helm_error NAMESPACE POD`, which prints Helm's last error. After a restart it is in the log of the previous container. */
export const helmError: ShellScript = sh`helm_error() {
  for previous in false true; do
    ${kubectl} logs -n "$1" "$2" --previous="$previous" --tail=100 --request-timeout=${scaled(10)}s < /dev/null 2> /dev/null | awk ${lastError} && return
  done
}`;
