import { execFileSync } from 'node:child_process';
import { expect, onTestFinished, test } from 'vitest';
import { raw } from '../../../src/core/shell.ts';
import { pipeBetween } from '../../../src/engine/actions/pipe.ts';
import { noFence } from '../../../src/engine/locks/fence.ts';
import { LocalConnection } from '../../../src/ssh/local-connection.ts';
import { emptyFolder } from '../../cli/run-fleet.ts';

function piped(
  reader: string,
  writer: string,
  onProgress = (_done: number) => {},
  signal = new AbortController().signal,
) {
  const [from, to] = ['a', 'b'].map((host) => {
    const connection = new LocalConnection(host);
    onTestFinished(() => connection.close());
    return { host, runBeside: connection.run.bind(connection) };
  }) as never[];
  const ends = { from: { host: 'a', script: raw(reader) }, to: { host: 'b', script: raw(writer) } };
  return pipeBetween(
    { kind: 'pipe', what: 'copy it', ...ends, sizeBytes: 1e9, showsProgress: true },
    {
      sessionOf: () => from as never,
      to: to as never,
      deadlineMs: 60_000,
      signal,
      fencedOn: () => (send) => send(noFence),
      onProgress,
    },
  );
}

test('every byte arrives, and the progress ends at the estimate', async () => {
  const progress: number[] = [];
  await piped('seq 3000000', '[ "$(cksum)" = "$(seq 3000000 | cksum)" ]', (done) => progress.push(done));
  expect(progress.at(-1)).toBe(1e9);
  expect(progress[0]).toBeLessThan(1e6);
});

test.each([
  ['the reader, although the writer succeeds', 'echo x; echo gone >&2; exit 3', 'cat > /dev/null', 'a'],
  [
    'the reader, after the writer has ended',
    'seq 3000000; echo gone >&2; exit 3',
    'head -c 1 > /dev/null',
    'a',
  ],
  ['the reader, when the writer fails for it', 'echo gone >&2; exit 3', 'cat; exit 2', 'a'],
  ['the writer, and ends the reader', 'yes', 'head -c 9 > /dev/null; echo gone >&2; exit 3', 'b'],
])('the error is that of %s', async (_, reader, writer, host) => {
  await expect(piped(reader, writer)).rejects.toMatchObject({
    host,
    message: expect.stringMatching(/status 3.*gone/s),
  });
});

test('an interruption ends both scripts', async () => {
  const stop = new AbortController();
  await expect(piped('yes', 'cat > /dev/null', () => stop.abort(), stop.signal)).rejects.toMatchObject({
    code: 'INTERRUPTED',
  });
});

test('the reader waits for a writer that does not read', async () => {
  const door = `${emptyFolder()}/door`;
  execFileSync('mkfifo', [door]);
  const reader = `timeout 1 head -c 50000000 /dev/zero; echo "ended with $?" >&2; echo > ${door}; exit 3`;
  await expect(piped(reader, `cat ${door} - > /dev/null`)).rejects.toThrow('ended with 124');
});
