import type { RefusedCluster } from './cluster-plan.ts';
import type { ClusterView, NodeView } from './cluster-view.ts';
import { refused } from './refusal.ts';
import type { WaveBuilder } from './wave-builder.ts';

/** Why no server can join now: etcd accepts one new member at a time. */
export function whyNotJoin(
  view: ClusterView,
  builder: WaveBuilder,
  joiner: NodeView,
): RefusedCluster | undefined {
  if (builder.apis.size === 0) return noApi(joiner);
  if (!joiner.desired.holdsEtcd) return undefined;
  const doubtful = view.nodes?.find(
    ({ name, etcdVoter }) =>
      etcdVoter === false &&
      name !== joiner.desired.nodeName &&
      builder.members.get(name) === false &&
      !view.servers.some((one) => one.desired.nodeName === name && one.workable),
  );
  if (doubtful === undefined) return undefined;
  return refused(
    'MEMBER_NOT_WELL',
    `the etcd member of ${doubtful.name} is not a voting member, and etcd accepts no new member until it is`,
    `Bring ${doubtful.name} back, or remove it if it is gone for good: fleet remove ${doubtful.name}`,
    joiner.host,
  );
}

export function quorumAtRisk(one: NodeView, because: string): RefusedCluster {
  return refused(
    'QUORUM_AT_RISK',
    because,
    'Bring the unhealthy members back, or remove those that are gone for good (fleet remove HOST); then run again.',
    one.host,
  );
}

export function noApi(one: NodeView): RefusedCluster {
  return outOfLimit(`${one.host} needs a running server, and this run includes none`, one);
}

export function outOfLimit(because: string, one: NodeView): RefusedCluster {
  return refused('LIMIT_ORDER', because, 'Run without --limit, or with that server in it.', one.host);
}
