import type { Client } from 'ssh2';
import { FleetError } from '../core/errors.ts';
import { oncePer } from '../core/once-per.ts';
import type { Channel } from './channel.ts';
import { ChannelConnection } from './channel-connection.ts';
import type { Notice } from './connection.ts';
import { connectionLost } from './errors.ts';
import { KnownHosts } from './known-hosts.ts';
import { type AskSecret, PrivateKeys } from './private-keys.ts';
import { JumpHosts, login, type Ssh2Context } from './ssh2-login.ts';
import { openSession } from './ssh2-session.ts';
import type { Target } from './target.ts';

/** Connects and logs in; one attempt. */
export type OpenBySsh2 = (target: Target, signal: AbortSignal | undefined) => Promise<ChannelConnection>;

/** Shared between pools, so that a command for several clusters asks for each passphrase once and decrypts each key once. */
const keysOpenedBy = oncePer((askSecret: AskSecret) => new PrivateKeys(askSecret));

/** Opens connections that share their keys and jump hosts. */
export function openBySsh2(announce: (notice: Notice) => void, askSecret: AskSecret | undefined): OpenBySsh2 {
  const context: Ssh2Context = {
    announce,
    knownHosts: new KnownHosts(),
    keys: askSecret === undefined ? new PrivateKeys() : keysOpenedBy(askSecret),
    agents: new Map(),
    jumps: new JumpHosts(),
  };
  const open: OpenBySsh2 = async (target, signal) =>
    new Ssh2Connection(target, await login(target, context, signal), () => open(target, undefined));
  return open;
}

/** One host over ssh2, in this process. */
class Ssh2Connection extends ChannelConnection {
  readonly host: string;
  readonly loginUser: string;
  readonly closed: Promise<Error | undefined>;
  #closing = false;
  #lost: Error | undefined;
  /** With those that are being opened: sshd may refuse one before it has confirmed the others. */
  #openChannels = 0;
  /** Takes the channels beyond sshd's MaxSessions, which hardened hosts set as low as 2. */
  #overflow: Promise<ChannelConnection> | undefined;

  constructor(
    target: Target,
    private readonly client: Client,
    private readonly logInAgain: () => Promise<ChannelConnection>,
  ) {
    super();
    this.host = target.name;
    this.loginUser = target.user;
    client.on('error', (error: Error) => {
      this.#lost ??= error;
    });
    this.closed = new Promise((resolve) => {
      client.on('close', () => {
        this.#lost ??= new Error('the host closed it');
        this.#overflow?.then((other) => other.close()).catch(() => {});
        resolve(this.#closing ? undefined : connectionLost(this.host, this.#lost));
      });
    });
  }

  async open(command: string, options: { readonly pty?: boolean } = {}): Promise<Channel> {
    if (this.#lost !== undefined || this.#closing) {
      throw connectionLost(this.host, this.#lost ?? new Error('it was closed'));
    }
    let channel: Channel;
    this.#openChannels += 1;
    try {
      channel = await openSession(this.host, this.client, command, options);
    } catch (error) {
      this.#openChannels -= 1;
      const isFull =
        this.#openChannels > 0 && error instanceof FleetError && error.code === 'CHANNEL_REFUSED';
      if (!isFull) throw error;
      return (await this.#overflowing().catch(() => Promise.reject(error))).open(command, options);
    }
    void channel.ended.then(() => {
      this.#openChannels -= 1;
    });
    // When the socket closes, ssh2 ends channels without a status. The socket's error gives the reason.
    const ended = channel.ended.then((end) =>
      end.lost !== undefined && this.#lost !== undefined ? { lost: this.#lost } : end,
    );
    return { ...channel, ended };
  }

  #overflowing(): Promise<ChannelConnection> {
    if (this.#overflow !== undefined) return this.#overflow;
    const forget = (): void => {
      this.#overflow = undefined;
    };
    this.#overflow = this.logInAgain();
    this.#overflow.then(({ closed }) => closed).then(forget, forget);
    return this.#overflow;
  }

  async close(): Promise<void> {
    this.#closing = true;
    this.client.end();
    await this.closed;
  }
}
