import { FleetError } from '../../core/errors.ts';
import type { ShellScript } from '../../core/shell.ts';
import type { Answer } from '../../ssh/connection.ts';
import { findShortages } from '../hosts/failed-write.ts';
import type { HostSession } from '../hosts/host-session.ts';
import { lockFailed, noSpaceForLock } from './error-codes.ts';
import { runtimeDirectory } from './lock-files.ts';
import {
  giveBackScript,
  type LeaseTerms,
  lockExits,
  releaseScript,
  renewScript,
  takeScript,
} from './lock-scripts.ts';
import { type LockState, parseLockState } from './lock-state.ts';
import { isDead } from './owner.ts';

const takeDeadlineMs = 30_000;
const renewDeadlineMs = 15_000;
const releaseDeadlineMs = 10_000;

export type Attempt =
  | { readonly kind: 'taken'; readonly found: LockState }
  | { readonly kind: 'busy'; readonly owner: string }
  | { readonly kind: 'not-root' };

/** What has become of a lock that the run took. */
export type Standing =
  | { readonly kind: 'held' | 'rebooted' | 'unreachable' }
  /** Without an owner, an earlier release of fleet or a person has removed the lock. */
  | { readonly kind: 'lost'; readonly owner: string | undefined; readonly hasEnded: boolean };

/** The lock of one run on one host. */
export class HostLock {
  /** The lock just before the run took it. */
  #found: LockState | undefined;

  constructor(
    readonly session: HostSession,
    private readonly terms: LeaseTerms,
    readonly isLeader: boolean,
  ) {}

  /** @throws FleetError LOCK_FAILED, or the connection's error */
  async take(validMs: number, dead = ''): Promise<Attempt> {
    const answer = await this.session.runScript(takeScript(this.terms, validMs, dead), takeDeadlineMs);
    if (answer.code === lockExits.notRoot) return { kind: 'not-root' };
    const found = parseLockState(answer.stdout);
    const owner = found.holder?.owner ?? '';
    if (answer.code === lockExits.notHeld)
      return dead === '' && isDead(owner) ? this.take(validMs, owner) : { kind: 'busy', owner };
    if (answer.code !== 0) {
      const [shortage] = await findShortages(this.session, [runtimeDirectory]);
      const problem = shortage ? noSpaceForLock(shortage) : lockFailed({ stderr: answer.stderr.trim() });
      throw new FleetError({ ...problem, host: this.session.host });
    }
    // Taken under another name of the machine, or just before a connection was lost.
    const isOwn = owner === this.terms.owner;
    this.#found = isOwn ? { ...found, holder: undefined, jobs: [] } : found;
    return { kind: 'taken', found: this.#found };
  }

  /** Takes the lock after a reboot has cleared it. */
  async takeAgain(validMs: number): Promise<Standing> {
    const attempt = await this.take(validMs).catch(() => undefined);
    if (attempt === undefined || attempt.kind === 'not-root') return { kind: 'unreachable' };
    if (attempt.kind === 'busy') return { kind: 'lost', owner: attempt.owner || undefined, hasEnded: false };
    const owner = attempt.found.holder?.owner || attempt.found.lastOwner;
    return owner === '' ? { kind: 'held' } : { kind: 'lost', owner, hasEnded: true };
  }

  /** On a separate channel, so that a missed deadline does not end the open shell. */
  beat(validMs: number): Promise<Standing> {
    const script = renewScript(this.terms, validMs, false);
    return this.#standingAfter(this.session.runBeside(script, { deadlineMs: renewDeadlineMs }));
  }

  /** Like `beat`, and also after the lease has run out. */
  revive(validMs: number): Promise<Standing> {
    return this.#sendNow(renewScript(this.terms, validMs, true), renewDeadlineMs);
  }

  /** A host that cannot be reached keeps the lock until that is stale. */
  release(hasActed: boolean): Promise<Standing> {
    const { owner } = this.terms;
    return this.#sendNow(
      hasActed ? releaseScript(owner) : giveBackScript(owner, this.#found?.holder),
      releaseDeadlineMs,
    );
  }

  /** Prefers the open shell, which still works after a task has changed sudoers or sshd. */
  #sendNow(script: ShellScript, deadlineMs: number): Promise<Standing> {
    const { session } = this;
    return this.#standingAfter(
      session.isBusy ? session.runBeside(script, { deadlineMs }) : session.runScript(script, deadlineMs),
    );
  }

  async #standingAfter(sent: Promise<Answer>): Promise<Standing> {
    const answer = await sent.catch(() => undefined);
    if (answer?.code === 0) return { kind: 'held' };
    if (answer?.code !== lockExits.notHeld && answer?.code !== lockExits.rebooted)
      return { kind: 'unreachable' };
    const { holder, lastOwner } = parseLockState(answer.stdout);
    // Released under another name of the machine.
    if (lastOwner === this.terms.owner) return { kind: 'held' };
    if (holder !== undefined)
      return { kind: 'lost', owner: holder.owner || undefined, hasEnded: holder.isAbandoned };
    if (lastOwner !== '' && lastOwner !== this.#found?.lastOwner)
      return { kind: 'lost', owner: lastOwner, hasEnded: true };
    return answer.code === lockExits.rebooted
      ? { kind: 'rebooted' }
      : { kind: 'lost', owner: undefined, hasEnded: true };
  }
}
