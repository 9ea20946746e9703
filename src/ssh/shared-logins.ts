import { startDeadline } from '../core/deadline.ts';
import { FleetError } from '../core/errors.ts';
import { Secret } from '../core/secrets/secret.ts';
import { scaled } from '../core/timeout-factor.ts';
import type { ChannelConnection } from './channel-connection.ts';
import type { Connection } from './connection.ts';
import { commandAborted } from './errors.ts';
import { LentConnection } from './lent-connection.ts';
import type { Target } from './target.ts';

/** A connection that was unused for longer is tested first: keepalives take a minute to notice that it has died. */
const trustedForMs = 1000;

/** A kept connection that takes longer is given up, at the cost of one login. */
const answersWithinMs = 3000;

/** How many connections wait between two passes over many clusters. Each is a socket or an `ssh` process. */
const maxHandedBack = 100;

/** The logins of one command or library call. Its runs, one after another or at the same time, log in to each host once. */
export class SharedLogins {
  readonly #logins = new Map<string, Login>();
  #isClosed = false;

  /** @param outer those of a command on many clusters, if these are for one of them */
  constructor(private readonly outer?: SharedLogins) {}

  /**
   * A connection that the caller must `release`. A failed login is not remembered.
   * @param logIn is called unless a working connection has the same settings
   * @param signal the one that aborts `logIn`
   */
  async borrow(
    target: Target,
    logIn: () => Promise<ChannelConnection>,
    signal?: AbortSignal,
  ): Promise<Connection> {
    const key = keyOf(target);
    for (;;) {
      if (this.#isClosed || signal?.aborted === true) throw commandAborted(target.name);
      if (this.outer !== undefined && !this.#logins.has(key)) this.outer.#move(key, this);
      const known = this.#logins.get(key);
      if (known === undefined || known.isOver) {
        const login = new Login(logIn());
        this.#logins.set(key, login);
        return login.lend();
      }
      if (await known.works()) return known.lend();
    }
  }

  /** Like `close`, but the outer logins keep as many connections as they have room for. */
  handBack(): Promise<void> {
    const { outer } = this;
    for (const [key, { isOver }] of this.#logins)
      if (outer !== undefined && !isOver && outer.#hasRoomFor(key)) this.#move(key, outer);
    return this.close();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#logins.values()].map((login) => login.close()));
  }

  #hasRoomFor(key: string): boolean {
    return !this.#isClosed && !this.#logins.has(key) && this.#logins.size < maxHandedBack;
  }

  #move(key: string, to: SharedLogins): void {
    const login = this.#logins.get(key);
    if (login !== undefined) to.#logins.set(key, login);
    this.#logins.delete(key);
  }
}

/** One connection, from the start of its login. */
class Login {
  /** It is not lent again. */
  isOver = false;
  #loans = 0;
  /** By the wall clock, which also runs while a laptop sleeps. Absent until the first loan. */
  #usedAtMs: number | undefined;
  #tests: Promise<unknown> = Promise.resolve();

  constructor(private readonly opening: Promise<ChannelConnection>) {
    const end = (): void => {
      this.isOver = true;
    };
    opening.then(({ closed }) => closed.then(end), end);
  }

  /** @throws the error of the login, unless its own run has aborted it */
  async works(): Promise<boolean> {
    const connection = await this.opening.catch((error: unknown) => {
      if (!(error instanceof FleetError && error.code === 'COMMAND_ABORTED')) throw error;
    });
    if (connection === undefined) return false;
    if (Date.now() - (this.#usedAtMs ?? Date.now()) > trustedForMs) {
      this.#usedAtMs = Date.now();
      this.#require(
        connection.open(':').then(async ({ ended, stdout, stderr }) => {
          stdout.resume();
          stderr.resume();
          return (await ended).code === 0;
        }),
      );
    }
    await this.#tests;
    return !this.isOver;
  }

  async lend(): Promise<Connection> {
    this.#loans += 1;
    const connection = await this.opening;
    this.#usedAtMs = Date.now();
    return new LentConnection(connection, (ended) => {
      this.#loans -= 1;
      this.#usedAtMs = Date.now();
      // sshd counts a channel for MaxSessions until its program has ended.
      this.#require(ended.then(() => true));
    });
  }

  close(): Promise<void> {
    this.isOver = true;
    return this.opening.then((connection) => connection.close()).catch(() => {});
  }

  /** Gives the connection up unless the test passes in time. The runs that have it keep it to their end. */
  #require(test: Promise<boolean>): void {
    const passing = new Promise<boolean>((resolve) => {
      const cancelDeadline = startDeadline(scaled(answersWithinMs), () => resolve(false));
      test.then(resolve, () => resolve(false)).finally(cancelDeadline);
    });
    const judged = passing.then((hasPassed) => {
      this.isOver ||= !hasPassed;
      if (this.isOver && this.#loans === 0) void this.close();
    });
    this.#tests = Promise.all([this.#tests, judged]);
  }
}

/** These settings do not matter once the login has succeeded. */
const passingSettings: ReadonlySet<string> = new Set<keyof Target>([
  'connectTimeoutMs',
  'dialTimeoutMs',
  'become',
]);

/** Equal for targets that may share a connection. It contains their passwords. */
function keyOf(target: Target): string {
  return JSON.stringify(target, function (this: Record<string, unknown>, name, value: unknown) {
    const original = this[name];
    return passingSettings.has(name) ? undefined : original instanceof Secret ? original.reveal() : value;
  });
}
