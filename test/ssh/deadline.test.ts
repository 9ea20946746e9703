import { PassThrough } from 'node:stream';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { sh } from '../../src/core/shell.ts';
import type { Channel, ChannelOpener } from '../../src/ssh/channel.ts';
import { runScript } from '../../src/ssh/run-script.ts';
import { openShell } from '../../src/ssh/shell.ts';

beforeEach(() => vi.useFakeTimers());
afterEach(() => vi.useRealTimers());

/** A host that answers the request for a channel only when `open` is called. */
function slowHost(): { opener: ChannelOpener; open: () => void; channel: Channel } {
  const channel: Channel = {
    stdin: new PassThrough(),
    stdout: new PassThrough(),
    stderr: new PassThrough(),
    ended: new Promise(() => {}),
    close: vi.fn(),
  };
  let open: () => void = () => {};
  const opened = new Promise<Channel>((resolve) => {
    open = () => resolve(channel);
  });
  return { opener: { host: 'agent1', loginUser: 'debian', open: () => opened }, open, channel };
}

const deadlineMs = 1_000;

test.each([
  [
    'a batch',
    (opener: ChannelOpener) => openShell(opener, undefined).batch([{ script: sh`true` }], { deadlineMs }),
  ],
  ['a script', (opener: ChannelOpener) => runScript(opener, sh`true`, { deadlineMs })],
])(
  '%s ends at its deadline if its channel does not open, and a channel that opens later runs nothing',
  async (_, begin) => {
    const { opener, open, channel } = slowHost();
    let outcome: unknown = 'still waiting';
    begin(opener).then(
      () => {
        outcome = 'done';
      },
      (error: unknown) => {
        outcome = error;
      },
    );
    await vi.advanceTimersByTimeAsync(deadlineMs + 1);
    expect(outcome).toMatchObject({ code: 'COMMAND_TIMED_OUT', host: 'agent1' });
    open();
    await vi.advanceTimersByTimeAsync(deadlineMs);
    expect(channel.close).toHaveBeenCalled();
    expect(channel.stdin).toMatchObject({ writableLength: 0, readableLength: 0 });
  },
);
