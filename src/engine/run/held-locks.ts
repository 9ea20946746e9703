import { FleetError } from '../../core/errors.ts';
import type { ShellScript } from '../../core/shell.ts';
import type { Answer } from '../../ssh/connection.ts';
import type { EmitEvent } from '../event.ts';
import { newRunId } from '../events/run-id.ts';
import { asRoot, type OpenConnection, Sessions } from '../hosts/sessions.ts';
import { type Lender, Locks } from '../locks/locks.ts';

interface HeldLocksOptions {
  readonly open: OpenConnection;
  readonly cluster: string;
  /** See `RunOptions`. */
  readonly leaders: readonly string[];
  readonly emit: EmitEvent;
  readonly signal: AbortSignal;
}

/** Locks that outlast runs. A run that borrows them acts as their owner, so no other run comes between two of them. */
export class HeldLocks implements Lender {
  readonly runId: string;
  readonly #revocation = new AbortController();
  readonly #held = new Set<string>();
  readonly #sessions: Sessions;
  readonly #locks: Locks;

  constructor({ open, cluster, leaders, emit, signal }: HeldLocksOptions) {
    this.runId = newRunId(cluster);
    this.#sessions = new Sessions(open, () => {});
    this.#locks = new Locks({
      runId: this.runId,
      emit,
      signal,
      clock: this.#sessions.clock,
      leaders: () => leaders.map((host) => this.#sessions.of(host, asRoot)),
      observed: () => undefined,
      successor: async () => undefined,
      onLost: (error) => this.#revocation.abort(error),
    });
  }

  get lost(): AbortSignal {
    return this.#revocation.signal;
  }

  holds(host: string): boolean {
    return this.#held.has(host);
  }

  /** Also confirms the locks that it has. @throws FleetError LOCKED or LOCK_LOST */
  async take(hosts: readonly string[]): Promise<void> {
    const taken = await this.#unlessLost(() =>
      this.#locks.acquireAll(hosts.map((host) => this.#sessions.of(host, asRoot))),
    );
    for (const { host } of taken) this.#held.add(host);
    this.#locks.noteAction();
  }

  /** Runs a script as root, behind the fence. */
  act(host: string, script: ShellScript): Promise<Answer> {
    const session = this.#sessions.of(host, asRoot);
    return this.#unlessLost(async () => {
      await this.#locks.acquire(session);
      return this.#locks.act(session, script);
    });
  }

  async release(): Promise<void> {
    await this.#locks.release();
    await this.#sessions.close();
  }

  async #unlessLost<Result>(work: () => Promise<Result>): Promise<Result> {
    try {
      return await work();
    } catch (thrown) {
      throw this.lost.reason instanceof FleetError ? this.lost.reason : thrown;
    }
  }
}
