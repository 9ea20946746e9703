import { get } from 'node:https';
import { scaled } from '../../core/timeout-factor.ts';
import type { Fact } from '../../engine/fact.ts';
import type { OpenConnection } from '../../engine/hosts/sessions.ts';
import { heldApiVips } from '../api-vip/facts/api-vip.ts';
import { k3sNodes } from '../facts/nodes.ts';
import type { Cluster } from '../inventory/cluster.ts';
import { addressOf, serverAtUrl, virtualAddresses } from '../inventory/server-addresses.ts';
import { settingsOf } from '../inventory/settings.ts';
import { clientUrl, endpointPort, httpsUrl, listenPortOf } from '../network/api-address.ts';
import { normalAddresses } from '../network/rules/cidr.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import type { QueryResult } from '../operation/query-hosts.ts';
import { isDirect } from '../preflight/facts/api-access.ts';

/** Where kubectl reaches the API. */
export interface ApiAddress {
  /** As in the kubeconfig that fleet writes. */
  readonly url: string | undefined;
  /** The server that has this address. */
  readonly server?: string;
  /** The virtual IPs, and the servers that hold them. */
  readonly virtual: readonly VirtualAddress[];
  /** Whether `url` serves the API. Absent if that is unknown, as for a load balancer while no server is down. */
  readonly answers?: boolean | undefined;
  /** The queried servers, with their own addresses. `answers` is false also for a server that is unreachable over SSH. */
  readonly servers: readonly { readonly host: string; readonly url: string; readonly answers: boolean }[];
}

export interface VirtualAddress {
  readonly address: string;
  /** One, unless something is wrong; `undefined` if no queried server holds it, and not all were queried. */
  readonly heldBy: readonly string[] | undefined;
}

/** For servers; `undefined` if the cluster has no virtual IP. */
export function vipFact(cluster: Cluster): Fact<readonly string[]> | undefined {
  const addresses = virtualAddresses(cluster);
  return addresses.length === 0 ? undefined : heldApiVips(addresses);
}

/** @param results of hosts that belong to the cluster */
export function apiAddress(
  node: K3sNodeView,
  vip: Fact<readonly string[]> | undefined,
  results: readonly QueryResult[],
  isLimited: boolean,
): ApiAddress {
  const { cluster } = node;
  const { servers } = cluster;
  const url = clientUrl(node);
  const reached = servers.filter((host) => settingsOf(host).kubeconfigServer === url);
  // Servers behind a load balancer share one address.
  const server =
    reached.length === 0
      ? servers.find((host) => httpsUrl(addressOf(host), endpointPort(node)) === url)
      : reached[1] === undefined
        ? reached[0]
        : undefined;
  const held = new Map(
    results.flatMap((result) => {
      const addresses = result.of(vip);
      return addresses === undefined ? [] : [[result.host, addresses] as const];
    }),
  );
  const areAllQueried = !isLimited && servers.every(({ name }) => held.has(name));
  const virtual = virtualAddresses(cluster).map((address): VirtualAddress => {
    const vipOwners = [...held].filter(([, addresses]) => addresses.includes(address)).map(([host]) => host);
    return {
      address: normalAddresses(address),
      heldBy: vipOwners.length === 0 && !areAllQueried ? undefined : vipOwners,
    };
  });
  const queried = servers.flatMap((host) => {
    const result = results.find((one) => one.host === host.name);
    if (result === undefined) return [];
    const listed = result.of(k3sNodes);
    const url = httpsUrl(addressOf(host), listenPortOf(node.peer(host.name)));
    return { host: host.name, url, answers: listed !== undefined && 'nodes' in listed };
  });
  const named = server ?? serverAtUrl(url, cluster);
  const behindUrl =
    named === undefined
      ? virtual.find(({ address }) => url === httpsUrl(address, listenPortOf(node)))?.heldBy
      : [named.name];
  const states = behindUrl?.map((name) => queried.find(({ host }) => host === name)?.answers);
  return {
    url,
    ...(server === undefined ? {} : { server: server.name }),
    virtual,
    answers: states === undefined || states.includes(undefined) ? undefined : states.includes(true),
    servers: queried,
  };
}

/** Enough for one lost packet and a TLS handshake. */
const probeTimeoutMs = 2_000;

/**
 * Requests the URL from the control node if a server is down and SSH does not show the result: a DNS name or a load balancer may
 * lead to any server, and a server without SSH may still serve the API.
 * @param unreachable the hosts that do not answer over SSH
 */
export async function withProbe(
  api: ApiAddress,
  unreachable: readonly string[],
  connections: () => Promise<OpenConnection>,
): Promise<ApiAddress> {
  const { url, answers, servers } = api;
  const down = servers.filter((server) => !server.answers).map(({ host }) => host);
  const [first] = down;
  if (url === undefined || first === undefined || answers === true) return api;
  if (answers === false && !unreachable.includes(api.server ?? '')) return api;
  return (await isDirect(url, first, await connections())) ? { ...api, answers: await servesApi(url) } : api;
}

/** The request has no credentials, so the certificate is not verified, and a running API server answers with 401. */
function servesApi(url: string): Promise<boolean> {
  const options = {
    rejectUnauthorized: false,
    agent: false,
    signal: AbortSignal.timeout(scaled(probeTimeoutMs)),
  };
  return new Promise((resolve) => {
    get(new URL('/readyz', url), options, (response) => {
      response.destroy();
      resolve((response.statusCode ?? 500) < 500);
    }).on('error', () => resolve(false));
  });
}
