import { setTimeout as sleep } from 'node:timers/promises';
import { FleetError } from '../../core/errors.ts';
import { scaled, slowHostAdvice } from '../../core/timeout-factor.ts';
import type { Wait } from '../action.ts';
import type { Fact } from '../fact.ts';
import type { Known } from '../facts/fact-store.ts';
import { isOutOfReach } from '../hosts/host-error.ts';
import type { HostSession } from '../hosts/host-session.ts';

const defaultEveryMs = 500;
const retryDeadlineMs = 60_000;
const glanceEveryMs = 200;
/** How long a wait that has a `glance` goes without its own question. */
const longestGlancesMs = 3000;
/** How long a host may be out of reach: longer than a fault of the network or a quick reboot, and far shorter than most deadlines. */
const longestSilenceMs = 120_000;

/**
 * Asks a fact repeatedly until its condition holds, and returns the answer. A host that does not answer is asked again for two minutes,
 * because it may be rebooting.
 * @throws FleetError WAIT_TIMED_OUT or WAIT_HOPELESS, with the last reason and the host's own evidence; the error of the connection if the
 * host stays out of reach; INTERRUPTED as soon as the signal fires
 */
export async function waitUntilHolds(
  wait: Wait,
  session: HostSession,
  signal: AbortSignal,
  onReason: (reason: string) => void,
): Promise<Known | undefined> {
  const startedAt = Date.now();
  const deadline = startedAt + scaled(wait.deadlineMs);
  let told: string | undefined;
  let first: { readonly value: unknown } | undefined;
  let heardAt = startedAt;
  let hopefulAsks = 0;
  for (;;) {
    if (
      wait.glance !== undefined &&
      (await untilWorthAsking(wait.glance, session, signal, { startedAt, deadline }))
    )
      hopefulAsks += 1;
    const askedAt = Date.now();
    const known = await askAgain(wait.fact, session);
    const verdict =
      known === undefined ? 'no answer' : 'error' in known ? known.error.message : wait.holds(known.value);
    if (verdict === true) return known;
    const lost = known !== undefined && 'error' in known && isOutOfReach(known.error, session.host);
    if (!lost) heardAt = Date.now();
    else if (wait.awaitsHost !== true && Date.now() - heardAt >= scaled(longestSilenceMs))
      throw gone(wait, session.host, known.error, Date.now() - heardAt);
    let hopeless: string | undefined;
    if (known !== undefined && 'value' in known) {
      first ??= known;
      hopeless = wait.hopeless?.(known.value, first.value);
    }
    if (hopeless !== undefined) throw await giveUp(wait, session, 'WAIT_HOPELESS', hopeless);
    if (Date.now() >= deadline) throw await giveUp(wait, session, 'WAIT_TIMED_OUT', verdict);
    if (verdict !== told) onReason(verdict);
    told = verdict;
    const again = known !== undefined && 'value' in known ? wait.retry?.(known.value) : undefined;
    if (again !== undefined) await session.batch([{ script: again }], { deadlineMs: retryDeadlineMs });
    // What a glance has just announced is mostly there a moment later.
    if (hopefulAsks === 1 && wait.everyMs === undefined && !signal.aborted) continue;
    const everyMs = wait.everyMs ?? pauseAfter(Date.now() - askedAt, askedAt - startedAt, wait.glance);
    await pause(Math.min(everyMs, Math.max(0, deadline - Date.now())), signal);
  }
}

/**
 * A busy host is asked less often, so that the questions do not delay what they wait for. So is one that takes long anyway. Where a `glance`
 * spares the needless questions, the others may follow each other quickly: an answer within a second is mostly waiting, not work.
 */
function pauseAfter(answerMs: number, waitedMs: number, glance: Fact<boolean> | undefined): number {
  if (glance !== undefined && answerMs < 1000) return glancePause(waitedMs);
  return Math.max(defaultEveryMs, Math.min(2000, Math.max(answerMs, waitedMs / 20)));
}

function glancePause(waitedMs: number): number {
  return Math.max(glanceEveryMs, Math.min(1000, waitedMs / 50));
}

