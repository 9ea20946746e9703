import { isIP } from 'node:net';
import type { ControlFact } from '../../engine/fact.ts';
import { releaseAlternative } from '../../engine/http/download.ts';
import { isInnerInterface } from '../facts/firewall.ts';
import { installScriptAlternative } from '../facts/install-script.ts';
import { hostProxy, listeners } from '../facts/preflight.ts';
import type { Path } from '../host/firewall-paths.ts';
import { writtenNetwork } from '../network/addresses.ts';
import { etcdAdvice, sharedNetworkAdvice } from '../network/advice.ts';
import { listenPortOf } from '../network/api-address.ts';
import type { ClusterNetwork } from '../network/cluster-network.ts';
import { joinEndpoint, joinEndpointUrl } from '../network/join-url.ts';
import { isPublic } from '../network/rules/address-kinds.ts';
import { advisedNode } from '../node/advised-node.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { isSet } from '../rules/effective-setting.ts';
import { unsetAddressVariables } from '../rules/recovery-advice.ts';
import { addressesOf, type CheckedHost, networkOf, podInterfaceOf, runs } from './checked-host.ts';
import { byHost, byRank, defineCheck } from './define-check.ts';
import { type SourceReached, sourcesReached } from './facts/sources.ts';
import { autoFixed, error, type Problem, warning } from './finding.ts';
import { adviceForPaths, firewallQueries, opensPorts } from './firewall-findings.ts';
import { hasFatalAddresses, hiddenPeersOf } from './node-address-findings.ts';
import { proxyCheck } from './proxy-findings.ts';
import { type ProbeTarget, probeTarget, reachQueries } from './reach-targets.ts';

/**
 * Only if a server runs, since nothing answers before the first start. If `api_endpoint` is the address of a server,
 * that one must run. Servers that are managed elsewhere must always answer.
 */
const apiEndpointCheck = defineCheck({
  name: 'api-endpoint',
  seen: 'A server runs, but an agent cannot connect to `api_endpoint`.',
  why: 'The agent would retry forever, and its service would hang while it starts.',
  fix: 'Check `api_endpoint`, the load balancer that it names, and the firewalls in between.',
  onRunningNode: 'warning',
  queries: { ...reachQueries, ...firewallQueries },
  judgeAll(hosts) {
    const servers = hosts.filter(({ role }) => role === 'server');
    const isElsewhere = hosts.some(({ node }) => node.servers.length === 0);
    if (!isElsewhere && !servers.some(runs)) return [];
    return hosts.flatMap(({ host, role, node, fleet, apiPort, reached }) => {
      if (role === 'server' || apiPort !== 'closed' || hasFatalAddresses(hosts)) return [];
      const network = networkOf(hosts);
      const endpoint = joinEndpoint(node, network);
      // Only hosts without k3s repeat the test at an address that the inventory does not show.
      const tested = joinEndpoint(node, writtenNetwork(node.cluster, fleet)).address;
      if (reached?.isNew !== true && tested !== endpoint.address) return [];
      // The check `name` reports it.
      if (reached?.ways?.get(`name ${endpoint.address}`) === 'refused') return [];
      const server = servers.find((one) => one.host === endpoint.server?.name);
      if (server !== undefined && !runs(server)) return [];
      const evidence = `it cannot reach ${joinEndpointUrl(node, network)}${isElsewhere ? '' : ', though a server runs'}`;
      const behind = server === undefined ? servers.filter(runs) : [server];
      const advice = behind
        .map((one) =>
          adviceForPaths(one, hosts, ({ kind, port }) => kind === 'node' && port === listenPortOf(one.node)),
        )
        .find((one) => one !== undefined);
      const opening = behind.find((one) => opensPorts(one, hosts));
      if (advice === undefined && opening !== undefined)
        return [autoFixed(host, evidence, `it opens the port in the firewall of ${opening.host}`)];
      const fix = advice ?? 'Check api_endpoint, name resolution on the host, and the firewalls in between.';
      return [error(host, evidence, fix)];
    });
  },
});

