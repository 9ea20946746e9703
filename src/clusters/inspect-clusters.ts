import pLimit from 'p-limit';
import type { StampedEvent } from '../engine/event.ts';
import { type ClustersContext, type MemberResult, observed, type Pass } from './context.ts';
import { membersOf } from './load-clusters.ts';
import type { Member } from './member.ts';
import { type MemberOperation, runOnMember } from './run-on-member.ts';

/**
 * Runs an operation that changes nothing on all clusters, several at a time.
 * @returns the results in the order of the clusters
 */
export function inspectClusters<Report>(
  pass: Pass & { readonly kind: 'query' | 'plan' },
  operation: MemberOperation<Report>,
  context: ClustersContext,
  {
    onPlan,
    keeps = (_member, report) => report,
  }: {
    /** Receives the plan of each cluster. */
    readonly onPlan?: (member: Member, plan: readonly StampedEvent[]) => void;
    /** What is kept of a report: there may be thousands. */
    readonly keeps?: (member: Member, report: Report) => Report | undefined;
  } = {},
): Promise<readonly MemberResult<Report>[]> {
  const { workers, logins, stopRunning: signal } = context;
  // Each worker has its own limit.
  const atOnce = workers === undefined ? pass.waves.atOnce : Number.POSITIVE_INFINITY;
  return observed(pass, context, (observer) =>
    pLimit(atOnce).map(membersOf(pass), async (member) => {
      const { result, details } = await (workers?.inspect<Report>(member, pass, observer) ??
        runOnMember(member, operation, { pass, observer, signal, logins }));
      onPlan?.(member, details.plan);
      return result.report === undefined ? result : { ...result, report: keeps(member, result.report) };
    }),
  );
}
