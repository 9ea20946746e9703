import { type ShellScript, sh } from '../../core/shell.ts';
import { change } from '../../engine/step.ts';
import { placesOf, uninstallExclusionsOf } from '../node/k3s-places.ts';
import { nodeStep } from '../node/node-step.ts';
import { askService } from '../node/queries.ts';
import { askIdentities, holdServer } from '../node/record-writes.ts';
import { stopAction } from '../node/stop-action.ts';
import { killPods, stopWithKillall } from '../node/uninstall.ts';
import { identifyCluster } from '../planner/cluster-identity.ts';
import { unitName } from '../rules/paths.ts';
import { disableAction } from '../snapshots/restore-stopped.ts';
import { podsEnd } from './losses.ts';

/** The default `terminationGracePeriodSeconds`. The API, which has that of each pod, may be down. */
const graceS = 30;

/**
 * containerd ends with k3s, and leaves the process id of each container in its bundle. The cgroup shows that the id was not reused.
 * Sandboxes end last, because they take the containers that share their process namespace with them.
 */
const endContainers: ShellScript = sh`running() {
  for bundle in /run/k3s/containerd/io.containerd.runtime.v2.task/k8s.io/*; do
    pid=$(cat "$bundle/init.pid" 2> /dev/null) && grep -qs "\${bundle##*/}" "/proc/$pid/cgroup" || continue
    if [ "$1" = all ] || ! grep -qs 'container-type":"sandbox' "$bundle/config.json"; then echo "$pid"; fi
  done
}
timeout ${graceS} sync
for pid in $(running containers); do kill -TERM "$pid"; done
end=$(($(date +%s) + ${graceS}))
while [ -n "$(running containers)" ] && [ "$(date +%s)" -lt "$end" ]; do sleep 1; done
for pid in $(running all); do kill -KILL "$pid"; done; true`;

/** An older containerd cannot manage the shims of a newer one. @see https://github.com/containerd/containerd/issues/11720 */
export const k3sRollbackStoppedStep = nodeStep({
  name: 'k3s_rollback_stopped',
  module: { isReplaceable: true },
  nodeEffect: 'restart',
  summary: `k3s is stopped and does not start at boot, and the node has no pods. Containers get SIGTERM, and are killed after ${graceS} s.`,
  does: 'stop k3s and its pods',
  look: (node) => ({ service: askService(node), identities: askIdentities(node) }),
  plan({ service, identities }, node) {
    const unit = unitName(node.role);
    const spared = uninstallExclusionsOf(node);
    const job = { kind: 'run', danger: 'none', survives: true, deadlineMs: 300_000 } as const;
    return change(
      'its binary and the data of the cluster are replaced',
      [
        disableAction(unit),
        ...holdServer(identifyCluster(identities), node.host).actions,
        { ...stopAction(unit), danger: 'none' },
        { ...job, what: 'end the containers', script: endContainers },
        stopWithKillall(node.settings.k3sServerLocation, spared),
        { ...job, what: 'unmount the volumes of the pods', script: killPods(placesOf(node), spared) },
      ],
      {
        imperative: true,
        dangers: [podsEnd],
        after: { service: { ...service, state: 'inactive', enabled: false } },
      },
    );
  },
});
