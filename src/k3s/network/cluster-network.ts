import type { SettingSources } from '../rules/effective-setting.ts';
import type { Role } from '../rules/paths.ts';
import type { NodeRoutes } from './facts/node-routes.ts';

/** The input and the result of `decideNetwork`. */

export type Config = Readonly<Record<string, unknown>>;

export interface NetworkInput {
  /** Servers first. A node's addresses depend only on itself, the servers and `firstAgents`, so agents may be left out. */
  readonly nodes: readonly NodeInput[];
  /** A few agents, whose addresses in the inventory show the network to a node that has no other server to go by. */
  readonly firstAgents: readonly NodeInput[];
  /** `api_endpoint`. */
  readonly endpoint: string | undefined;
  /** `api_vip`. */
  readonly virtualIps: readonly string[];
  /** Whether the cluster has IPv6 networks. */
  readonly hasIpv6: boolean;
  /** Whether the servers are members of embedded etcd. */
  readonly hasEtcd: boolean;
}

export interface NodeInput {
  readonly name: string;
  readonly role: Role;
  /** `ansible_host`, or else the inventory name. */
  readonly ssh: string;
  /** The keys of fleet's config file that come from variables. It is one of the `configs` of `written` and `desired`. */
  readonly own: Config;
  /** The k3s settings in the inventory. */
  readonly written: SettingSources;
  /** The same with the files that stay on the host, if the host has reported them. */
  readonly desired: SettingSources;
  /** `undefined` for a host that is unreachable or was not queried. */
  readonly routes?: NodeRoutes | undefined;
  /** `undefined` unless k3s is known to be installed. */
  readonly installed?: Installed | undefined;
}

export interface Installed {
  /** fleet's config file. */
  readonly onDisk: Config;
  /** The version of that file that k3s last ran with; `undefined` if k3s is not known to have run. */
  readonly proven: Config | undefined;
  readonly hasFailed: boolean;
  /** The arguments of the installed service, if they are known. */
  readonly args?: readonly string[] | undefined;
}

/** Where neither the inventory nor the host gives an address, `ssh` stands in its place. */
export interface NodeNetwork {
  readonly name: string;
  readonly role: Role;
  readonly ssh: string;
  /** The node IPs, one for each IP family; empty if they are unknown. */
  readonly nodeIps: readonly string[];
  /** The first node IP: etcd and the kubelet are known by it. */
  readonly address: string;
  readonly interface: string | undefined;
  /** `node-external-ip`. */
  readonly externalIps: readonly string[];
  /** The end of flannel's tunnels. With another network plugin, `address`. */
  readonly flannelAddress: string;
  readonly flannelInterface: string | undefined;
  /** The address of a server that agents switch to once they have joined; `address` in place of a virtual IP. */
  readonly advertised: string;
  /** The address or name at which new nodes join a server. */
  readonly join: string;
  /** The address for the node's names in /etc/hosts. */
  readonly hostsAddress: string;
  /** Whether `ssh` is an address that a router translates. */
  readonly isBehindNat: boolean;
  /** `node-ip` and `flannel-iface` for fleet's config file. */
  readonly config: Config;
  /** Why fleet cannot choose `config`. */
  readonly unclear?: Unclear | undefined;
  readonly input: NodeInput;
}

export interface Unclear {
  readonly evidence: string;
  readonly fix: string;
}

/** The flannel settings of the servers, which all nodes use. */
export interface Flannel {
  /** `undefined` if the servers are managed elsewhere. */
  readonly backend: string | undefined;
  readonly isBackendSet: boolean;
  /** `flannel-external-ip`. */
  readonly usesExternalIps: boolean;
}

export interface NodeNetworks {
  /** By inventory name, in the order of the input. */
  readonly nodes: ReadonlyMap<string, NodeNetwork>;
  readonly servers: readonly NodeNetwork[];
  readonly flannel: Flannel;
  readonly input: NetworkInput;
}

export interface AddressProblem {
  /** `outdated`: an installed node keeps an address or interface that a new node would not get. */
  readonly kind: 'unclear' | 'duplicate' | 'loopback' | 'outdated' | 'public' | 'nat';
  readonly host: string;
  /** Whether a new node must not be installed. */
  readonly isFatal: boolean;
  readonly evidence: string;
  readonly fix: string;
}

export interface ClusterNetwork extends NodeNetworks {
  /** Complete only if the input has all nodes. Calculated on first use. */
  readonly problems: readonly AddressProblem[];
}
