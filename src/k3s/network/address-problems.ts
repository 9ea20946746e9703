import { groupBy } from '../../core/grouping.ts';
import { nameList } from '../../core/wording.ts';
import { isSet } from '../rules/effective-setting.ts';
import { isEtcdMember, linesFor, natAdvice, sharedNetworkAdvice, wireguardLine } from './advice.ts';
import type { AddressProblem, NodeNetwork, NodeNetworks } from './cluster-network.ts';
import { nodeNetworks } from './node-networks.ts';
import { isLoopback, isPublic } from './rules/address-kinds.ts';

/** The problems that the addresses show without a packet. One that concerns many nodes is reported once. */
export function addressProblems(network: NodeNetworks): readonly AddressProblem[] {
  const nodes = [...network.nodes.values()];
  const unclear = nodes.flatMap(({ name, unclear }): readonly AddressProblem[] =>
    unclear === undefined ? [] : [{ kind: 'unclear', host: name, isFatal: true, ...unclear }],
  );
  const known = nodes.filter(({ nodeIps, unclear }) => nodeIps.length > 0 && unclear === undefined);
  const found = [duplicateAddresses, natMismatch, publicTraffic].flatMap((find) => find(known, network));
  // Each of them advises addresses for all nodes, so a second one would contradict the first.
  const worst = found.find(({ isFatal }) => isFatal) ?? found[0];
  return [
    ...unclear,
    ...loopbackJoins(nodes, network),
    ...(worst ? [worst] : outdatedChoices(known, network)),
  ];
}

function isNew({ input }: NodeNetwork): boolean {
  return input.routes !== undefined && input.installed === undefined;
}

function loopbackJoins(
  nodes: readonly NodeNetwork[],
  { servers, input }: NodeNetworks,
): readonly AddressProblem[] {
  const [first] = servers;
  const { endpoint } = input;
  // A server that has not reported may have a better address.
  const address = endpoint ?? (first?.input.routes === undefined ? undefined : first.join);
  if (address === undefined || !isLoopback(address)) return [];
  const better = first === undefined || isLoopback(first.address) ? 'ADDRESS' : first.address;
  const fix =
    endpoint === undefined
      ? `Set node_ip for ${first?.name} to an address that the other nodes reach.`
      : `Set api_endpoint: ${better}, an address that the nodes reach. A forwarded port for kubectl belongs in kubeconfig_server.`;
  const evidence = `it would join the cluster at ${address}, which is its own loopback address`;
  return nodes
    .filter((node) => node !== first && isNew(node))
    .map(({ name }) => ({ kind: 'loopback', host: name, isFatal: true, evidence, fix }));
}

/** Nodes that use one address, or that hold the address of a server and so cannot reach it. */
function clashesAmong(
  nodes: readonly NodeNetwork[],
  network: NodeNetworks,
): readonly (readonly NodeNetwork[])[] {
  const { flannel, servers, input } = network;
  // Private networks in different places may overlap, if nothing connects to the node IPs.
  const usedBy = ({ address, externalIps }: NodeNetwork): string =>
    (flannel.usesExternalIps ? externalIps[0] : undefined) ?? address;
  const reported = nodes.filter((node) => node.input.routes !== undefined);
  const members = input.hasEtcd ? reported.filter(({ role }) => role === 'server') : [];
  const holders = (server: NodeNetwork): readonly NodeNetwork[] =>
    reported.filter(
      (node) =>
        node !== server && node.input.routes?.candidates.some(({ address }) => address === usedBy(server)),
    );
  return [
    ...groupBy(reported, usedBy),
    ...groupBy(members, ({ address }) => address),
    ...servers.filter((server) => reported.includes(server)).map((server) => [server, ...holders(server)]),
  ].filter((group) => group.length > 1);
}

function duplicateAddresses(nodes: readonly NodeNetwork[], network: NodeNetworks): readonly AddressProblem[] {
  const clashes = clashesAmong(nodes, network);
  const group = clashes.find((one) => one.some(isNew)) ?? clashes[0] ?? [];
  const [first] = group;
  if (first === undefined) return [];
  const isApart =
    network.flannel.usesExternalIps &&
    group.every(({ externalIps }) => externalIps[0] === first.flannelAddress);
  const areServers = network.input.hasEtcd && group.filter(({ role }) => role === 'server').length > 1;
  const behindNat =
    group.some(({ isBehindNat }) => isBehindNat) && !areServers ? natAdvice(network) : undefined;
  return [
    {
      kind: 'duplicate',
      host: (group.find(isNew) ?? first).name,
      isFatal: group.some(isNew),
      evidence: `${nameList(group.map(({ name }) => name))} have the same address ${isApart ? first.flannelAddress : first.address}, so they cannot reach each other there`,
      fix:
        sharedNetworkAdvice(network) ??
        behindNat ??
        `Give each node its own address in a network that all nodes reach, and set ${isApart ? 'node-external-ip' : 'node_ip'} to it.`,
    },
  ];
}

