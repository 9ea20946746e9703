import { loadCluster } from '../k3s/load/load-cluster.ts';
import { warn } from '../k3s/operation/context.ts';
import { withConnection } from '../k3s/operation/loaded-cluster.ts';
import { clusterStatus, type StatusOptions, type StatusReport } from '../k3s/status/status.ts';
import { isUrgent } from '../k3s/status/urgent-warnings.ts';
import { statusOutcome } from './outcomes.ts';
import type { MemberOperation } from './run-on-member.ts';

/** This process works on other clusters meanwhile, and notices a response late. */
const DIAL_TIMEOUT_MS = 5_000;

/** The status of one of several clusters. */
export function statusOfMember(
  options: StatusOptions & { readonly timeoutMs?: number },
): MemberOperation<StatusReport> {
  return async ({ inventory }, context) => {
    const { timeoutMs } = options;
    const connection = { timeoutMs, dialTimeoutMs: timeoutMs ?? DIAL_TIMEOUT_MS };
    const loaded = await loadCluster(withConnection(inventory, connection), context);
    const status = await clusterStatus(loaded, options, context);
    for (const warning of status.report.warnings.filter(isUrgent)) warn(context, warning);
    return statusOutcome(status);
  };
}
