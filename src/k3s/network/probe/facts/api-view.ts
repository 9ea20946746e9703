import { isIP } from 'node:net';
import type { ApiFact } from '../../../../engine/fact.ts';
import { ApiFailure } from '../../../../kubernetes/api-failure.ts';
import { type ApiObject, apiPath, withQuery } from '../../../../kubernetes/api-object.ts';

/** What the API server knows about the pod network, and its own way to the kubelets. */

/** The addresses of the Service of cluster DNS; empty without one. */
export const dnsAddresses: ApiFact<readonly string[]> = {
  key: 'k3s:dns-service',
  volatile: 'cluster',
  read: async (api) => {
    const path = apiPath('v1', 'services', { namespace: 'kube-system', name: 'kube-dns' });
    const service = await api.get<ApiObject<{ readonly clusterIPs?: readonly string[] }>>(path);
    return (service?.spec?.clusterIPs ?? []).filter((address) => isIP(address) !== 0);
  },
  unavailable: () => [],
};

interface EndpointSlice {
  readonly endpoints?:
    | readonly { readonly nodeName?: string; readonly conditions?: { ready?: boolean } }[]
    | null;
}

/** Why a packet may be lost in a healthy network. */
export interface Excuses {
  /** The Nodes with a ready pod of cluster DNS. */
  readonly dnsNodes: readonly string[];
  readonly hasPolicies: boolean;
}

const dnsSlices = apiPath('discovery.k8s.io/v1', 'endpointslices', {
  namespace: 'kube-system',
  labelSelector: 'kubernetes.io/service-name=kube-dns',
});
const firstPolicy = withQuery(apiPath('networking.k8s.io/v1', 'networkpolicies'), { limit: '1' });

/** `undefined` if the API does not answer. */
export const excuses: ApiFact<Excuses | undefined> = {
  key: 'k3s:dns-endpoints',
  volatile: true,
  read: async (api) => {
    const [nodes, policies] = await Promise.all([
      api.list({ path: dnsSlices, pick: readyNodesOf }),
      api.get<{ readonly items?: readonly unknown[] | null }>(firstPolicy),
    ]);
    return { dnsNodes: nodes.flat(), hasPolicies: (policies?.items ?? []).length > 0 };
  },
  unavailable: () => undefined,
};

function readyNodesOf({ endpoints }: EndpointSlice): readonly string[] {
  return (endpoints ?? []).flatMap(({ nodeName = '', conditions }) =>
    conditions?.ready === false ? [] : nodeName,
  );
}

/** `lost`: the API server has tried, and has not reached the kubelet. */
export interface KubeletAnswer {
  readonly end: 'open' | 'lost' | 'unknown';
  readonly error: string;
}

const kubeletTimeoutMs = 3000;

/** Requests /healthz through the API server, which is the way of `kubectl logs`. The results are in the order of the Nodes. */
export function kubeletAnswers(nodes: readonly string[]): ApiFact<readonly KubeletAnswer[]> {
  return {
    key: `k3s:kubelets:${nodes.join(',')}`,
    volatile: true,
    read: (api) =>
      Promise.all(
        nodes.map((name) =>
          api
            .text(`${apiPath('v1', 'nodes', { name, subresource: 'proxy' })}/healthz`, kubeletTimeoutMs)
            .then((): KubeletAnswer => ({ end: 'open', error: '' }), failedAnswer),
        ),
      ),
    unavailable: (failure) => nodes.map(() => failedAnswer(failure)),
  };
}

/** The API server also answers 503 while it starts, so only the message tells that it has tried. */
function failedAnswer(error: unknown): KubeletAnswer {
  if (!(error instanceof ApiFailure)) throw error;
  const isLost =
    error.reasons.includes('Timeout') ||
    /error trying to reach service|proxy error|deadline exceeded/.test(error.message);
  return { end: isLost ? 'lost' : 'unknown', error: error.message.slice(0, 400) };
}

/** flannel's backend, its address for each IP family, and the Node's addresses, which spaces separate. Missing ones are empty. */
export type FlannelNode = Readonly<Record<'name' | 'backend' | 4 | 6 | 'internal' | 'external', string>>;

/** What flannel has announced to the other nodes, by the name of the Node. */
export const flannelNodes: ApiFact<ReadonlyMap<string, FlannelNode>> = {
  key: 'k3s:flannel-nodes',
  volatile: true,
  read: async (api) => {
    const nodes = await api.list({ path: apiPath('v1', 'nodes'), pick: flannelNodeOf });
    return new Map(nodes.map((node) => [node.name, node]));
  },
  unavailable: () => new Map(),
};

interface NodeAddresses {
  readonly addresses?: readonly { readonly type: string; readonly address: string }[];
}

function flannelNodeOf({ metadata, status }: ApiObject<unknown, NodeAddresses>): FlannelNode {
  const announced = (key: string): string => metadata.annotations?.[`flannel.alpha.coreos.com/${key}`] ?? '';
  const addressesOf = (wanted: string): string =>
    (status?.addresses ?? []).flatMap(({ type, address }) => (type === wanted ? address : [])).join(' ');
  return {
    name: metadata.name,
    backend: announced('backend-type'),
    4: announced('public-ip'),
    6: announced('public-ipv6'),
    internal: addressesOf('InternalIP'),
    external: addressesOf('ExternalIP'),
  };
}
