import { isIP } from 'node:net';
import { type Content, contentOf } from '../../ansible/facts/file.ts';
import { hostFacts } from '../../ansible/facts/host.ts';
import { iptables } from '../../ansible/facts/iptables.ts';
import { kernelModule } from '../../ansible/facts/kernel-module.ts';
import { type PortState, tcpPort } from '../../ansible/facts/port.ts';
import { timeService } from '../../ansible/facts/time-service.ts';
import { oncePer } from '../../core/once-per.ts';
import { commaParts } from '../../core/words.ts';
import type { ControlFact, Fact } from '../../engine/fact.ts';
import type { Fleet, Host } from '../../engine/fleet.ts';
import { type HostView, viewOf } from '../../engine/step.ts';
import { vipResponders } from '../api-vip/facts/api-vip.ts';
import { vipNetwork } from '../api-vip/facts/vip-network.ts';
import { agentCaChecksum } from '../facts/agent-ca.ts';
import { type InstalledBinary, installedBinary } from '../facts/binary.ts';
import { clockReading } from '../facts/clock-reading.ts';
import { type ConfigPart, configParts } from '../facts/config-parts.ts';
import { type InUse, inUse } from '../facts/in-use.ts';
import { type Installation, installation } from '../facts/installation.ts';
import { vipService, vipUnneeded } from '../facts/keepalived.ts';
import { differingKernelParameters, kubeletInContainer } from '../facts/kubelet-host.ts';
import { type NodeIdentity, nodeIdentity } from '../facts/node-identity.ts';
import { freeSpace, hostProxy, listeners, otherKubernetes, readOnlySystem } from '../facts/preflight.ts';
import { wrongDomain } from '../facts/selinux-domain.ts';
import { wrongLabels } from '../facts/selinux-labels.ts';
import { type WrittenFiles, writtenFiles } from '../facts/written-files.ts';
import { cgroupBoot } from '../host/facts/cgroup-boot.ts';
import { installedKernels } from '../host/facts/installed-kernels.ts';
import { ipv6Switches, ipv6Unneeded } from '../host/facts/ipv6-switches.ts';
import { selinuxPolicy } from '../host/facts/selinux-policy.ts';
import { preparationOf, preparedHostName } from '../host/preparation.ts';
import { serviceNetworks, serviceRoutesOf } from '../host/service-route.ts';
import { labelsAndTaints } from '../inventory/charts/known/scheduling.ts';
import { writtenNode } from '../inventory/written-node.ts';
import { endpointPort, virtualAddresses } from '../node/api-address.ts';
import { clusterCharts, iscsiFor } from '../node/cluster-charts.ts';
import { clusterCidrStrings, clusterNetworks, needsIpv6 } from '../node/cluster-networks.ts';
import { installedUnit } from '../node/effective-unit.ts';
import {
  addressOf,
  endpointUrl,
  type K3sNodeView,
  k3sNode,
  nodeNameOf,
  observedNodeName,
} from '../node/node.ts';
import { overridesOf } from '../node/overrides.ts';
import { nameToPin, newNodeAdvice } from '../node/registered-name.ts';
import { k3sSetting } from '../node/written-settings.ts';
import { normalAddresses } from '../rules/cidr.ts';
import { componentFlags } from '../rules/component-settings.ts';
import { configPath } from '../rules/paths.ts';
import type { K3sVersion } from '../rules/version.ts';
import { allowsCgroupV1 } from './facts/cgroup-v1.ts';
import { movedMember } from './facts/member-address.ts';
import { missingPrograms } from './facts/missing-programs.ts';
import { resolvedUpstreams } from './facts/pod-resolver.ts';
import { lookupS, reachOf } from './facts/reach.ts';
import { unmetRequirements } from './facts/requirements.ts';
import { routesInto } from './facts/routes-into.ts';
import { securityRules } from './facts/security-rules.ts';
import { type SourceReached, sourcesReached } from './facts/sources.ts';
import type { PreflightHost, ProbeTarget, VipFacts } from './finding.ts';
import { hostSetup } from './host-setup.ts';
import {
  apiOf,
  environmentOf,
  ipAddressesOf,
  neededNamesOf,
  needsOf,
  ringOf,
  serverTargetsOf,
  targetsOf,
  wayOf,
} from './reach-targets.ts';
import { nodeDirectories } from './rules/node-directories.ts';
import { cgroupV1Argument } from './rules/release-needs.ts';

