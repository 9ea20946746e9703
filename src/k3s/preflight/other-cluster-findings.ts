import { oncePer } from '../../core/once-per.ts';
import { quote } from '../../core/shell.ts';
import type { AnyFact } from '../../engine/fact.ts';
import { agentCaChecksum } from '../facts/agent-ca.ts';
import { apiServerVersion } from '../facts/nodes.ts';
import { otherKubernetes } from '../facts/preflight.ts';
import { allowsTakeover } from '../inventory/allowed-takeover.ts';
import { effectiveSetting } from '../rules/effective-setting.ts';
import type { K3sVersion } from '../rules/version.ts';
import { perNode, skipped } from './check-query.ts';
import { type CheckedHost, networkOf } from './checked-host.ts';
import { defineCheck } from './define-check.ts';
import { error, warning } from './finding.ts';
import { endpointsOf } from './reach-targets.ts';

const otherKubernetesCheck = defineCheck({
  name: 'other-kubernetes',
  seen: 'There are files of kubeadm, RKE2, k0s or MicroK8s. A warning if systemd neither runs their services nor starts them at boot.',
  why: 'Two Kubernetes distributions on one host compete for ports, containers, iptables rules and network plugins.',
  fix: 'Remove the host from the inventory. Or back up the datastore and volumes of that distribution, and uninstall it with its own tool.',
  onRunningNode: 'warning',
  queries: { others: otherKubernetes },
  judge({ host, others }) {
    const installed = (others?.found ?? []).map((name) =>
      error(
        host,
        `another Kubernetes distribution is installed: ${name}`,
        `Both would use the same ports, networks and containers: take ${host} out of the inventory. Or back up the datastore and volumes of ${name}, and uninstall it.`,
      ),
    );
    const unused = (others?.unused ?? []).map((name) =>
      warning(
        host,
        `another Kubernetes distribution has left files: ${name}`,
        'Keep its services disabled: both would use the same ports, networks and containers.',
      ),
    );
    return [...installed, ...unused];
  },
});

const agentQueries = {
  others: otherKubernetes,
  caChecksum: perNode(({ settings }) => agentCaChecksum(settings.k3sServerLocation)),
  /** The version of the API that the agent is connected to. Only `agentRetests` queries it. */
  agentApi: skipped as AnyFact<K3sVersion | undefined>,
};

type AgentHost = CheckedHost<typeof agentQueries>;

function serverUrlOf({ role, setup, others }: AgentHost): string | undefined {
  const installed =
    role === 'agent' && setup.installed ? effectiveSetting('server', setup.installed) : undefined;
  return installed ?? others?.follows;
}

/** The CAs of this cluster; none if it is new, or no server was reached. */
const clusterCasOf = oncePer((hosts: readonly AgentHost[]): ReadonlySet<string> => {
  // An agent that becomes a server has the CA of the cluster that it comes from.
  const servers = hosts.filter((one) => one.role === 'server' && one.others?.follows === undefined);
  const all = [...servers.map(({ caChecksum }) => caChecksum), ...(hosts[0]?.serverCas?.values() ?? [])];
  return new Set(all.filter((one) => one !== undefined));
});

/**
 * The server address of an agent, if the inventory lacks it and the agent does not have the CA of this cluster. The address alone may be
 * that of a removed server or a former `api_endpoint`.
 */
function unknownServerOf(host: AgentHost, hosts: readonly AgentHost[]): string | undefined {
  const { node, service, caChecksum } = host;
  const [url, ipv6, name] =
    /^https:\/\/(?:\[([^\]]+)\]|([^:/@]+))(?::\d+)?(?=\/|$)/.exec(serverUrlOf(host) ?? '') ?? [];
  const endpoint = ipv6 ?? name;
  if (endpoint === undefined || service?.state === 'absent') return undefined;
  if (caChecksum !== undefined && clusterCasOf(hosts).has(caChecksum)) return undefined;
  return endpointsOf(node, networkOf(hosts)).includes(endpoint) ? undefined : url;
}

/** Agents that may be in another cluster ask its API, which is too slow to do on all. */
export function agentRetests(
  hosts: readonly CheckedHost[],
): ReadonlyMap<string, { readonly agentApi: AnyFact<unknown> }> {
  const all = hosts as readonly AgentHost[];
  return new Map(
    all
      .filter((one) => one.caChecksum !== undefined && unknownServerOf(one, all) !== undefined)
      .map(({ host, node }) => [host, { agentApi: apiServerVersion(node.settings.k3sServerLocation) }]),
  );
}

export const otherClusterCheck = defineCheck({
  name: 'other-cluster',
  seen: 'The installed k3s agent uses a server address that is not in the inventory, and does not have the CA of the servers. An error if its own API answers, and the servers have another CA or no cluster yet. Otherwise a warning.',
  why: '`fleet up` would move the node from that cluster to this one.',
  fix: 'Nothing, if the address is that of a removed server or a former `api_endpoint`. Otherwise take the host out of this inventory, or run `fleet remove HOST` with the inventory of the other cluster first. To move it as it is, set `allow_takeover: [agent]`.',
  onRunningNode: 'error',
  queries: agentQueries,
  judge(checked, hosts) {
    const url = unknownServerOf(checked, hosts);
    if (url === undefined) return [];
    const { host, node, inventoryHost, caChecksum, agentApi } = checked;
    const hasOtherCa = caChecksum !== undefined && clusterCasOf(hosts).size > 0;
    const areServersChecked =
      node.servers.length > 0 && node.servers.every((name) => hosts.some((one) => one.host === name));
    const removalAdvice = `take ${host} out of this inventory, or drain it and remove it from that cluster first (fleet remove ${quote(host)}, with the inventory of that cluster)`;
    const evidence = `its k3s agent connects to ${url}, which is not an address of this cluster${hasOtherCa ? ', and trusts another CA' : ''}`;
    if (
      agentApi !== undefined &&
      (hasOtherCa || areServersChecked) &&
      !allowsTakeover(inventoryHost, 'agent')
    ) {
      const fix = `It is a node of another running cluster: ${removalAdvice}. To move it as it is, set allow_takeover: [agent] for it.`;
      return [error(host, evidence, fix)];
    }
    const fix = hasOtherCa
      ? `It belongs to another cluster: ${removalAdvice}.`
      : `Nothing to do if that is a removed server or a former api_endpoint: fleet up gives the agent a current address. If it is another cluster, ${removalAdvice}.`;
    return [warning(host, evidence, fix)];
  },
});

export const otherClusterChecks = [otherKubernetesCheck, otherClusterCheck];
