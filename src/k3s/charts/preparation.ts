import type { Wait } from '../../engine/action.ts';
import { requestFailed } from '../../engine/error-codes.ts';
import type { ApiFailure } from '../../kubernetes/api-failure.ts';
import type { Api } from '../../kubernetes/api-reader.ts';
import { type ApiWrites, hasFailed } from '../../kubernetes/api-write.ts';
import { waitOnApi } from '../node/wait-obstacles.ts';

type Left = { readonly writes: ApiWrites } | { readonly unavailable: string };

/**
 * Writes that depend on the state at their turn, which may come minutes after the plan. It ends when a reading finds none left.
 * @param isOneRound it also ends when the API has accepted them, which saves a costly reading
 */
export function preparation(
  what: string,
  writesLeft: (api: Api) => Promise<ApiWrites>,
  { isOneRound = false } = {},
): Wait {
  let isDone = false;
  let refusal: ApiFailure | undefined;
  return waitOnApi<Left>({
    what,
    fact: {
      key: `kubernetes:preparation:${what}`,
      read: async (api) => ({ writes: isDone ? [] : await writesLeft(api) }),
      unavailable: ({ message }) => ({ unavailable: message }),
      volatile: true,
    },
    holds: (left) =>
      'unavailable' in left ? left.unavailable : left.writes.length === 0 || 'fleet is making the change',
    retry: (left) => ('writes' in left ? left.writes : undefined),
    written: (results) => {
      isDone = isOneRound && !results.some(hasFailed);
      // After a conflict, the next reading decides.
      refusal = results.find((one) => hasFailed(one) && one.failure?.status !== 409)?.failure;
    },
    hopeless: () => refusal?.message,
    fault: (output) => requestFailed({ what: `the wait for ${what}`, output }),
    nextPollInMs: () => (isDone ? 0 : undefined),
    deadlineMs: 300_000,
    isPreparation: true,
  });
}
