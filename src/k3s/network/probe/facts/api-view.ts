import { isIP } from 'node:net';
import { linesOf } from '../../../../ansible/facts/answer-lines.ts';
import { lines, type ShellScript, sh } from '../../../../core/shell.ts';
import type { Fact } from '../../../../engine/fact.ts';
import { apiGet, requireStarted } from '../../../facts/api-get.ts';
import {
  annotation,
  identity,
  kubectlGet,
  ObjectTable,
  parseJson,
  type RowOf,
  stringAt,
} from '../../../facts/kubectl-get.ts';

/** What the API server knows about the pod network, and its own way to the kubelets. */

function read(dataFolder: string, path: string, timeoutS?: number): ShellScript {
  return sh`{ ${apiGet(`${dataFolder}/server`, path)} || ${kubectlGet(['--raw', path], timeoutS)}; }`;
}

/** The addresses of the Service of cluster DNS; empty without one. */
export function dnsAddresses(dataFolder: string): Fact<readonly string[]> {
  // From the API server's cache as it is: a consistent list waits up to 0.3 s for the datastore.
  const path =
    '/api/v1/namespaces/kube-system/services?fieldSelector=metadata.name%3Dkube-dns&resourceVersion=0';
  return {
    key: `k3s:dns-service:${dataFolder}`,
    volatile: 'cluster',
    overlaps: true,
    sh: sh`${requireStarted}
${read(dataFolder, path)}`,
    parse: ({ stdout }) => {
      const { items = [] } = parseJson<List<{ readonly spec?: { readonly clusterIPs?: string[] } }>>(
        stdout,
        {},
      );
      return (items[0]?.spec?.clusterIPs ?? []).filter((address) => isIP(address) !== 0);
    },
  };
}

interface List<Item> {
  readonly items?: readonly Item[];
}

interface EndpointSlice {
  readonly endpoints?: readonly { readonly nodeName?: string; readonly conditions?: { ready?: boolean } }[];
}

/** Why a packet may be lost in a healthy network. */
export interface Excuses {
  /** The Nodes with a ready pod of cluster DNS. */
  readonly dnsNodes: readonly string[];
  readonly hasPolicies: boolean;
}

/** `undefined` if the API does not answer. */
export function excuses(dataFolder: string): Fact<Excuses | undefined> {
  const slices =
    '/apis/discovery.k8s.io/v1/namespaces/kube-system/endpointslices?labelSelector=kubernetes.io%2Fservice-name%3Dkube-dns';
  return {
    key: `k3s:dns-endpoints:${dataFolder}`,
    volatile: true,
    overlaps: true,
    sh: sh`${read(dataFolder, slices)} && printf '\\n=\\n' &&
${read(dataFolder, '/apis/networking.k8s.io/v1/networkpolicies?limit=1')}`,
    parse: ({ stdout, code }) => {
      if (code !== 0) return undefined;
      const [ofDns, policies] = stdout.split('\n=\n');
      const endpoints = (parseJson<List<EndpointSlice>>(ofDns, {}).items ?? []).flatMap(
        (slice) => slice.endpoints ?? [],
      );
      return {
        dnsNodes: endpoints.flatMap(({ nodeName = '', conditions }) =>
          conditions?.ready === false ? [] : nodeName,
        ),
        hasPolicies: (parseJson<List<unknown>>(policies, {}).items ?? []).length > 0,
      };
    },
  };
}

/** `lost`: the API server has tried, and has not reached the kubelet. */
export interface KubeletAnswer {
  readonly end: 'open' | 'lost' | 'unknown';
  readonly error: string;
}

const kubeletTimeoutS = 3;

/** Requests /healthz through the API server, which is the way of `kubectl logs`. The results are in the order of the Nodes. */
export function kubeletAnswers(
  dataFolder: string,
  nodes: readonly string[],
): Fact<readonly (KubeletAnswer | undefined)[]> {
  const requests = nodes.map(
    (node, index) =>
      sh`{ said=$(${read(dataFolder, `/api/v1/nodes/${node}/proxy/healthz`, kubeletTimeoutS)} 2>&1)
echo kubelet ${index} "$? $(printf '%s\\n' "$said" | tail -n 1 | cut -c 1-400)"; } &`,
  );
  return {
    key: `k3s:kubelets:${dataFolder} ${nodes.join(',')}`,
    volatile: true,
    overlaps: true,
    sh: sh`${lines(...requests)}
wait`,
    parse: ({ stdout }) => {
      const found = new Map(linesOf(stdout, 'kubelet').map(kubeletAnswerIn));
      return nodes.map((_, index) => found.get(index));
    },
  };
}

function kubeletAnswerIn(line: string): readonly [number, KubeletAnswer] {
  const [, index, code, error = ''] = /^(\d+) (\d+) ?(.*)$/.exec(line) ?? [];
  const isLost = /error trying to reach service|proxy error|deadline exceeded|Timeout/.test(error);
  return [Number(index), { end: code === '0' ? 'open' : isLost ? 'lost' : 'unknown', error }];
}

const flannelTable = new ObjectTable({
  name: identity.name,
  backend: annotation('flannel.alpha.coreos.com/backend-type'),
  4: annotation('flannel.alpha.coreos.com/public-ip'),
  6: annotation('flannel.alpha.coreos.com/public-ipv6'),
  internal: stringAt('.status.addresses[?(@.type=="InternalIP")].address'),
  external: stringAt('.status.addresses[?(@.type=="ExternalIP")].address'),
});

/** flannel's backend, its address for each IP family, and the Node's addresses, which spaces separate. */
export type FlannelNode = RowOf<typeof flannelTable>;

/** What flannel has announced to the other nodes, by the name of the Node. */
export const flannelNodes: Fact<ReadonlyMap<string, FlannelNode>> = {
  key: 'k3s:flannel-nodes',
  volatile: true,
  sh: sh`${kubectlGet('nodes')} ${flannelTable.output}`,
  parse: ({ stdout }) => new Map(flannelTable.rows(stdout).map((row) => [row.name, row])),
};
