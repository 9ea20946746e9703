import type { ApiFact } from '../../../engine/fact.ts';
import { type ApiObject, apiPath, secondsOf } from '../../../kubernetes/api-object.ts';
import { awaitsCreation, lastEvents } from '../../facts/pod-events.ts';
import { type PodObject, type PodStatus, podTrouble } from '../../facts/pod-trouble.ts';
import type { ObjectWithStatus } from '../../rules/object-readiness.ts';

/** The Deployments, StatefulSets and DaemonSets of a release, or the API error. */
export type HelmWorkloads =
  | { readonly workloads: readonly ObjectWithStatus[] }
  | { readonly unavailable: string };

interface UnfinishedPod {
  readonly name: string;
  readonly nodeName: string;
  readonly madeAtS: number;
  readonly status: PodStatus;
}

/**
 * Helm labels its objects with `managed-by`, and records the release in annotations.
 * @param namespace of the release; its objects may be in other namespaces
 */
export function helmWorkloads(name: string, namespace: string): ApiFact<HelmWorkloads> {
  const labelSelector = 'app.kubernetes.io/managed-by=Helm';
  return {
    key: `kubernetes:helm-workloads:${namespace}/${name}`,
    read: async (api) => {
      const lists = ['Deployment', 'StatefulSet', 'DaemonSet'].map(async (kind) => {
        const path = apiPath('apps/v1', `${kind.toLowerCase()}s`, { labelSelector });
        const all = await api.list({ path, pick: workloadOf });
        return all.flatMap(({ release, ...object }) =>
          release === `${namespace} ${name}` ? { kind, ...object } : [],
        );
      });
      return { workloads: (await Promise.all(lists)).flat() };
    },
    unavailable: ({ message }) => ({ unavailable: message }),
    volatile: true,
  };
}

function workloadOf({
  metadata: { namespace, name, generation, annotations = {} },
  spec,
  status,
}: ApiObject<{ readonly replicas?: number }, ObjectWithStatus['status']>): ObjectWithStatus & {
  readonly release: string;
} {
  return {
    release: `${annotations['meta.helm.sh/release-namespace']} ${annotations['meta.helm.sh/release-name']}`,
    metadata: { namespace, name, generation },
    spec: { replicas: spec?.replicas },
    status,
  };
}

/** The first ten pods of a namespace that do not run, each with its reason. */
export function troubledPods(namespace: string): ApiFact<string> {
  return {
    key: `kubernetes:troubled-pods:${namespace}`,
    read: async (api) => {
      const pods = await api.list({ path: apiPath('v1', 'pods', { namespace }), pick: unfinishedPodOf });
      const lastEvent = await lastEvents(
        api,
        pods.some(({ status }) => awaitsCreation(status)),
        namespace,
      );
      const lines = pods.flatMap((pod) => {
        const trouble = podTrouble(
          { ...pod, lastEvent: lastEvent({ namespace, name: pod.name }) },
          api.nowS(),
        );
        return trouble === undefined ? [] : `pod ${pod.name}: ${trouble.reason}`;
      });
      return lines.slice(0, 10).join('\n');
    },
    unavailable: () => '',
    volatile: true,
  };
}

function unfinishedPodOf({ metadata, spec, status = {} }: PodObject): UnfinishedPod | undefined {
  if (status.phase === 'Succeeded') return undefined;
  const madeAtS = secondsOf(metadata.creationTimestamp) ?? 0;
  return { name: metadata.name, nodeName: spec?.nodeName ?? '', madeAtS, status };
}