type QueriedField =
  | 'facts'
  | 'listeners'
  | 'freeKiB'
  | 'others'
  | 'time'
  | 'iptables'
  | 'proxy'
  | 'isReadOnly'
  | 'policy'
  | 'labels'
  | 'domain'
  | 'security'
  | 'reached'
  | 'boot'
  | 'clock'
  | 'routes'
  | 'serviceRoutes'
  | 'allowsCgroupV1'
  | 'moved'
  | 'ipv6'
  | 'iscsi'
  | 'bridge'
  | 'vxlan'
  | 'kernels'
  | 'unmet'
  | 'missingPrograms'
  | 'kernelParameters'
  | 'inContainer'
  | 'caChecksum'
  | 'resolvedUpstreams';

/** The query results of one node; `undefined` for queries without a result. */
export type PreflightResults = { readonly [Name in QueriedField]: PreflightHost[Name] | undefined } & {
  readonly server: InUse | undefined;
  readonly agent: InUse | undefined;
  readonly apiPort: PortState | undefined;
  /** The content of /etc/rancher/k3s/config.yaml. */
  readonly config: Content | undefined;
  readonly parts: readonly ConfigPart[] | undefined;
  readonly written: WrittenFiles | undefined;
  readonly installation: Installation | undefined;
  readonly identity: NodeIdentity | undefined;
  readonly binary: InstalledBinary | undefined;
  readonly vipService: VipFacts['service'] | undefined;
  readonly vipNetwork: VipFacts['network'] | undefined;
  readonly vipAnswering: VipFacts['answering'] | undefined;
};

/** The queries for each node. Except for `OwnFacts` they are the same for all nodes, so that the results can be compared. */
export type PreflightFacts = {
  readonly [Name in keyof PreflightResults]: Fact<PreflightResults[Name]>;
};

/** The queries that depend on the settings of the queried node. */
export type OwnFacts = Pick<
  PreflightFacts,
  'installation' | 'identity' | 'unmet' | 'inContainer' | 'caChecksum' | 'security' | 'labels' | 'domain'
>;

/** Calculated once, because every node needs the queries of all nodes. */
export function ownFacts(name: string, fleet: Fleet): OwnFacts {
  const host = fleet.hosts.get(name);
  if (host === undefined) throw new Error(`${name} is not in the inventory`);
  return ownFactsOf(host, fleet);
}

const ownFactsOf = oncePer((host: Host, fleet: Fleet): OwnFacts => {
  const node = k3sNode(viewOf(host, fleet));
  const { role, settings } = node;
  const { desired, requirements } = hostSetup(node);
  const kubelet = componentFlags('kubelet-arg', desired);
  return {
    installation: installation(role, settings.systemdDir),
    identity: nodeIdentity(settings.k3sServerLocation),
    unmet: unmetRequirements(requirements, desired.env.get('PATH')),
    inContainer: kubeletInContainer(role, [
      `${settings.k3sServerLocation}/agent/etc/kubelet.conf.d`,
      ...['config', 'config-dir']
        .flatMap((flag) => kubelet.get(flag) ?? [])
        .filter((path) => path.startsWith('/')),
    ]),
    labels: wrongLabels(settings),
    domain: wrongDomain(role),
    security: securityRules(nodeDirectories(desired, settings.k3sServerLocation)),
    caChecksum: agentCaChecksum(settings.k3sServerLocation),
  };
});

const connectTimeoutS = 2;

