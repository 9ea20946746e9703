import type { RefusedCluster } from './cluster-plan.ts';
import type { ClusterView, NodeView } from './cluster-view.ts';
import { memberNotVoting, noServerInLimit } from './error-codes.ts';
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
  return refused(memberNotVoting({ node: doubtful.name }), joiner.host);
}

export function noApi({ host }: NodeView): RefusedCluster {
  return refused(noServerInLimit({ host }), host);
}
