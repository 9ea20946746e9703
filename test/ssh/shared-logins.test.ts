import { afterEach, expect, test, vi } from 'vitest';
import { deferred } from '../../src/core/deferred.ts';
import { Secret } from '../../src/core/secrets/secret.ts';
import { sh } from '../../src/core/shell.ts';
import type { Connection } from '../../src/ssh/connection.ts';
import { commandAborted } from '../../src/ssh/errors.ts';
import { LocalConnection } from '../../src/ssh/local-connection.ts';
import { SharedLogins } from '../../src/ssh/shared-logins.ts';
import type { Target } from '../../src/ssh/target.ts';

afterEach(() => void vi.useRealTimers());

const target = (more: Partial<Target> = {}) => ({ name: 'a', user: 'root', ...more }) as Target;
const echo = async (connection: Connection) =>
  (await connection.run(sh`echo there`, { deadlineMs: 60_000 })).stdout;

function sharing() {
  const made: LocalConnection[] = [];
  const logins = new SharedLogins();
  const logIn = async () => made[made.push(new LocalConnection('a')) - 1] as LocalConnection;
  const borrow = (more?: Partial<Target>, from = logins) => from.borrow(target(more), logIn);
  return { made, logins, borrow, [Symbol.asyncDispose]: () => logins.close() };
}

test('two runs log in once, and the end of one leaves the other connected', async () => {
  const { made, logins, borrow } = sharing();
  const [one, other] = await Promise.all([borrow(), borrow()]);
  await one.release?.();
  expect(await one.closed).toBeUndefined();
  await expect(echo(one)).rejects.toMatchObject({ code: 'COMMAND_ABORTED' });
  expect([await echo(other), made.length]).toEqual(['there\n', 1]);
  await logins.close();
  await other.closed;
  await expect(borrow()).rejects.toMatchObject({ code: 'COMMAND_ABORTED' });
});

test.each<[string, Partial<Target>, number]>([
  ['another user', { user: 'admin' }, 2],
  ['another address', { hostName: '127.0.0.2' }, 2],
  ['another password', { password: new Secret('other') }, 2],
  ['another timeout', { connectTimeoutMs: 5, dialTimeoutMs: 1 }, 1],
])('logins for the same name with %s', async (_, more, count) => {
  await using shared = sharing();
  await shared.borrow({ password: new Secret('first') });
  await shared.borrow({ password: new Secret('first'), ...more });
  expect(shared.made).toHaveLength(count);
});

test('a refused login, and a connection that a run has closed, are not handed out again', async () => {
  await using shared = sharing();
  const refused = shared.logins.borrow(target(), () => Promise.reject(new Error('refused')));
  await expect(Promise.allSettled([refused, shared.borrow()])).resolves.toMatchObject([
    { reason: { message: 'refused' } },
    { reason: { message: 'refused' } },
  ]);
  await (await shared.borrow()).close();
  expect([await echo(await shared.borrow()), shared.made.length]).toEqual(['there\n', 2]);
});

test('a login that another run aborts is made again', async () => {
  await using shared = sharing();
  const pending = deferred<LocalConnection>();
  const [aborted, waiting] = [shared.logins.borrow(target(), () => pending.promise), shared.borrow()];
  pending.reject(commandAborted('a'));
  await expect(aborted).rejects.toMatchObject({ code: 'COMMAND_ABORTED' });
  expect(await echo(await waiting)).toBe('there\n');
});

test('after a pause a connection is kept if it answers, and replaced if it is silent', async () => {
  await using shared = sharing();
  await (await shared.borrow()).release?.();
  vi.useFakeTimers({ toFake: ['Date', 'setTimeout', 'clearTimeout'] });
  vi.setSystemTime(Date.now() + 60_000);
  await (await shared.borrow()).release?.();
  const [first] = shared.made as [LocalConnection];
  expect(shared.made).toHaveLength(1);
  vi.setSystemTime(Date.now() + 60_000);
  first.open = () => new Promise(() => {});
  const borrowing = shared.borrow();
  await vi.advanceTimersByTimeAsync(60_000);
  await Promise.all([borrowing, first.closed]);
  expect(shared.made).toHaveLength(2);
});

test('100 connections wait for the next pass over many clusters, which closes them', async () => {
  await using shared = sharing();
  const pass = async (): Promise<SharedLogins> => {
    const own = new SharedLogins(shared.logins);
    for (let host = 0; host < 101; host++) await (await shared.borrow({ name: `h${host}` }, own)).release?.();
    return own;
  };
  await (await pass()).handBack();
  await shared.made[100]?.closed;
  await (await pass()).close();
  await Promise.all(shared.made.map(({ closed }) => closed));
  expect(shared.made).toHaveLength(102);
});
