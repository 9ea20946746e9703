import { retry } from '../../core/retry.ts';
import { type HostSession, isConnectionLost } from './host-session.ts';

/** How often in a row a connection may break without another byte having arrived. */
const fruitlessAttempts = 3;

/**
 * Repeats a transfer after each lost connection, as long as it gets further.
 * @param arrived how many bytes the receiver is known to have
 */
export async function resumed(
  session: Pick<HostSession, 'reconnect'>,
  attempt: () => Promise<void>,
  arrived: () => number,
): Promise<void> {
  let most = arrived();
  let fruitless = 0;
  return retry(attempt, async (thrown) => {
    if (!isConnectionLost(thrown)) throw thrown;
    fruitless = arrived() > most ? 0 : fruitless + 1;
    most = Math.max(most, arrived());
    if (fruitless >= fruitlessAttempts) throw thrown;
    await session.reconnect();
    return 0;
  });
}
