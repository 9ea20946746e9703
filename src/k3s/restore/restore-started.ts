import type { Queries } from '../../engine/fact.ts';
import { change, type Plan } from '../../engine/step.ts';
import type { InUse } from '../facts/in-use.ts';
import type { NodeIdentity } from '../facts/node-identity.ts';
import { type StartState, startState } from '../facts/start.ts';
import { importsBeforeStart } from '../node/import-watch.ts';
import { deletePasswords } from '../node/node-removal.ts';
import { askIdentities, type RecordWrites, writeRecords } from '../node/record-writes.ts';
import { startAction } from '../node/service.ts';
import { startFailure, withAdvice } from '../node/start-failure.ts';
import { failsWithK3s } from '../node/start-fault.ts';
import { stoppedService, waitUnlessBlocked } from '../node/wait-obstacles.ts';
import { nodeStep } from '../node-view/node-step.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { askIdentity, askService } from '../node-view/queries.ts';
import { identifyCluster, type ObservedIdentities } from '../planner/cluster-identity.ts';
import { withRestoreStarted } from '../planner/desired-records.ts';
import { unitName } from '../rules/paths.ts';

export interface BeforeStart {
  readonly hostName: NodeIdentity;
  readonly service: InUse;
  readonly identities: ObservedIdentities;
}

export function queriesBeforeStart(node: K3sNodeView): Queries<BeforeStart> {
  return { hostName: askIdentity(node), service: askService(node), identities: askIdentities(node) };
}

/** Begins the generation of restored data. This also ends the hold of the start guards. */
export function recordStart(identities: ObservedIdentities, host: string): RecordWrites {
  const identity = identifyCluster(identities);
  const { restore } = identity.shared.operation;
  return writeRecords(restore?.phase === 'restored' ? withRestoreStarted(identity, restore) : identity, host);
}

export const alteredByStart = ['k3s:server-data:*', 'k3s:kubeconfig', 'file:*', 'content:*'];

const refused = 'Node password rejected';

/**
 * The snapshot contains old node passwords, which replaced machines no longer match. They are deleted once k3s has started, or its API
 * has rejected its own node, which then retries. k3s stores each node's current password when the node reconnects.
 * @see https://docs.k3s.io/architecture#how-agent-node-registration-works
 */
export const k3sRestoreStartedStep = nodeStep<BeforeStart>({
  name: 'k3s_restore_started',
  nodeEffect: 'live',
  summary:
    'k3s starts with the restored database, which begins a new generation of the cluster. The restored node passwords are deleted, because machines that were replaced since the snapshot have new passwords.',
  does: 'start k3s with the restored data',
  look: queriesBeforeStart,
  plan(observed, node): Plan<BeforeStart> {
    const { role, settings } = node;
    const unit = unitName(role);
    const { state } = observed.service;
    const wait = waitUnlessBlocked({
      what: `${unit} to start, or to report why its node is refused`,
      fact: startState(role),
      holds: (now) =>
        now.state === 'active' || now.lastLog.includes(refused) || `it is ${now.state}: ${now.lastLog}`,
      deadlineMs: settings.k3sStartTimeoutS * 1000,
      delay: importsBeforeStart(node),
      obstacle: stoppedService,
      ...failsWithK3s<StartState>(role, 'started', (now, first) =>
        withAdvice(startFailure(now, first), node),
      ),
    });
    const forget = { ...deletePasswords(undefined), does: 'delete the node passwords of the snapshot' };
    const { actions: records, identities } = recordStart(observed.identities, node.host);
    // An interrupted run may have ended between the start and the deletion.
    const [record = forget, ...more] = [...records, forget];
    if (state === 'active')
      return change(`${unit} is active`, [record, ...more], {
        does: ['delete the restored node passwords'],
        imperative: true,
        after: { identities },
      });
    const start = state === 'activating' ? [] : [startAction(node, false)];
    const [first = wait, ...rest] = [...records, ...start, wait, forget];
    return change(`${unit} is ${state}`, [first, ...rest], {
      does: start.length === 0 ? ['wait for k3s to start', 'delete the restored node passwords'] : undefined,
      imperative: true,
      touches: alteredByStart,
      after: { service: { ...observed.service, state: 'activating' }, identities },
    });
  },
});
