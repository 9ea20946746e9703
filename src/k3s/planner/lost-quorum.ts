import { slowHostAdvice } from '../../core/timeout-factor.ts';
import { listed } from '../../core/words.ts';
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
    return refused(
      'LIMIT_ORDER',
      `no API answers, and ${listed(hostsOf(outside))}, which ${outside.length === 1 ? 'is' : 'are'} stopped, ${outside.length === 1 ? 'is' : 'are'} excluded from this run`,
      'Run again, without --limit, so that the servers are started first.',
      outside[0]?.host,
    );
  }
  return whyNotEnough(view, joined) ?? (starters.length > 0 ? starters : apiUnavailable(joined));
}

function whyNotEnough(view: ClusterView, joined: readonly NodeView[]): RefusedCluster | undefined {
  if (view.desired.datastore !== 'etcd') return undefined;
  const withData = joined.filter(({ observed }) => observed?.data === 'etcd');
  const demoted = view.agents.filter((one) => needsDemotion(one) && one.observed?.data === 'etcd');
  const running = demoted.filter((one) => !isStopped(one));
  const known = withData.length + demoted.length;
  // A server that still has SQLite has no quorum to lose.
  if (known === 0) return undefined;
  if (withData.length + running.length < quorumOf(known)) {
    return refused(
      'QUORUM_LOST',
      `etcd has no quorum without ${listed(hostsOf(demoted.filter(isStopped)))}, which the inventory lists under agents`,
      'Keep it as a server until the cluster is running again, then change it to an agent.',
      demoted[0]?.host,
    );
  }
  // Whether the quorum is lost is only known once all stopped members were started.
  if (withData.some(isStopped)) return undefined;
  const missing = view.servers.filter(
    (one) => one.desired.holdsEtcd && one.observed?.data !== 'etcd' && !wasNeverMember(one, withData),
  );
  if (known >= quorumOf(known + missing.length)) return undefined;
  const described = missing.map(
    ({ host, observed }) => `${host} ${observed === undefined ? 'does not answer' : 'has no data'}`,
  );
  const lost = refused(
    'QUORUM_LOST',
    `${listed(hostsOf(withData))} ${withData.length === 1 ? 'runs' : 'run'} without becoming ready, and ${described.join(', ')}: etcd seems to have lost its quorum`,
    `Bring the missing members back with their data, or wait if the servers have only just started. If the data is gone for good, restore a snapshot (fleet snapshot ls): fleet snapshot restore NAME${missing.map(({ host, observed }) => (observed === undefined ? ` --gone ${host}` : '')).join('')}`,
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
  return mayPass(
    refused(
      'API_SILENT',
      `${listed(hostsOf(joined))} run, none of them is ready, and all would have to be restarted at once`,
      `Wait and run again; or check their logs, stop k3s on them (fleet stop) and run fleet up, which starts them with the settings in the inventory. ${slowHostAdvice}`,
    ),
  );
}
