import { createHash } from 'node:crypto';
import { posix } from 'node:path';
import { sh } from '../../core/shell.ts';
import type { ApiFact, Fact } from '../../engine/fact.ts';
import { type ApiObject, apiPath } from '../../kubernetes/api-object.ts';
import type { Unavailable } from '../volumes/claim-pods.ts';
import { hasEnded } from '../workloads/facts/listed-pod.ts';

/** What a backup and its restore ask the API and the nodes, beyond what a move asks. */

function listing<Item>(
  key: string,
  read: ApiFact<readonly Item[]>['read'],
): ApiFact<readonly Item[] | Unavailable> {
  return { key, read, unavailable: ({ message }) => ({ unavailable: message }), volatile: true };
}

export interface ProbedPod {
  readonly uid: string;
  /** `namespace/name` */
  readonly name: string;
  /** Those that it may write to. */
  readonly claims: readonly string[];
  /** After this long without an answer the kubelet restarts one of its containers. Infinite without a probe. */
  readonly restartsAfterS: number;
}

interface Probe {
  readonly periodSeconds?: number;
  readonly timeoutSeconds?: number;
  readonly failureThreshold?: number;
}

interface Container {
  readonly name: string;
  readonly livenessProbe?: Probe;
  readonly startupProbe?: Probe;
}

type Statuses = readonly { readonly name: string; readonly started?: boolean }[];

type PodObject = ApiObject<
  {
    readonly nodeName?: string;
    readonly containers?: readonly Container[];
    readonly initContainers?: readonly Container[];
    readonly volumes?: readonly {
      readonly name: string;
      readonly ephemeral?: unknown;
      readonly persistentVolumeClaim?: { readonly claimName: string; readonly readOnly?: boolean };
    }[];
  },
  {
    readonly phase?: string;
    readonly containerStatuses?: Statuses;
    readonly initContainerStatuses?: Statuses;
  }
>;

export const probedPods = listing<ProbedPod>('kubernetes:probed-pods', (api) =>
  api.list({ path: apiPath('v1', 'pods'), pick: probedPod }),
);

/**
 * The first probe that fails may begin with the pause, and the last one fails at its timeout.
 * @see https://kubernetes.io/docs/concepts/configuration/liveness-readiness-startup-probes/
 */
export function probedPod({ metadata, spec = {}, status = {} }: PodObject): ProbedPod | undefined {
  const { containers = [], initContainers = [], volumes = [] } = spec;
  const claims = volumes.flatMap(({ name, ephemeral, persistentVolumeClaim: claim }) =>
    ephemeral ? `${metadata.name}-${name}` : claim === undefined || claim.readOnly ? [] : claim.claimName,
  );
  if (claims.length === 0 || !spec.nodeName || hasEnded({ phase: status.phase ?? '' })) return undefined;
  const statuses = [...(status.containerStatuses ?? []), ...(status.initContainerStatuses ?? [])];
  const probes = [...containers, ...initContainers].flatMap(({ name, livenessProbe, startupProbe }) => {
    const hasStarted = statuses.some((one) => one.name === name && one.started);
    return [livenessProbe ?? [], (hasStarted ? undefined : startupProbe) ?? []].flat();
  });
  const times = probes.map(
    ({ periodSeconds = 10, timeoutSeconds = 1, failureThreshold = 3 }) =>
      (failureThreshold - 1) * Math.max(periodSeconds, timeoutSeconds) + timeoutSeconds,
  );
  return {
    uid: metadata.uid,
    name: `${metadata.namespace}/${metadata.name}`,
    claims: claims.map((claim) => `${metadata.namespace}/${claim}`),
    restartsAfterS: Math.min(...times),
  };
}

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
