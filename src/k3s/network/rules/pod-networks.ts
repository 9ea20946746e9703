import { contains, firstOf, type Network, width } from '../../../core/ip.ts';
import { cidrText, freeNetwork, overlap, resized } from './cidr.ts';
import type { ClusterNetworks, NetworkProblem, NetworkSettings } from './network-settings.ts';

/**
 * Checks that each node can get a pod subnet. The controller manager skips subnets that overlap the service network.
 * @see in Kubernetes: cmd/kube-controller-manager/app/core.go, pkg/controller/nodeipam/ipam/range_allocator.go
 */
export function podNetworkProblems(
  { controllerArgs, hasFlannel, nodes }: NetworkSettings,
  { pods, services }: ClusterNetworks,
  taken: readonly Network[],
): readonly NetworkProblem[] {
  if (controllerArgs.some((arg) => /^(?:--)?allocate-node-cidrs=(?:false|f|0)$/i.test(arg))) return [];
  const sizes = nodeSizes(controllerArgs, pods);
  if ('harm' in sizes) return [sizes];
  return pods.flatMap((network): readonly NetworkProblem[] => {
    const size = sizes[network.version];
    const is = `is ${cidrText(network)}`;
    const prefix = size - Math.max(8, Math.ceil(Math.log2(nodes + 1)));
    const better = freeNetwork('cluster-cidr', network.version, [...services, ...taken], {
      prefix,
      preferred: network,
    });
    const problem = (harm: NetworkProblem['harm'], because: string): readonly NetworkProblem[] => {
      const value = pods.map((one) => cidrText(one === network ? better : one)).join(',');
      return [{ setting: 'cluster-cidr', harm, because: `${is}${because}`, cure: { value } }];
    };
    if (network.prefix > size)
      return problem('start', `, which is smaller than the /${size} that each node gets`);
    if (network.version === 6 && size - network.prefix > 16)
      return [
        {
          setting: 'cluster-cidr',
          harm: 'start',
          because: `${is}, which is too large: where each node gets a /${size}, k3s takes at most a /${size - 16}`,
          cure: {
            value: pods.map((one) => cidrText(one === network ? resized(one, size - 8) : one)).join(','),
          },
        },
      ];
    const other = services.find((one) => overlap(network, one));
    const capacity =
      2 ** (size - network.prefix) - (other === undefined ? 0 : subnetsIn(network, other, size));
    const shared = other === undefined ? '' : `, which overlaps the service network ${cidrText(other)}`;
    // Another CNI plugin may use separate networks.
    if (capacity < nodes && hasFlannel)
      return problem(
        'cluster',
        `${shared}, with room for ${capacity} of ${nodes} nodes: each needs a /${size}`,
      );
    return other === undefined ? [] : problem('doubt', shared);
  });
}

/**
 * Whether an address is in a pod subnet that a node will get: the controller manager allocates them in order. flannel then routes the
 * address to pods, which cuts off the host that has it.
 */
export function isInAllocatedSubnet(
  { controllerArgs, hasFlannel, nodes }: NetworkSettings,
  { pods }: ClusterNetworks,
  address: Network,
): boolean {
  const network = pods.find((one) => contains(one, address));
  const sizes = nodeSizes(controllerArgs, pods);
  if (network === undefined || !hasFlannel || 'harm' in sizes) return false;
  const part = BigInt(width(address.version) - sizes[address.version]);
  return (firstOf(address) - firstOf(network)) >> part < BigInt(nodes);
}

/** The number of pod subnets that a service network covers. */
function subnetsIn(pods: Network, services: Network, size: number): number {
  return 2 ** Math.max(0, size - Math.max(services.prefix, pods.prefix));
}

/** The prefix length of each node's pod subnet. One flag is for single-stack clusters, the others for one IP family each. */
function nodeSizes(
  args: readonly string[],
  pods: readonly Network[],
): Readonly<Record<4 | 6, number>> | NetworkProblem {
  const sizeIn = (flag: string): number | undefined =>
    args
      .flatMap((arg) => new RegExp(`^(?:--)?${flag}=(\\d+)$`).exec(arg)?.[1] ?? [])
      .map(Number)
      .findLast((size) => size > 0);
  const flag = 'node-cidr-mask-size';
  const general = sizeIn(flag);
  const byFamily = { 4: sizeIn(`${flag}-ipv4`), 6: sizeIn(`${flag}-ipv6`) };
  const wrong = (because: string, fix: string): NetworkProblem => ({
    setting: 'kube-controller-manager-arg',
    harm: 'start',
    because,
    cure: { fix },
  });
  if (general !== undefined && pods.length > 1)
    return wrong(
      `has ${flag}, which a dual-stack cluster does not accept`,
      `Write ${flag}-ipv4 and ${flag}-ipv6 instead.`,
    );
  if (general !== undefined && (byFamily[4] ?? byFamily[6]) !== undefined)
    return wrong(`has ${flag} beside ${flag}-ipv4 or ${flag}-ipv6`, `Remove ${flag}.`);
  for (const version of [4, 6] as const) {
    if (byFamily[version] === undefined || pods.some((network) => network.version === version)) continue;
    return wrong(`has ${flag}-ipv${version}, but no pod gets an IPv${version} address`, 'Remove it.');
  }
  return { 4: general ?? byFamily[4] ?? 24, 6: general ?? byFamily[6] ?? 64 };
}
