import { authorityExpired, renewalComesFirst } from '../facts/error-codes.ts';
import type { RefusedCluster } from './cluster-plan.ts';
import {
  type ClusterView,
  hasExpired,
  hasJoined,
  hostsOf,
  isDisrupted,
  isStopped,
  keepsVersion,
  type NodeView,
} from './cluster-view.ts';
import { type Members, whyNotStop } from './may-server-stop.ts';
import { refused } from './refusal.ts';
import type { WaveBuilder } from './wave-builder.ts';

/** A restart would only end the connections that still work. */
export function whyNotAuthorities({ servers }: ClusterView): RefusedCluster | undefined {
  for (const { host, observed } of servers) {
    const path = observed?.expiredAuthority;
    if (path !== undefined) return refused(authorityExpired({ host, path }), host);
  }
  return undefined;
}

/**
 * Restarts the servers with expired etcd certificates in one wave. They keep their open connections, but a member that starts cannot
 * connect to them, and would never become ready. So no other server may restart before them.
 */
export function renewEtcdMembers(view: ClusterView, builder: WaveBuilder): RefusedCluster | undefined {
  const expired = view.servers.filter(({ observed }) => observed?.expired?.includesEtcd === true);
  if (expired.length === 0 || builder.members.size < 2 || !view.servers.some(isDisrupted)) return undefined;
  if (!expired.every(onlyRestarts)) return renewalFirst(expired);
  const stopped = view.servers.filter((one) => isDisrupted(one) && isStopped(one) && hasJoined(view, one));
  const names = expired.map(({ desired }) => desired.nodeName);
  builder.up(
    'restart',
    view.servers.filter((one) => expired.includes(one) || stopped.includes(one)),
    'etcd certificates have expired: k3s renews them when it starts, and until then no member can reconnect',
    whyNotStop(builder.members, names) === undefined
      ? { disruption: 'the other servers serve meanwhile' }
      : { disruption: 'the API is away until etcd has its quorum again', isApiDown: true },
  );
  return undefined;
}

/** The snapshot, the drain and the checks before an upgrade need the server's API. Without any API, etcd members may only restart. */
export function whyNotRenew(view: ClusterView, members: Members): RefusedCluster | undefined {
  const expired = view.servers.filter(hasExpired);
  const disrupted = expired.filter(isDisrupted);
  const hasApi = view.nodes !== undefined;
  const isSafe = disrupted.every(hasApi || members.size < 2 ? keepsVersion : onlyRestarts);
  return isSafe && (hasApi || disrupted.length > 0) ? undefined : renewalFirst(expired);
}

function renewalFirst(servers: readonly NodeView[]): RefusedCluster {
  return refused(renewalComesFirst({ servers: hostsOf(servers) }));
}

function onlyRestarts(one: NodeView): boolean {
  const { effect, hasNewSettings = false } = one.observed?.expired ?? {};
  return isDisrupted(one) && keepsVersion(one) && effect === 'restart' && !hasNewSettings;
}
