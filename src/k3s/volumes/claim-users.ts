import type { ApiFact } from '../../engine/fact.ts';
import { type ApiObject, apiPath, type StringMap } from '../../kubernetes/api-object.ts';
import type { Api } from '../../kubernetes/api-reader.ts';
import { templateHashLabel } from '../drain/rules/released-pods.ts';
import type { PodObject } from '../facts/pod-trouble.ts';
import type { LabelSelector } from '../rules/selectors.ts';
import { amountOf, type ListedNode, listedNodes } from '../workloads/facts/listed-node.ts';
import { controllerOf, hasEnded, type PodSpec } from '../workloads/facts/listed-pod.ts';
import type { Pod } from '../workloads/workload-state.ts';
import { type Unavailable, workloadOf } from './claim-pods.ts';

/** What the scheduler would consider: all pods, and the templates of those that may use a claim later. */

export interface PodTerm {
  readonly labelSelector?: LabelSelector;
  readonly topologyKey: string;
  readonly namespaces?: readonly string[];
  readonly namespaceSelector?: LabelSelector;
}

export interface PodTemplate extends Pick<Pod, 'nodeSelector' | 'tolerations' | 'affinities'> {
  /** `StatefulSet shop/db` */
  readonly workload: string;
  /** `namespace/name` */
  readonly claims: readonly string[];
  /** Of a StatefulSet: the name of each claim of a replica, without the ordinal. */
  readonly claimPrefixes?: readonly string[];
}

export interface ScheduledPod
  extends PodTemplate,
    Pick<Pod, 'namespace' | 'node' | 'hasEmptyDir' | 'isTerminating'> {
  readonly labels: StringMap;
  readonly hasController: boolean;
  /** Those of its generic ephemeral volumes, which are deleted with it. */
  readonly ephemeralClaims: readonly string[];
  /** In the units of a Node's `allocatable`. */
  readonly requests: Readonly<Record<'pods' | 'cpu' | 'memory', number>>;
  /** `TCP/5432` */
  readonly hostPorts: readonly string[];
  /** The required terms of its pod affinity and anti-affinity. */
  readonly near: readonly PodTerm[];
  readonly apart: readonly PodTerm[];
}

export interface Scheduling {
  readonly nodes: readonly ListedNode[];
  readonly pods: readonly ScheduledPod[];
  readonly templates: readonly PodTemplate[];
}

interface Container {
  readonly restartPolicy?: string;
  readonly resources?: { readonly requests?: StringMap };
  readonly ports?: readonly { readonly hostPort?: number; readonly protocol?: string }[];
}

type Terms = { readonly requiredDuringSchedulingIgnoredDuringExecution?: readonly PodTerm[] };

type Spec = PodSpec & {
  readonly nodeName?: string;
  readonly affinity?: { readonly podAffinity?: Terms; readonly podAntiAffinity?: Terms };
  readonly containers?: readonly Container[];
  readonly initContainers?: readonly Container[];
};

interface WorkloadSpec {
  readonly template?: { readonly spec?: Spec };
  readonly jobTemplate?: { readonly spec?: WorkloadSpec };
  readonly volumeClaimTemplates?: readonly ApiObject[];
}

export const scheduling: ApiFact<Scheduling | Unavailable> = {
  key: 'kubernetes:scheduling',
  read: async (api) => {
    const [nodes, pods, ...templates] = await Promise.all([
      api.list(listedNodes),
      api.list({ path: apiPath('v1', 'pods'), pick: scheduledPod }),
      templatesOf(api, 'apps/v1', 'Deployment'),
      templatesOf(api, 'apps/v1', 'StatefulSet'),
      templatesOf(api, 'batch/v1', 'CronJob'),
    ]);
    return { nodes, pods, templates: templates.flat() };
  },
  unavailable: ({ message }) => ({ unavailable: message }),
  volatile: true,
};

async function templatesOf(api: Api, version: string, kind: string): Promise<readonly PodTemplate[]> {
  const pick = ({
    metadata: { namespace = '', name },
    spec = {},
  }: ApiObject<WorkloadSpec>): PodTemplate | undefined => {
    const pod = (spec.jobTemplate?.spec ?? spec).template?.spec ?? {};
    const template = templateOf(`${kind} ${namespace}/${name}`, namespace, pod);
    const claimPrefixes = (spec.volumeClaimTemplates ?? []).map(
      ({ metadata }) => `${namespace}/${metadata.name}-${name}-`,
    );
    const named = pod.nodeName
      ? [[{ matchFields: [{ key: 'metadata.name', operator: 'In', values: [pod.nodeName] }] }]]
      : [];
    return template.claims.length + claimPrefixes.length === 0
      ? undefined
      : { ...template, claimPrefixes, affinities: [...template.affinities, ...named] };
  };
  return (await api.listIfServed({ path: apiPath(version, `${kind.toLowerCase()}s`), pick })) ?? [];
}

function templateOf(workload: string, namespace: string, spec: Spec): PodTemplate {
  const { nodeSelector = {}, tolerations = [], affinity, volumes = [] } = spec;
  const terms = affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms;
  const claims = volumes.flatMap(({ persistentVolumeClaim: claim }) =>
    claim ? `${namespace}/${claim.claimName}` : [],
  );
  return { workload, claims, nodeSelector, tolerations, affinities: terms === undefined ? [] : [terms] };
}

export function scheduledPod({ metadata, spec = {}, status }: PodObject<Spec>): ScheduledPod | undefined {
  if (hasEnded({ phase: status?.phase ?? '' })) return undefined;
  const { namespace = '', name, labels = {} } = metadata;
  const { containers = [], initContainers = [], affinity, volumes = [] } = spec;
  const owner = controllerOf(metadata);
  const templateHash = owner.kind === 'ReplicaSet' ? labels[templateHashLabel] : undefined;
  const replicaSet = templateHash === undefined ? undefined : { uid: owner.uid, templateHash };
  const lasting = [
    ...containers,
    ...initContainers.filter(({ restartPolicy }) => restartPolicy === 'Always'),
  ];
  // Source: `PodRequests` in k8s.io/component-helpers/resource.
  const requested = (resource: string): number => {
    const amount = ({ resources }: Container): number => amountOf(resources?.requests?.[resource]);
    return Math.max(
      lasting.reduce((sum, one) => sum + amount(one), 0),
      ...initContainers.map(amount),
    );
  };
  return {
    ...templateOf(workloadOf({ namespace, name, owner, replicaSet }), namespace, spec),
    namespace,
    labels,
    node: spec.nodeName ?? '',
    ephemeralClaims: volumes.flatMap((volume) =>
      'ephemeral' in volume && 'name' in volume ? `${namespace}/${name}-${volume.name}` : [],
    ),
    hasController: owner.kind !== '',
    hasEmptyDir: volumes.some((volume) => 'emptyDir' in volume),
    isTerminating: metadata.deletionTimestamp !== undefined,
    requests: { pods: 1, cpu: requested('cpu'), memory: requested('memory') },
    hostPorts: lasting.flatMap(({ ports = [] }) =>
      ports.flatMap(({ hostPort, protocol = 'TCP' }) => (hostPort ? `${protocol}/${hostPort}` : [])),
    ),
    near: affinity?.podAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? [],
    apart: affinity?.podAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? [],
  };
}
