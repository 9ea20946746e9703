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
  // A server that has passed its gates can look unhealthy again: after `--cluster-reset` its member has a new name, and k3s reports
  // the Node as no member until it has that name too (`manageLearners` in pkg/etcd).
  const hasPassed = ({ host }: NodeView): boolean =>
    view.policy.done?.includes(host) === true && view.readyApis.has(host);
  if (builder.apis.size === 0 && !view.servers.some(hasPassed)) return noApi(joiner);
  if (!joiner.desired.holdsEtcd) return undefined;
  const doubtful = view.nodes?.find(
    ({ name, etcdVoter }) =>
      etcdVoter === false &&
      name !== joiner.desired.nodeName &&
      builder.members.get(name) === false &&
      !view.servers.some((one) => one.desired.nodeName === name && (one.workable || hasPassed(one))),
  );
  if (doubtful === undefined) return undefined;
  return refused(memberNotVoting({ node: doubtful.name }), joiner.host);
}

export function noApi({ host }: NodeView): RefusedCluster {
  return refused(noServerInLimit({ host }), host);
}