/** A server with a public address has no route to a private one behind NAT. Between two private addresses, only packets can tell. */
function natMismatch(nodes: readonly NodeNetwork[], network: NodeNetworks): readonly AddressProblem[] {
  const { servers, flannel } = network;
  const server = servers.find(
    (one) => nodes.includes(one) && !one.isBehindNat && isPublic(one.flannelAddress),
  );
  // WireGuard answers at the address from which a peer has called.
  if (server === undefined || (flannel.backend !== 'vxlan' && flannel.backend !== 'host-gw')) return [];
  const hidden = nodes.filter(({ isBehindNat, flannelAddress }) => isBehindNat && !isPublic(flannelAddress));
  const node = hidden.find(isNew) ?? hidden[0];
  const fix = sharedNetworkAdvice(network) ?? natAdvice(network);
  if (node === undefined || fix === undefined) return [];
  const evidence = `it is behind NAT (${node.ssh}), so ${server.name} (${server.flannelAddress}) cannot send pod traffic to its address ${node.flannelAddress}`;
  return [{ kind: 'nat', host: node.name, isFatal: isNew(node), evidence, fix }];
}

/** Also within one subnet: a provider shares that among its customers. */
function publicTraffic(nodes: readonly NodeNetwork[], network: NodeNetworks): readonly AddressProblem[] {
  const { flannel, servers } = network;
  if (
    network.nodes.size < 2 ||
    flannel.backend !== 'vxlan' ||
    flannel.isBackendSet ||
    flannel.usesExternalIps
  )
    return [];
  const exposed = nodes.filter(({ flannelAddress }) => isPublic(flannelAddress));
  const isChosen = ({ input, address, flannelAddress }: NodeNetwork): boolean =>
    isSet('flannel-iface', input.desired) || (isSet('node-ip', input.desired) && address === flannelAddress);
  const [first] = exposed;
  if (first === undefined || exposed.some(isChosen)) return [];
  const all = [...network.nodes.values()];
  const joining = all.find(isNew);
  const hasPodTraffic = !servers.every(isNew) && all.filter((node) => !isNew(node)).length > 1;
  const shared = sharedNetworkAdvice(network);
  return [
    {
      kind: 'public',
      host: (joining ?? first).name,
      isFatal: joining !== undefined && !hasPodTraffic,
      evidence: `pod traffic ${hasPodTraffic ? 'goes' : 'would go'} unencrypted over the public addresses of ${nameList(exposed.map(({ name, flannelAddress }) => `${name} (${flannelAddress})`))}`,
      fix: `${shared === undefined ? 'Encrypt it' : `${shared} Or encrypt the traffic`}: add ${wireguardLine} to server_config_yaml. If you trust the network between these addresses, add flannel-backend: vxlan instead.`,
    },
  ];
}

/** Installed nodes whose address or interface differs from that in a new cluster, unless a new cluster would have a problem. */
function outdatedChoices(nodes: readonly NodeNetwork[], network: NodeNetworks): readonly AddressProblem[] {
  const installed = nodes.filter(({ input }) => input.installed !== undefined);
  if (installed.length === 0 || network.nodes.size < 2) return [];
  const { input } = network;
  const fresh = nodeNetworks({
    ...input,
    nodes: input.nodes.map((node) => ({ ...node, installed: undefined })),
  });
  if (clashesAmong([...fresh.nodes.values()], fresh).length > 0) return [];
  return installed.flatMap((node): readonly AddressProblem[] => {
    const other = fresh.nodes.get(node.name);
    if (other?.interface === undefined || other.unclear !== undefined) return [];
    if (isPublic(other.flannelAddress) && !isPublic(node.flannelAddress) && other.address !== node.address)
      return [];
    const problem = { kind: 'outdated', host: node.name, isFatal: false } as const;
    const hasFlannel = other.flannelInterface === node.flannelInterface;
    if (other.interface !== node.interface && !(isEtcdMember(node, network) && hasFlannel))
      return [
        {
          ...problem,
          evidence: `it keeps its node IP ${node.address} (${node.interface}), but a new cluster would use ${other.address} (${other.interface})`,
          fix: `To change it, set ${linesFor(node, { interface: other.interface, address: other.address }, network)} for ${node.name}. To keep it, set node_ip: ${node.nodeIps.join(',')}.`,
        },
      ];
    if (hasFlannel) return [];
    return [
      {
        ...problem,
        evidence: `flannel keeps its interface ${node.flannelInterface} (${node.flannelAddress}), but a new cluster would use ${other.flannelInterface} (${other.flannelAddress})`,
        fix: `To change it, set flannel_iface: ${other.flannelInterface} for ${node.name}, and likewise for the other nodes. To keep it, set flannel_iface: ${node.flannelInterface}.`,
      },
    ];
  });
}
