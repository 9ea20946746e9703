import { argumentsOf, choice } from '../../ansible/steps/arguments.ts';
import { sh } from '../../core/shell.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask, askStable, type Fact } from '../../engine/fact.ts';
import { change, type Plan, unchanged } from '../../engine/step.ts';
import type { Installation } from '../facts/installation.ts';
import { askConfigFiles, type ConfigFiles } from '../node-view/host-settings.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { k3sNode } from '../node-view/node.ts';
import { askInstallation } from '../node-view/queries.ts';
import { binaryPath } from '../rules/paths.ts';
import { endingPods, releaseVolumes } from './end-pods.ts';
import { externalRuntimeOf } from './external-runtime.ts';
import { ownContainerd } from './own-containerd.ts';
import { type VolumeKind, volumeKinds, volumeQueries } from './pod-volumes.ts';

const args = argumentsOf(['kind'], {
  kind: choice(
    volumeKinds,
    '`shared`: network file systems, such as NFS. `attached`: all other volumes that are not local, such as those of Longhorn.',
  ),
});

interface Observed extends ConfigFiles {
  readonly isUsed: boolean;
  readonly there: Installation;
}

/** Without k3s, the volumes belong to another kubelet. */
function usesVolumes(kind: VolumeKind): Fact<boolean> {
  return {
    key: `k3s:uses-volumes:${kind}`,
    sh: sh`[ -e ${binaryPath} ] || exit 0
${volumeQueries}
volume_users ${kind}`,
    parse: ({ stdout }) => stdout !== '',
  };
}

/** The pods that serve a volume can run on any node, so all nodes take this step before one ends its other pods. */
export const k3sVolumesUnmountedStep = k3sStep<typeof args, Observed>({
  name: 'k3s_volumes_unmounted',
  nodeEffect: 'restart',
  summary:
    'No pod of the node has a volume of this kind. Otherwise k3s stops, these pods end gracefully, and the volumes are flushed and unmounted.',
  does: ({ kind }) => `unmount ${kind} volumes`,
  args,
  examples: ['- k3s_volumes_unmounted: {kind: shared}\n'],
  look: ({ kind }, host) => ({
    isUsed: ask(usesVolumes(kind)),
    there: askStable(askInstallation(k3sNode(host)).fact),
    ...askConfigFiles(askStable),
  }),
  plan({ isUsed, there, ...files }, { kind }, host): Plan<Observed> {
    if (!isUsed) return unchanged(`no pod has ${kind} volumes`);
    const runtime = externalRuntimeOf(k3sNode(host), there, files)?.functions ?? ownContainerd;
    return change(
      `pods have ${kind} volumes`,
      [
        {
          kind: 'run',
          what: `end the pods with ${kind} volumes within their grace periods, and unmount the volumes`,
          subject: dangerSubject('pod-volumes', kind),
          danger: 'interrupts',
          survives: true,
          ...endingPods,
          script: releaseVolumes(runtime, kind),
        },
      ],
      // A mount that is stuck must not prevent a reset or a rollback.
      { imperative: true, after: { isUsed: false } },
    );
  },
});
