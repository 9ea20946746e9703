import { sh } from '../../core/shell.ts';
import { scaled } from '../../core/timeout-factor.ts';
import type { Action } from '../../engine/action.ts';
import type { Queries } from '../../engine/fact.ts';
import { change, type Plan } from '../../engine/step.ts';
import type { InUse } from '../facts/in-use.ts';
import type { NodeIdentity } from '../facts/node-identity.ts';
import { type StartState, startState } from '../facts/start.ts';
import { importsBeforeStart } from '../node/import-watch.ts';
import { type K3sNodeView, observedNodeName } from '../node/node.ts';
import { nodeStep } from '../node/node-step.ts';
import { askIdentity, askService } from '../node/queries.ts';
import { askIdentities, type RecordWrites, writeRecords } from '../node/record-writes.ts';
import { startAction } from '../node/service.ts';
import { startFailure, withAdvice } from '../node/start-failure.ts';
import { failsWithK3s } from '../node/start-fault.ts';
import { stoppedService, waitUnlessBlocked } from '../node/wait-obstacles.ts';
import { identifyCluster, type ObservedIdentities } from '../planner/cluster-identity.ts';
import { withRestoreStarted } from '../planner/desired-records.ts';
import { kubectl, unitName } from '../rules/paths.ts';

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
 * The snapshot contains old node passwords, which replaced machines no longer match. If this server's own API rejects it, its password
 * is deleted and k3s retries. Then all other passwords are deleted: k3s stores each node's current password when the node reconnects.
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
    const secret = `${observedNodeName(node, observed.hostName)}.node-password.k3s`;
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
    const forget: Action = {
      kind: 'run',
      what: 'delete the node password of an earlier machine if this one is refused',
      danger: 'none',
      deadlineMs: 120_000,
      script: sh`if [ -d /run/systemd/system ]; then
  systemctl is-active --quiet ${unit} && exit 0
  said=$(journalctl -u ${`${unit}.service`} -n 20 -o cat --no-pager)
else said=$(tail -n 20 ${`/var/log/${unit}.log`}); fi
case $said in *${refused}*) ;; *) exit 0 ;; esac
for turn in $(seq ${scaled(10)}); do
  ${kubectl} delete secret ${secret} -n kube-system --ignore-not-found --wait=false --request-timeout=${scaled(10)}s && exit 0
  sleep 2
done; exit 1`,
    };
    // k3s stores a password again at once, and kubectl may then wait for ever for the deletion.
    const forgetOthers: Action = {
      kind: 'run',
      what: 'delete the node passwords of the snapshot',
      danger: 'none',
      survives: true,
      deadlineMs: 180_000,
      script: sh`names=; turn=0
until names=$(${kubectl} get secrets -n kube-system --request-timeout=${scaled(10)}s -o name); do
  turn=$((turn + 1)); [ "$turn" -lt ${scaled(30)} ] || exit 1; sleep 2
done
printf '%s\n' "$names" | grep '\\.node-password\\.k3s$' | xargs -r -n 100 env ${kubectl} delete -n kube-system --ignore-not-found --wait=false`,
    };
    const { actions: records, identities } = recordStart(observed.identities, node.host);
    // An interrupted run may have ended between the start and the deletion.
    const [record = forgetOthers, ...more] = [...records, forgetOthers];
    if (state === 'active')
      return change(`${unit} is active`, [record, ...more], {
        does: ['delete the restored node passwords'],
        imperative: true,
        after: { identities },
      });
    const start = state === 'activating' ? [] : [startAction(node, false)];
    const [first = wait, ...rest] = [...records, ...start, wait, forget, forgetOthers];
    return change(`${unit} is ${state}`, [first, ...rest], {
      does: start.length === 0 ? ['wait for k3s to start', 'delete the restored node passwords'] : undefined,
      imperative: true,
      touches: alteredByStart,
      after: { service: { ...observed.service, state: 'activating' }, identities },
    });
  },
});
