import { quorumOf } from '../rules/quorum.ts';
import type { RefusedCluster } from './cluster-plan.ts';
import {
  type ClusterView,
  hasJoined,
  hostsOf,
  isStopped,
  type NodeView,
  needsDemotion,
} from './cluster-view.ts';
import { noServerReady, quorumLost, quorumNeedsAgents, stoppedServersOutsideLimit } from './error-codes.ts';
import type { Members } from './may-server-stop.ts';
import { mayPass, refused } from './refusal.ts';

/**
 * The servers to start if no API answers, or why that would not help. Running servers are not restarted, unless there is only one
 * member: two of three may still hold the quorum behind a slow API.
 */
export function serversToStart(view: ClusterView, members: Members): readonly NodeView[] | RefusedCluster {
  const joined = view.servers.filter((one) => hasJoined(view, one));
  const starters = joined.filter(
    (one) => one.workable && (isStopped(one) || one.observed?.pending !== 'restart' || members.size < 2),
  );
  const outside = joined.filter((one) => isStopped(one) && !one.workable);
  if (outside.length > 0 && !starters.some(isStopped)) {
    return refused(stoppedServersOutsideLimit({ servers: hostsOf(outside) }), outside[0]?.host);
  }
  return whyNotEnough(view) ?? (starters.length > 0 ? starters : apiUnavailable(joined));
}

/** Why the servers that are left cannot form a quorum. */
export function whyNotEnough(view: ClusterView): RefusedCluster | undefined {
  if (view.desired.datastore !== 'etcd') return undefined;
  const withData = view.servers.filter((one) => hasJoined(view, one) && one.observed?.data === 'etcd');
  const demoted = view.agents.filter((one) => needsDemotion(one) && one.observed?.data === 'etcd');
  const running = demoted.filter((one) => !isStopped(one));
  const known = withData.length + demoted.length;
  // A server that still has SQLite has no quorum to lose.
  if (known === 0) return undefined;
  if (withData.length + running.length < quorumOf(known)) {
    return refused(quorumNeedsAgents({ hosts: hostsOf(demoted.filter(isStopped)) }), demoted[0]?.host);
  }
  // Whether the quorum is lost is only known once all stopped members were started.
  if (withData.some(isStopped)) return undefined;
  const missing = view.servers.filter(
    (one) => one.desired.holdsEtcd && one.observed?.data !== 'etcd' && !wasNeverMember(one, withData),
  );
  if (known >= quorumOf(known + missing.length)) return undefined;
  const lost = refused(
    quorumLost({
      running: hostsOf(withData),
      missing: missing.map(({ host, observed }) => ({ host, isReachable: observed !== undefined })),
    }),
  );
  return missing.some(({ observed }) => observed === undefined) ? lost : mayPass(lost);
}

/** A first installation may have failed before this server joined. It then has no vote that the others could miss. */
function wasNeverMember({ observed, desired }: NodeView, withData: readonly NodeView[]): boolean {
  return (
    observed !== undefined &&
    withData.every(({ observed: holder }) => holder?.everVoted?.includes(desired.nodeName) === false)
  );
}

function apiUnavailable(joined: readonly NodeView[]): RefusedCluster {
  return mayPass(refused(noServerReady({ servers: hostsOf(joined) })));
}
