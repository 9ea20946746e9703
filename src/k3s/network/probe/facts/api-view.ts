import { isIP } from 'node:net';
import type { ApiFact } from '../../../../engine/fact.ts';
import { ApiFailure } from '../../../../kubernetes/api-failure.ts';
import { type ApiObject, apiPath } from '../../../../kubernetes/api-object.ts';
import type { Api } from '../../../../kubernetes/api-reader.ts';

/** What the API server knows about the pod network, and its own way to the kubelets. */

/** The addresses of the Services that every pod needs; empty for one that does not exist. */
export type ServiceAddresses = Readonly<Record<'dns' | 'api', readonly string[]>>;

export const noServices: ServiceAddresses = { dns: [], api: [] };

export const serviceAddresses: ApiFact<ServiceAddresses> = {
  key: 'k3s:service-addresses',
  volatile: 'cluster',
  read: async (api) => {
    const addressesOf = async (namespace: string, name: string): Promise<readonly string[]> => {
      const path = apiPath('v1', 'services', { namespace, name });
      const service = await api.get<ApiObject<{ readonly clusterIPs?: readonly string[] }>>(path);
      return (service?.spec?.clusterIPs ?? []).filter((address) => isIP(address) !== 0);
    };
    const [dns, ofApi] = await Promise.all([
      addressesOf('kube-system', 'kube-dns'),
      addressesOf('default', 'kubernetes'),
    ]);
    return { dns, api: ofApi };
  },
  unavailable: () => noServices,
};

/** `lost`: the API server has tried, and has not reached the kubelet. `slow`: it is too slow to tell. */
export interface KubeletAnswer {
  readonly end: 'open' | 'lost' | 'slow' | 'unknown';
  readonly error: string;
}

const kubeletTimeoutMs = 3000;

/** Requests /healthz through the API server, which is the way of `kubectl logs`. The results are in the order of the Nodes. */
export function kubeletAnswers(nodes: readonly string[]): ApiFact<readonly KubeletAnswer[]> {
  return {
    key: `k3s:kubelets:${nodes.join(',')}`,
    volatile: true,
    read: async (api) => {
      const answers = await Promise.all(
        nodes.map((name) =>
          api
            .text(`${apiPath('v1', 'nodes', { name, subresource: 'proxy' })}/healthz`, kubeletTimeoutMs)
            .then((): KubeletAnswer => ({ end: 'open', error: '' }), failedAnswer),
        ),
      );
      const lost = nodes.find((_name, index) => answers[index]?.end === 'lost');
      if (lost === undefined || (await isQuick(api, lost))) return answers;
      return answers.map((answer) => (answer.end === 'lost' ? { ...answer, end: 'slow' } : answer));
    },
    unavailable: ({ message }) => nodes.map(() => ({ end: 'unknown', error: message })),
  };
}

/** Whether the API server needs only a small part of the timeout for its own share: the lookup of the Node. */
function isQuick(api: Api, name: string): Promise<boolean> {
  return api.text(apiPath('v1', 'nodes', { name }), kubeletTimeoutMs / 3).then(
    () => true,
    (error: unknown) => failedAnswer(error).end !== 'lost',
  );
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
