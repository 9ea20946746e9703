import { listeners } from '../facts/preflight.ts';
import { componentFlags } from '../rules/component-settings.ts';
import { effectiveSetting } from '../rules/effective-setting.ts';
import { networkOf } from './checked-host.ts';
import { byRank, defineCheck } from './define-check.ts';
import { resolvedUpstreams } from './facts/pod-resolver.ts';
import { error, warning } from './finding.ts';
import { hasLocalBalancer, joinNames, neededNamesOf, reachQueries } from './reach-targets.ts';

const dnsCheck = defineCheck({
  name: 'dns',
  seen: '/etc/resolv.conf names no DNS server, or one on a loopback or link-local address, and systemd-resolved has none that k3s could use instead. A warning.',
  why: 'CoreDNS forwards the names that it does not know to the DNS servers of its node. Pods cannot reach such a server, so k3s falls back to 8.8.8.8, which does not know internal names.',
  fix: 'Add a DNS server to the file. If the host runs a local resolver, set `resolv-conf` to a file that names an address which pods can reach.',
  onRunningNode: 'warning',
  judge({ host, facts }) {
    const fix = 'Pods use the DNS servers of their node: add one to the file (nameserver 10.0.0.1).';
    return facts.nameServers.length === 0 ? [warning(host, '/etc/resolv.conf lists no DNS server', fix)] : [];
  },
});

const nameServerCheck = defineCheck({
  name: 'name-server',
  seen: 'A DNS server in /etc/resolv.conf did not answer three queries, or refused them. A warning.',
  why: 'Images are fetched by name, and pods use these servers too: each lookup takes seconds or fails.',
  fix: 'Correct /etc/resolv.conf (through DHCP, netplan or NetworkManager), or open port 53/udp.',
  onRunningNode: 'warning',
  queries: reachQueries,
  judge: ({ host, reached }) =>
    [...(reached?.ways ?? [])].flatMap(([probe, end], rank) => {
      const [kind, address = ''] = probe.split(' ');
      if (kind !== 'dns' || end === 'open' || end === 'unknown') return [];
      const evidence = `its DNS server ${address} ${end === 'silent' ? 'does not answer' : 'rejects queries'}`;
      const fix =
        'Pods use the DNS servers of their node, and images are fetched by name: correct /etc/resolv.conf, or open port 53/udp.';
      return [{ ...warning(host, evidence, fix), rank }];
    }),
});

const nameCheck = defineCheck({
  name: 'name',
  seen: 'The host cannot resolve the name of a server or of `api_endpoint`, or resolves it to its own loopback address. A warning if the host never joins through that name.',
  why: 'It joins the cluster through that name.',
  fix: 'Repair its name resolution, set `hosts_entries: true`, or use addresses in the inventory.',
  onRunningNode: 'warning',
  queries: reachQueries,
  judge: ({ host, role, node, fleet, reached }, hosts) =>
    [...(reached?.ways ?? [])].flatMap(([probe, end], rank) => {
      const [kind, name = ''] = probe.split(' ');
      if (kind !== 'name' || (end !== 'refused' && end !== 'elsewhere')) return [];
      const needed = neededNamesOf(node, fleet, networkOf(hosts)).find((one) => one.name === name);
      if (needed === undefined || (needed.from !== 'nodes' && needed.from !== role)) return [];
      const report = (evidence: string, fix: string) => [
        { ...(needed.isVital ? error : warning)(host, evidence, fix), rank },
      ];
      if (end === 'refused')
        return report(
          `it cannot resolve ${name}`,
          `Repair its name resolution, or use an address in the inventory.${node.settings.hostsEntries ? '' : ' For the names of nodes set hosts_entries: true.'}`,
        );
      const address = reached?.heard?.get(name);
      return report(
        `it finds ${name} (${needed.what}) only through mDNS or another NSS module, but k3s uses only /etc/hosts and DNS`,
        needed.isServer === true && !node.settings.hostsEntries
          ? `Set hosts_entries: true, so that fleet up writes the addresses of all nodes to /etc/hosts. Or use its address in the inventory (ansible_host, api_endpoint)${address === undefined ? '' : `: ${address}`}.`
          : `Use its address in place of the name, or add it to /etc/hosts on the nodes${address === undefined ? '' : `: ${address} ${name}`}.`,
      );
    }),
});

/** Whether the host has working DNS servers, and can resolve the names that it needs. */
export const lookupChecks = [dnsCheck, byRank(nameServerCheck, nameCheck)];

/** Debian and cloud-init write the host's own names to /etc/hosts with 127.0.1.1, and clones keep the names of their source. */
const loopbackNameCheck = nameCheck.situation({
  onRunningNode: 'warning',
  queries: { ...reachQueries, listeners },
  judge(observed, hosts) {
    const { host, node, reached } = observed;
    if (hasLocalBalancer(observed)) return [];
    return [...new Set(joinNames(node, networkOf(hosts)))]
      .filter((name) => reached?.ways?.get(`name ${name}`) === 'loopback')
      .map((name) =>
        error(
          host,
          `it resolves ${name} to ${reached?.heard?.get(name)}, its own loopback address, and would try to join the cluster there`,
          `Remove ${name} from that line of /etc/hosts on ${host}, or use an IP address in the inventory (api_endpoint, ansible_host).`,
        ),
      );
  },
});

/** Docker's own resolver, which users of a container cannot change. */
const dockerResolver = '127.0.0.11';

/** Source: `isValidNameserver` in pkg/agent/config of k3s, which accepts the resolver at the metadata address of clouds. */
function isUnusable(address: string): boolean {
  return (
    address !== '169.254.169.254' && /^(?:127\.|169\.254\.|0\.0\.0\.0$|::1?$|fe[89ab].:)|%/i.test(address)
  );
}

/**
 * k3s rejects a resolv.conf with any loopback or link-local DNS server. Source: `locateOrGenerateResolvConf` in pkg/agent/config of k3s.
 */
const loopbackResolverCheck = dnsCheck.situation({
  onRunningNode: 'warning',
  queries: { resolvedUpstreams },
  judge({ host, facts, setup, resolvedUpstreams: upstreams = [] }) {
    const unusable = facts.nameServers.filter(
      (address) => isUnusable(address) && !(address === dockerResolver && facts.container !== ''),
    );
    if (unusable.length === 0) return [];
    if (upstreams.length > 0 && !upstreams.some(isUnusable)) return [];
    const { desired } = setup;
    if (effectiveSetting('resolv-conf', desired) !== undefined) return [];
    if (componentFlags('kubelet-arg', desired).has('resolv-conf')) return [];
    const named = [...new Set([...unusable, ...upstreams.filter(isUnusable)])];
    const evidence = `pods cannot reach its DNS server ${named.join(', ')} (loopback or link-local), so k3s gives them 8.8.8.8 instead`;
    const fix =
      'Write "nameserver ADDRESS", with a DNS server that pods can reach, to a file on the host, and set resolv-conf to that file in server_config_yaml and agent_config_yaml.';
    return [warning(host, evidence, fix)];
  },
});

/** Name resolution that works for the host, but leads k3s or its pods to the loopback interface. */
export const loopbackChecks = [loopbackNameCheck, loopbackResolverCheck];
