import type { ApiFact } from '../../engine/fact.ts';
import { type ApiObject, apiPath } from '../../kubernetes/api-object.ts';
import type { Api } from '../../kubernetes/api-reader.ts';
import { hasEnded, type ListedPod, podsIn, unfinishedPods } from '../pods/listed-pod.ts';
import { type Placement, type PodSpec, placementOf } from '../pods/pod-spec.ts';
import { type ListedNode, listedNodes } from '../workloads/facts/listed-node.ts';
import type { Unavailable } from './claim-pods.ts';

/** What the scheduler would consider: all pods, and the templates of those that may use a claim later. */

export interface PodTemplate extends Placement, Pick<ListedPod, 'workload'> {
  /** Of a StatefulSet: the name of each claim of a replica, without the ordinal. */
  readonly claimPrefixes?: readonly string[];
}

export interface Scheduling {
  readonly nodes: readonly ListedNode[];
  readonly pods: readonly ListedPod[];
  readonly templates: readonly PodTemplate[];
}

interface WorkloadSpec {
  readonly template?: { readonly spec?: PodSpec };
  readonly jobTemplate?: { readonly spec?: WorkloadSpec };
  readonly volumeClaimTemplates?: readonly ApiObject[];
}

export const scheduling: ApiFact<Scheduling | Unavailable> = {
  key: 'kubernetes:scheduling',
  read: async (api) => {
    const [nodes, pods, ...templates] = await Promise.all([
      api.list(listedNodes),
      api.list(podsIn(unfinishedPods)),
      templatesOf(api, 'apps/v1', 'Deployment'),
      templatesOf(api, 'apps/v1', 'StatefulSet'),
      templatesOf(api, 'batch/v1', 'CronJob'),
    ]);
    return { nodes, pods: pods.filter((pod) => !hasEnded(pod)), templates: templates.flat() };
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
    const template = { ...placementOf(namespace, pod), workload: `${kind} ${namespace}/${name}` };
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
