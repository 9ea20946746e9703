import { awakeMs } from '../../core/awake-clock.ts';
import { amended, runAgain } from '../../core/declare-error.ts';
import { deferred } from '../../core/deferred.ts';
import { FleetError } from '../../core/errors.ts';
import { ShellScript } from '../../core/shell.ts';
import { scaled, slowHostAdvice } from '../../core/timeout-factor.ts';
import type { Watcher } from '../../kubernetes/api-reader.ts';
import type { ApiWrites, WriteResult } from '../../kubernetes/api-write.ts';
import type { Answer } from '../../ssh/connection.ts';
import type { Wait, WaitProblem } from '../action.ts';
import { type FailedWait, waitHopeless, waitTimedOut } from '../error-codes.ts';
import type { AnyFact, FactReader } from '../fact.ts';
import type { Known } from '../hosts/fact-store.ts';
import { isUnreachable } from '../hosts/host-error.ts';
import type { HostSession } from '../hosts/host-session.ts';
import { interrupted, pause } from '../hosts/interruption.ts';

const defaultEveryMs = 500;
const probeEveryMs = 200;
/** The longest time that a wait polls only its `glance`, without querying its main fact. */
const maxProbingMs = 3000;
/** The least pause after a poll, however often the watched objects change. */
const leastPauseMs = 100;
/** How long a host may be unreachable: longer than a network glitch or a quick reboot, and far shorter than most deadlines. */
const maxUnreachableMs = 120_000;

/** Runs the `retry` or the `undo` of a wait, which change the host like any action. */
export interface ActInWait {
  run(script: ShellScript): Promise<Answer>;
  write?(writes: ApiWrites): Promise<readonly WriteResult[]>;
}

/**
 * Polls a fact until its condition is met, and returns the last result. An unreachable host is retried for two minutes, because it may be
 * rebooting.
 * @param act absent for a wait that only observes
 * @param ask queries the hosts for the wait's `delay`
 * @throws FleetError WAIT_TIMED_OUT or WAIT_HOPELESS, with the last reason and the evidence from the host; the connection error if the
 * host stays unreachable; INTERRUPTED as soon as the signal fires
 */
export async function waitUntilHolds(
  wait: Wait,
  session: HostSession,
  signal: AbortSignal,
  onReason: (reason: string) => void,
  act?: ActInWait,
  ask?: FactReader['askAgain'],
): Promise<Known | undefined> {
  try {
    return await pollUntilHolds(wait, session, signal, onReason, act, ask);
  } catch (error) {
    const undo = async ({ beforeUndo, undo }: Wait): Promise<void> => {
      if (beforeUndo !== undefined)
        await waitUntilHolds(beforeUndo, session, new AbortController().signal, onReason, act, ask);
      if (undo !== undefined) await carryOut(undo, act);
    };
    // The wait's own error is the more useful one. A host that is lost would only be waited for again.
    if (!(error instanceof FleetError && isUnreachable(error, session.host)))
      await undo(wait).catch(() => {});
    throw error;
  }
}

async function carryOut(
  work: ShellScript | ApiWrites,
  act: ActInWait | undefined,
  { retried, written }: Pick<Wait, 'retried' | 'written'> = {},
): Promise<void> {
  if (act === undefined) return;
  if (work instanceof ShellScript) await act.run(work).then(retried);
  else await act.write?.(work).then(written);
}

