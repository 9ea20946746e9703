import { setTimeout as sleep } from 'node:timers/promises';
import { formatDeadline } from '../../core/duration-text.ts';
import { PrintedMessages } from '../../core/repeated-messages.ts';
import { oneLine } from '../../core/wording.ts';
import { errorGraceS } from '../facts/pod-trouble.ts';
import { note, type OperationContext } from '../operation/context.ts';
import type { HostQueries } from '../operation/query-hosts.ts';
import { type ClaimPod, claimPods } from '../volumes/claim-pods.ts';
import { provenAfterS } from '../workloads/workload-state.ts';
import { allClaims } from './facts.ts';
import { askApi } from './survey.ts';

/** The waits of a restore that need no run. */

export interface Awaited {
  readonly restored: readonly string[];
  /** Their pods count only while they start, as after a restore that was killed in this wait. */
  readonly others: readonly string[];
  /** No pod that uses one of these can start. */
  readonly missing: readonly string[];
  /** The workloads that had a pod with a restored claim. */
  readonly workloads: readonly string[];
}

/** A Job may end instead. A pure function. */
export function whyNotRunning(
  all: readonly ClaimPod[],
  { restored, missing, workloads }: Awaited,
): readonly string[] {
  const pods = all.filter(({ isTerminating }) => !isTerminating);
  const waiting = pods.filter((pod) => {
    const uses = (claims: readonly string[]): boolean => pod.claims.some((claim) => claims.includes(claim));
    if (uses(missing) || pod.workload.startsWith('Job ')) return false;
    if (uses(restored)) return !pod.isAvailable || pod.runsForS < provenAfterS;
    return !pod.isReady && (pod.isStarting || pod.ageS < errorGraceS);
  });
  return [
    ...workloads
      .filter((name) => !/^(?:Pod|Job) /.test(name) && !pods.some(({ workload }) => workload === name))
      .map((name) => `${name} has no pod`),
    ...waiting.map(
      ({ namespace, name, reason }) => `pod ${namespace}/${name}: ${reason || 'it has just started'}`,
    ),
  ];
}

/** @returns the reasons that are left at the deadline */
async function untilNone(
  reasons: () => Promise<readonly string[]>,
  forMs: number,
  context: OperationContext,
): Promise<readonly string[]> {
  const deadline = performance.now() + forMs;
  const printed = new PrintedMessages();
  for (;;) {
    const left = await reasons().catch(({ message }: Error) => [message]);
    const leftMs = deadline - performance.now();
    if (left[0] === undefined || leftMs <= 0) return left;
    const text = oneLine(left[0]);
    if (!printed.has(text)) note(context, `waiting for up to ${formatDeadline(leftMs)}: ${text}`);
    printed.add(text);
    await sleep(500, undefined, { signal: context.signal });
  }
}

export function awaitPods(
  query: HostQueries,
  server: string,
  awaited: Awaited,
  forMs: number,
  context: OperationContext,
): Promise<readonly string[]> {
  const fact = claimPods([...awaited.restored, ...awaited.others].map((claim) => ({ claim })));
  return untilNone(async () => whyNotRunning(await askApi(query, server, fact), awaited), forMs, context);
}

/** The provisioner starts a pod for each volume. */
const provisioningMs = 120_000;

/** For claims that `fleet up` has just made: each gets its volume once its pod is scheduled. */
export async function awaitVolumes(
  query: HostQueries,
  server: string,
  claims: readonly string[],
  context: OperationContext,
): Promise<void> {
  const fact = claimPods(claims.map((claim) => ({ claim })));
  const pending = async (): Promise<readonly string[]> => {
    const [all, pods] = await Promise.all([askApi(query, server, allClaims), askApi(query, server, fact)]);
    return claims
      .filter((claim) => pods.some((pod) => pod.claims.includes(claim) && !pod.isUnschedulable))
      .filter((claim) => !all.some((one) => one.claim === claim && one.volume !== ''))
      .map((claim) => `the claim ${claim} has no volume yet`);
  };
  if (claims.length > 0) await untilNone(pending, provisioningMs, context);
}
