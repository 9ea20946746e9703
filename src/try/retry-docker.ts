import { FleetError } from '../core/errors.ts';
import { retry } from '../core/retry.ts';
import { raisedByFactor, scaled } from '../core/timeout-factor.ts';
import { containerScriptFailed, dockerFailed } from './error-codes.ts';

/** Temporary errors of Docker, from the sources of moby and runc. */
const temporaryErrors: readonly RegExp[] = [
  // runc on cgroup v1, while new processes keep appearing in the container.
  /unable to freeze/,
  // Docker receives a second event for each pause and unpause after it has responded, and trusts it even if it is outdated.
  /is already paused|is not paused|is paused, unpause/,
  // The container reboots, before or while the command is started.
  /is restarting, wait until|cannot exec in a|error executing setns process|read init-p/,
  // SIGKILL was sent, and 12 s were not enough for the container to end and for Docker to notice.
  /did not receive an exit event/,
  // Another process removes the same container, or those that were on the network.
  /removal of container .* is already in progress|has active endpoints/,
  // Another process has taken the subnet.
  /Pool overlaps with other one/,
];

/** Its cause is the last error of Docker. */
class RetriesExhausted extends Error {}

/** What Docker printed or responded, in an error of `docker`, of `retryDocker` or of a client of the Docker API. */
export function dockerOutputOf(error: unknown): string {
  if (error instanceof RetriesExhausted) return dockerOutputOf(error.cause);
  if (error instanceof FleetError)
    return (dockerFailed.detailsOf(error) ?? containerScriptFailed.detailsOf(error))?.reason ?? '';
  return error instanceof Error ? error.message : String(error);
}

/**
 * Repeats a request to Docker while it fails with a temporary error. The request must be safe to repeat, because a failed try may have
 * done part of it.
 * @param what completes "Docker could not …"
 * @throws the error of Docker, at once if it is not a temporary one
 */
export async function retryDocker<Result>(
  what: string,
  request: () => Promise<Result>,
  deadlineMs = 180_000,
): Promise<Result> {
  const end = Date.now() + scaled(deadlineMs);
  return retry(request, (error) => {
    const message = error instanceof Error ? error.message.trim() : String(error);
    if (!temporaryErrors.some((each) => each.test(dockerOutputOf(error)))) throw error;
    if (Date.now() >= end)
      throw new RetriesExhausted(
        `Docker could not ${what} within ${scaled(deadlineMs) / 1000} s ${raisedByFactor}; last error: ${message}`,
        { cause: error },
      );
    return 200;
  });
}
