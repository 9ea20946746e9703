import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import ssh2, { type Client } from 'ssh2';
import { startDeadline } from '../core/deadline.ts';
import { deferred } from '../core/deferred.ts';
import { FleetError } from '../core/errors.ts';
import {
  algorithmsUnsupported,
  authFailed,
  connectionDropped,
  connectTimedOut,
  jumpRefused,
  proxyCommandError,
  socketError,
} from './connect-errors.ts';
import type { LoginStage } from './error-codes.ts';
import { commandAborted, REFUSED_FOR_MS } from './errors.ts';
import { desiredHostKeys, type HostKeyContext, hostKeyRefusal } from './host-key.ts';
import { ProxyCommandStream } from './proxy-command.ts';
import { AuthAttempts, type SharedKeys } from './ssh2-auth.ts';
import { dialOptionsOf, jumpChainKey, type Target } from './target.ts';

/**
 * A socket that sends the writes of one tick together. ssh2 writes the length, the content and the tag of each packet separately; without
 * Nagle's algorithm each would be a system call and a TCP segment.
 */
export class GatheringSocket extends Socket {
  /** A stream keeps further writes until this one is done, and then passes them all to `_writev`. */
  override _write(chunk: Buffer, encoding: BufferEncoding, done: (error?: Error | null) => void): void {
    super._write(chunk, encoding, (error) => process.nextTick(done, error));
  }
}

/** State that all connections of a run share. */
export interface Ssh2Context extends SharedKeys, HostKeyContext {
  readonly jumps: JumpHosts;
}

/** The connections to jump hosts: one per hop for all hosts that are reached through it, closed with the last of them. */
export class JumpHosts {
  readonly #hops = new Map<string, { client: Promise<Client>; users: number }>();

