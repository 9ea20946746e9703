import { contains, formatAddress, type Network } from '../../../core/ip.ts';
import { type CidrSetting, cidrText, freeNetwork, overlap } from './cidr.ts';
import {
  type ClusterNetworks,
  type NetworkProblem,
  type NetworkSettings,
  networksOf,
} from './network-settings.ts';
import { familiesOf } from './networks.ts';
import { isInAllocatedSubnet } from './pod-networks.ts';

export interface HostAddress {
  readonly host: string;
  readonly address: Network;
}

/** A network of the cluster that an address of a host is in. */
export interface Clash {
  readonly setting: CidrSetting;
  readonly network: Network;
}

export function clashOf({ pods, services }: ClusterNetworks, address: Network): Clash | undefined {
  const among = (setting: CidrSetting, networks: readonly Network[]): Clash | undefined => {
    const network = networks.find((one) => contains(one, address));
    return network && { setting, network };
  };
  return among('cluster-cidr', pods) ?? among('service-cidr', services);
}

/** Networks that hold addresses of the nodes, each with the first node. */
export function addressProblems(
  settings: NetworkSettings,
  addresses: readonly HostAddress[],
): readonly NetworkProblem[] {
  const networks = networksOf(settings);
  return (['cluster-cidr', 'service-cidr'] as const).flatMap((setting): readonly NetworkProblem[] => {
    const inside = addresses.flatMap((one) => {
      const clash = clashOf(networks, one.address);
      return clash?.setting === setting ? [{ ...one, clash }] : [];
    });
    const [first] = inside;
    if (first === undefined) return [];
    const isByDefault = (setting === 'cluster-cidr' ? settings.pods : settings.services) === undefined;
    const hosts = new Set(inside.map(({ host }) => host)).size;
    const others = hosts === 1 ? '' : ` (and ${hosts - 1} more)`;
    return [
      {
        setting,
        harm: inside.some(({ address }) => isInAllocatedSubnet(settings, networks, address))
          ? 'cluster'
          : 'doubt',
        because: `is ${cidrText(first.clash.network)}${isByDefault ? ' by default' : ''}, which contains the address ${addressText(first.address)} of ${first.host}${others}`,
        cure: {
          value: freeValue(
            networks,
            setting,
            addresses.map(({ address }) => address),
          ),
        },
      },
    ];
  });
}

/**
 * The IP families of the pod networks in which a node has no address. k3s exits on such a node.
 * @param own the addresses that k3s uses on the node
 * @see in k3s: pkg/agent/run.go
 */
export function missingFamilies(
  settings: NetworkSettings,
  present: readonly Pick<Network, 'version'>[],
): string {
  return familiesOf(
    networksOf(settings).pods.filter(({ version }) => !present.some((one) => one.version === version)),
  );
}

/** A value for the setting whose networks overlap nothing that is taken. */
export function freeValue(
  { pods, services }: ClusterNetworks,
  setting: CidrSetting,
  taken: readonly Network[],
): string {
  const [present, others] = setting === 'cluster-cidr' ? [pods, services] : [services, pods];
  const all = [...taken, ...others];
  return present
    .map((one) => (all.some((other) => overlap(one, other)) ? freeNetwork(setting, one.version, all) : one))
    .map(cidrText)
    .join(',');
}

export function addressText({ version, value }: Network): string {
  return formatAddress(version, value);
}
