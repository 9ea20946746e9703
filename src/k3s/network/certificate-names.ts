import { commaParts } from '../../core/words.ts';
import type { HostView } from '../../engine/step.ts';
import { addressOf } from '../inventory/server-addresses.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { k3sSetting } from '../node-view/written-settings.ts';
import type { NodeNetwork } from './cluster-network.ts';
import { isLoopback } from './rules/address-kinds.ts';

/**
 * The values for `tls-san`: the endpoint, the virtual IPs, the addresses in the inventory and in the kubeconfig, and the user's
 * names. k3s itself adds the addresses of the node, among them the one to join, so that a server which was installed without this
 * setting, by k3s-ansible or by hand, is not restarted for them, nor for names that its flags or config.yaml have.
 * @param onDisk fleet's existing config drop-in
 */
export function certificateNames(
  node: K3sNodeView,
  host: HostView,
  {
    isInstalled,
    addresses,
    onDisk,
  }: {
    readonly isInstalled: boolean;
    readonly addresses: NodeNetwork;
    readonly onDisk: Readonly<Record<string, unknown>>;
  },
): readonly string[] {
  const { apiEndpoint, apiVip, kubeconfigServer, optTlsSan } = node.settings;
  // k3s itself adds the loopback addresses.
  const forClients = kubeconfigServer === undefined ? '' : hostIn(kubeconfigServer);
  const address = addressOf(host);
  const written = commaParts(k3sSetting(node, 'tls-san') ?? '');
  const { nodeIps, externalIps, config, input } = addresses;
  // A server that was taken over has worked without the address of its default route, also if k3s has another node IP.
  const usual = k3sSetting(node, 'node-ip') ?? config['node-ip'] ?? input.routes?.usual?.address;
  const isAdded = [...nodeIps, ...externalIps, usual].includes(address);
  const inDropIn = [onDisk['tls-san'], onDisk['tls-san+']].flat();
  const isNeeded = !isInstalled || inDropIn.includes(address) || !isAdded;
  return [
    ...new Set([
      ...(apiEndpoint === undefined || apiEndpoint === address ? [] : [apiEndpoint]),
      // techno-tim's playbook already passes the virtual IP as an argument.
      ...apiVip.filter((one) => !written.includes(one)),
      ...(isNeeded ? [address] : []),
      ...(forClients === '' || isLoopback(forClients) ? [] : [forClients]),
      ...optTlsSan,
    ]),
  ].filter((name) => !isInstalled || inDropIn.includes(name) || !written.includes(name));
}

/** The host part of a URL; IPv6 addresses lose their brackets. */
function hostIn(url: string): string {
  return new URL(url).hostname.replace(/^\[|\]$/g, '');
}
