import { askStable } from '../../engine/fact.ts';
import { change } from '../../engine/step.ts';
import { endPodContainers, externalRuntimeOf, runtimeCheck } from '../node/external-runtime.ts';
import { placesOf, uninstallExclusionsOf } from '../node/k3s-places.ts';
import { askIdentities, holdServer } from '../node/record-writes.ts';
import { stopAction } from '../node/stop-action.ts';
import { stopPods } from '../node/uninstall.ts';
import { askConfigFiles } from '../node-view/host-settings.ts';
import { nodeStep } from '../node-view/node-step.ts';
import { askInstallation, askService } from '../node-view/queries.ts';
import { identifyCluster } from '../planner/cluster-identity.ts';
import { disableAction } from '../restore/restore-stopped.ts';
import { unitName } from '../rules/paths.ts';
import { podsEnd } from './losses.ts';

/** An older containerd cannot manage the shims of a newer one. @see https://github.com/containerd/containerd/issues/11720 */
export const k3sRollbackStoppedStep = nodeStep({
  name: 'k3s_rollback_stopped',
  module: { isReplaceable: true },
  nodeEffect: 'restart',
  summary:
    'k3s is stopped and does not start at boot, and the node has no pods. They end as with `fleet stop --pods`.',
  does: 'stop k3s and its pods',
  look: (node) => ({
    service: askService(node),
    identities: askIdentities(node),
    there: askStable(askInstallation(node).fact),
    ...askConfigFiles(askStable),
  }),
  plan({ service, identities, there, ...files }, node) {
    const runtime = externalRuntimeOf(node, there, files);
    const unit = unitName(node.role);
    return change(
      'its binary and the data of the cluster are replaced',
      [
        disableAction(unit),
        ...holdServer(identifyCluster(identities), node.host).actions,
        { ...stopAction(unit), danger: 'none' },
        ...(runtime === undefined ? [] : [{ ...endPodContainers(runtime, 'stop'), danger: 'none' } as const]),
        stopPods(placesOf(node), uninstallExclusionsOf(node)),
      ],
      {
        imperative: true,
        dangers: [podsEnd],
        impact: runtime && [runtimeCheck(runtime)],
        after: { service: { ...service, state: 'inactive' as const, enabled: false } },
      },
    );
  },
});
