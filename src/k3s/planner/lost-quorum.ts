import { slowHostAdvice } from '../../core/timeout-factor.ts';
import { listed } from '../../core/words.ts';
import { quorumOf } from '../rules/quorum.ts';
import type { RefusedCluster } from './cluster-plan.ts';
import {
  type ClusterView,
  hasJoined,
  hostsOf,
  isStopped,
  isToStepDown,
  type NodeView,
} from './cluster-view.ts';
import type { Members } from './may-server-stop.ts';
import { mayPass, refused } from './refusal.ts';

/**
 * The servers to start if no API answers, or why that would not help. Running servers are not restarted, unless there is only one
 * member: two of three may still hold the quorum behind a slow API.
 */
export function whyNotStart(view: ClusterView, members: Members): readonly NodeView[] | RefusedCluster {
  const joined = view.servers.filter((one) => hasJoined(view, one));
  const starters = joined.filter(
    (one) => one.workable && (isStopped(one) || one.seen?.pending !== 'restart' || members.size < 2),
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
  return whyNotEnough(view, joined) ?? (starters.length > 0 ? starters : silent(joined));
}

function whyNotEnough(view: ClusterView, joined: readonly NodeView[]): RefusedCluster | undefined {
  if (view.desired.datastore !== 'etcd') return undefined;
  const holders = joined.filter(({ seen }) => seen?.data === 'etcd');
  const steppingDown = view.agents.filter((one) => isToStepDown(one) && one.seen?.data === 'etcd');
  const running = steppingDown.filter((one) => !isStopped(one));
  const known = holders.length + steppingDown.length;
  if (holders.length + running.length < quorumOf(known)) {
    return refused(
      'QUORUM_LOST',
      `etcd has no quorum without ${listed(hostsOf(steppingDown.filter(isStopped)))}, which the inventory lists under agents`,
      'Keep it as a server until the cluster is running again, then change it to an agent.',
      steppingDown[0]?.host,
    );
  }
  // Whether the quorum is lost is only known once all stopped members were started.
  if (holders.some(isStopped)) return undefined;
  const missing = view.servers.filter(
    (one) => one.desired.holdsEtcd && one.seen?.data !== 'etcd' && !wasNeverMember(one, holders),
  );
  if (known >= quorumOf(known + missing.length)) return undefined;
  const described = missing.map(
    ({ host, seen }) => `${host} ${seen === undefined ? 'does not answer' : 'has no data'}`,
  );
  const lost = refused(
    'QUORUM_LOST',
    `${listed(hostsOf(holders))} ${holders.length === 1 ? 'runs' : 'run'} without becoming ready, and ${described.join(', ')}: etcd seems to have lost its quorum`,
    `Bring the missing members back with their data, or wait if the servers have only just started. If the data is gone for good, restore a snapshot (fleet snapshot ls): fleet snapshot restore NAME${missing.map(({ host, seen }) => (seen === undefined ? ` --gone ${host}` : '')).join('')}`,
  );
  return missing.some(({ seen }) => seen === undefined) ? lost : mayPass(lost);
}

/** A first installation may have failed before this server joined. It then has no vote that the others could miss. */
function wasNeverMember({ seen, desired }: NodeView, holders: readonly NodeView[]): boolean {
  return (
    seen !== undefined &&
    holders.every(({ seen: holder }) => holder?.everVoted?.includes(desired.nodeName) === false)
  );
}

function silent(joined: readonly NodeView[]): RefusedCluster {
  return mayPass(
    refused(
      'API_SILENT',
      `${listed(hostsOf(joined))} run, none of them is ready, and all would have to be restarted at once`,
      `Wait and run again; or check their logs, stop k3s on them (fleet stop) and run fleet up, which starts them with the settings in the inventory. ${slowHostAdvice}`,
    ),
  );
}