async function pollUntilHolds(
  wait: Wait,
  session: HostSession,
  signal: AbortSignal,
  onReason: (reason: string) => void,
  act: ActInWait | undefined,
  ask: FactReader['askAgain'] | undefined,
): Promise<Known | undefined> {
  const startedAt = awakeMs();
  let deadline = startedAt + scaled(wait.deadlineMs);
  let progress = 0;
  let lastReason: string | undefined;
  let first: { readonly value: unknown } | undefined;
  let reachedAt = startedAt;
  let polledAt = startedAt;
  let positiveProbes = 0;
  let sinceMs = performance.now();
  let change = deferred<true>();
  const onChange = (): void => change.resolve(true);
  let delayAskedAt: number | undefined;
  let isWoken = false;
  for (;;) {
    if (
      wait.glance !== undefined &&
      (await awaitProbe(wait.glance, session, signal, { startedAt, deadline }))
    )
      positiveProbes += 1;
    const askedAt = awakeMs();
    change = deferred<true>();
    // A change of the watched objects is no reason to ask other hosts sooner.
    const asksDelay = !isWoken || askedAt - (delayAskedAt ?? 0) >= defaultEveryMs;
    if (asksDelay) delayAskedAt = askedAt;
    // Together, so that queries of the same host share the round trip.
    const [known] = await Promise.all([
      poll(wait.fact, session, { sinceMs, onChange }),
      ask && asksDelay && wait.delay?.update(ask),
    ]);
    const answerMs = awakeMs() - askedAt;
    const verdict =
      known === undefined ? 'no answer' : 'error' in known ? known.error.message : wait.holds(known.value);
    if (verdict === true) return known;
    const lost = known !== undefined && 'error' in known && isUnreachable(known.error, session.host);
    if (!lost) reachedAt = awakeMs();
    else if (wait.awaitsHost !== true && awakeMs() - reachedAt >= scaled(maxUnreachableMs))
      throw unreachableError(wait, session.host, known.error, awakeMs() - reachedAt);
    let hopeless: string | undefined;
    if (known !== undefined && 'value' in known) {
      first ??= known;
      hopeless = wait.hopeless?.(known.value, first.value);
    }
    if (hopeless !== undefined) throw await hopelessError(wait, session, hopeless);
    const delay = wait.delay?.current;
    const reason = delay?.reason ?? verdict;
    const sinceLastPollMs = awakeMs() - polledAt;
    polledAt += sinceLastPollMs;
    if (delay?.isStalled === false) deadline += sinceLastPollMs;
    const reached = wait.progress?.() ?? 0;
    if (reached > progress) [progress, deadline] = [reached, awakeMs() + scaled(wait.deadlineMs)];
    if (awakeMs() >= deadline && wait.isOptional === true) return known;
    if (awakeMs() >= deadline) throw await timeoutError(wait, session, reason);
    if (reason !== lastReason) onReason(reason);
    lastReason = reason;
    const again = known !== undefined && 'value' in known ? wait.retry?.(known.value) : undefined;
    if (again !== undefined) {
      await carryOut(again, act, wait);
      sinceMs = performance.now();
    }
    // After the first positive probe the condition is usually met a moment later, so poll again at once.
    if (positiveProbes === 1 && wait.everyMs === undefined && !signal.aborted) continue;
    const everyMs =
      wait.nextPollInMs?.() ??
      wait.everyMs ??
      pauseAfter(awakeMs() - askedAt, askedAt - startedAt, wait.glance);
    const pauseMs = Math.min(everyMs, Math.max(0, deadline - awakeMs()));
    isWoken = await pauseUntil(change.promise, Math.max(leastPauseMs, answerMs), pauseMs, signal);
  }
}

/** @returns whether the change has ended the pause */
async function pauseUntil(
  change: Promise<true>,
  leastMs: number,
  mostMs: number,
  signal: AbortSignal,
): Promise<boolean> {
  await pause(Math.min(leastMs, mostMs), signal);
  if (mostMs <= leastMs) return false;
  const woken = new AbortController();
  const wake = (): void => woken.abort();
  signal.addEventListener('abort', wake);
  void change.then(wake);
  await pause(mostMs - leastMs, woken.signal).catch(() => {});
  signal.removeEventListener('abort', wake);
  if (signal.aborted) throw interrupted();
  return woken.signal.aborted;
}

/**
 * A busy host is polled less often, so that polling does not delay the awaited work. The interval also grows during a long wait. With a
 * `glance` to filter out needless queries, polls may be frequent: a query that takes under a second puts little load on the host.
 */
