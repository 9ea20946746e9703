import type { Action } from '../../engine/action.ts';
import { change, unchanged } from '../../engine/step.ts';
import type { InUse } from '../facts/in-use.ts';
import type { NodeIdentity } from '../facts/node-identity.ts';
import { type StartState, startState } from '../facts/start.ts';
import { inputOf } from '../inventory/operation-inputs.ts';
import { followAddress } from '../network/follow-address.ts';
import { importsBeforeStart } from '../node/import-watch.ts';
import { deletePasswords } from '../node/node-removal.ts';
import { askIdentities, type RecordWrites, writeRecords } from '../node/record-writes.ts';
import { startAction, startWait } from '../node/service.ts';
import { startFailure, withAdvice } from '../node/start-failure.ts';
import { failsWithK3s } from '../node/start-fault.ts';
import { stoppedService, waitUnlessBlocked } from '../node/wait-obstacles.ts';
import { k3sNode, observedNodeName } from '../node-view/node.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { askIdentity, askService } from '../node-view/queries.ts';
import { identifyCluster, type ObservedIdentities } from '../planner/cluster-identity.ts';
import { withRestoreStarted } from '../planner/desired-records.ts';
import { unitName } from '../rules/paths.ts';
import { restoreStep } from './restore-step.ts';
import { decisionIn } from './rules/restore-plan.ts';

interface Observed {
  readonly hostName: NodeIdentity;
  readonly service: InUse;
  readonly identities: ObservedIdentities;
}

/**
 * A snapshot contains old node passwords, which replaced machines no longer match. They are deleted once k3s has started, or its API has
 * rejected its own node, which then retries. k3s stores each node's current password when the node reconnects. The data of a member has
 * the present passwords, so they stay.
 * @see https://docs.k3s.io/architecture#how-agent-node-registration-works
 */
export const k3sRestoreStartedStep = restoreStep<{ readonly isSnapshot: boolean }, Observed>({
  name: 'k3s_restore_started',
  nodeEffect: 'live',
  summary:
    'k3s starts with the data of the source, and the cluster records have its generation, which is a new one after a reset. The node passwords of a snapshot are deleted.',
  does: ({ isSnapshot }) => `start k3s with the ${isSnapshot === false ? 'recovered' : 'restored'} data`,
  part: (plan) => ({ isSnapshot: decisionIn(plan) === undefined }),
  look(_part, host) {
    const node = k3sNode(host);
    return { hostName: askIdentity(node), service: askService(node), identities: askIdentities(node) };
  },
  plan({ service, hostName, identities }, { isSnapshot }, host) {
    const node = k3sNode(host);
    const name = observedNodeName(node, hostName);
    const records = recordStart(identities, node.host);
    const [isActive, isStarting] = [service.state === 'active', service.state === 'activating'];
    const wait = isSnapshot ? startOrRejection(node) : startWait(node, service, isStarting, name);
    const [first, ...rest] = [
      ...records.actions,
      ...(isActive || isStarting ? [] : [startAction(node, false)]),
      // With the old address in its Node, k3s is active for some seconds of each start.
      ...(inputOf(host, 'has_new_addresses') ? followAddress(host, name) : []),
      ...(isActive ? [] : [wait]),
      // Also if k3s runs: an interrupted run may have ended between the start and the deletion.
      ...(isSnapshot
        ? [{ ...deletePasswords(undefined), does: 'delete the node passwords of the snapshot' }]
        : []),
    ];
    const because = `${unitName(node.role)} is ${service.state}`;
    if (first === undefined) return unchanged(because);
    const last = isSnapshot ? 'delete the restored node passwords' : 'record the state of the recovery';
    return change(because, [first, ...rest], {
      does: isActive ? [last] : isStarting && isSnapshot ? ['wait for k3s to start', last] : undefined,
      imperative: true,
      touches: isActive ? [] : ['k3s:server-data:*', 'k3s:kubeconfig', 'file:*', 'content:*'],
      after: {
        service: { ...service, state: isSnapshot && !isActive ? 'activating' : 'active' },
        identities: records.identities,
      },
    });
  },
});

/** Begins the generation of restored data. This also ends the hold of the start guards. */
function recordStart(identities: ObservedIdentities, host: string): RecordWrites {
  const identity = identifyCluster(identities);
  const { restore } = identity.shared.operation;
  return writeRecords(restore?.phase === 'restored' ? withRestoreStarted(identity, restore) : identity, host);
}

function startOrRejection(node: K3sNodeView): Action {
  const { role, settings } = node;
  return waitUnlessBlocked({
    what: `${unitName(role)} to start, or to report why its node is refused`,
    fact: startState(role),
    holds: (now) =>
      now.state === 'active' ||
      now.lastLog.includes('Node password rejected') ||
      `it is ${now.state}: ${now.lastLog}`,
    deadlineMs: settings.k3sStartTimeoutS * 1000,
    delay: importsBeforeStart(node),
    obstacle: stoppedService,
    ...failsWithK3s<StartState>(role, 'started', (now, first) => withAdvice(startFailure(now, first), node)),
  });
}
