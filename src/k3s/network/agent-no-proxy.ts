import type { HostView } from '../../engine/step.ts';
import { k3sNode } from '../node-view/node.ts';
import { k3sSetting } from '../node-view/written-settings.ts';
import { clusterCidrStrings } from './cluster-networks.ts';
import { extendedNoProxy, usesProxy } from './rules/no-proxy.ts';

/**
 * The NO_PROXY variables of an agent, with the entries that a server appends by itself. Node addresses are not among them: each new
 * node would restart all others. Source: `setNoProxyEnv` in pkg/server of k3s.
 */
export function agentNoProxy(host: HostView, env: ReadonlyMap<string, string>): ReadonlyMap<string, string> {
  const node = k3sNode(host);
  const [server] = node.servers;
  if (node.role === 'server' || server === undefined || !usesProxy(env)) return new Map();
  const domain = k3sSetting(node.peer(server), 'cluster-domain') ?? 'cluster.local';
  return extendedNoProxy(env, ['.svc', `.${domain}`, ...clusterCidrStrings(host)]);
}
