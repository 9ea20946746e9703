import { type Action, waitUntil } from '../../engine/action.ts';
import { change, type Plan, unchanged } from '../../engine/step.ts';
import { type InUse, isStopped } from '../facts/in-use.ts';
import { hasMemberData, inState, type ServerData, serverData } from '../facts/server-data.ts';
import { lastLogLines, type StartState } from '../facts/start.ts';
import { observedNodeName } from '../node-view/node.ts';
import { nodeStep } from '../node-view/node-step.ts';
import { askNodes, askServerData, askService } from '../node-view/queries.ts';
import { unitName } from '../rules/paths.ts';
import { answeringServer } from './cluster-nodes.ts';
import { withProcess } from './facts/with-process.ts';
import type { ObservedNodes } from './own-node.ts';
import { startAction } from './service.ts';
import { failureReason, startFailure, startProgress, withAdvice } from './start-failure.ts';

interface Observed extends ObservedNodes {
  readonly service: InUse;
  readonly data: ServerData;
}

/**
 * Deleting the Node of a server removes its etcd member. A k3s that was stopped meanwhile learns this from the other members at
 * its next start, and then waits for etcd forever. A k3s that is still running without an API has missed the message, and needs a
 * restart to receive it.
 */
export const k3sRemovedMemberStep = nodeStep<Observed>({
  name: 'k3s_removed_member',
  // It restarts only a k3s that has neither a Node nor a working API.
  nodeEffect: 'live',
  summary:
    'If the Node of a server was deleted while k3s was stopped or partitioned, detects whether its etcd member was removed too. If so, the next steps rejoin the server.',
  does: 'check the etcd membership',
  look: (node) => ({ service: askService(node), data: askServerData(node), ...askNodes(node) }),
  plan(observed, node, host): Plan<Observed> {
    const { service, data } = observed;
    const name = observedNodeName(node, observed.hostName);
    const starts = isStopped(service);
    const restarts = service.state === 'active' && answeringServer(observed.nodes, [host.name]) === undefined;
    const mayBeRemoved = starts || restarts || service.state === 'activating';
    if (node.role === 'agent' || !hasMemberData(data) || !mayBeRemoved)
      return unchanged('the host is not an etcd member, or its API is working');
    const others = node.servers.filter((server) => server !== host.name);
    const answer = answeringServer(observed.nodes, others);
    if (answer === undefined) return unchanged('no other server answers');
    if (answer.nodes.some((one) => one.name === name)) return unchanged(`the cluster has the node ${name}`);
    const unit = unitName(node.role);
    const isOld = ({ invocation }: StartState): boolean => restarts && invocation === service.invocation;
    const waitForStart: Action = waitUntil({
      what: `${unit} to start, or to hear that its etcd member was removed`,
      fact: withProcess(node.role, serverData(node.settings)),
      holds: ({ process, value }) =>
        value.state === 'removed' ||
        (process.state === 'active' && !isOld(process)) ||
        startProgress(process),
      hopeless: (now, first) => {
        const failure = isOld(now.process)
          ? undefined
          : withAdvice(startFailure(now.process, first.process), node, name);
        return failure && failureReason(failure);
      },
      deadlineMs: node.settings.k3sStartTimeoutS * 1000,
      evidence: lastLogLines(node.role),
    });
    return change(
      'its Node was deleted, and k3s does not know whether its etcd member was removed',
      starts || restarts ? [startAction(node, restarts), waitForStart] : [waitForStart],
      {
        touches: ['k3s:server-data:*'],
        after: {
          service: { ...service, state: 'activating' },
          data: inState({ ...data, running: true }, { state: 'removed' }),
        },
      },
    );
  },
});
