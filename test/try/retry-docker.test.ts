import { expect, test } from 'vitest';
import { retryDocker } from '../../src/try/retry-docker.ts';

/** A Docker that fails with these errors, one for each try, and then succeeds. */
function engine(...answers: readonly string[]): { readonly tries: () => number; ask(): Promise<string> } {
  let tries = 0;
  return {
    tries: () => tries,
    ask: async () => {
      const answer = answers[tries++];
      if (answer !== undefined) throw new Error(answer);
      return 'done';
    },
  };
}

const frozen =
  '(HTTP code 500) server error - Cannot pause container 5f: OCI runtime pause failed: unable to freeze ';

test.each([
  frozen,
  '(HTTP code 500) server error - Container 5f is not paused ',
  '(HTTP code 409) unexpected - Container 5f is restarting, wait until the container is running ',
  'OCI runtime exec failed: exec failed: cannot exec in a stopped container: unknown',
  '(HTTP code 500) server error - Could not kill running container 5f, cannot remove - tried to kill container, but did not receive an exit event ',
  '(HTTP code 409) conflict - removal of container 5f is already in progress ',
  '(HTTP code 403) unexpected - error while removing network: network lab id 5f has active endpoints ',
  '(HTTP code 403) operation not supported for pre-defined networks - Pool overlaps with other one on this address space ',
])('tried again: %s', async (answer) => {
  const { ask } = engine(answer);
  expect(await retryDocker('do it', ask)).toBe('done');
});

test('a permanent error is thrown at once', async () => {
  const { ask, tries } = engine('(HTTP code 404) no such container - No such container: 5f ');
  await expect(retryDocker('pause server-1', ask)).rejects.toThrow('No such container: 5f');
  expect(tries()).toBe(1);
});

test('at the deadline the error names the request and the last answer', async () => {
  const { ask } = engine(frozen);
  await expect(retryDocker('pause server-1', ask, 0)).rejects.toThrow(
    /^Docker could not pause server-1 within 0 s \(FLEET_TIMEOUT_FACTOR .*\); last error: .*unable to freeze$/,
  );
});
