import { declareError, runAgain } from '../../core/declare-error.ts';
import { labelsNeedServer } from '../node/error-codes.ts';

export const drainNeedsServer = labelsNeedServer.variant({
  message: ({ node }: { node: string }) =>
    `fleet cannot drain ${node}, because the inventory has no server: its pods are not moved first`,
  fix: ({ node }) =>
    `Drain it before, on a server: sudo k3s kubectl drain ${node} --ignore-daemonsets, and afterwards sudo k3s kubectl uncordon ${node}. drain: false turns this warning off.`,
  example: { node: 'node1' },
});

export const drainDeletesPods = declareError('DRAIN_DELETES_PODS', {
  explanation: 'With drain_force, a drain also deletes the pods that have no controller.',
  message: ({ node, pods }: { node: string; pods: readonly string[] }) =>
    `draining ${node} deletes ${pods.join(', ')} permanently: no controller recreates them`,
  fix: 'Give them a Deployment or another controller, or set drain_force: false.',
  example: { node: 'node1', pods: ['default/debug'] },
});

export const barePodsUnlisted = drainDeletesPods.variant({
  message: ({ node }: { node: string }) =>
    `the pods cannot be listed, so it is unknown which of them the drain of ${node} would delete permanently`,
  fix: (_details, context) => `Find the cause with fleet status, and ${runAgain(context)}.`,
  example: { node: 'node1' },
});
