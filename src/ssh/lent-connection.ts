import { startDeadline } from '../core/deadline.ts';
import { deferred } from '../core/deferred.ts';
import { scaled } from '../core/timeout-factor.ts';
import type { Channel, ChannelEnd } from './channel.ts';
import { ChannelConnection } from './channel-connection.ts';
import { commandAborted } from './errors.ts';

/** How long a program may take to end by itself, once its stdin has ended. */
const endsWithinMs = 1000;

/** One run's use of a connection that outlives the run. It knows the channels of that run, so that they end with it. */
export class LentConnection extends ChannelConnection {
  readonly host: string;
  readonly loginUser: string;
  readonly closed: Promise<Error | undefined>;
  readonly #released = deferred<undefined>();
  #isReleased = false;
  /** With the means to end the wait of each one's user. */
  readonly #channels = new Map<Promise<Channel>, (end: ChannelEnd) => void>();

  /** @param onRelease gets a promise that resolves when the host has closed all channels of the run */
  constructor(
    private readonly connection: ChannelConnection,
    private readonly onRelease: (ended: Promise<unknown>) => void,
  ) {
    super();
    this.host = connection.host;
    this.loginUser = connection.loginUser;
    this.closed = Promise.race([connection.closed, this.#released.promise]);
  }

  async open(command: string, options?: { readonly pty?: boolean }): Promise<Channel> {
    if (this.#isReleased) throw commandAborted(this.host);
    const opening = this.connection.open(command, options);
    const { promise: ended, resolve: end } = deferred<ChannelEnd>();
    const forget = (): void => void this.#channels.delete(opening);
    this.#channels.set(opening, end);
    opening.then(async (channel) => end(await channel.ended)).then(forget, forget);
    const channel = await opening;
    if (this.#isReleased) throw commandAborted(this.host);
    return { ...channel, ended };
  }

  /** Ends the login for everybody. */
  close(): Promise<void> {
    return this.connection.close();
  }

  async release(): Promise<void> {
    if (this.#isReleased) return;
    this.#isReleased = true;
    const closing = [...this.#channels].map(async ([opening, end]) => {
      // Not as a lost connection, which its user would try to restore.
      end({ signal: 'SIGHUP' });
      await endChannel(await opening);
    });
    this.#released.resolve(undefined);
    this.onRelease(Promise.allSettled(closing));
  }
}

/** By end of file if possible: when the system's ssh is killed, it does not tell when the host has closed the channel. */
async function endChannel(channel: Channel): Promise<void> {
  channel.stdin.end();
  // A channel ends only when its output has been read.
  channel.stdout.resume();
  channel.stderr.resume();
  await channel.ended.finally(startDeadline(scaled(endsWithinMs), () => channel.close()));
}
