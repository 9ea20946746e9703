import { isIP } from 'node:net';
import { isInnerInterface } from '../facts/firewall.ts';
import { containsNetwork } from '../rules/network-needs.ts';
import type { SourceReached } from './facts/sources.ts';
import { autoFixed, error, type Found, isFresh, type PreflightHost, runs, warning } from './finding.ts';

/** Connectivity problems between the nodes, and to external services. */
export function networkFindings(
  hosts: readonly PreflightHost[],
  sources: readonly SourceReached[],
): readonly Found[] {
  return [
    ...hosts.flatMap((host) => [...proxyFindings(host), ...routeFindings(host), ...names(host)]),
    ...mtuFindings(hosts),
    ...pathMtuFindings(hosts),
    ...apiFindings(hosts),
    ...ways(hosts),
    ...downloadFindings(hosts, sources),
  ];
}

/**
 * Only if a server runs, since nothing answers before the first start. If `api_endpoint` is the address of a server,
 * that one must run. Servers that are managed elsewhere must always answer.
 */
function apiFindings(hosts: readonly PreflightHost[]): readonly Found[] {
  const servers = hosts.filter(({ role }) => role === 'server');
  const isElsewhere = hosts.some(({ serverCount }) => serverCount === 0);
  if (!isElsewhere && !servers.some(runs)) return [];
  return hosts.flatMap(({ host, api }) => {
    const server = servers.find((one) => one.host === api?.server);
    if (api?.state !== 'closed' || (server !== undefined && !runs(server))) return [];
    const evidence = `it cannot reach ${api.url}${isElsewhere ? '' : ', though a server runs'}`;
    if (server?.opensPorts === true && server.facts.firewalls.length > 0)
      return [
        autoFixed(
          'api-endpoint',
          host,
          evidence,
          `it opens the port in the firewall of ${server.host} (manage_firewall)`,
        ),
      ];
    return [
      error(
        'api-endpoint',
        host,
        evidence,
        'Check api_endpoint, name resolution on the host, and the firewalls in between (manage_firewall: true opens those of the servers).',
      ),
    ];
  });
}

/**
 * A proxy that would also receive requests inside of the cluster. Variables in the inventory take precedence over those
 * of the host.
 */
function proxyFindings(observed: PreflightHost): readonly Found[] {
  const { host, environment, unproxied } = observed;
  const value = (name: string): string | undefined =>
    environment
      .flatMap((one) => (one.toUpperCase().startsWith(`${name}=`) ? [one.slice(name.length + 1)] : []))
      .at(-1);
  const inherited = isFresh(observed) ? observed.proxy : undefined;
  const isInInventory = value('HTTP_PROXY') !== undefined || value('HTTPS_PROXY') !== undefined;
  if (!isInInventory && inherited?.isSet !== true) return [];
  const exempt =
    value('NO_PROXY')
      ?.split(',')
      .map((word) => word.trim())
      .filter((word) => word !== '') ??
    inherited?.spared ??
    [];
  const missing = unproxied
    .flat()
    .filter(
      (network) => !exempt.some((word) => word === '*' || word === network || containsNetwork(word, network)),
    );
  if (missing.length === 0) return [];
  const desired = [...new Set([...exempt, '127.0.0.1', ...missing, '.svc', '.cluster.local'])].join(',');
  const from = isInInventory ? '' : ' that is set system-wide';
  return [
    error(
      'proxy',
      host,
      `its k3s goes through a proxy${from}, and NO_PROXY lacks ${missing.join(', ')}`,
      `Add to extra_service_envs: NO_PROXY=${desired}.`,
    ),
  ];
}

function routeFindings({ host, facts, service }: PreflightHost): readonly Found[] {
  if (facts.defaultIpv4 !== undefined || facts.defaultIpv6 !== undefined || service?.state !== 'absent')
    return [];
  return [
    warning(
      'default-route',
      host,
      'it has no default route, which k3s needs to find its own address',
      'Set node_ip and flannel_iface for it. If it has only one address, fleet does this itself.',
    ),
  ];
}

