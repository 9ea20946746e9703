import { createHash } from 'node:crypto';
import { posix } from 'node:path';
import { sh } from '../../core/shell.ts';
import type { ApiFact, Fact } from '../../engine/fact.ts';
import { type ApiObject, apiPath } from '../../kubernetes/api-object.ts';
import { hasEnded, type ListedPod, podsIn, unfinishedPods } from '../pods/listed-pod.ts';
import type { Unavailable } from '../volumes/claim-pods.ts';

/** What a backup and its restore ask the API and the nodes, beyond what a move asks. */

function listing<Item>(
  key: string,
  read: ApiFact<readonly Item[]>['read'],
): ApiFact<readonly Item[] | Unavailable> {
  return { key, read, unavailable: ({ message }) => ({ unavailable: message }), volatile: true };
}

/** The pods that have a node and have not ended. */
export const placedPods = listing<ListedPod>('kubernetes:pods-on-nodes', async (api) =>
  (await api.list(podsIn(unfinishedPods))).filter((pod) => pod.node !== '' && !hasEnded(pod)),
);

/** When each kubelet has last renewed its lease, by its own clock. */
export const leaseRenewals = listing<readonly [node: string, at: string]>(
  'kubernetes:lease-renewals',
  (api) =>
    api.list({
      path: apiPath('coordination.k8s.io/v1', 'leases', { namespace: 'kube-node-lease' }),
      pick: ({ metadata, spec }: ApiObject<{ readonly renewTime?: string }>) =>
        [metadata.name, spec?.renewTime ?? ''] as const,
    }),
);

/** See `installation` in `backup.json`. k3s writes the node password once. */
export function installationOf(path: string): Fact<string> {
  return {
    key: `k3s:installation-of:${posix.dirname(path)}`,
    sh: sh`cat /etc/machine-id; stat -c %Y /etc/rancher/node/password; stat -L -c '%i %W' ${posix.dirname(path)}; true`,
    parse: ({ stdout }) => createHash('sha256').update(stdout).digest('hex').slice(0, 16),
  };
}
