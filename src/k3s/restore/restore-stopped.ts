import { argumentsOf, text } from '../../ansible/steps/arguments.ts';
import { sh } from '../../core/shell.ts';
import type { Action } from '../../engine/action.ts';
import { change, type HostView, type Plan, type Refuse, refuse, unchanged } from '../../engine/step.ts';
import { type InUse, isStopped } from '../facts/in-use.ts';
import { inputOf } from '../inventory/operation-inputs.ts';
import { askIdentities, holdServer } from '../node/record-writes.ts';
import { stopAction } from '../node/stop-action.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { k3sNode } from '../node-view/node.ts';
import { askService } from '../node-view/queries.ts';
import {
  type ClusterIdentity,
  hostsThatAre,
  identifyCluster,
  type ObservedIdentities,
} from '../planner/cluster-identity.ts';
import { runningUnit, unitName } from '../rules/paths.ts';

const args = argumentsOf(['target'], { target: text('The server on which the snapshot is restored.') });

interface Observed {
  readonly service: InUse;
  readonly identities: ObservedIdentities;
}

/** No server may run while etcd is reset on another one, because there would be two clusters. */
export const k3sRestoreStoppedStep = k3sStep<typeof args, Observed>({
  name: 'k3s_restore_stopped',
  nodeEffect: 'restart',
  summary:
    'The server is stopped for a restore, and its start guard keeps it so, also at a boot. A server that has already been restored or has joined the restored one continues to run.',
  does: 'stop k3s',
  args,
  examples: ['- k3s_restore_stopped: {target: server-1}\n'],
  look(_args, host) {
    const node = k3sNode(host);
    return { service: askService(node), identities: askIdentities(node) };
  },
  plan({ service, identities }, _args, host): Plan<Observed> {
    const unit = unitName(k3sNode(host).role);
    if (service.state === 'absent') return unchanged('k3s is not installed');
    const identity = identifyCluster(identities);
    if (hasRestoredData(identity, host)) return unchanged('it has the restored database, or joins it');
    const hold = holdServer(identity, host.name);
    const [first, ...rest] = [...hold.actions, ...(isStopped(service) ? [] : [stopAction(unit)])];
    if (first === undefined) return unchanged(`${unit} is stopped`);
    return change(`${unit} is ${service.state}, and a restore needs it to stay stopped`, [first, ...rest], {
      does: isStopped(service) ? ['keep k3s from starting'] : undefined,
      touches: ['k3s:server-data:*'],
      after: { service: { ...service, state: 'inactive' } },
    });
  },
});

/** Whether the restore has started k3s, and any database of this server is the restored one. */
export function hasRestoredData(identity: ClusterIdentity, host: HostView): boolean {
  if (inputOf(host, 'restore_plan')?.replaced.includes(host.name)) return false;
  return (
    identity.shared.operation.restore?.phase === 'started' &&
    !hostsThatAre(identity, 'stale', 'foreign').includes(host.name)
  );
}

/** The change is flushed, so that it outlasts a power cut. */
export function disableAction(unit: string): Action {
  const { found, name } = runningUnit(unit);
  return {
    kind: 'run',
    what: `disable ${unit} until it has the snapshot`,
    danger: 'none',
    script: sh`${found}
if [ -d /run/systemd/system ]; then systemctl disable --quiet ${name}
elif [ -e /etc/runlevels/default/${unit} ]; then rc-update del ${unit} default > /dev/null; fi || exit 1
sync -f /etc 2> /dev/null || sync`,
  };
}

/** Refuses to move or replace the database of a server that runs. */
export function refuseUnlessStopped(service: InUse): Refuse | undefined {
  if (isStopped(service)) return undefined;
  return refuse(
    `${unitName('server')} is ${service.state}`,
    'Put the step k3s_restore_stopped before this one.',
  );
}
