import type { ApiFact } from '../../../../engine/fact.ts';
import { type ApiObject, apiPath } from '../../../../kubernetes/api-object.ts';
import type { Api } from '../../../../kubernetes/api-reader.ts';
import { type ListedPod, podsIn } from '../../../pods/listed-pod.ts';
import { type LabelSelector, selects } from '../../../rules/selectors.ts';

/** A ready endpoint of a Service. */
export interface Endpoint {
  readonly address: string;
  /** Empty for an API server. */
  readonly node: string;
  readonly pod: string;
}

/** Why a packet may be lost in a healthy network. */
export interface Excuses {
  readonly endpoints: Readonly<Record<'dns' | 'api', readonly Endpoint[]>>;
  readonly hasPolicies: boolean;
  /** The pods whose egress a NetworkPolicy restricts, as `namespace/name`. */
  readonly confinedPods: readonly string[];
  /** The protocols in which a NetworkPolicy restricts who reaches a pod of cluster DNS. */
  readonly guardedDns: readonly Protocol[];
}

type Protocol = 'TCP' | 'UDP';

interface EndpointSlice {
  readonly endpoints?:
    | readonly {
        readonly addresses?: readonly string[];
        readonly nodeName?: string;
        readonly targetRef?: { readonly name?: string };
        readonly conditions?: { readonly ready?: boolean };
      }[]
    | null;
}

interface IngressRule {
  readonly from?: readonly unknown[];
  readonly ports?: readonly { readonly port?: number | string; readonly protocol?: string }[];
}

interface Policy {
  readonly namespace: string;
  readonly podSelector: LabelSelector;
  readonly policyTypes: readonly string[];
  readonly ingress: readonly IngressRule[];
}

const dnsNamespace = 'kube-system';

export function dnsEndpoints(api: Api): Promise<readonly Endpoint[]> {
  return endpointsOf(api, dnsNamespace, 'kube-dns');
}

async function endpointsOf(api: Api, namespace: string, service: string): Promise<readonly Endpoint[]> {
  const labelSelector = `kubernetes.io/service-name=${service}`;
  const path = apiPath('discovery.k8s.io/v1', 'endpointslices', { namespace, labelSelector });
  return (await api.list({ path, pick: readyEndpointsOf })).flat();
}

function readyEndpointsOf({ endpoints }: EndpointSlice): readonly Endpoint[] {
  return (endpoints ?? []).flatMap(
    ({ addresses: [address = ''] = [], nodeName = '', targetRef, conditions }) =>
      conditions?.ready === false ? [] : { address, node: nodeName, pod: targetRef?.name ?? '' },
  );
}

/** `undefined` if the API does not answer. The pods are listed only if there is a policy. */
export const excuses: ApiFact<Excuses | undefined> = {
  key: 'k3s:network-excuses',
  volatile: true,
  read: async (api) => {
    const [dns, servers, policies] = await Promise.all([
      dnsEndpoints(api),
      endpointsOf(api, 'default', 'kubernetes'),
      api.list({ path: apiPath('networking.k8s.io/v1', 'networkpolicies'), pick: policyOf }),
    ]);
    const pods = policies.length === 0 ? [] : await api.list({ ...podsIn(), onlyMetadata: true });
    const selecting = (pod: ListedPod, type: string): readonly Policy[] =>
      policies.filter(
        (one) =>
          one.namespace === pod.namespace &&
          one.policyTypes.includes(type) &&
          selects(one.podSelector, pod.labels),
      );
    const ofDnsPods = pods
      .filter(({ namespace, name }) => namespace === dnsNamespace && dns.some(({ pod }) => pod === name))
      .map((pod) => selecting(pod, 'Ingress'))
      .filter(({ length }) => length > 0);
    return {
      endpoints: { dns, api: servers },
      hasPolicies: policies.length > 0,
      confinedPods: pods.flatMap((pod) =>
        selecting(pod, 'Egress').length > 0 ? `${pod.namespace}/${pod.name}` : [],
      ),
      guardedDns: (['TCP', 'UDP'] as const).filter((protocol) =>
        ofDnsPods.some(
          (own) => !own.some(({ ingress }) => ingress.some((rule) => admitsAll(rule, protocol))),
        ),
      ),
    };
  },
  unavailable: () => undefined,
};

/** Whether a rule lets everybody send DNS queries. */
function admitsAll({ from = [], ports = [] }: IngressRule, wanted: Protocol): boolean {
  return (
    from.length === 0 &&
    (ports.length === 0 ||
      ports.some(({ port = 53, protocol = 'TCP' }) => port === 53 && protocol === wanted))
  );
}

function policyOf({ metadata: { namespace = '' }, spec = {} }: ApiObject<Partial<Policy>>): Policy {
  const { podSelector = {}, policyTypes = ['Ingress'], ingress = [] } = spec;
  return { namespace, podSelector, policyTypes, ingress };
}
