import { declareError } from '../../core/declare-error.ts';
import { quote } from '../../core/shell.ts';
import { count } from '../../core/wording.ts';
import type { LostVolume } from './lost-volumes.ts';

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
