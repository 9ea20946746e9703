import { change, type Plan, unchanged } from '../../engine/step.ts';
import { withNode } from '../node/cluster-nodes.ts';
import { uncordonScript } from '../node/drain-script.ts';
import { nodeStep } from '../node/node-step.ts';
import { type NodesSeen, ownNode } from '../node/own-node.ts';
import { askNodes } from '../node/questions.ts';

/** Decides only from the mark on the Node, so that it also repairs what an interrupted run left. */
export const k3sUncordonStep = nodeStep<NodesSeen>({
  name: 'k3s_uncordon',
  summary:
    'If fleet cordoned the node, in this run or in an interrupted one, the node accepts pods again. A node that somebody else cordoned stays cordoned.',
  alters: ['nodes'],
  look: (node) => askNodes(node),
  plan(seen, node, host): Plan<NodesSeen> {
    const { name, server, own } = ownNode(node, host, seen);
    if (own === undefined) return unchanged(`no server reports the node ${name}`);
    if (node.servers.length === 0) return unchanged('only a server can uncordon it');
    if (!own.cordonedByFleet && own.drainedFor === undefined)
      return unchanged(own.unschedulable ? 'somebody else cordoned it' : 'it accepts pods');
    return change(
      own.cordonedByFleet ? `fleet cordoned ${name}` : `${name} is marked as drained`,
      [
        {
          kind: 'run',
          what: own.cordonedByFleet ? `uncordon ${name}` : `remove the drain mark from ${name}`,
          host: server === host.name ? undefined : server,
          deadlineMs: 60_000,
          script: uncordonScript(name, own.cordonedByFleet),
        },
      ],
      {
        after: {
          nodes: withNode(seen.nodes, {
            ...own,
            unschedulable: own.unschedulable && !own.cordonedByFleet,
            cordonedByFleet: false,
            drainedFor: undefined,
          }),
        },
      },
    );
  },
});