async function askAgain(fact: Fact<unknown>, session: HostSession): Promise<Known | undefined> {
  session.facts.forget([fact.key]);
  session.tryAgain();
  return (await session.ask([fact])).get(fact.key);
}

/** Returns `true` when the condition may hold, and `false` after some seconds without a sign of that. */
async function untilWorthAsking(
  glance: Fact<boolean>,
  session: HostSession,
  signal: AbortSignal,
  { startedAt, deadline }: { readonly startedAt: number; readonly deadline: number },
): Promise<boolean> {
  const end = Math.min(deadline, Date.now() + longestGlancesMs);
  for (;;) {
    const known = await askAgain(glance, session);
    const isTooEarly = known !== undefined && 'value' in known && known.value === false;
    if (!isTooEarly || Date.now() >= end) return !isTooEarly;
    await pause(glancePause(Date.now() - startedAt), signal);
  }
}

/** Keeps the last answer of a wait, and what it tells of another fact. @returns that, with its key */
export function keepAnswer(
  { fact, tells }: Wait,
  known: Known | undefined,
  { facts }: HostSession,
): readonly [string, Known] | undefined {
  if (known === undefined) return undefined;
  facts.set(fact, known);
  if (tells === undefined || 'error' in known) return undefined;
  const told = { value: tells.from(known.value) };
  facts.set(tells.fact, told);
  return [tells.fact.key, told];
}

/** Has the code of the connection's error, so that nothing more is tried on the host. */
function gone({ what }: Wait, host: string, cause: FleetError, silentMs: number): FleetError {
  return new FleetError({
    code: cause.code,
    message: `the host has been out of reach for ${Math.round(silentMs / 1000)} s, during the wait for ${what}: ${cause.message}`,
    host,
    fix: `Look at the machine: its power, its console, its network. When it is up, run the same command again: it continues where it stopped. ${slowHostAdvice}`,
    cause,
  });
}

async function giveUp(wait: Wait, session: HostSession, code: string, reason: string): Promise<FleetError> {
  const evidence = await evidenceOf(wait, session);
  const timedOut = {
    code: 'WAIT_TIMED_OUT',
    message: `waited ${Math.round(scaled(wait.deadlineMs) / 1000)} s for ${wait.what}: ${reason}${evidence}`,
    fix: 'Correct what the message names, then run the same command again: it continues where it stopped.',
  };
  const hopeless = {
    code: 'WAIT_HOPELESS',
    message: `waiting for ${wait.what} is pointless: ${reason}${evidence}`,
    fix: 'Correct what the message names, then run the same command again: it continues where it stopped.',
  };
  const problem = wait.fault?.(`${reason}${evidence}`) ?? (code === 'WAIT_HOPELESS' ? hopeless : timedOut);
  const fix = code === 'WAIT_TIMED_OUT' ? `${problem.fix ?? ''} ${slowHostAdvice}`.trim() : problem.fix;
  return new FleetError({ ...problem, fix, host: session.host });
}

async function evidenceOf(wait: Wait, session: HostSession): Promise<string> {
  if (wait.evidence === undefined) return '';
  session.facts.forget([wait.evidence.key]);
  const known = (await session.ask([wait.evidence])).get(wait.evidence.key);
  return known !== undefined && 'value' in known && known.value !== '' ? `\n${String(known.value)}` : '';
}

/** Resolves after a time. @throws FleetError INTERRUPTED when the signal fires first. */
export async function pause(durationMs: number, signal: AbortSignal): Promise<void> {
  await sleep(durationMs, undefined, { signal }).catch(() => {
    throw interrupted();
  });
}

/** The error of a host that Ctrl-C stopped, in a wait or before a task. */
export function interrupted(nextTask?: string): FleetError {
  const where = nextTask === undefined ? '' : ` before "${nextTask}"`;
  return new FleetError({
    code: 'INTERRUPTED',
    message: `interrupted${where}`,
    fix: 'Run the same command again: it continues where it stopped.',
  });
}