/** Whether the host has working DNS servers, and can resolve the names that it needs. */
function names({ host, facts, reached, names: needed }: PreflightHost): readonly Found[] {
  const found: Found[] = [];
  if (facts.nameServers.length === 0) {
    found.push(
      warning(
        'dns',
        host,
        '/etc/resolv.conf lists no DNS server',
        'Pods use the DNS servers of their node: add one to the file (nameserver 10.0.0.1).',
      ),
    );
  }
  for (const [probe, end] of reached?.ways ?? []) {
    const [kind, subject = ''] = probe.split(' ');
    if (kind === 'dns' && end !== 'open' && end !== 'unknown')
      found.push(
        warning(
          'name-server',
          host,
          `its DNS server ${subject} ${end === 'silent' ? 'does not answer' : 'rejects queries'}`,
          'Pods use the DNS servers of their node, and images are fetched by name: correct /etc/resolv.conf, or open port 53/udp.',
        ),
      );
    const name = needed?.get(subject);
    if (kind !== 'name' || (end !== 'refused' && end !== 'elsewhere') || (needed && !name)) continue;
    const report = name?.isVital === false ? warning : error;
    const address = reached?.heard?.get(subject);
    found.push(
      end === 'refused'
        ? report(
            'name',
            host,
            `it cannot resolve ${subject}`,
            'Repair its name resolution, or use an address in the inventory. For the names of nodes set hosts_entries: true.',
          )
        : report(
            'name',
            host,
            `it finds ${subject}${name === undefined ? '' : ` (${name.what})`} only through mDNS or another NSS module, but k3s uses only /etc/hosts and DNS`,
            name === undefined || name.isServer === true
              ? `Set hosts_entries: true, so that fleet up writes the addresses of all nodes to /etc/hosts. Or use its address in the inventory (ansible_host, api_endpoint)${address === undefined ? '' : `: ${address}`}.`
              : `Use its address in place of the name, or add it to /etc/hosts on the nodes${address === undefined ? '' : `: ${address} ${subject}`}.`,
          ),
    );
  }
  return found;
}

/** The MTU of the network card that the node uses. */
function mtuOf({ facts }: PreflightHost): number | undefined {
  const name = facts.defaultIpv4?.interface ?? facts.defaultIpv6?.interface;
  return name === undefined || isInnerInterface(name) ? undefined : facts.mtus.get(name);
}

/** Nodes with a higher MTU than others, which lose their large packets. */
function mtuFindings(hosts: readonly PreflightHost[]): readonly Found[] {
  const known = hosts.flatMap((host) => mtuOf(host) ?? []);
  const smallest = Math.min(...known);
  return hosts.flatMap((host): readonly Found[] => {
    const mtu = mtuOf(host);
    if (mtu === undefined) return [];
    if (mtu < 1330) {
      return [
        error(
          'mtu',
          host.host,
          `its MTU is ${mtu}: pods would be left with less than 1280`,
          'Raise the MTU of its interface. The usual value is 1500.',
        ),
      ];
    }
    if (mtu === smallest) return [];
    return [
      warning(
        'mtu',
        host.host,
        `its MTU is ${mtu}, but other nodes have ${smallest}`,
        'Set the same MTU on all nodes of a network: otherwise large packets between them are lost.',
      ),
    ];
  });
}

