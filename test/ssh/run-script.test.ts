import { PassThrough, Readable } from 'node:stream';
import { expect, it, onTestFinished } from 'vitest';
import { sh } from '../../src/core/shell.ts';
import { LocalConnection } from '../../src/ssh/local-connection.ts';

function connected(): LocalConnection {
  const connection = new LocalConnection('here');
  onTestFinished(() => connection.close());
  return connection;
}

it('a script may end while its stdin is still open', async () => {
  // Its output ends later than its stdin.
  const answer = await connected().run(sh`(sleep 0.2; echo done) & exit 3`, {
    deadlineMs: 20_000,
    stdin: new PassThrough(),
  });
  expect(answer).toMatchObject({ stdout: 'done\n', code: 3 });
});

it('a source of stdin that breaks fails the script', async () => {
  const stdin = new Readable({ read: () => stdin.destroy(new Error('unreadable')) });
  await expect(connected().run(sh`cat; sleep 20`, { deadlineMs: 20_000, stdin })).rejects.toThrow(
    'unreadable',
  );
});
