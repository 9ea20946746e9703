import { setTimeout as sleep } from 'node:timers/promises';
import pLimit, { type LimitFunction } from 'p-limit';
import type { ErrorCode } from '../core/declare-error.ts';
import { FleetError } from '../core/errors.ts';
import { kept } from '../core/once-per.ts';
import { retry } from '../core/retry.ts';
import type { ChannelConnection } from './channel-connection.ts';
import type { Connection, Notice } from './connection.ts';
import { connectRetried, sshOptionIgnored } from './error-codes.ts';
import { commandAborted } from './errors.ts';
import { LocalConnection } from './local-connection.ts';
import { OpensshConnection } from './openssh-connection.ts';
import { shouldTryOpenssh } from './openssh-only.ts';
import type { AskSecret } from './private-keys.ts';
import type { OpenBySsh2 } from './ssh2-connection.ts';
import { jumpChainKey, type Target } from './target.ts';

/** Concurrent logins through one jump host; sshd drops more by default (MaxStartups 10:30:100). */
const OPENING_THROUGH_ONE_JUMP = 10;

/** More concurrent logins only block the event loop (measured: for 971 ms at 2,000 at once). */
const OPENING_AT_ONCE = 50;

/** Backoff after a dropped connection; the last delay repeats. Up to 50 % jitter is added, so that hosts do not retry at the same moment. */
const RETRY_PAUSES_MS = [100, 250, 500, 1000];

/** After these errors of the system's ssh, the error of the built-in client is reported. */
const opensshDidNotHelp: ReadonlySet<ErrorCode> = new Set(['AUTH_FAILED', 'SSH_CLIENT_MISSING']);

/** Process-wide, because clusters that run in parallel can share a jump host. */
const throughJumps = new Map<string, LimitFunction>();

/** Limits concurrent logins through the last of these hops. */
function limitThrough(jumps: readonly Target[]): LimitFunction {
  return kept(throughJumps, jumpChainKey(jumps), () => pLimit(OPENING_THROUGH_ONE_JUMP));
}

export interface PoolOptions {
  /** Asks the user for a passphrase. Without it, an encrypted key that no agent holds is an error. */
  readonly askSecret?: AskSecret;
  /** Receives warnings, e.g. about an accepted host key. */
  readonly announce?: (notice: Notice) => void;
}

export interface ConnectOptions extends PoolOptions {
  readonly signal?: AbortSignal;
}

/** Connects to a single host. Many hosts share keys, known hosts, jump hosts and limits through a `ConnectionPool`. */
export async function connect(target: Target, options: ConnectOptions = {}): Promise<Connection> {
  return new ConnectionPool(options).connect(target, options.signal);
}

/** Opens the connections of a run: at most 50 at once, at most 10 through one jump host, each key read once. */
export class ConnectionPool {
  readonly #askSecret: AskSecret | undefined;
  readonly #announce: (notice: Notice) => void;
  readonly #opening = pLimit(OPENING_AT_ONCE);
  readonly #open = new Set<Connection>();
  #ssh2: Promise<OpenBySsh2> | undefined;
  /** Hosts that only the system's ssh could log in to. */
  readonly #byOpenssh = new Set<string>();

  constructor(options: PoolOptions = {}) {
    this.#askSecret = options.askSecret;
    this.#announce = options.announce ?? (() => {});
  }

  /**
   * Connects and logs in. Only a server that closes the connection before login (MaxStartups, a reboot) is tried again, within the
   * connect deadline.
   * @throws FleetError naming the host; see docs/reference/errors.md for the codes.
   */
  async connect(target: Target, signal?: AbortSignal): Promise<ChannelConnection> {
    for (const option of target.transport === 'ssh2' ? target.ignoredOptions : []) {
      this.#announce({ ...sshOptionIgnored({ option }), host: target.name });
    }
    const open = () => this.#opening(() => this.#attempt(target, signal));
    const connection = await (target.jumps.length === 0 ? open() : limitThrough(target.jumps)(open));
    this.#open.add(connection);
    connection.closed.then(() => this.#open.delete(connection));
    return connection;
  }

  async close(): Promise<void> {
    await Promise.all([...this.#open].map((connection) => connection.close()));
  }

  /** Loaded with the first connection that needs it, because ssh2 is the largest part of fleet's code. */
  #loadSsh2(): Promise<OpenBySsh2> {
    this.#ssh2 ??= import('./ssh2-connection.ts').then(({ openBySsh2 }) =>
      openBySsh2(this.#announce, this.#askSecret),
    );
    return this.#ssh2;
  }

  async #logIn(target: Target, signal: AbortSignal | undefined): Promise<ChannelConnection> {
    const byOpenssh = () =>
      OpensshConnection.open({ ...target, transport: 'openssh' }, this.#announce, signal);
    if (target.transport === 'openssh' || this.#byOpenssh.has(target.name)) return byOpenssh();
    try {
      return await (await this.#loadSsh2())(target, signal);
    } catch (problem) {
      if (!(await shouldTryOpenssh(target, problem))) throw problem;
      const connection = await byOpenssh().catch((other) => {
        const isSame = other instanceof FleetError && opensshDidNotHelp.has(other.code);
        throw isSame ? problem : other;
      });
      this.#byOpenssh.add(target.name);
      return connection;
    }
  }

  async #attempt(target: Target, signal: AbortSignal | undefined): Promise<ChannelConnection> {
    if (target.transport === 'local') return new LocalConnection(target.name);
    const deadline = Date.now() + target.connectTimeoutMs;
    return retry(
      (retries) => {
        const remaining = retries === 0 ? target.connectTimeoutMs : Math.max(1, deadline - Date.now());
        return this.#logIn({ ...target, connectTimeoutMs: remaining }, signal);
      },
      (error, retries) => {
        const delayMs =
          (RETRY_PAUSES_MS[Math.min(retries, RETRY_PAUSES_MS.length - 1)] ?? 0) * (1 + Math.random() / 2);
        const transient = error instanceof FleetError && error.code === 'CONNECT_DROPPED';
        if (!transient || Date.now() + delayMs >= deadline) throw error;
        this.#announce({ ...connectRetried({ cause: error }), host: target.name });
        return delayMs;
      },
      (delayMs) =>
        sleep(delayMs, undefined, { signal }).catch(() => Promise.reject(commandAborted(target.name))),
    );
  }
}
