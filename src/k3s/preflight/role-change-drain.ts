import { askEach } from '../../engine/fact.ts';
import { type ImpactCheck, impactCheck } from '../../engine/impact.ts';
import type { HostView } from '../../engine/step.ts';
import { unlessBlocked } from '../drain/blocked-removal.ts';
import { isDrainedBeforeDeletion } from '../drain/drain.ts';
import { k3sNodes } from '../facts/nodes.ts';
import { nodeListWithVotes } from '../node/cluster-nodes.ts';
import { k3sNode, observedNodeName } from '../node-view/node.ts';
import { askIdentity } from '../node-view/queries.ts';

/** Refuses a change of role whose drain cannot end. At its own wave, the cluster may have migrated to etcd for it already. */
export function roleChangeDrainCheck(host: HostView): ImpactCheck {
  const node = k3sNode(host);
  const servers = node.servers.filter((server) => server !== host.name);
  return impactCheck(
    { hostName: askIdentity(node), nodes: askEach(servers, k3sNodes) },
    ({ hostName, nodes }) => {
      const name = observedNodeName(node, hostName);
      const answering = nodeListWithVotes(host, nodes, servers);
      return answering !== undefined && isDrainedBeforeDeletion(node, name, answering.nodes)
        ? { next: unlessBlocked(node, answering.server, { leaving: [name], drained: [name] }, []) }
        : {};
    },
  );
}