/** Paths with a smaller MTU than the interfaces at both ends. `mtuFindings` reports differing interfaces. */
function pathMtuFindings(hosts: readonly PreflightHost[]): readonly Found[] {
  const byName = new Map(hosts.map((host) => [host.host, host]));
  return hosts.flatMap(({ host, reached, ways: targets }) => {
    if (reached?.isNew !== true) return [];
    return [...reached.paths].flatMap(([address, { size, end, by }]): readonly Found[] => {
      const peer = targets.get(`path ${address}`)?.host;
      const other = peer === undefined ? undefined : byName.get(peer);
      if (end === 'open' || peer === undefined || peer === host) return [];
      if (other !== undefined && (mtuOf(other) ?? size) < size) return [];
      const where = `${peer} (${address})`;
      if (end === 'lost')
        return [
          error(
            'path-mtu',
            host,
            `packets of ${size} bytes, which its interface sends, are lost on the way to ${where}, small ones arrive (tried by ${by})`,
            `Give the interfaces of all nodes the MTU of the path (ping -M do -s 1372 ${address} tries 1400), or let ICMP "fragmentation needed" through.`,
          ),
        ];
      return [
        warning(
          'path-mtu',
          host,
          `the path MTU to ${where} is ${end}, but its interface has MTU ${size}`,
          `Give the interfaces of all nodes the MTU ${end}: otherwise the packets of pods are fragmented.`,
        ),
      ];
    });
  });
}

/**
 * Ports of other nodes that a new node cannot reach. Without a firewall, an unused port refuses the connection at once.
 */
function ways(hosts: readonly PreflightHost[]): readonly Found[] {
  const byName = new Map(hosts.map((host) => [host.host, host]));
  return hosts.flatMap(({ host, reached, ways: targets }) => {
    if (reached?.isNew !== true) return [];
    return [...reached.ways].flatMap(([probe, end]): readonly Found[] => {
      const target = targets.get(probe);
      const peer = target?.host === undefined ? undefined : byName.get(target.host);
      if (target === undefined || target.host === host || (end !== 'silent' && end !== 'forbidden'))
        return [];
      // A host that does not answer fleet either is reported as unreachable.
      if (target.host !== undefined && peer === undefined) return [];
      const [protocol = '', address = '', port = ''] = probe.split(' ');
      const name = isIP(address) !== 0 && target.host !== undefined ? `${target.host} (${address})` : address;
      // fleet will open its own firewall later. A used UDP port does not answer either.
      if (peer?.opensPorts === true && peer.facts.firewalls.length > 0) return [];
      const isTaken = peer?.listeners.some((one) => one.protocol === 'udp' && one.port === Number(port));
      if (protocol === 'udp' && end === 'silent' && (peer?.reached?.isNew !== true || isTaken === true))
        return [];
      return [
        {
          severity: protocol === 'udp' ? 'warning' : 'error',
          check: target.host === undefined ? 'outside' : protocol === 'udp' ? 'udp-port' : 'tcp-port',
          host,
          evidence: `${port}/${protocol} of ${name} (${target.what}) ${end === 'forbidden' ? 'is refused by a firewall' : 'does not answer'}`,
          fix:
            target.host === undefined
              ? 'Allow the connection, set a proxy, set binary_source: control, or use airgap_dir.'
              : 'Open it in the firewalls of the host and in between, or set manage_firewall: true (check lists what is blocked).',
        },
      ];
    });
  });
}

/** Download URLs that this machine cannot reach, reported only for the first node that needs them. */
function downloadFindings(
  hosts: readonly PreflightHost[],
  sources: readonly SourceReached[],
): readonly Found[] {
  const first = hosts.find(({ reached }) => reached?.isNew === true);
  if (first === undefined) return [];
  return sources.flatMap(({ url, proxy, failure }): readonly Found[] => {
    if (failure === undefined) return [];
    const what = proxy === undefined ? url : `the proxy ${proxy} on the way to ${url}`;
    return [
      error(
        'outside',
        first.host,
        `the machine that runs fleet, which downloads k3s for the nodes, cannot reach ${what}: ${failure}`,
        'Allow the connection, set HTTPS_PROXY, set artifact_url and k3s_install_url to a mirror, or use airgap_dir.',
      ),
    ];
  });
}