/** The preflight queries for the cluster of a node. */
export function preflightFacts(host: HostView): PreflightFacts {
  const node = k3sNode(host);
  const { settings } = node;
  const api = apiOf(node).address;
  const vips = virtualAddresses(node.cluster).map(normalAddresses);
  return {
    facts: hostFacts,
    listeners,
    freeKiB: freeSpace(settings.k3sServerLocation),
    server: inUse('server', settings.systemdDir),
    agent: inUse('agent', settings.systemdDir),
    others: otherKubernetes,
    time: timeService,
    iptables,
    proxy: hostProxy,
    isReadOnly: readOnlySystem,
    policy: selinuxPolicy,
    boot: cgroupBoot,
    clock: clockReading,
    binary: installedBinary,
    iscsi: iscsiFor(node),
    bridge: kernelModule('br_netfilter'),
    vxlan: kernelModule('vxlan'),
    kernels: installedKernels(settings.airgapDir !== undefined),
    allowsCgroupV1: allowsCgroupV1(settings.k3sServerLocation),
    moved: movedMember(settings.k3sServerLocation),
    apiPort: tcpPort(api, endpointPort(node), connectTimeoutS + (isIP(api) === 0 ? lookupS : 0)),
    reached: reachOf(targetsOf(node, host.fleet)),
    config: contentOf(configPath),
    parts: configParts,
    written: writtenFiles,
    kernelParameters: differingKernelParameters,
    resolvedUpstreams,
    missingPrograms,
    ...ownFacts(host.name, host.fleet),
    routes: routesInto(clusterCidrStrings(host)),
    serviceRoutes: serviceRoutesOf(host),
    ipv6: needsIpv6(host) ? ipv6Switches : ipv6Unneeded,
    vipService: vips.length === 0 ? vipUnneeded : vipService,
    vipNetwork: vips.length === 0 ? vipUnneeded : vipNetwork,
    vipAnswering: vips.length === 0 ? vipUnneeded : vipResponders(vips),
  };
}

/** The URLs from which this machine downloads k3s for the nodes, and whether it reaches them. */
export function downloadSources(host: HostView): ControlFact<readonly SourceReached[]> {
  const { settings } = k3sNode(host);
  const urls = [
    ...(settings.binarySource === 'control' ? [settings.artifactUrl] : []),
    ...(settings.k3sInstallScript === undefined ? [settings.k3sInstallUrl] : []),
  ].filter((url) => /^https?:/.test(url) && URL.canParse(url));
  return sourcesReached(settings.airgapDir === undefined ? [...new Set(urls)] : []);
}

/**
 * Combines the query results of a node with its inventory settings; `undefined` if the node is unreachable.
 * @param desired the version that k3s_version resolves to
 */
export function preflightHost(
  host: Host,
  fleet: Fleet,
  {
    facts,
    server,
    agent,
    apiPort,
    config,
    parts,
    written,
    installation: installed,
    identity,
    binary,
    listeners = [],
    ...results
  }: PreflightResults,
  askedMs: number,
  desired?: K3sVersion,
): PreflightHost | undefined {
  if (facts === undefined) return undefined;
  const node = k3sNode(viewOf(host, fleet));
  const service = serviceOf(node, server, agent);
  const files = config && parts && written && { config, parts, written };
  const name: NodeIdentity = identity ?? { inUse: facts.hostname, onDisk: '', hasHostnamectl: false };
  const pin =
    files &&
    installed &&
    nameToPin(
      node,
      { ...files, name: { ...name, inUse: preparedHostName(host, node, name, service) }, there: installed },
      'up',
    );
  return {
    ...results,
    ...inventoryPartOf(host, fleet),
    vip: vipOf(results),
    ...namesOf(host, node, name, service),
    pin,
    command: installed && installedUnit(installed),
    overrides: installed && overridesOf(node, installed, parts ?? []),
    networks: clusterNetworks(node, fleet, config?.text, facts),
    serviceNetworks: serviceNetworks(viewOf(host, fleet), facts),
    charts: clusterCharts(node),
    taints: labelsAndTaints(writtenNode(host, node.role)).taints,
    setup: hostSetup(node, files, installed),
    release: desired,
    installed: binary?.version,
    downloadsBinary:
      node.settings.binarySource === 'node' &&
      node.settings.airgapDir === undefined &&
      (desired === undefined || binary?.version?.text !== desired.text),
    allowsCgroupV1:
      results.allowsCgroupV1 === true || k3sSetting(node, 'kubelet-arg')?.includes(cgroupV1Argument) === true,
    usesNftables: k3sSetting(node, 'kube-proxy-arg')?.includes('proxy-mode=nftables') === true,
    facts,
    service,
    listeners,
    api:
      node.role === 'server' || apiPort === undefined
        ? undefined
        : { url: endpointUrl(node), state: apiPort, server: apiOf(node).server },
    askedMs,
  };
}

