import { isIP } from 'node:net';
import { oncePer } from '../../core/once-per.ts';
import { listeners } from '../facts/preflight.ts';
import { etcdAdvice, natAdvice, sharedNetworkAdvice } from '../network/advice.ts';
import type { AddressProblem, NodeNetwork } from '../network/cluster-network.ts';
import { isPublic } from '../network/rules/address-kinds.ts';
import { type CheckedHost, networkOf } from './checked-host.ts';
import { defineCheck } from './define-check.ts';
import { error, type Problem, warning } from './finding.ts';
import { adviceForPaths, firewallQueries, opensPorts } from './firewall-findings.ts';
import { hasLocalBalancer, probeTarget, reachQueries } from './reach-targets.ts';

const queries = { ...reachQueries, ...firewallQueries, listeners };

type TestedHost = CheckedHost<typeof queries>;

function findingsOf(
  hosts: readonly CheckedHost[],
  ...kinds: readonly AddressProblem['kind'][]
): readonly Problem[] {
  const checked = new Set(hosts.map(({ host }) => host));
  return (hosts.length === 0 ? [] : networkOf(hosts).problems)
    .filter(({ kind, host }) => kinds.includes(kind) && checked.has(host))
    .map(({ host, isFatal, evidence, fix }) => (isFatal ? error : warning)(host, evidence, fix));
}

const nodeAddressCheck = defineCheck({
  name: 'node-address',
  seen: 'fleet cannot choose the node IP of a host, two nodes have one address, or a node would join the cluster at a loopback address. A warning for an installed node, also if it keeps an address or interface that a new cluster would not use.',
  why: 'The nodes become Ready, but their pods cannot reach each other. Or a node never joins.',
  fix: 'Add the inventory lines from the finding, mostly `node_ip` for each host. docs/networks.md has examples.',
  onRunningNode: 'warning',
  queries,
  judgeAll(hosts) {
    const balanced = new Set(hosts.filter(hasLocalBalancer).map(({ host }) => host));
    return [
      ...findingsOf(hosts, 'unclear', 'duplicate', 'outdated'),
      ...findingsOf(hosts, 'loopback').filter(({ host }) => !balanced.has(host)),
    ];
  },
});

export const publicNetworkCheck = defineCheck({
  name: 'public-network',
  seen: 'flannel would use public addresses, and the inventory chooses neither these addresses nor a flannel backend. A warning for a cluster that already does so.',
  why: "flannel's default backend, VXLAN, neither encrypts pod traffic nor authenticates its sender.",
  fix: 'Set `node_ip` to addresses in a private network, or add `flannel-backend: wireguard-native` to `server_config_yaml`. If you trust the network, add `flannel-backend: vxlan`.',
  onRunningNode: 'warning',
  judgeAll: (hosts) => findingsOf(hosts, 'public'),
});

/** A node behind NAT that answers another node on no port of its node IP. */
interface HiddenPeer {
  readonly from: string;
  readonly peer: NodeNetwork;
  readonly isEtcd: boolean;
  readonly isCertain: boolean;
}

/** Only packets can tell: a cloud routes between its private subnets, and two sites may use the same one. */
export const hiddenPeersOf = oncePer((hosts: readonly TestedHost[]): readonly HiddenPeer[] => {
  const byName = new Map(hosts.map((host) => [host.host, host]));
  return hosts.flatMap(({ host, node, fleet, reached }) => {
    if (reached?.isNew !== true) return [];
    const network = networkOf(hosts);
    const probes = [...reached.ways].flatMap(([probe, end]) => {
      const [protocol, address] = probe.split(' ');
      const target = probeTarget(node, fleet, network, probe);
      const isLost = end === 'silent' || end === 'forbidden';
      return protocol !== 'tcp' || target?.host === undefined ? [] : [{ ...target, address, isLost }];
    });
    return [...new Set(probes.map((probe) => probe.host))].flatMap((name): readonly HiddenPeer[] => {
      const peer = name === host ? undefined : network.nodes.get(name ?? '');
      if (peer === undefined || isPublic(peer.address) || reached.paths.has(peer.address)) return [];
      const own = probes.filter((probe) => probe.host === name);
      const atNodeIp = own.filter(({ address }) => address === peer.address);
      // fleet does not know the address behind a name, but it is another one if the host answers only there.
      const isTranslated =
        peer.isBehindNat ||
        (isIP(peer.ssh) === 0 && own.some((one) => one.address === peer.ssh && !one.isLost));
      if (!isTranslated || atNodeIp.length === 0 || atNodeIp.some(({ isLost }) => !isLost)) return [];
      const there = byName.get(peer.name);
      if (there !== undefined && adviceForPaths(there, hosts, ({ kind }) => kind === 'node') !== undefined)
        return [];
      // WireGuard answers at the address from which an agent has called.
      const isCalled =
        network.flannel.backend === 'wireguard-native' &&
        peer.role === 'agent' &&
        isPublic(network.nodes.get(host)?.flannelAddress ?? '');
      const isCertain = !isCalled && (there === undefined || !opensPorts(there, hosts));
      return [{ from: host, peer, isEtcd: atNodeIp.some(({ what }) => what === 'etcd'), isCertain }];
    });
  });
});

const natCheck = defineCheck({
  name: 'nat',
  seen: 'A node is behind NAT, and another node cannot reach its private address. A warning if a firewall that `fleet up` will open may be the cause.',
  why: 'flannel, etcd and `kubectl logs` use the private address. The nodes become Ready, but their pods cannot reach each other.',
  fix: 'Set `node-external-ip` for each host, and `flannel-backend: wireguard-native` and `flannel-external-ip: true` for the servers. etcd cannot use external addresses: its servers need a private network or a VPN.',
  onRunningNode: 'warning',
  queries,
  judgeAll(hosts) {
    if (hosts.length === 0 || hasFatalAddresses(hosts)) return findingsOf(hosts, 'nat');
    const hidden = hiddenPeersOf(hosts);
    const certain = hidden.filter(({ isCertain }) => isCertain);
    const worst = certain.find(({ isEtcd }) => isEtcd) ?? certain[0] ?? hidden[0];
    if (worst === undefined) return findingsOf(hosts, 'nat');
    const { from, peer, isEtcd, isCertain } = worst;
    const network = networkOf(hosts);
    const evidence = `it cannot reach ${peer.name} at ${peer.address}, the private address behind ${peer.ssh} (NAT), which ${isEtcd ? 'etcd uses between the servers' : 'k3s uses between the nodes'}`;
    const advice = sharedNetworkAdvice(network) ?? (isEtcd ? etcdAdvice : natAdvice(network)) ?? '';
    const fix = `${advice} If the nodes are in one private network already, open the ports of k3s between their private addresses.`;
    return [(isCertain ? error : warning)(from, evidence, fix.trim())];
  },
});

/** Whether the addresses must change, so that closed ports at the present ones do not matter. */
export function hasFatalAddresses(hosts: readonly CheckedHost[]): boolean {
  return networkOf(hosts).problems.some(({ isFatal, kind }) => isFatal && kind !== 'loopback');
}

export const nodeAddressChecks = [nodeAddressCheck, publicNetworkCheck, natCheck];