const defaultRouteCheck = defineCheck({
  name: 'default-route',
  seen: 'The host has no default route. A warning, only on hosts without k3s.',
  why: 'k3s uses the address of the default route as its own, and exits if there is none.',
  fix: 'Set `node_ip` for the host. If it has only one address, fleet does this itself.',
  onRunningNode: 'warning',
  judge(observed, hosts) {
    const { host, facts, service, node, setup } = observed;
    if (facts.defaultIpv4 !== undefined || facts.defaultIpv6 !== undefined || service?.state !== 'absent')
      return [];
    const evidence = 'it has no default route, which k3s needs to find its own address';
    const unset = unsetAddressVariables(advisedNode(node));
    const isChosen =
      isSet('node-ip', setup.desired) && 'flannel-iface' in addressesOf(observed, hosts).config;
    if (unset === undefined || isChosen) return [];
    const fix = `Set ${unset} for it. If it has only one address, fleet does this itself.`;
    return [warning(host, evidence, fix)];
  },
});

export const routingChecks = [proxyCheck, defaultRouteCheck];

/** The MTU of the network card that carries the node's pod traffic. */
function mtuOf(host: CheckedHost, hosts: readonly CheckedHost[]): number | undefined {
  const name = podInterfaceOf(host, hosts);
  return name === undefined || isInnerInterface(name) ? undefined : host.facts.mtus.get(name);
}

/** Whether IPv6 pods depend on the MTU of that card. IPv4 works with less than 1280. */
function tunnelsIpv6({ input, flannel }: ClusterNetwork): boolean {
  return input.hasIpv6 && flannel.backend !== 'none' && flannel.backend !== 'host-gw';
}

/** Nodes with a higher MTU than others, which lose their large packets. */
const mtuCheck = defineCheck({
  name: 'mtu',
  seen: 'The MTU of the network card is below 1330, or higher than that of other nodes. A warning; a low MTU is an error if flannel tunnels IPv6 pod networks through that card.',
  why: 'flannel needs 50 to 80 bytes of each packet, and IPv6 at least 1280. If nodes differ, large packets between them are lost: connections open, and then hang.',
  fix: 'Set the same MTU on all nodes of a network.',
  onRunningNode: 'warning',
  judgeAll(hosts) {
    const known = hosts.flatMap((host) => mtuOf(host, hosts) ?? []);
    const smallest = Math.min(...known);
    return hosts.flatMap((host): readonly Problem[] => {
      const mtu = mtuOf(host, hosts);
      if (mtu === undefined) return [];
      if (mtu < 1330) {
        const evidence = `its MTU is ${mtu}: pods would be left with less than 1280`;
        const fix = 'Raise the MTU of its interface. The usual value is 1500.';
        return [(tunnelsIpv6(networkOf(hosts)) ? error : warning)(host.host, evidence, fix)];
      }
      if (mtu === smallest) return [];
      const evidence = `its MTU is ${mtu}, but other nodes have ${smallest}`;
      const fix =
        'Set the same MTU on all nodes of a network: otherwise large packets between them are lost.';
      return [warning(host.host, evidence, fix)];
    });
  },
});

/** Paths with a smaller MTU than the interfaces at both ends. `mtu` reports differing interfaces. */
const pathMtuCheck = defineCheck({
  name: 'path-mtu',
  seen: 'Packets as large as the network card sends do not reach a server, although small ones do (an error); or a router reports a smaller path MTU (a warning). The finding says whether `ping` or a datagram was used.',
  why: 'A tunnel, a VPN or a switch in between has a smaller MTU: TLS handshakes and image pulls hang although all ports are open.',
  fix: 'Give the network cards of all nodes the MTU of the path, or let ICMP "fragmentation needed" through. `ping -M do -s 1372 ADDRESS` sends packets of 1400 bytes.',
  onRunningNode: 'warning',
  queries: reachQueries,
  judgeAll(hosts) {
    const byName = new Map(hosts.map((host) => [host.host, host]));
    return hosts.flatMap(({ host, reached }) => {
      if (reached?.isNew !== true) return [];
      return [...reached.paths].flatMap(([address, { size, end, by }]): readonly Problem[] => {
        const peer = networkOf(hosts).servers.findLast(
          ({ flannelAddress }) => flannelAddress === address,
        )?.name;
        const other = peer === undefined ? undefined : byName.get(peer);
        if (end === 'open' || peer === undefined || peer === host) return [];
        if (other !== undefined && (mtuOf(other, hosts) ?? size) < size) return [];
        const where = `${peer} (${address})`;
        if (end === 'lost')
          return [
            error(
              host,
              `packets of ${size} bytes, which its interface sends, are lost on the way to ${where}, small ones arrive (tried by ${by})`,
              `Give the interfaces of all nodes the MTU of the path (ping -M do -s 1372 ${address} tries 1400), or let ICMP "fragmentation needed" through.`,
            ),
          ];
        const evidence = `the path MTU to ${where} is ${end}, but its interface has MTU ${size}`;
        const fix = `Give the interfaces of all nodes the MTU ${end}: otherwise the packets of pods are fragmented.`;
        return [warning(host, evidence, fix)];
      });
    });
  },
});