function vipOf({
  vipService: service,
  vipNetwork: network,
  vipAnswering: answering,
}: Partial<PreflightResults>): VipFacts | undefined {
  return service && network && answering && { service, network, answering };
}

function namesOf(
  host: Host,
  node: K3sNodeView,
  identity: NodeIdentity,
  service: InUse | undefined,
): Pick<PreflightHost, 'nodeName' | 'preparedName' | 'nameFrom' | 'newNodeAdvice'> {
  const later = preparedHostName(host, node, identity, service);
  const { registered } = identity;
  if (registered !== undefined && registered !== nodeNameOf(node, later))
    return { nodeName: registered, newNodeAdvice: newNodeAdvice(node, identity) };
  const isConfigured = nodeNameOf(node, 'one') === nodeNameOf(node, 'other');
  return {
    nodeName: observedNodeName(node, identity),
    preparedName: nodeNameOf(node, later),
    nameFrom: isConfigured ? 'node-name' : later === preparationOf(host).hostname ? 'hostname' : 'host',
  };
}

/** The service of the node's role, or that of the other role if only that one runs: the ports in use then belong to k3s. */
function serviceOf(
  { role }: K3sNodeView,
  server: InUse | undefined,
  agent: InUse | undefined,
): InUse | undefined {
  const [own, other] = role === 'server' ? [server, agent] : [agent, server];
  return other?.state === 'active' && own?.state !== 'active' ? other : own;
}

/** The part of the inventory that concerns one node. */
const inventoryPartOf = oncePer((host: Host, fleet: Fleet) => {
  const node = k3sNode(viewOf(host, fleet));
  const { settings, cluster, role } = node;
  const { openings, pods, services } = needsOf(host, fleet);
  const prefersBundled = k3sSetting(node, 'prefer-bundled-bin');
  const toServers = new Map([
    ...serverTargetsOf(node, fleet)
      .filter(({ from }) => from === 'nodes' || role === 'server')
      .map(wayOf),
    ...cluster.servers.map((server): [string, ProbeTarget] => [
      `path ${addressOf(server)}`,
      { what: 'packets', host: server.name },
    ]),
  ]);
  return {
    host: host.name,
    role,
    openings,
    ways: { get: (way: string) => ringOf(cluster, fleet).ways.get(way) ?? toServers.get(way) },
    names: new Map(
      neededNamesOf(node, fleet)
        .filter(({ from }) => from === 'nodes' || from === role)
        .map((one) => [one.name, one]),
    ),
    unproxied: [pods, services, ipAddressesOf(cluster.nodes)],
    environment: environmentOf(settings),
    serverCount: cluster.servers.length,
    endpoints: [
      ...(settings.apiEndpoint === undefined ? [] : [settings.apiEndpoint]),
      ...cluster.servers.flatMap((server) => [addressOf(server), server.name]),
      '127.0.0.1',
      'localhost',
    ],
    preparation: preparationOf(host),
    apiVip: virtualAddresses(cluster),
    address: addressOf(host),
    bindAddress: role === 'server' ? k3sSetting(node, 'bind-address') : undefined,
    isOffline: settings.airgapDir !== undefined,
    opensPorts: settings.manageFirewall === true,
    nodeIps: commaParts(k3sSetting(node, 'node-ip') ?? settings.nodeIp ?? ''),
    prefersBundled: prefersBundled === undefined ? undefined : prefersBundled === 'true',
  };
});
