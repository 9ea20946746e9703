import type { ApiFact } from '../../../engine/fact.ts';
import { type ApiObject, apiPath } from '../../../kubernetes/api-object.ts';
import { podsIn } from '../../pods/listed-pod.ts';
import { lastEvents } from '../../pods/pod-events.ts';
import { judgePod, readyNodes } from '../../pods/pod-verdict.ts';
import type { ObjectWithStatus } from '../../rules/object-readiness.ts';

/** The Deployments, StatefulSets and DaemonSets of a release, or the API error. */
export type HelmWorkloads =
  | { readonly workloads: readonly ObjectWithStatus[] }
  | { readonly unavailable: string };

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
      const pods = await api.list(podsIn({ namespace }));
      const around = {
        nowS: api.nowS(),
        nodes: readyNodes,
        lastEvent: await lastEvents(api, pods, namespace),
      };
      const lines = pods.flatMap((pod) => {
        const { state, reason } = judgePod(pod, around);
        return state === 'works' ? [] : `pod ${pod.name}: ${reason}`;
      });
      return lines.slice(0, 10).join('\n');
    },
    unavailable: () => '',
    volatile: true,
  };
}