const queries = { ...reachQueries, ...firewallQueries, listeners };

const tcpPortCheck = defineCheck({
  name: 'tcp-port',
  seen: 'A port of another node does not answer, or a firewall rejects the connection: 6443 and 10250, 2379 and 2380 between servers, 5001 with the embedded registry. A port that is only unused refuses the connection at once and is not reported.',
  why: 'Nodes do not join, etcd finds no quorum, and `kubectl logs` and metrics hang.',
  fix: 'The finding says how to open the firewall of the node. Open security groups and routers by hand.',
  onRunningNode: 'warning',
  queries,
  judgeAll: (hosts) => blockedPorts(hosts, 'tcp'),
});

const udpPortCheck = defineCheck({
  name: 'udp-port',
  seen: 'Port 8472 (VXLAN), or 51820 and 51821 (WireGuard), of another node does not answer. A warning, because UDP gives no certain answer.',
  why: 'Pods on different nodes cannot reach each other or the cluster DNS, although all nodes are Ready.',
  fix: 'The finding says how to open the firewall of the node. Open security groups and routers by hand.',
  onRunningNode: 'warning',
  queries,
  judgeAll: (hosts) => blockedPorts(hosts, 'udp'),
});

const outsideCheck = defineCheck({
  name: 'outside',
  seen: 'The machine that runs fleet cannot reach `artifact_url` or `k3s_install_url`; or, with `binary_source: node`, a node cannot reach `artifact_url`.',
  why: 'k3s is downloaded from there.',
  fix: 'Allow the connection, set a proxy (HTTPS_PROXY in the environment of the machine that downloads), set `artifact_url` to a mirror, or use `airgap_dir`.',
  onRunningNode: 'warning',
  queries: { ...queries, proxy: hostProxy },
  // The test connects directly, but curl and wget use the proxy of the host.
  judgeAll(hosts) {
    const proxied = new Set(hosts.filter(({ proxy }) => proxy?.isSet === true).map(({ host }) => host));
    return blockedPorts(hosts, 'outside').filter(({ host }) => !proxied.has(host));
  },
});

/**
 * Ports that a new node cannot reach. Without a firewall, an unused port refuses the connection at once.
 * @param kind the protocol for ports of other nodes, or `outside` for targets that are not in the inventory
 */