function pauseAfter(answerMs: number, waitedMs: number, glance: AnyFact<boolean> | undefined): number {
  if (glance !== undefined && answerMs < 1000) return probePause(waitedMs);
  return Math.max(defaultEveryMs, Math.min(2000, Math.max(answerMs, waitedMs / 20)));
}

function probePause(waitedMs: number): number {
  return Math.max(probeEveryMs, Math.min(1000, waitedMs / 50));
}

async function poll(
  fact: AnyFact<unknown>,
  session: HostSession,
  watcher?: Watcher,
): Promise<Known | undefined> {
  session.facts.forget([fact.key]);
  session.tryAgain();
  return (await session.ask([fact], session.host, watcher)).get(fact.key);
}

/** Returns `true` when the probe suggests that the condition is met, and `false` after some seconds without such a sign. */
async function awaitProbe(
  glance: AnyFact<boolean>,
  session: HostSession,
  signal: AbortSignal,
  { startedAt, deadline }: { readonly startedAt: number; readonly deadline: number },
): Promise<boolean> {
  const end = Math.min(deadline, awakeMs() + maxProbingMs);
  for (;;) {
    const known = await poll(glance, session);
    const isTooEarly = known !== undefined && 'value' in known && known.value === false;
    if (!isTooEarly || awakeMs() >= end) return !isTooEarly;
    await pause(probePause(awakeMs() - startedAt), signal);
  }
}

/** Stores the last result of a wait, and the fact that `tells` derives from it. @returns the derived fact, with its key */
export function storeWaitResult(
  { fact, tells }: Wait,
  known: Known | undefined,
  { facts }: HostSession,
): readonly [string, Known] | undefined {
  if (known === undefined) return undefined;
  facts.set(fact, known);
  if (tells === undefined || 'error' in known) return undefined;
  const derived = { value: tells.from(known.value) };
  facts.set(tells.fact, derived);
  return [tells.fact.key, derived];
}

/** Keeps the code of the connection error, so that nothing more is tried on the host. */
function unreachableError(
  { what }: Wait,
  host: string,
  cause: FleetError,
  unreachableMs: number,
): FleetError {
  const problem = amended(cause, ({ message }, context) => ({
    message: `the host has been unreachable for ${Math.round(unreachableMs / 1000)} s, during the wait for ${what}: ${message}`,
    fix: `Check the host's power, console and network. When it is up, ${runAgain(context)}: it continues where it stopped. ${slowHostAdvice}`,
  }));
  return new FleetError({ ...problem, host, cause });
}

async function hopelessError(wait: Wait, session: HostSession, reason: string): Promise<FleetError> {
  const failed = { what: wait.what, reason, evidence: await evidenceOf(wait, session) };
  return new FleetError({ host: session.host, ...problemOfWait(wait, failed, waitHopeless(failed)) });
}

async function timeoutError(wait: Wait, session: HostSession, reason: string): Promise<FleetError> {
  const seconds = Math.round(scaled(wait.deadlineMs) / 1000);
  const failed = { what: wait.what, reason, evidence: await evidenceOf(wait, session), seconds };
  const problem = problemOfWait(wait, failed, waitTimedOut(failed));
  return new FleetError({
    host: session.host,
    ...problem,
    ...amended(problem, ({ message, fix }) => ({ message, fix: `${fix ?? ''} ${slowHostAdvice}`.trim() })),
  });
}

function problemOfWait(
  { fault }: Wait,
  { reason, evidence }: FailedWait,
  standard: WaitProblem,
): WaitProblem {
  return fault?.(evidence === '' ? reason : `${reason}\n${evidence}`, standard) ?? standard;
}

async function evidenceOf(wait: Wait, session: HostSession): Promise<string> {
  if (wait.evidence === undefined) return '';
  session.facts.forget([wait.evidence.key]);
  const known = (await session.ask([wait.evidence])).get(wait.evidence.key);
  return known !== undefined && 'value' in known ? String(known.value) : '';
}
