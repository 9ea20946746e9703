import pLimit from 'p-limit';
import { FleetError } from '../../core/errors.ts';
import {
  type ApiWrite,
  type ApiWrites,
  hasFailed,
  sendWrite,
  type WriteResult,
} from '../../kubernetes/api-write.ts';
import { requestFailed, targetKeptChanging } from '../error-codes.ts';
import type { HostSession } from '../hosts/host-session.ts';
import { isRefusal } from '../locks/fence.ts';
import type { Locks } from '../locks/locks.ts';

/** Below the 100 streams that the API may allow on a connection, so that no write spends its deadline in a queue. */
const mostAtOnce = 64;

/**
 * Sends writes to the API of a host, behind its fence.
 * @returns the results of the writes that were sent
 */
export async function sendWrites(
  locks: Pick<Locks, 'fenced'>,
  session: HostSession,
  writes: ApiWrites,
  kubeconfig?: string,
): Promise<readonly WriteResult[]> {
  const together = async (unsent: readonly ApiWrite[]): Promise<readonly WriteResult[]> => {
    if (unsent.length === 0) return [];
    const results = new Map<ApiWrite, WriteResult>();
    await locks.fenced(session, async (fence) => {
      const connection = session.api.forWrites(fence, kubeconfig);
      const refusals = await pLimit(mostAtOnce).map(
        unsent.filter((write) => !results.has(write)),
        async (write) => {
          const failure = await sendWrite(connection, write);
          if (failure?.relay !== undefined && isRefusal(failure.relay)) return failure.relay;
          results.set(write, { write, failure });
          return undefined;
        },
      );
      return refusals.find((answer) => answer !== undefined) ?? { stdout: '', stderr: '', code: 0 };
    });
    const sent = unsent.map((write) => results.get(write) as WriteResult);
    const others = sent.flatMap((one) => (one.failure && !hasFailed(one) ? (one.write.orElse ?? []) : []));
    return [...sent, ...(await together(others))];
  };
  const all: WriteResult[] = [];
  for (const entry of writes) if (!all.some(hasFailed)) all.push(...(await together([entry].flat())));
  return all;
}

/** After a conflict the step queries and plans again. `undefined` if all went well. */
export function requestError(what: string, results: readonly WriteResult[]): FleetError | undefined {
  const failure = results.find(hasFailed)?.failure;
  if (failure === undefined) return undefined;
  const output = failure.message;
  return new FleetError(
    failure.status === 409 ? targetKeptChanging({ what, output }) : requestFailed({ what, output }),
  );
}
