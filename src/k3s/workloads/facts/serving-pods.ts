import type { ApiFact } from '../../../engine/fact.ts';
import { apiPath } from '../../../kubernetes/api-object.ts';
import type { Api } from '../../../kubernetes/api-reader.ts';

interface EndpointSlice {
  readonly endpoints?:
    | readonly {
        readonly conditions?: { readonly serving?: boolean };
        readonly targetRef?: { readonly uid?: string };
      }[]
    | null;
}

/** Other slices need not follow the readiness of a pod. */
const labelSelector = 'endpointslice.kubernetes.io/managed-by=endpointslice-controller.k8s.io';

/** Not `ready`, which is always true for a Service with `publishNotReadyAddresses`. */
function servingIn({ endpoints }: EndpointSlice): readonly string[] {
  return (endpoints ?? []).flatMap(({ conditions, targetRef }) =>
    conditions?.serving === true ? (targetRef?.uid ?? []) : [],
  );
}

/**
 * The UIDs of the pods that a Service has as ready. They lag behind the pods by seconds when many change: kube-controller-manager
 * writes 20 slices a second (`--kube-api-qps`).
 */
export async function servingPods(api: Api): Promise<ReadonlySet<string>> {
  const path = apiPath('discovery.k8s.io/v1', 'endpointslices', { labelSelector });
  return new Set((await api.list({ path, pick: servingIn, staysWatched: true })).flat());
}

type Unavailable = { readonly unavailable: string };

/** Adds `servingPods` to a fact, which is unavailable if they cannot be read. */
export function withServingPods<State extends object>(
  fact: ApiFact<State | Unavailable>,
): ApiFact<(State & { readonly serving: ReadonlySet<string> }) | Unavailable> {
  return {
    ...fact,
    key: `${fact.key}:serving`,
    read: async (api, onHost) => {
      const [reading, serving] = await Promise.all([fact.read(api, onHost), servingPods(api)]);
      return { ...reading, serving };
    },
    unavailable: ({ message }) => ({ unavailable: message }),
  };
}