  /** The logged-in client of the last hop; return it with `release`. */
  async borrow(jumps: readonly Target[], context: Ssh2Context, signal?: AbortSignal): Promise<Client> {
    const key = jumpChainKey(jumps);
    const last = jumps.at(-1);
    if (last === undefined) throw new RangeError('no jump host');
    let hop = this.#hops.get(key);
    if (hop === undefined) {
      const client = login({ ...last, jumps: jumps.slice(0, -1) }, context, signal);
      hop = { client, users: 0 };
      this.#hops.set(key, hop);
      const forget = () => {
        if (this.#hops.get(key) === hop) this.#hops.delete(key);
      };
      client.then(
        (opened) => opened.on('error', () => {}).on('close', forget),
        (error) => {
          // Logins for the other hosts behind it would fail too, and its sshd would then block this machine.
          const isRefused = error instanceof FleetError && error.code === 'AUTH_FAILED';
          setTimeout(forget, isRefused ? REFUSED_FOR_MS : 0).unref();
        },
      );
    }
    hop.users += 1;
    try {
      return await hop.client;
    } catch (error) {
      hop.users -= 1;
      throw error;
    }
  }

  release(jumps: readonly Target[], client: Client): void {
    const key = jumpChainKey(jumps);
    const hop = this.#hops.get(key);
    if (hop === undefined) return;
    hop.users -= 1;
    if (hop.users > 0) return;
    this.#hops.delete(key);
    client.end();
  }
}

/**
 * A client that is logged in, through its jump hosts. One attempt; the caller retries.
 * @throws FleetError, see connect-errors.ts; only `CONNECT_DROPPED` is worth another attempt.
 */
export async function login(
  target: Target,
  context: Ssh2Context,
  signal: AbortSignal | undefined,
): Promise<Client> {
  const jumps = target.jumps;
  if (jumps.length === 0) return loginOver(target, context, signal, async () => openSocket(target));
  const jump = jumps.at(-1) as Target;
  // The time to connect to the hop does not count for the hosts that are reached through it.
  const client = await context.jumps.borrow(jumps, context, signal);
  try {
    const inner = await loginOver(target, context, signal, () => forward(target, jump, client));
    inner.on('close', () => context.jumps.release(jumps, client));
    return inner;
  } catch (error) {
    context.jumps.release(jumps, client);
    throw error;
  }
}

const LOGOUT_DEADLINE_MS = 2000;

function openSocket(target: Target): Duplex {
  if (target.proxyCommand !== undefined) return new ProxyCommandStream(target.proxyCommand);
  // ssh2 leaves Nagle's algorithm on: 40 ms a round trip (measured: connect 82 -> 39 ms).
  return new GatheringSocket().setNoDelay().connect({
    host: target.hostName,
    port: target.port,
    ...dialOptionsOf(target),
    ...(target.addressFamily === 'any' ? {} : { family: target.addressFamily === 'inet' ? 4 : 6 }),
  });
}

function forward(target: Target, jump: Target, client: Client): Promise<Duplex> {
  return new Promise((resolve, reject) => {
    try {
      client.forwardOut('127.0.0.1', 0, target.hostName, target.port, (error, channel) => {
        if (error) reject(jumpRefused(target, jump, error));
        else resolve(channel);
      });
    } catch (error) {
      reject(jumpRefused(target, jump, error as Error));
    }
  });
}

async function loginOver(
  target: Target,
  context: Ssh2Context,
  signal: AbortSignal | undefined,
  open: () => Promise<Duplex>,
): Promise<Client> {
  let stage: LoginStage = 'proxy';
  const { promise: aborted, reject: abort } = deferred<never>();
  aborted.catch(() => {});
  const cancelDeadline = startDeadline(target.connectTimeoutMs, () => abort(connectTimedOut(target, stage)));
  const onAbort = () => abort(commandAborted(target.name));
  if (signal?.aborted === true) onAbort();
  signal?.addEventListener('abort', onAbort, { once: true });

  const client = new ssh2.Client();
  let socket: Duplex | undefined;
  let cancelDialDeadline: (() => void) | undefined;
  let refusal: FleetError | undefined;
  /** The text before the server's version banner, in which sshd reports why it closes the connection. */
  let greeting = '';
  try {
    const hostKeyTypes = desiredHostKeys(target, context);
    const attempts = new AuthAttempts(target, context);
    const opening = open();
    // After the deadline, a socket that opens late must still be closed.
    opening.then(
      (late) => {
        socket = late;
      },
      () => {},
    );
    socket = await Promise.race([opening, aborted]);
    const sock = socket;
    stage = 'banner';
    if (sock instanceof Socket && sock.connecting) {
      const { dialTimeoutMs } = target;
      const startDialDeadline = (connectTimeoutMs: number): void => {
        cancelDialDeadline?.();
        cancelDialDeadline = startDeadline(connectTimeoutMs, () =>
          abort(connectTimedOut({ ...target, connectTimeoutMs }, stage)),
        );
      };
      stage = 'dial';
      if (dialTimeoutMs !== undefined) startDialDeadline(dialTimeoutMs);
      sock.once('connect', () => {
        stage = 'banner';
        // The kernel of a hung host still accepts connections. A busy sshd needs some time (measured: 2.5 s at a load of 25 per processor).
        if (dialTimeoutMs !== undefined) startDialDeadline(2 * dialTimeoutMs);
      });
    }
    const ready = new Promise<void>((resolve, reject) => {
      client.on('ready', resolve);
      client.on('handshake', () => {
        stage = 'authentication';
      });
      client.on('error', (error: Error & { level?: string; code?: string }) => {
        if (error.level === 'agent') attempts.recordAgentError(error);
        else reject(refusal ?? loginError(target, sock, error, attempts, greeting));
      });
      client.on('close', () => {
        const error = new Error('the server closed the connection');
        reject(refusal ?? loginError(target, sock, error, attempts, greeting));
      });
    });
    ready.catch(() => {});
    sock.on('error', () => {});
    client.connect({
      sock,
      username: target.user,
      readyTimeout: 0,
      keepaliveInterval: target.keepaliveIntervalMs,
      keepaliveCountMax: target.keepaliveCountMax,
      algorithms: {
        serverHostKey: hostKeyTypes,
        // aes128-gcm is the fastest by far for uploads (measured: 306 MB/s against 241 with chacha20).
        cipher: {
          prepend: ['aes128-gcm@openssh.com', 'aes256-gcm@openssh.com'],
          append: [],
          remove: [],
        },
      },
      hostVerifier: (key: Buffer) => {
        refusal = hostKeyRefusal(target, context, key.toString('base64'), () => attempts.withholdPassword());
        return refusal === undefined;
      },
      authHandler: (methods, _partial, next) => {
        attempts.next(methods as readonly string[] | null).then(
          (attempt) => next(attempt === undefined ? (false as never) : attempt),
          (error: unknown) => {
            abort(error instanceof FleetError ? error : authFailed(target, { tried: [] }, error as Error));
          },
        );
      },
    });
    const listen = (bytes: Buffer) => {
      cancelDialDeadline?.();
      greeting = (greeting + bytes.toString('latin1')).slice(0, 400);
      if (/^SSH-/m.test(greeting)) sock.off('data', listen);
    };
    sock.on('data', listen);
    await Promise.race([ready, aborted]);
    client.removeAllListeners('error');
    client.removeAllListeners('close');
    client.on('error', () => {});
    // ssh2 sends no keepalives after a logout, and would wait for a silent host until TCP gives up.
    sock.once('finish', () => {
      if (!sock.destroyed)
        sock.once(
          'close',
          startDeadline(LOGOUT_DEADLINE_MS, () => sock.destroy()),
        );
    });
    return client;
  } catch (error) {
    client.removeAllListeners();
    client.on('error', () => {});
    client.destroy();
    socket?.destroy();
    throw error;
  } finally {
    cancelDeadline();
    cancelDialDeadline?.();
    signal?.removeEventListener('abort', onAbort);
  }
}

function loginError(
  target: Target,
  sock: Duplex,
  error: Error & { level?: string; code?: unknown },
  attempts: AuthAttempts,
  greeting: string,
): FleetError {
  if (error instanceof FleetError) return error;
  if (error.level === 'client-authentication' || /too many authentication failures/i.test(error.message)) {
    return attempts.error(error);
  }
  if (/no matching/i.test(error.message)) return algorithmsUnsupported(target, error);
  if (sock instanceof ProxyCommandStream) return proxyCommandError(target, sock.stderrText);
  if (error.level === 'client-socket') return socketError(target, error as NodeJS.ErrnoException);
  // sshd closes the connection without a message after LoginGraceTime and, in some versions, after MaxAuthTries.
  if (attempts.begun) return attempts.error(error);
  return connectionDropped(target, error, greeting);
}
