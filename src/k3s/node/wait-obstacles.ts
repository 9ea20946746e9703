import { awakeMs } from '../../core/awake-clock.ts';
import type { DeclaredProblem } from '../../core/declare-error.ts';
import { scaled } from '../../core/timeout-factor.ts';
import { type Wait, waitUntil } from '../../engine/action.ts';
import type { ApiFailure } from '../../kubernetes/api-failure.ts';
import { hasFailed } from '../../kubernetes/api-write.ts';
import { certificateRejected, nothingStartsK3s } from '../facts/error-codes.ts';
import type { StartState } from '../facts/start.ts';

/** A state that no waiting ends, as the error of a wait for `what`. */
type Obstacle = (what: string) => DeclaredProblem;

type WaitFor<Value> = Parameters<typeof waitUntil<Value>>[0];

/** A k3s that has just started may not have replaced its kubeconfigs yet, and a script may start k3s a moment after it has stopped it. */
const confirmationMs = 10_000;

/** A wait that fails once all its polls have found an obstacle for some seconds. */
export function waitUnlessBlocked<Value>({
  obstacle: obstacleIn,
  ...wait
}: WaitFor<Value> & { readonly obstacle: (value: Value) => Obstacle | undefined }): Wait {
  let sinceMs: number | undefined;
  let problem: DeclaredProblem | undefined;
  return waitUntil({
    ...wait,
    hopeless: (now, first) => {
      const obstacle = obstacleIn(now);
      sinceMs = obstacle && (sinceMs ?? awakeMs());
      const isConfirmed = sinceMs !== undefined && awakeMs() - sinceMs >= scaled(confirmationMs);
      problem = isConfirmed ? obstacle?.(wait.what) : undefined;
      return problem?.message ?? wait.hopeless?.(now, first);
    },
    fault: (reason, standard) => problem ?? wait.fault?.(reason, standard) ?? standard,
  });
}

/** A wait for a fact of the API, which has its error in `unavailable`. */
export function waitOnApi<Value extends object>(wait: WaitFor<Value>): Wait {
  return waitUnlessBlocked({ ...wait, obstacle: rejectionIn });
}

/** Statuses that no repetition changes. */
const finalRefusals: readonly (number | undefined)[] = [400, 403, 422];

/** A wait whose `retry` writes until the condition is met, each time with the preconditions of the last reading. */
export function writeUntil<Value extends object>(wait: Omit<WaitFor<Value>, 'written' | 'hopeless'>): Wait {
  let failure: ApiFailure | undefined;
  return waitOnApi({
    ...wait,
    written: (results) => {
      failure = results.find(hasFailed)?.failure;
    },
    holds: (now) => {
      const verdict = wait.holds(now);
      return verdict === true || failure === undefined ? verdict : `${verdict}: ${failure.message}`;
    },
    hopeless: () => (finalRefusals.includes(failure?.status) ? failure?.message : undefined),
  });
}

/** HTTP status 401 in the words of the API and of kubectl, and a certificate that has expired. One that is not yet valid may become so. */
const rejected =
  /\bUnauthorized\b|asked for the client to provide credentials|alert certificate expired|x509: .* is after /;

export function rejectionIn(result: object): Obstacle | undefined {
  const output = 'unavailable' in result ? String(result.unavailable) : '';
  return rejected.test(output) ? (what) => certificateRejected({ what, output }) : undefined;
}

export function stoppedService({ staysStopped }: StartState): Obstacle | undefined {
  return staysStopped && ((what) => nothingStartsK3s({ what }));
}
