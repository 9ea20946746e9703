import { retry } from '../../core/retry.ts';
import { type HostSession, isConnectionLost } from './host-session.ts';

/** How many consecutive times a connection may break without progress. */
const maxFailedAttempts = 3;

/**
 * Resumes a transfer after each lost connection, as long as it makes progress.
 * @param arrived how many bytes the receiver is known to have
 */
export async function resumed(
  session: Pick<HostSession, 'reconnect'>,
  attempt: () => Promise<void>,
  arrived: () => number,
): Promise<void> {
  let most = arrived();
  let failedAttempts = 0;
  return retry(attempt, async (thrown) => {
    if (!isConnectionLost(thrown)) throw thrown;
    failedAttempts = arrived() > most ? 0 : failedAttempts + 1;
    most = Math.max(most, arrived());
    if (failedAttempts >= maxFailedAttempts) throw thrown;
    await session.reconnect();
    return 0;
  });
}
