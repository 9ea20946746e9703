import { quote } from '../../core/shell.ts';
import { agentCaChecksum } from '../facts/agent-ca.ts';
import { otherKubernetes } from '../facts/preflight.ts';
import { perNode } from './check-query.ts';
import { networkOf } from './checked-host.ts';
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

/**
 * An agent whose server address is not in the inventory. The CA decides whether it belongs to another cluster, because the address may be
 * that of a removed server or a former `api_endpoint`.
 */
const otherClusterCheck = defineCheck({
  name: 'other-cluster',
  seen: 'The installed k3s agent uses a server address that is not in the inventory, and does not have the CA of the servers that were checked. A warning.',
  why: '`fleet up` would move the node from that cluster to this one.',
  fix: 'Nothing, if the address is that of a removed server or a former `api_endpoint`. Otherwise take the host out of this inventory, or run `fleet remove HOST` with the inventory of the other cluster first, which deletes its local volumes.',
  onRunningNode: 'warning',
  queries: {
    others: otherKubernetes,
    caChecksum: perNode(({ settings }) => agentCaChecksum(settings.k3sServerLocation)),
  },
  judge({ host, node, service, others, caChecksum }, hosts) {
    const serverUrl = /^https:\/\/(?:\[([^\]]+)\]|([^:/]+))/.exec(others?.follows ?? '');
    const endpoint = serverUrl?.[1] ?? serverUrl?.[2];
    if (
      endpoint === undefined ||
      service?.state === 'absent' ||
      endpointsOf(node, networkOf(hosts)).includes(endpoint)
    )
      return [];
    const clusterCas = new Set(
      hosts.filter(({ role }) => role === 'server').flatMap((one) => one.caChecksum ?? []),
    );
    if (caChecksum !== undefined && clusterCas.has(caChecksum)) return [];
    const isForeign = caChecksum !== undefined && clusterCas.size > 0;
    const removalAdvice = `take ${host} out of this inventory, or drain it and remove it from that cluster first (fleet remove ${quote(host)}, with the inventory of that cluster), which deletes its local volumes`;
    const evidence = `its k3s agent connects to ${others?.follows}, which is not an address of this cluster${isForeign ? ', and trusts another CA' : ''}`;
    const fix = isForeign
      ? `It belongs to another cluster: ${removalAdvice}.`
      : `Nothing to do if that is a removed server or a former api_endpoint: fleet up gives the agent a current address. If it is another cluster, ${removalAdvice}.`;
    return [warning(host, evidence, fix)];
  },
});

export const otherClusterChecks = [otherKubernetesCheck, otherClusterCheck];
