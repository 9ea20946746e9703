import { parseNetwork } from '../../core/ip.ts';
import type { NodeAddress, NodeRoutes } from './facts/node-routes.ts';
import { isPublic } from './rules/address-kinds.ts';
import { normalAddresses } from './rules/cidr.ts';
import { containsNetwork } from './rules/network-needs.ts';

/** The interface that has an address. */
export function interfaceWith({ all }: NodeRoutes, address: string): string | undefined {
  const normal = normalAddresses(address);
  return all?.find((one) => one.address === normal)?.interface;
}

/** The addresses from which a host reaches another one; several if routes are equally good, and none for an address of its own. */
export function waysTo(routes: NodeRoutes, target: string): readonly NodeAddress[] {
  if (interfaceWith(routes, target) !== undefined) return [];
  const asked = routes.toOthers.filter(({ to }) => to === target);
  if (asked.length > 0) return asked;
  // The kernel was asked only for the addresses in the inventory.
  const prefixOf = ({ to }: { readonly to: string }): number => parseNetwork(to)?.prefix ?? 0;
  const [best] = routes.networks
    .filter(({ to }) => containsNetwork(to, target))
    .sort((one, other) => prefixOf(other) - prefixOf(one));
  const way = best ?? routes.usual;
  return way === undefined ? [] : [way];
}

/**
 * The addresses from which a host reaches the other nodes. `api_endpoint` decides if the inventory has no address of another node, or if
 * it is in a private network and the nodes are not.
 */
export function waysToCluster(
  routes: NodeRoutes,
  targets: readonly string[],
  endpoint: string | undefined,
): readonly NodeAddress[] {
  const ways = targets.flatMap((target) => waysTo(routes, target));
  if (endpoint === undefined || !ways.every(({ address }) => isPublic(address))) return ways;
  const holder = interfaceWith(routes, endpoint);
  const toEndpoint =
    holder === undefined
      ? waysTo(routes, endpoint)
      : [
          routes.candidates.find((one) => one.interface === holder) ?? {
            interface: holder,
            address: endpoint,
          },
        ];
  const isPrivate = toEndpoint.some(({ address }) => !isPublic(address)) && !isPublic(endpoint);
  return targets.length === 0 || isPrivate ? toEndpoint : ways;
}

/**
 * The node IP to configure: `usual` if the k3s default is right, `explicit` if a different address reaches the other nodes, and
 * `unclear` if several addresses reach them or are equally good.
 */
export function chooseNodeIp(
  routes: NodeRoutes,
  toOthers: readonly NodeAddress[],
):
  | { readonly is: 'usual' }
  | ({ readonly is: 'explicit' } & NodeAddress)
  | { readonly is: 'unclear'; readonly among: readonly NodeAddress[] } {
  const ways = new Map(
    toOthers.map(({ interface: name, address }) => [address, { interface: name, address }]),
  );
  const [way, second] = [...ways.values()];
  if (second !== undefined) return { is: 'unclear', among: [...ways.values()] };
  const { usual, asUsual, candidates, defaultInterface } = routes;
  const equal = usual === undefined ? candidates : [usual, ...asUsual];
  const isAmbiguous =
    way === undefined && equal.length > 1 && (usual !== undefined || defaultInterface[4] === undefined);
  if (isAmbiguous) return { is: 'unclear', among: equal };
  const desired = way ?? (usual === undefined && candidates.length === 1 ? candidates[0] : undefined);
  if (desired === undefined || desired.address === usual?.address) return { is: 'usual' };
  return { is: 'explicit', interface: desired.interface, address: desired.address };
}
