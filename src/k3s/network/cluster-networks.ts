import { isIPv6 } from 'node:net';
import type { HostFacts } from '../../ansible/facts/host.ts';
import { oncePer } from '../../core/once-per.ts';
import { ifReadable } from '../../core/or-else.ts';
import type { Fleet, Host } from '../../engine/fleet.ts';
import { type HostView, viewOf } from '../../engine/step.ts';
import { k3sNode } from '../node-view/node.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { writtenSettings } from '../node-view/written-settings.ts';
import { configOf } from '../rules/config-text.ts';
import { configPath } from '../rules/paths.ts';
import { parseVersion } from '../rules/version.ts';
import { cidrText } from './rules/cidr.ts';
import { type NetworkSettings, networkSettings, networksOf } from './rules/network-settings.ts';

/**
 * The networks of the cluster of a node, which its servers decide.
 * @param onDisk the host's config.yaml: it stays if the inventory has none
 */
export function clusterNetworks(
  node: K3sNodeView,
  fleet: Fleet,
  onDisk?: string,
  facts?: Pick<HostFacts, 'defaultIpv4' | 'defaultIpv6'>,
): NetworkSettings {
  const [first] = node.cluster.servers;
  const server = node.role === 'server' || first === undefined ? node : k3sNode(viewOf(first, fleet));
  const { settings } = server;
  const written = writtenSettings(server);
  const keepsOwn = server === node && (server.configText ?? '').trim() === '' && onDisk !== undefined;
  return networkSettings(keepsOwn ? { ...written, configs: [configOf(onDisk)] } : written, {
    variables: { pods: settings.clusterCidr, services: settings.serviceCidr, nodeIp: settings.nodeIp },
    configName: keepsOwn ? configPath : 'server_config_yaml',
    nodes: node.cluster.nodes.length,
    // Not every playbook needs a version.
    version: parseVersion(ifReadable(() => settings.k3sVersion) ?? ''),
    family: facts?.defaultIpv4 === undefined && facts?.defaultIpv6 !== undefined ? 6 : 4,
  });
}

/** The networks of pods and services in the inventory. Calculated once, because every node needs them. */
export function clusterCidrStrings(host: HostView): readonly string[] {
  const [first] = k3sNode(host).cluster.servers;
  return first === undefined ? [] : textsOf(first, host.fleet);
}

/** Whether the cluster has IPv6 networks, alone or beside IPv4. */
export function needsIpv6(host: HostView): boolean {
  return clusterCidrStrings(host).some((network) => isIPv6(network.replace(/\/.*$/, '')));
}

const textsOf = oncePer((server: Host, fleet: Fleet): readonly string[] => {
  const { pods, services } = networksOf(clusterNetworks(k3sNode(viewOf(server, fleet)), fleet));
  return [...pods, ...services].map(cidrText);
});
