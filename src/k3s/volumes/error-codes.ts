import { declareError } from '../../core/declare-error.ts';
import { quote } from '../../core/shell.ts';
import { count } from '../../core/wording.ts';
import type { LostVolume } from './lost-volumes.ts';
import { type StrandedVolume, volumeText } from './volume-text.ts';

interface LostVolumes {
  readonly volumes: readonly LostVolume[];
}

/** Further claims are only counted. */
const maxListed = 10;

function lineOf({ claim, path, host }: LostVolume): string {
  return `${claim}: ${host === undefined ? `the node with ${path} has left the cluster` : `${path} does not exist on ${host}`}`;
}

export const volumeDataMissing = declareError('VOLUME_DATA_MISSING', {
  explanation:
    'A claim is bound to a local volume whose directory is gone, as after a node was reinstalled, or a restore has brought back a deleted claim. Its pod cannot start. `fleet up` warns, and `fleet status` fails.',
  message: ({ volumes }: LostVolumes) =>
    [
      `the data of ${count(volumes.length, 'claim')} is missing:`,
      ...volumes.slice(0, maxListed).map(lineOf),
      ...(volumes.length > maxListed ? [`and ${volumes.length - maxListed} more`] : []),
    ].join('\n'),
  fix: ({ volumes: [first] }) => {
    const [namespace = '', name = ''] = first?.claim.split('/') ?? [];
    return `If the data still exists, bring back its node or disk, or copy it from a backup to that path. Only to begin with an empty volume, delete the claim on a server, and its pod in a second terminal: sudo k3s kubectl delete pvc -n ${quote(namespace)} ${quote(name)}`;
  },
  example: {
    volumes: [
      {
        claim: 'shop/data-db-0',
        path: '/var/lib/rancher/k3s/storage/pvc-1f0c_shop_data-db-0',
        host: 'agent1',
      },
    ],
  },
});

export const volumeWithoutNode = declareError('VOLUME_WITHOUT_NODE', {
  explanation: 'The node affinity of a PersistentVolume matches only Nodes that are deleted.',
  message: (volume: StrandedVolume) => `no remaining node can mount ${volumeText(volume)}`,
  fix: 'Its pods stay Pending until a node with that name joins, or you recreate the claim. Restore its data from a backup.',
  example: { name: 'pvc-7d1c', claim: 'shop/db', nodes: ['node1'] },
});

export const volumesUnknown = declareError('VOLUMES_UNKNOWN', {
  explanation: 'Nodes are deleted, and fleet could not check whether PersistentVolumes depend on them.',
  message: ({ nodes }: { nodes: readonly string[] }) =>
    `the PersistentVolumes could not be listed, so some may be tied to ${nodes.join(', ')}`,
  fix: 'Check their node affinity on a server: sudo k3s kubectl describe persistentvolumes.',
  example: { nodes: ['node1'] },
});
