import type { Fact } from '../../engine/fact.ts';
import { heldApiVips } from '../api-vip/facts/api-vip.ts';
import { type Cluster, firstNodeOf } from '../inventory/cluster.ts';
import { settingsOf } from '../inventory/settings.ts';
import { addressOf, clientUrl, endpointPort, httpsUrl, virtualAddresses } from '../node/api-address.ts';
import { type LoadedCluster, nodeViewOf } from '../operation/loaded-cluster.ts';
import type { QueryResult } from '../operation/query-hosts.ts';
import { normalAddresses } from '../rules/cidr.ts';

/** Where kubectl reaches the API. */
export interface ApiAddress {
  /** As in the kubeconfig that fleet writes. */
  readonly url: string | undefined;
  /** The server that has this address. */
  readonly server?: string;
  /** The virtual IPs, and the servers that hold them. */
  readonly virtual: readonly VirtualAddress[];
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
  loaded: LoadedCluster,
  vip: Fact<readonly string[]> | undefined,
  results: readonly QueryResult[],
  isLimited: boolean,
): ApiAddress {
  const cluster = loaded.cluster();
  const { servers } = cluster;
  const node = nodeViewOf(loaded, firstNodeOf(cluster));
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
  return {
    url,
    ...(server === undefined ? {} : { server: server.name }),
    virtual: virtualAddresses(cluster).map((address) => {
      const vipOwners = [...held]
        .filter(([, addresses]) => addresses.includes(address))
        .map(([host]) => host);
      return {
        address: normalAddresses(address),
        heldBy: vipOwners.length === 0 && !areAllQueried ? undefined : vipOwners,
      };
    }),
  };
}