function blockedPorts(
  hosts: readonly CheckedHost<typeof queries>[],
  kind: 'tcp' | 'udp' | 'outside',
): readonly Problem[] {
  if (hosts.length === 0 || (kind !== 'outside' && hasFatalAddresses(hosts))) return [];
  const network = networkOf(hosts);
  const byName = new Map(hosts.map((host) => [host.host, host]));
  // The check `nat` reports these.
  const hidden = new Set(hiddenPeersOf(hosts).map(({ from, peer }) => `${from} ${peer.address}`));
  return hosts.flatMap((from) => {
    const { host, node, fleet, reached, excluded } = from;
    if (reached?.isNew !== true) return [];
    return [...reached.ways].flatMap(([probe, end], rank): readonly Problem[] => {
      // The check `name` reports the names of servers.
      const isUnresolved = end === 'unresolved' && kind === 'outside';
      if (end !== 'silent' && end !== 'forbidden' && !isUnresolved) return [];
      const target = probeTarget(node, fleet, network, probe);
      const peer = target?.host === undefined ? undefined : byName.get(target.host);
      if (target === undefined || target.host === host) return [];
      const isExcluded = excluded?.has(target.host ?? '') === true;
      // A host that does not answer fleet either is reported as unreachable.
      if (target.host !== undefined && peer === undefined && !isExcluded) return [];
      const [protocol = '', address = '', port = ''] = probe.split(' ');
      if (kind !== (target.host === undefined ? 'outside' : protocol)) return [];
      if (hidden.has(`${host} ${address}`) || reached.ways.get(`name ${address}`) === 'refused') return [];
      if (isUnresolved) {
        const fix = 'Repair its name resolution, set a proxy, set binary_source: control, or use airgap_dir.';
        return [{ ...error(host, `it cannot resolve ${address} (${target.what})`, fix), rank }];
      }
      const name = isIP(address) !== 0 && target.host !== undefined ? `${target.host} (${address})` : address;
      const adviceOf = (at: typeof from, kind: Path['kind']): string | undefined =>
        adviceForPaths(
          at,
          hosts,
          (path) => path.kind === kind && path.protocol === protocol && path.port === Number(port),
        );
      const advice = peer && (adviceOf(peer, 'node') ?? adviceOf(from, 'outgoing'));
      if (peer !== undefined && advice === undefined && opensPorts(peer, hosts)) return [];
      // An excluded node may just be down, which stops the new node only if it joins there.
      const isHarmless =
        isExcluded &&
        !(
          target.what === 'API' &&
          node.role === 'agent' &&
          target.host === joinEndpoint(node, network).server?.name
        );
      // A used UDP port does not answer either.
      const isTaken = peer?.listeners?.some((one) => one.protocol === 'udp' && one.port === Number(port));
      if (protocol === 'udp' && end === 'silent' && (peer?.reached?.isNew !== true || isTaken === true))
        return [];
      return [
        {
          severity: protocol === 'udp' || isHarmless ? 'warning' : 'error',
          host,
          rank,
          evidence: `${port}/${protocol} of ${name} (${target.what}) ${end === 'forbidden' ? 'is refused by a firewall' : 'does not answer'}`,
          fix:
            target.host === undefined
              ? 'Allow the connection, set a proxy, set binary_source: control, or use airgap_dir.'
              : isExcluded
                ? `Include ${target.host} in the run: fleet neither tests nor opens the firewall of a node outside the limit.`
                : (advice ?? closedPortAdvice(target, address, network)),
        },
      ];
    });
  });
}

function closedPortAdvice(
  { what, host = '' }: ProbeTarget,
  address: string,
  network: ClusterNetwork,
): string {
  const shared = sharedNetworkAdvice(network);
  if (what === 'etcd' && isPublic(address)) return shared ?? etcdAdvice;
  const open = 'it in the security groups, routers and other firewalls between the nodes.';
  if (shared !== undefined) return what === 'etcd' ? shared : `${shared} Or open ${open}`;
  const peer = network.nodes.get(host);
  return what === 'API' && peer?.externalIps.includes(address) === true && peer.address !== address
    ? `Open ${open} Or, if the nodes reach ${peer.address}, add --advertise-address=${peer.address} to extra_server_args of ${host}.`
    : `Open ${open}`;
}

/** Download URLs that this machine cannot reach, reported only for the first node that needs them. */
const downloadCheck = outsideCheck.situation({
  onRunningNode: 'warning',
  queries: { ...reachQueries, sources: { onControl: downloadSources } },
  judgeAll(hosts) {
    const first = hosts.find(({ reached }) => reached?.isNew === true);
    if (first?.sources === undefined) return [];
    return first.sources.flatMap(({ url, proxy, failure }): readonly Problem[] => {
      if (failure === undefined) return [];
      const what = proxy === undefined ? url : `the proxy ${proxy} on the way to ${url}`;
      const evidence = `the machine that runs fleet, which downloads k3s for the nodes, cannot reach ${what}: ${failure}`;
      const alternative =
        url === first.node.settings.artifactUrl ? releaseAlternative(url) : installScriptAlternative;
      const fix = `Allow the connection, or ${proxy === undefined ? 'set HTTPS_PROXY' : 'correct the address of the proxy'}. ${alternative}`;
      return [error(first.host, evidence, fix)];
    });
  },
});

/** The URLs from which this machine downloads k3s for the nodes, and whether it reaches them. */
function downloadSources({ settings }: K3sNodeView): ControlFact<readonly SourceReached[]> {
  const urls = [
    ...(settings.binarySource === 'node' ? [] : [settings.artifactUrl]),
    ...(settings.k3sInstallScript === undefined ? [settings.k3sInstallUrl] : []),
  ].filter((url) => /^https?:/.test(url) && URL.canParse(url));
  return sourcesReached(settings.airgapDir === undefined ? [...new Set(urls)] : []);
}

/** Connectivity problems between the nodes, and to external services. */
export const connectivityChecks = [
  mtuCheck,
  pathMtuCheck,
  apiEndpointCheck,
  byHost(byRank(tcpPortCheck, udpPortCheck, outsideCheck)),
  downloadCheck,
];
