import { askStable } from '../../engine/fact.ts';
import { unchanged } from '../../engine/step.ts';
import { snapshotNeeds } from '../disk/snapshot-space.ts';
import { askSpace, etcdCopyNeeds, whyNoSpace } from '../disk/space.ts';
import { inputOf } from '../inventory/operation-inputs.ts';
import { nodeStep } from '../node-view/node-step.ts';
import { askService } from '../node-view/queries.ts';
import { snapshotFolderOf } from '../snapshots/snapshot-folder.ts';

export const k3sRestartableStep = nodeStep({
  name: 'k3s_restartable',
  summary:
    'A running etcd server has room for the copy of etcd that k3s makes at its next start. Changes nothing.',
  readsOnly: true,
  look: (node, host) => ({
    service: askStable(askService(node).fact),
    space: askSpace(node, inputOf(host, 'rotate_on') === host.name ? snapshotFolderOf(node) : undefined),
  }),
  plan({ service, space }, { role }, host) {
    if (role !== 'server' || service.state !== 'active' || space.bytesOf.etcd === 0)
      return unchanged('no etcd runs here');
    // The check of the file system at boot may be the repair.
    if (space.fileSystems.database?.isReadOnly) return unchanged('its file system is read-only');
    const snapshot = inputOf(host, 'rotate_on') === host.name ? [snapshotNeeds(false)] : [];
    return whyNoSpace(host.name, space, ...snapshot, etcdCopyNeeds()) ?? unchanged('the copy of etcd fits');
  },
});
