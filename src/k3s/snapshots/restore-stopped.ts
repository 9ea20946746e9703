import { argumentsOf, text } from '../../ansible/steps/arguments.ts';
import { sh } from '../../core/shell.ts';
import type { Action } from '../../engine/action.ts';
import { ask, askOn } from '../../engine/fact.ts';
import { change, type Plan, type Refuse, refuse, unchanged } from '../../engine/step.ts';
import { type InUse, isStopped } from '../facts/in-use.ts';
import { type RestoreState, restoreState } from '../facts/restore-state.ts';
import { k3sStep } from '../node/k3s-step.ts';
import { k3sNode } from '../node/node.ts';
import { askService } from '../node/queries.ts';
import { stopAction } from '../node/start-stop-restart.ts';
import { runningUnit, unitName } from '../rules/paths.ts';

const args = argumentsOf(['target'], { target: text('The server on which the snapshot is restored.') });

interface Observed {
  readonly service: InUse;
  readonly own: RestoreState;
  readonly target: RestoreState;
}

/** No server may run while etcd is reset on another one, because there would be two clusters. */
export const k3sRestoreStoppedStep = k3sStep<typeof args, Observed>({
  name: 'k3s_restore_stopped',
  nodeEffect: 'restart',
  summary:
    'The server is stopped for a restore. A server that has already been restored or has joined the restored one continues to run.',
  does: 'stop k3s',
  args,
  examples: ['- k3s_restore_stopped: {target: server-1}\n'],
  look(args, host) {
    const node = k3sNode(host);
    return {
      service: askService(node),
      own: ask(restoreState(node.settings.k3sServerLocation)),
      target: askOn(args.target, restoreState(node.settings.k3sServerLocation)),
    };
  },
  plan(observed, args, host): Plan<Observed> {
    const unit = unitName(k3sNode(host).role);
    const { pending } = observed.target;
    if (observed.service.state === 'absent') return unchanged('k3s is not installed');
    // `k3s_service` enables it again.
    if (pending?.isOnEmpty === true && pending.phase === 'begun' && observed.service.enabled) {
      const disable = disableAction(unit);
      return change(
        'after a reboot k3s would create a new cluster',
        isStopped(observed.service) ? [disable] : [disable, stopAction(unit)],
        {
          does: isStopped(observed.service) ? ['disable k3s at boot'] : undefined,
          touches: ['k3s:server-data:*'],
          after: { service: { ...observed.service, state: 'inactive', enabled: false } },
        },
      );
    }
    if (isStopped(observed.service)) return unchanged(`${unit} is stopped`);
    const isPast = pending?.phase === 'reset';
    if (isPast && host.name === args.target) return unchanged('its database has been restored');
    if (isPast && observed.own.movedAside.includes(pending.stamp))
      return unchanged('it has joined the restored database');
    return change(
      `${unit} is ${observed.service.state}, and a restore needs it stopped`,
      [stopAction(unit)],
      {
        touches: ['k3s:server-data:*'],
        after: { service: { ...observed.service, state: 'inactive' } },
      },
    );
  },
});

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
