import { expect, test } from 'vitest';
import { sh } from '../../../src/core/shell.ts';
import { SharedLogins } from '../../../src/k3s/operation/shared-logins.ts';
import { LocalConnection } from '../../../src/ssh/local-connection.ts';

function sharing(refusals = 0) {
  const made: LocalConnection[] = [];
  let left = refusals;
  const logins = new SharedLogins();
  const open = () =>
    logins.through({
      connect: async (host) => {
        left -= 1;
        if (left >= 0) throw new Error('refused');
        made.push(new LocalConnection(host));
        return made.at(-1) as LocalConnection;
      },
      becomeOf: () => undefined,
    });
  return { made, logins, open };
}

test('two operations log in once, and the end of one leaves the other connected', async () => {
  const { made, logins, open } = sharing();
  const [one, other] = await Promise.all([open().connect('a'), open().connect('a')]);
  await one.close();
  expect((await other.run(sh`echo there`, { deadlineMs: 60_000 })).stdout).toBe('there\n');
  expect(made).toHaveLength(1);
  await logins.close();
  await other.closed;
});

test('a refused login and a lost connection are not handed out again', async () => {
  const { made, logins, open } = sharing(1);
  await expect(open().connect('a')).rejects.toThrow('refused');
  const { closed } = await open().connect('a');
  await made[0]?.close();
  await closed;
  await open().connect('a');
  expect(made).toHaveLength(2);
  await logins.close();
});
