import type { StringMap } from '../../kubernetes/api-object.ts';
import { amountOf } from '../../kubernetes/quantity.ts';
import type { LabelSelector, NodeSelectorTerm } from '../rules/selectors.ts';

/** What the `spec` of a pod or of a template asks of a node. The rest of it may hold secrets. */

export interface PodTerm {
  readonly labelSelector?: LabelSelector;
  readonly topologyKey: string;
  readonly namespaces?: readonly string[];
  readonly namespaceSelector?: LabelSelector;
}

interface Probe {
  readonly periodSeconds?: number;
  readonly timeoutSeconds?: number;
  readonly failureThreshold?: number;
}

export interface ContainerSpec {
  readonly name: string;
  /** `Always` makes an init container a sidecar. */
  readonly restartPolicy?: string;
  readonly resources?: { readonly requests?: StringMap };
  readonly ports?: readonly { readonly hostPort?: number; readonly protocol?: string }[];
  readonly livenessProbe?: Probe;
  readonly startupProbe?: Probe;
}

type Binding<Terms> = { readonly requiredDuringSchedulingIgnoredDuringExecution?: Terms };

export interface PodSpec {
  readonly nodeName?: string;
  readonly restartPolicy?: string;
  readonly nodeSelector?: StringMap;
  readonly tolerations?: readonly unknown[];
  readonly affinity?: {
    readonly nodeAffinity?: Binding<{ readonly nodeSelectorTerms?: readonly NodeSelectorTerm[] }>;
    readonly podAffinity?: Binding<readonly PodTerm[]>;
    readonly podAntiAffinity?: Binding<readonly PodTerm[]>;
  };
  readonly containers?: readonly ContainerSpec[];
  readonly initContainers?: readonly ContainerSpec[];
  readonly volumes?: readonly {
    readonly name: string;
    readonly ephemeral?: unknown;
    readonly persistentVolumeClaim?: { readonly claimName: string; readonly readOnly?: boolean };
  }[];
}

/** What decides where a pod may run, whatever other pods there are. */
export interface Placement {
  /** `namespace/name` */
  readonly claims: readonly string[];
  readonly nodeSelector: StringMap;
  readonly tolerations: readonly unknown[];
  /** Required node affinities. A node must match each. */
  readonly affinities: readonly (readonly NodeSelectorTerm[])[];
}

export interface PodNeeds extends Placement {
  /** Those of its generic ephemeral volumes, which are deleted with it. */
  readonly ephemeralClaims: readonly string[];
  /** Those of both kinds that it may write to. */
  readonly writableClaims: readonly string[];
  readonly hasEmptyDir: boolean;
  /** It names a disk without a claim. */
  readonly hasInlineDisk: boolean;
  /** In the units of a Node's `allocatable`. */
  readonly requests: Readonly<Record<'pods' | 'cpu' | 'memory', number>>;
  /** `TCP/5432` */
  readonly hostPorts: readonly string[];
  /** The required terms of its pod affinity and anti-affinity. */
  readonly near: readonly PodTerm[];
  readonly apart: readonly PodTerm[];
}

/** The volume types in a pod that are a block device, which only one node can write to. */
const diskTypes =
  'awsElasticBlockStore azureDisk cinder fc gcePersistentDisk iscsi portworxVolume rbd vsphereVolume'.split(
    ' ',
  );

export function placementOf(namespace: string, spec: PodSpec): Placement {
  const { nodeSelector = {}, tolerations = [], affinity, volumes = [] } = spec;
  const terms = affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms;
  const claims = volumes.flatMap(({ persistentVolumeClaim: claim }) =>
    claim ? `${namespace}/${claim.claimName}` : [],
  );
  return { claims, nodeSelector, tolerations, affinities: terms === undefined ? [] : [terms] };
}

export function needsOf(namespace: string, name: string, spec: PodSpec): PodNeeds {
  const { containers = [], initContainers = [], affinity, volumes = [] } = spec;
  const lasting = [
    ...containers,
    ...initContainers.filter(({ restartPolicy }) => restartPolicy === 'Always'),
  ];
  // Source: `PodRequests` in k8s.io/component-helpers/resource.
  const requested = (resource: string): number => {
    const amount = ({ resources }: ContainerSpec): number => amountOf(resources?.requests?.[resource]);
    return Math.max(
      lasting.reduce((sum, one) => sum + amount(one), 0),
      ...initContainers.map(amount),
    );
  };
  const ephemeralClaims = volumes.flatMap((one) => (one.ephemeral ? `${namespace}/${name}-${one.name}` : []));
  const writable = volumes.flatMap(({ persistentVolumeClaim: claim }) =>
    claim && !claim.readOnly ? `${namespace}/${claim.claimName}` : [],
  );
  return {
    ephemeralClaims,
    writableClaims: [...writable, ...ephemeralClaims],
    hasEmptyDir: volumes.some((volume) => 'emptyDir' in volume),
    hasInlineDisk: volumes.some((volume) => diskTypes.some((type) => type in volume)),
    requests: { pods: 1, cpu: requested('cpu'), memory: requested('memory') },
    hostPorts: lasting.flatMap(({ ports = [] }) =>
      ports.flatMap(({ hostPort, protocol = 'TCP' }) => (hostPort ? `${protocol}/${hostPort}` : [])),
    ),
    near: affinity?.podAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? [],
    apart: affinity?.podAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? [],
    ...placementOf(namespace, spec),
  };
}

/**
 * After this long without an answer the kubelet restarts the container; infinite without a probe. The first probe that fails may begin at
 * once, and the last one fails at its timeout.
 * @see https://kubernetes.io/docs/concepts/configuration/liveness-readiness-startup-probes/
 */
export function probeLimitS({ livenessProbe, startupProbe }: ContainerSpec, hasStarted: boolean): number {
  const probes = [livenessProbe ?? [], (hasStarted ? undefined : startupProbe) ?? []].flat();
  return Math.min(
    ...probes.map(
      ({ periodSeconds = 10, timeoutSeconds = 1, failureThreshold = 3 }) =>
        (failureThreshold - 1) * Math.max(periodSeconds, timeoutSeconds) + timeoutSeconds,
    ),
  );
}
