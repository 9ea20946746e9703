import type { RefusedCluster } from './cluster-plan.ts';
import { type ClusterView, isDisrupted, keepsVersion } from './cluster-view.ts';
import { quotaComesFirst } from './error-codes.ts';
import { refused } from './refusal.ts';
import type { WaveBuilder } from './wave-builder.ts';

/** Whether etcd has the alarm NOSPACE, and a member is going to restart. */
export function restartsFullEtcd({ servers }: ClusterView): boolean {
  return (
    servers.some(({ observed }) => observed?.isEtcdFull) &&
    servers.some((one) => one.observed?.data === 'etcd' && isDisrupted(one))
  );
}

/**
 * Restarts the members in one wave. A starting k3s disarms only the alarm of its own member, and exits while that of another one
 * forbids writes. Source: `Test` in pkg/etcd, and `Start` in pkg/cluster of k3s.
 */
export function disarmAlarms(view: ClusterView, builder: WaveBuilder): RefusedCluster | undefined {
  const members = view.servers.filter(({ observed }) => observed?.data === 'etcd');
  // The drain and the checks of an upgrade need writes.
  if (!members.every((one) => one.inLimit && keepsVersion(one))) return refused(quotaComesFirst());
  builder.up(
    'restart',
    members.filter(({ workable }) => workable),
    'etcd is full: each server disarms its own alarm NOSPACE when it starts with a higher quota',
    { disruption: 'the API is away until etcd has its quorum again', isApiDown: true },
    members,
  );
  return undefined;
}
