import { isIP } from 'node:net';
import { kept } from '../../core/once-per.ts';
import { nameList } from '../../core/wording.ts';
import { commaParts } from '../../core/words.ts';
import { isInnerInterface } from '../facts/firewall.ts';
import { hostProxy } from '../facts/preflight.ts';
import type { NodeNetwork } from '../network/cluster-network.ts';
import { exempts, noProxyNames, usesProxy } from '../network/rules/no-proxy.ts';
import { writtenSettings } from '../node-view/written-settings.ts';
import { type CheckedHost, isFresh, networkOf } from './checked-host.ts';
import { defineCheck } from './define-check.ts';
import { error, warning } from './finding.ts';

/** Variables in the inventory take precedence over those of the host. For the cluster networks, see `agentNoProxy`. */
export const proxyCheck = defineCheck({
  name: 'proxy',
  seen: 'k3s uses a proxy, and NO_PROXY lacks the address of a node. An error on a server that lacks another member of embedded etcd, else a warning. The proxy comes from `extra_service_envs`, from `extra_install_envs`, or from the environment of the host, which the install script copies.',
  why: 'Requests to that node go to the proxy. Unless it forwards them, etcd finds no quorum, and `kubectl logs` and the embedded registry fail.',
  fix: 'Add the addresses or the network of the nodes to NO_PROXY in `extra_service_envs`. The finding contains the complete value. The pod and service networks are added by k3s on servers, and by fleet on agents.',
  onRunningNode: 'warning',
  queries: { proxy: hostProxy },
  judgeAll(hosts) {
    const byName = new Map(hosts.map((one) => [one.host, one]));
    const peers = [...(hosts.length === 0 ? [] : networkOf(hosts).nodes.values())]
      .map((peer) => ({ name: peer.name, addresses: possibleNodeIps(peer, byName.get(peer.name)) }))
      .filter(({ addresses }) => addresses.length > 0);
    const proxiedByList = new Map<string, typeof peers>();
    return hosts.flatMap((observed) => {
      const { host, node, setup } = observed;
      const { env } = writtenSettings(node);
      const inherited = isFresh(observed) ? observed.proxy : undefined;
      if (!usesProxy(env) && inherited?.isSet !== true) return [];
      const written = noProxyNames.filter((name) => env.has(name));
      const list = (
        written.length > 0 ? written.map((name) => env.get(name)) : (inherited?.spared ?? [])
      ).join(',');
      const proxied = kept(proxiedByList, list, () =>
        peers.filter(({ addresses }) => !addresses.some((address) => exempts(list, address))),
      );
      if (proxied.length === 0) return [];
      const missing = [...new Set(proxied.flatMap(({ addresses }) => addresses))];
      const lacksMember =
        setup.hasEtcd &&
        proxied.some(({ name }) => name !== host && byName.get(name)?.setup.hasEtcd === true);
      const evidence = `its k3s goes through a proxy${usesProxy(env) ? '' : ' that is set system-wide'}, and NO_PROXY lacks ${nameList(missing)}`;
      const desired = [...new Set([...commaParts(list), ...missing])].join(',');
      const fix = `Write ${written[0] ?? 'NO_PROXY'}=${desired} in extra_service_envs: requests to nodes, such as those of kubectl logs, must not go to the proxy.`;
      return [(lacksMember ? error : warning)(host, evidence, fix)];
    });
  },
});

/** If the node IPs are unknown, as with a VPN, the address in the inventory may be a name, or a public address that a router translates. */
function possibleNodeIps(
  { nodeIps, address: listed }: NodeNetwork,
  observed: CheckedHost | undefined,
): readonly string[] {
  if (nodeIps.length > 0) return nodeIps;
  const onHost = (observed?.facts.addresses ?? [])
    .filter((one) => one.scope === 'global' && !isInnerInterface(one.interface))
    .map(({ address }) => address);
  return isIP(listed) !== 0 && (onHost.length === 0 || onHost.includes(listed)) ? [listed] : onHost;
}
