import { change, type Plan, unchanged } from '../../engine/step.ts';
import { inputOf } from '../inventory/operation-inputs.ts';
import { followAddress } from '../network/follow-address.ts';
import { startAction, startWait } from '../node/service.ts';
import { observedNodeName } from '../node-view/node.ts';
import { nodeStep } from '../node-view/node-step.ts';
import {
  alteredByStart,
  type BeforeStart,
  queriesBeforeStart,
  recordStart,
} from '../restore/restore-started.ts';
import { unitName } from '../rules/paths.ts';

/** Unlike a snapshot, the data has the present node passwords, so they stay. */
export const k3sRecoveryStartedStep = nodeStep<BeforeStart>({
  name: 'k3s_recovery_started',
  nodeEffect: 'live',
  module: { isReplaceable: true },
  summary:
    'k3s runs with the recovered data, and the cluster records have its generation, which is a new one after a reset.',
  does: 'start k3s with the recovered data',
  look: queriesBeforeStart,
  plan({ service, hostName, identities }, node, host): Plan<BeforeStart> {
    const { state } = service;
    const name = observedNodeName(node, hostName);
    const records = recordStart(identities, node.host);
    const [isActive, isStarting] = [state === 'active', state === 'activating'];
    const [first, ...rest] = [
      ...records.actions,
      ...(isActive || isStarting ? [] : [startAction(node, false)]),
      // With the old address in its Node, k3s is active for some seconds of each start.
      ...(inputOf(host, 'has_new_addresses') ? followAddress(host, name) : []),
      ...(isActive ? [] : [startWait(node, service, isStarting, name)]),
    ];
    const because = `${unitName(node.role)} is ${state}`;
    if (first === undefined) return unchanged(because);
    return change(because, [first, ...rest], {
      does: isActive ? ['record the state of the recovery'] : undefined,
      imperative: true,
      touches: isActive ? [] : alteredByStart,
      after: { service: { ...service, state: 'active' }, identities: records.identities },
    });
  },
});
