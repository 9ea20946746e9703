import { setMaxListeners } from 'node:events';
import { asFleetErrors, type FleetError } from '../../core/errors.ts';
import type { HostSession } from '../hosts/host-session.ts';
import { interrupted } from '../hosts/interruption.ts';
import type { Sessions } from '../hosts/sessions.ts';
import { asRoot } from '../hosts/sessions.ts';
import { Locks, type LocksOptions } from '../locks/locks.ts';
import type { RolloutRun } from '../waves.ts';
import type { RunOptions } from './run-options.ts';
import type { RunResult } from './run-result.ts';

interface RunParts extends Pick<LocksOptions, 'runId' | 'emit' | 'observed'> {
  readonly sessions: Sessions;
  /** The hosts, for the recorder. */
  readonly recording: () => RolloutRun;
}

/**
 * Whether one plan or apply may change hosts: it needs their locks, and the consent of its recorder. Without either it stops as after
 * Ctrl-C, so that no `rescue`, `always`, handler or `ignore_errors` acts any more.
 */
export class RunAuthority {
  readonly locks: Locks;
  /** Fires for Ctrl-C, and when the authority is revoked. */
  readonly signal: AbortSignal;
  readonly #revocation = new AbortController();
  #recording: RolloutRun | undefined;
  #begun: Promise<void> | undefined;

  constructor(
    private readonly options: Pick<
      RunOptions,
      'signal' | 'leaders' | 'lockedAtOnce' | 'lender' | 'recorder' | 'onChange'
    >,
    private readonly parts: RunParts,
  ) {
    const { leaders, lender } = options;
    const { runId, emit, observed, sessions } = parts;
    this.signal = AbortSignal.any([
      options.signal,
      this.#revocation.signal,
      ...(lender ? [lender.lost] : []),
    ]);
    // Every active host adds a listener; Node warns above ten.
    setMaxListeners(0, this.signal);
    this.locks = new Locks({
      runId: lender?.runId ?? runId,
      lender,
      emit,
      observed,
      signal: this.signal,
      clock: sessions.clock,
      leaders: leaders && (() => leaders.map((host) => sessions.of(host, asRoot))),
      successor: async () => options.recorder?.successor(this.#hosts),
      onLost: (error) => this.#revocation.abort(error),
    });
  }

  /** Why the run may change nothing more. */
  get revoked(): FleetError | undefined {
    return this.#revocation.signal.reason ?? this.options.lender?.lost.reason;
  }

  async observed(): Promise<void> {
    if (!this.signal.aborted) await this.options.recorder?.observed(this.#hosts);
  }

  /** @throws FleetError LOCKED; INTERRUPTED if the authority is revoked */
  async beforeChange(session: HostSession): Promise<void> {
    await this.locks.acquire(session);
    this.#begun ??= this.#begin().catch((thrown) => this.#revocation.abort(asFleetErrors(thrown)[0]));
    await this.#begun;
    if (this.revoked !== undefined) throw interrupted();
    this.options.onChange?.();
  }

  async #begin(): Promise<void> {
    const { lockedAtOnce = [], recorder } = this.options;
    await this.locks.acquireAll(lockedAtOnce.map((host) => this.parts.sessions.of(host, asRoot)));
    await recorder?.begin(this.#hosts, this.parts.runId);
  }

  /** Records the outcome, and releases the locks. @returns the error with which the recorder fails the run */
  async end(status: RunResult['status']): Promise<FleetError | undefined> {
    try {
      if (this.revoked !== undefined) return undefined;
      const { recorder } = this.options;
      const failure = this.#begun === undefined ? undefined : await recorder?.end(this.#hosts, status);
      await recorder?.finished?.(this.#hosts, status);
      return failure;
    } finally {
      await this.locks.release();
    }
  }

  get #hosts(): RolloutRun {
    this.#recording ??= this.parts.recording();
    return this.#recording;
  }
}
