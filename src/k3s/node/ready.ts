import { change, type Plan, unchanged } from '../../engine/step.ts';
import type { InUse } from '../facts/in-use.ts';
import { k3sNode, observedNodeName } from '../node-view/node.ts';
import { nodeStep } from '../node-view/node-step.ts';
import { askNodes, askService } from '../node-view/queries.ts';
import { type ObservedNodes, ownNode } from './own-node.ts';
import { nodeIsReady, nodeWait, withReadyNode } from './readiness.ts';

interface Observed extends ObservedNodes {
  readonly service: InUse;
}

export const k3sReadyStep = nodeStep<Observed>({
  name: 'k3s_ready',
  k3s: { report: { partOf: 'wave', errorsFrom: 'start' }, isDocumented: true },
  summary:
    'Waits until k3s runs, the node has been Ready since k3s started and, on a server with etcd, it is a voting member.',
  does: 'wait for the node to be Ready',
  readsOnly: true,
  alters: ['nodes'],
  outcome: ({ nodes, hostName }, _args, host) => {
    if (nodes === undefined || hostName === undefined) return {};
    const node = k3sNode(host);
    return { nodes: withReadyNode(node, observedNodeName(node, hostName), nodes) };
  },
  look: (node) => ({ service: askService(node), ...askNodes(node) }),
  plan(observed, node, host): Plan<Observed> {
    if (observed.service.state === 'absent') return unchanged('k3s is not installed');
    const { name, answer } = ownNode(node, host, observed);
    const ready = nodeIsReady(node, name, answer, false, observed.service);
    if (ready === true) return unchanged(`${name} is Ready`);
    return change(ready, [nodeWait(node, name)], {
      changesNothing: true,
      after: {
        service: { ...observed.service, state: 'active' },
        nodes: withReadyNode(node, name, observed.nodes),
      },
    });
  },
});
