import { FleetError } from '../../core/errors.ts';
import { kept, oncePer } from '../../core/once-per.ts';
import type { Become, Connection } from '../../ssh/connection.ts';
import { commandAborted, REFUSED_FOR_MS } from '../../ssh/errors.ts';
import type { EmitEvent } from '../event.ts';
import type { Fact } from '../fact.ts';
import type { Host } from '../fleet.ts';
import type { TaskBecome } from '../play.ts';
import { ActionClock } from './action-clock.ts';
import { HostSession } from './host-session.ts';

/** For queries and actions outside of tasks. */
export const asRoot = { enabled: true } as const;

/** How hosts are reached. Made by `access.ts`. */
export interface OpenConnection {
  /** Opens a connection. @throws FleetError that names the host and what to do */
  connect(host: string): Promise<Connection>;
  /** The user that a task runs as; `undefined` for the login user. */
  becomeOf(host: string, task: TaskBecome | undefined): Become | undefined;
  /** Whether a host is the control node itself, or a fact that detects this. Default: none is. */
  isControlNode?(host: string): true | Fact<boolean>;
  /** Whether SSH reaches a host through a jump host or a ProxyCommand. */
  hasJumpHost?(host: string): Promise<boolean>;
}

/** Each task has its own object, but few differ. */
const textOf = oncePer((become: TaskBecome) => JSON.stringify(become));

/** All sessions of a run: one connection per host, one session per host and user. */
export class Sessions {
  readonly clock = new ActionClock();
  /** By host, then by the user that they become. */
  readonly #sessions = new Map<string, Map<string, HostSession>>();
  /** The same sessions by the `become` of a task, because they are looked up for every query. */
  readonly #byBecome = new Map<string, Map<string, HostSession>>();
  readonly #connections = new Map<string, Promise<Connection>>();
  /** Hosts that were unreachable at the first attempt, and why. Each further attempt could take as long as the connect timeout. */
  readonly #unreached = new Map<string, unknown>();
  readonly #reached = new Set<string>();
  /** Hosts that refused the login a moment ago. A host that is booting may not let users in yet. */
  readonly #refused = new Map<string, { readonly error: unknown; readonly at: number }>();
  readonly #open: OpenConnection;
  readonly #emit: EmitEvent;
  readonly #oneByOne: true | undefined;
  #isClosed = false;

  constructor(open: OpenConnection, emit: EmitEvent, oneByOne?: true) {
    this.#open = open;
    this.#emit = emit;
    this.#oneByOne = oneByOne;
  }

  of(host: Host['name'], task: TaskBecome | undefined): HostSession {
    const ofTask = kept(this.#byBecome, task === undefined ? '' : textOf(task), () => new Map());
    return kept(ofTask, host, () => this.#create(host, task));
  }

  #create(host: Host['name'], task: TaskBecome | undefined): HostSession {
    const become = this.#open.becomeOf(host, task);
    const identity = `${become?.method ?? ''}\0${become?.user ?? ''}`;
    const ofHost = kept(this.#sessions, host, () => new Map());
    const known = ofHost.get(identity);
    if (known !== undefined) return known;
    const session = new HostSession(host, {
      open: () => this.connect(host),
      tryAgain: () => void this.#unreached.delete(host),
      become,
      siblings: (): readonly HostSession[] => [...ofHost.values()].filter((other) => other !== session),
      clock: this.clock,
      oneByOne: this.#oneByOne,
      onLost: (reason) => this.#emit({ kind: 'host-lost', host, reason }),
    });
    ofHost.set(identity, session);
    return session;
  }

  /**
   * All sessions with a host share one connection. A host that was never reached is not tried again until the initial facts are gathered
   * again.
   */
  async connect(host: string): Promise<Connection> {
    // A query that was abandoned at Ctrl-C may still go on.
    if (this.#isClosed) throw commandAborted(host);
    if (this.#unreached.has(host)) throw this.#unreached.get(host);
    const known = this.#connections.get(host);
    if (known !== undefined) return known;
    const refused = this.#refused.get(host);
    if (refused !== undefined && Date.now() - refused.at < REFUSED_FOR_MS) throw refused.error;
    const startedAt = Date.now();
    const opening = this.#open.connect(host).then(
      (connection) => {
        this.#reached.add(host);
        this.#emit({ kind: 'host-connected', host, durationMs: Date.now() - startedAt });
        void connection.closed.then(() => this.#connections.delete(host));
        return connection;
      },
      (error) => {
        this.#connections.delete(host);
        if (!this.#reached.has(host)) this.#unreached.set(host, error);
        if (error instanceof FleetError && error.code === 'AUTH_FAILED')
          this.#refused.set(host, { error, at: Date.now() });
        throw error;
      },
    );
    this.#connections.set(host, opening);
    return opening;
  }

  roundTripsOf(host: string): number {
    return [...(this.#sessions.get(host)?.values() ?? [])].reduce(
      (sum, { roundTrips }) => sum + roundTrips,
      0,
    );
  }

  forgetAll(): void {
    this.#unreached.clear();
    for (const ofHost of this.#sessions.values())
      for (const session of ofHost.values()) session.facts.forget('everything');
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const ofHost of this.#sessions.values()) for (const { api } of ofHost.values()) api.close();
    await Promise.allSettled(
      [...this.#connections.values()].map(async (opening) => {
        const connection = await opening;
        await (connection.release?.() ?? connection.close());
      }),
    );
  }
}
