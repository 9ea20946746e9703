import { argumentsOf, flag } from '../../ansible/steps/arguments.ts';
import { sh } from '../../core/shell.ts';
import type { Action } from '../../engine/action.ts';
import { dangerSubject, type KnownDanger } from '../../engine/danger.ts';
import { askStable } from '../../engine/fact.ts';
import { change, type Refuse, refuse, unchanged } from '../../engine/step.ts';
import { type InUse, isStopped } from '../facts/in-use.ts';
import { endPodContainers, externalRuntimeOf, runtimeCheck } from '../node/external-runtime.ts';
import { placesOf, uninstallExclusionsOf } from '../node/k3s-places.ts';
import { askIdentities, holdServer } from '../node/record-writes.ts';
import { stopAction } from '../node/stop-action.ts';
import { stopPods } from '../node/uninstall.ts';
import { askConfigFiles } from '../node-view/host-settings.ts';
import { k3sNode } from '../node-view/node.ts';
import { askInstallation, askService } from '../node-view/queries.ts';
import { type ClusterIdentity, hostsThatAre, identifyCluster } from '../planner/cluster-identity.ts';
import { runningUnit, unitName } from '../rules/paths.ts';
import { restoreStep } from './restore-step.ts';
import { decisionIn, type RestorePlan } from './rules/restore-plan.ts';

const args = argumentsOf([], {
  pods: flag('Whether the pods end too, as with `fleet stop --pods`, and k3s no longer starts at boot.'),
});

export const podsEnd: KnownDanger = {
  kind: 'interrupts',
  subject: dangerSubject('rollback', 'pods'),
  what: 'end every pod on every node: all workloads are down until the rollback ends',
  cluster: true,
};

/**
 * No server may run while etcd is reset on another one, because there would be two clusters. Another version needs new pods, because an
 * older containerd cannot manage the shims of a newer one.
 * @see https://github.com/containerd/containerd/issues/11720
 */
export const k3sRestoreStoppedStep = restoreStep({
  name: 'k3s_restore_stopped',
  nodeEffect: 'restart',
  summary:
    'k3s is stopped for a restore, and the start guard of a server keeps it so, also at a boot. Unless the pods end, a server that has already been restored or has joined the restored one continues to run.',
  does: 'stop k3s',
  args,
  part: (plan, _host, { pods = false }) => ({ plan, pods }),
  look(_part, host) {
    const node = k3sNode(host);
    return {
      service: askService(node),
      identities: askIdentities(node),
      there: askStable(askInstallation(node).fact),
      ...askConfigFiles(askStable),
    };
  },
  plan({ service, identities, there, ...files }, { plan, pods }, host) {
    const node = k3sNode(host);
    const unit = unitName(node.role);
    const identity = identifyCluster(identities);
    const hold = holdServer(identity, host.name).actions;
    const stopped: InUse = { ...service, state: 'inactive' };
    if (pods) {
      const runtime = externalRuntimeOf(node, there, files);
      return change(
        'its binary and the data of the cluster are replaced',
        [
          disableAction(unit),
          ...hold,
          { ...stopAction(unit), danger: 'none' },
          ...(runtime === undefined
            ? []
            : [{ ...endPodContainers(runtime, 'stop'), danger: 'none' } as const]),
          stopPods(placesOf(node), uninstallExclusionsOf(node)),
        ],
        {
          does: ['stop k3s and its pods'],
          imperative: true,
          dangers: [podsEnd],
          impact: runtime && [runtimeCheck(runtime)],
          after: { service: { ...stopped, enabled: false } },
        },
      );
    }
    if (service.state === 'absent') return unchanged('k3s is not installed');
    if (hasRestoredData(identity, plan, host.name))
      return unchanged('it has the restored database, or joins it');
    const [first, ...rest] = [...hold, ...(isStopped(service) ? [] : [stopAction(unit)])];
    if (first === undefined) return unchanged(`${unit} is stopped`);
    return change(`${unit} is ${service.state}, and a restore needs it to stay stopped`, [first, ...rest], {
      does: isStopped(service) ? ['keep k3s from starting'] : undefined,
      touches: ['k3s:server-data:*'],
      after: { service: stopped },
    });
  },
});

/** Whether the restore has started k3s, and any database of this server is the restored one. */
export function hasRestoredData(identity: ClusterIdentity, plan: RestorePlan, host: string): boolean {
  if (decisionIn(plan)?.replaced.some((one) => one.host === host)) return false;
  return (
    identity.shared.operation.restore?.phase === 'started' &&
    !hostsThatAre(identity, 'stale', 'foreign').includes(host)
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
    'Find out what has started it, and run the same command again.',
  );
}
