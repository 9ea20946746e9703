import pLimit from 'p-limit';
import type { StampedEvent } from '../engine/event.ts';
import { type ClustersContext, type MemberResult, observed, type Pass } from './context.ts';
import { membersOf } from './load-clusters.ts';
import type { Member } from './member.ts';
import { type MemberOperation, runOnMember } from './run-on-member.ts';

/**
 * Runs an operation that changes nothing on all clusters, several at a time.
 * @param onPlan receives the plan of each cluster
 * @returns the results in the order of the clusters
 */
export function inspectClusters<Report>(
  pass: Pass & { readonly kind: 'query' | 'plan' },
  operation: MemberOperation<Report>,
  context: ClustersContext,
  onPlan?: (member: Member, plan: readonly StampedEvent[]) => void,
): Promise<readonly MemberResult<Report>[]> {
  return observed(pass, context, (observer) =>
    pLimit(pass.waves.atOnce).map(membersOf(pass), async (member) => {
      const { result, details } = await runOnMember(member, operation, {
        pass,
        observer,
        signal: context.stopRunning,
      });
      onPlan?.(member, details.plan);
      return result;
    }),
  );
}
