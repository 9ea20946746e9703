import { setTimeout as sleep } from 'node:timers/promises';
import { formatDeadline } from '../../core/duration-text.ts';
import { scaled } from '../../core/timeout-factor.ts';
import { oneLine } from '../../core/wording.ts';
import { hasFailedForGood } from '../../ui/status-services.ts';
import type { ClusterLook, ClusterSeen } from './observe-cluster.ts';
import { missingIn } from './problems.ts';

export const usualWaitMs = scaled(10 * 60_000);
/** Between two looks. Each costs a server about a second of work. */
const usualPauseMs = 3_000;
/** How long a host may take to answer; kubectl gives up after 10 s. */
const patienceMs = scaled(30_000);
/** Things that are named; the others are counted. */
const mostTold = 3;
/** What is missing is told again after this time. */
const remindEveryMs = 60_000;

/** Whether only a change of the inventory can make the cluster healthy. */
export function isHopeless({ services }: ClusterSeen): boolean {
  return services?.charts.some(hasFailedForGood) === true;
}

/**
 * Looks at a cluster until it is healthy, the time is over, or a chart has failed for good.
 * What cannot start, as a pod without its image, is awaited too: it
 * is told at once, and somebody may mend it.
 * @param tell gets what is missing, whenever that changes
 * @returns the last look
 */
export async function untilWell(
  look: Pick<ClusterLook, 'look'>,
  { forMs, everyMs = usualPauseMs }: { readonly forMs: number; readonly everyMs?: number },
  tell: (text: string) => void,
): Promise<ClusterSeen> {
  const deadline = performance.now() + forMs;
  let told = { text: '', atMs: 0 };
  for (;;) {
    const seen = await look.look(patienceMs);
    const missing = missingIn(seen);
    const now = performance.now();
    const leftMs = deadline - now;
    if (missing.length === 0 || leftMs <= 0 || isHopeless(seen)) return seen;
    const rest = missing.length - mostTold;
    const text = `${missing.slice(0, mostTold).map(oneLine).join('; ')}${rest > 0 ? `; and ${rest} more` : ''}`;
    if (text !== told.text || now - told.atMs >= remindEveryMs) {
      tell(`waiting for up to ${formatDeadline(Math.ceil(leftMs / 1000) * 1000)}: ${text}`);
      told = { text, atMs: now };
    }
    await sleep(Math.min(everyMs, leftMs));
  }
}
