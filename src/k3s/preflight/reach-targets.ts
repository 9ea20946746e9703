import { isIP } from 'node:net';
import { tcpPort } from '../../ansible/facts/port.ts';
import { oncePer } from '../../core/once-per.ts';
import type { Fleet, Host } from '../../engine/fleet.ts';
import { viewOf } from '../../engine/step.ts';
import { knownOpenings, needsOf, type ResolvedOpening } from '../host/firewall-needs.ts';
import type { Cluster } from '../inventory/cluster.ts';
import { balancedEndpoint, endpointPort } from '../node/api-address.ts';
import { addressOf, type K3sNodeView, k3sNode } from '../node/node.ts';
import type { CheckQueries } from './check-query.ts';
import { lookupS, type ReachTargets, reachOf } from './facts/reach.ts';
import { hostAndPort } from './facts/sources.ts';
import { type NeededName, neededNames } from './needed-names.ts';

const connectTimeoutS = 2;

/** Whether the address of the API answers, and the connectivity tests. */
export const reachQueries = {
  apiPort(node) {
    const { address } = apiOf(node);
    return tcpPort(address, endpointPort(node), connectTimeoutS + (isIP(address) === 0 ? lookupS : 0));
  },
  reached: (node, { fleet }) => reachOf(targetsOf(node, fleet)),
} satisfies CheckQueries;

const ipAddressesOf = oncePer((hosts: readonly Host[]): readonly string[] =>
  hosts.map((host) => addressOf(host)).filter((address) => isIP(address) !== 0),
);

function environmentOf(settings: K3sNodeView['settings']): readonly string[] {
  return [
    ...Object.entries(settings.extraInstallEnvs).map(([name, value]) => `${name}=${value}`),
    ...settings.extraServiceEnvs,
  ];
}

export function apiOf({ settings, cluster }: K3sNodeView): {
  readonly address: string;
  readonly server: string | undefined;
} {
  const [first] = cluster.servers;
  const address =
    balancedEndpoint(settings, cluster) ?? (first === undefined ? '127.0.0.1' : addressOf(first));
  return {
    address,
    server: cluster.servers.find((server) => addressOf(server) === address || server.name === address)?.name,
  };
}

/** The names and addresses at which this cluster's API is reached. */
export function endpointsOf({ settings, cluster }: K3sNodeView): readonly string[] {
  return [
    ...(settings.apiEndpoint === undefined ? [] : [settings.apiEndpoint]),
    ...cluster.servers.flatMap((server) => [addressOf(server), server.name]),
    '127.0.0.1',
    'localhost',
  ];
}

/** The target of a connection test. */
interface ProbeTarget {
  readonly what: string;
  /** The inventory name of the target; `undefined` if it is not in the inventory. */
  readonly host: string | undefined;
}

/** @param probe a key of `Reached.ways`: `tcp 10.0.0.1 6443` */
export function probeTarget(node: K3sNodeView, fleet: Fleet, probe: string): ProbeTarget | undefined {
  return ringOf(node.cluster, fleet).ways.get(probe) ?? serverWaysOf(node, fleet).get(probe);
}

const serverWaysOf = oncePer((node: K3sNodeView, fleet: Fleet): ReadonlyMap<string, ProbeTarget> => {
  const used = serverTargetsOf(node, fleet).filter(({ from }) => from === 'nodes' || node.role === 'server');
  return new Map(used.map(wayOf));
});

interface Target extends ProbeTarget {
  readonly protocol: 'tcp' | 'udp';
  readonly address: string;
  readonly port: number;
  /** Only servers use etcd. */
  readonly from: 'nodes' | 'servers';
}

