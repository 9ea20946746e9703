import { listenPortOf } from '../network/api-address.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { k3sSetting } from '../node-view/written-settings.ts';
import type { OwnServer } from '../rules/own-server.ts';

/** The server on the host of a node, for `ownServerCommand`. */
export function ownServerOf(node: K3sNodeView): OwnServer {
  // Without an API server, the kubeconfig has the address of a load balancer, which leads to other servers.
  const apiPort = k3sSetting(node, 'disable-apiserver') === 'true' ? String(listenPortOf(node)) : undefined;
  return {
    dataFolder: node.settings.k3sServerLocation,
    supervisorPort: k3sSetting(node, 'supervisor-port') ?? apiPort,
  };
}
