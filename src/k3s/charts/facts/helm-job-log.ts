import { type ShellScript, sh } from '../../../core/shell.ts';
import { scaled } from '../../../core/timeout-factor.ts';
import { stringAt } from '../../facts/kubectl-get.ts';
import { kubectl } from '../../rules/paths.ts';

/** The state of a pod in which k3s runs Helm. */
export const helmPodFields = {
  phase: stringAt('.status.phase'),
  restarts: stringAt('.status.containerStatuses[*].restartCount'),
  waitingReason: stringAt('.status.containerStatuses[*].state.waiting.reason'),
  waitingMessage: stringAt('.status.containerStatuses[*].state.waiting.message'),
  /** Now and before the last restart. The restart count rises only with the restart. */
  exitCodes: stringAt(
    '.status.containerStatuses[*].state.terminated.exitCode',
    '.status.containerStatuses[*].lastState.terminated.exitCode',
  ),
};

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