function targetsOf(node: K3sNodeView, fleet: Fleet): ReachTargets {
  const { settings, cluster } = node;
  const targets = serverTargetsOf(node, fleet);
  const servers = cluster.servers.map((server) => addressOf(server));
  const addresses = ipAddressesOf(cluster.nodes);
  const end = ({ address, port }: Target) => ({ address, port });
  // `hosts_entries` adds these before the host needs them.
  const listed = settings.hostsEntries ? namesAndAddressesOf(cluster.nodes) : undefined;
  return {
    tcp: targets.filter(({ protocol }) => protocol === 'tcp').map(end),
    udp: targets.filter(({ protocol }) => protocol === 'udp').map(end),
    paths: cluster.nodes.length > 1 ? servers : [],
    names: neededNamesOf(node, fleet).flatMap(({ name }) => (listed?.has(name) ? [] : [name])),
    // With airgap_dir, fleet contacts nothing outside of the inventory.
    resolvConf: settings.airgapDir === undefined ? '/etc/resolv.conf' : '/dev/null',
    circle: {
      addresses: addresses.length > 1 ? addresses : [],
      skip: servers,
      ports: ringOf(cluster, fleet).ports,
    },
  };
}

const namesAndAddressesOf = oncePer(
  (hosts: readonly Host[]): ReadonlySet<string> =>
    new Set(hosts.flatMap((one) => [one.name, addressOf(one)])),
);

export function neededNamesOf(node: K3sNodeView, fleet: Fleet): readonly NeededName[] {
  const [first] = node.cluster.servers;
  return neededNames(node, first === undefined ? node : k3sNode(viewOf(first, fleet)));
}

/** The targets that a new node must reach: all ports of the servers. */
function serverTargetsOf(node: K3sNodeView, fleet: Fleet): readonly Target[] {
  const { servers } = node.cluster;
  const [first] = servers;
  if (first === undefined) return [];
  const openings = knownOpenings(first, fleet);
  return [
    ...servers.flatMap((each) => openings.flatMap((opening) => portsOf(opening, each))),
    ...downloadTargets(node),
  ];
}

/** The ports that agents open for other nodes: the kubelet and the pod network. Each node tests the next one. */
const ringOf = oncePer(({ agents }: Cluster, fleet: Fleet): Ring => {
  const [first] = agents;
  const openings = first === undefined ? [] : needsOf(first, fleet).openings;
  const opened = openings.filter(({ group }) => group === 'nodes');
  const targets = agents.flatMap((each) => opened.flatMap((opening) => portsOf(opening, each)));
  return {
    ports: [...new Set(targets.map(({ protocol, port }) => `${protocol} ${port}`))],
    ways: new Map(targets.map(wayOf)),
  };
});

interface Ring {
  /** `tcp 10250`, `udp 8472`. */
  readonly ports: readonly string[];
  readonly ways: ReadonlyMap<string, ProbeTarget>;
}

/** A target under the key that its result has in `Reached.ways`. */
function wayOf({ protocol, address, port, what, host }: Target): readonly [string, ProbeTarget] {
  return [`${protocol} ${address} ${port}`, { what, host }];
}

function portsOf({ what, group, protocol, first, last }: ResolvedOpening, on: Host): readonly Target[] {
  return Array.from({ length: last - first + 1 }, (_, index) => ({
    what,
    host: on.name,
    protocol,
    address: addressOf(on),
    port: first + index,
    from: group === 'servers' ? 'servers' : 'nodes',
  }));
}

/** The download URL, if nodes fetch k3s themselves. */
function downloadTargets({ settings }: K3sNodeView): readonly Target[] {
  const hasProxy = environmentOf(settings).some((one) => /^https?_proxy=/i.test(one));
  if (settings.airgapDir !== undefined || settings.binarySource !== 'node' || hasProxy) return [];
  if (!URL.canParse(settings.artifactUrl)) return [];
  const { hostname, port } = hostAndPort(new URL(settings.artifactUrl));
  return [
    {
      what: 'artifact_url, with binary_source: node',
      host: undefined,
      protocol: 'tcp',
      address: hostname,
      port,
      from: 'nodes',
    },
  ];
}
