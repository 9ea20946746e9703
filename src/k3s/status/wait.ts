import { setTimeout as sleep } from 'node:timers/promises';
import { formatDeadline } from '../../core/duration-text.ts';
import { PrintedMessages } from '../../core/repeated-messages.ts';
import { scaled } from '../../core/timeout-factor.ts';
import { oneLine } from '../../core/wording.ts';
import { isPermanent } from '../charts/chart-errors.ts';
import { healthOf } from './health.ts';
import type { ClusterObserver, ObservedCluster } from './observe-cluster.ts';

export const defaultStatusWaitMs = scaled(10 * 60_000);
/** Each poll costs a server about a second of work. */
const pollIntervalMs = 3_000;
/** How long a host may take to respond; a request to its API gives up after 10 s, and a list after 15 s. */
const hostTimeoutMs = scaled(30_000);
/** Further problems are only counted. */
const maxReported = 3;
/** After this time without a new problem, a line says that the wait continues. */
const remindEveryMs = 60_000;

/** Whether only a change of the inventory or new certificates can make the cluster healthy. */
export function isHopeless({ services, expiry = [] }: ObservedCluster): boolean {
  return (
    services?.charts.some(({ state, reason }) => state === 'failed' && isPermanent(reason)) === true ||
    expiry.some(({ isFailure }) => isFailure)
  );
}

/**
 * Polls a cluster until nothing has failed and nothing is starting, the timeout is over, or waiting cannot help. A pod that cannot start is awaited
 * too: it is reported at once, and somebody may fix it.
 * @param report receives each new list of problems
 * @returns the last state
 */
export async function untilHealthy(
  observer: Pick<ClusterObserver, 'observe'>,
  {
    forMs,
    everyMs = pollIntervalMs,
    signal,
  }: { readonly forMs: number; readonly everyMs?: number; readonly signal?: AbortSignal },
  report: (text: string) => void,
): Promise<ObservedCluster> {
  const deadline = performance.now() + forMs;
  const printed = new PrintedMessages();
  let reportedAtMs = 0;
  for (;;) {
    const observed = await observer.observe(hostTimeoutMs);
    const { failures, starting } = healthOf(observed);
    const problems = [...failures, ...starting];
    const now = performance.now();
    const leftMs = deadline - now;
    if (problems.length === 0 || leftMs <= 0 || isHopeless(observed)) return observed;
    const rest = problems.length - maxReported;
    const text = `${problems.slice(0, maxReported).map(oneLine).join('; ')}${rest > 0 ? `; and ${rest} more` : ''}`;
    const isNew = !printed.has(text);
    if (isNew || now - reportedAtMs >= remindEveryMs) {
      const waiting = `${isNew ? '' : 'still '}waiting for up to ${formatDeadline(Math.ceil(leftMs / 1000) * 1000)}`;
      report(printed.addToReminder(text) ? `${waiting}: ${text}` : waiting);
      reportedAtMs = now;
    }
    await sleep(Math.min(everyMs, leftMs), undefined, { signal });
  }
}
