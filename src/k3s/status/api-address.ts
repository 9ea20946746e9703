import type { Fact } from '../../engine/fact.ts';
import { heldApiVips } from '../api-vip/facts/api-vip.ts';
import { type Cluster, firstNodeOf } from '../inventory/cluster.ts';
import { settingsOf } from '../inventory/settings.ts';
import { type OpenedFleet, viewOf } from '../load/load-cluster.ts';
import { addressOf, clientUrl, endpointPort, httpsUrl, virtualAddresses } from '../node/api-address.ts';
import { k3sNode } from '../node/node.ts';
import type { HostAnswers } from '../operation/query-hosts.ts';
import { normalAddresses } from '../rules/cidr.ts';

/** Where kubectl reaches the API. */
export interface ApiAddress {
  /** As in the kubeconfig that fleet writes. */
  readonly url: string | undefined;
  /** The server whose own address that is. */
  readonly server?: string;
  /** Addresses that move between servers, and which hold them now. */
  readonly virtual: readonly VirtualAddress[];
}

export interface VirtualAddress {
  readonly address: string;
  /** One, unless something is wrong; `undefined` if not all servers have been asked and none of the others holds it. */
  readonly heldBy: readonly string[] | undefined;
}

/** For servers; `undefined` if the cluster has no virtual address. */
export function vipQuestion(cluster: Cluster): Fact<readonly string[]> | undefined {
  const addresses = virtualAddresses(cluster);
  return addresses.length === 0 ? undefined : heldApiVips(addresses);
}

/** @param answers of hosts that belong to the cluster */
export function apiAddress(
  opened: OpenedFleet,
  vip: Fact<readonly string[]> | undefined,
  answers: readonly HostAnswers[],
  isLimited: boolean,
): ApiAddress {
  const cluster = opened.cluster();
  const { servers } = cluster;
  const node = k3sNode(viewOf(firstNodeOf(cluster), opened.fleet));
  const url = clientUrl(node);
  const reached = servers.filter((host) => settingsOf(host).kubeconfigServer === url);
  // Several have one address where something balances the load between them.
  const server =
    reached.length === 0
      ? servers.find((host) => httpsUrl(addressOf(host), endpointPort(node)) === url)
      : reached[1] === undefined
        ? reached[0]
        : undefined;
  const held = new Map(
    answers.flatMap((answer) => {
      const addresses = vip && answer.of(vip);
      return addresses === undefined ? [] : [[answer.host, addresses] as const];
    }),
  );
  const areAllAsked = !isLimited && servers.every(({ name }) => held.has(name));
  return {
    url,
    ...(server === undefined ? {} : { server: server.name }),
    virtual: virtualAddresses(cluster).map((address) => {
      const holders = [...held].filter(([, addresses]) => addresses.includes(address)).map(([host]) => host);
      return {
        address: normalAddresses(address),
        heldBy: holders.length === 0 && !areAllAsked ? undefined : holders,
      };
    }),
  };
}
