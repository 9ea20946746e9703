import { commaParts } from '../../core/words.ts';
import type { HostView } from '../../engine/step.ts';
import { isLoopback } from './api-address.ts';
import type { NodeRoutes } from './facts/node-routes.ts';
import { addressOf, type K3sNodeView } from './node.ts';
import { k3sSetting } from './written-settings.ts';

/**
 * The values for `tls-san`: the endpoint, the virtual IPs, the addresses in the inventory and in the kubeconfig, and the user's
 * names. k3s itself adds the addresses of the node, so that a server which was installed without this setting, by k3s-ansible or
 * by hand, is not restarted for them, nor for names that its flags or config.yaml have.
 * @param chosen the node address settings that fleet writes
 * @param onDisk fleet's existing config drop-in
 */
export function certificateNames(
  node: K3sNodeView,
  host: HostView,
  {
    isInstalled,
    routes,
    chosen,
    onDisk,
  }: {
    readonly isInstalled: boolean;
    readonly routes: NodeRoutes;
    readonly chosen: Readonly<Record<string, unknown>>;
    readonly onDisk: Readonly<Record<string, unknown>>;
  },
): readonly string[] {
  const { apiEndpoint, apiVip, kubeconfigServer, optTlsSan } = node.settings;
  // k3s itself adds the loopback addresses.
  const forClients = kubeconfigServer === undefined ? '' : hostIn(kubeconfigServer);
  const address = addressOf(host);
  const written = commaParts(k3sSetting(node, 'tls-san') ?? '');
  const [only, ...others] = routes.candidates;
  const own = [
    k3sSetting(node, 'node-ip') ??
      chosen['node-ip'] ??
      (routes.usual ?? (others.length === 0 ? only : undefined))?.address,
    k3sSetting(node, 'node-external-ip'),
  ];
  const isAdded = own.flatMap((addresses) => String(addresses ?? '').split(',')).includes(address);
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
