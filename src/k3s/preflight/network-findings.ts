import { isIP } from 'node:net';
import { isInnerInterface } from '../facts/firewall.ts';
import { holdsNetwork } from '../rules/network-needs.ts';
import type { SourceReached } from './facts/sources.ts';
import { error, type Found, isFresh, mended, type PreflightHost, runs, warning } from './finding.ts';

/** Problems between the nodes, and on the way to external services. */
export function networkFindings(
  hosts: readonly PreflightHost[],
  sources: readonly SourceReached[],
): readonly Found[] {
  return [
    ...hosts.flatMap((host) => [...proxies(host), ...routes(host), ...names(host)]),
    ...packets(hosts),
    ...paths(hosts),
    ...reachability(hosts),
    ...ways(hosts),
    ...unreached(hosts, sources),
  ];
}

/**
 * Only if a server runs, since nothing answers before the first start. If `api_endpoint` is the address of a server,
 * that one must run. Servers that are managed elsewhere must always answer.
 */
function reachability(hosts: readonly PreflightHost[]): readonly Found[] {
  const servers = hosts.filter(({ role }) => role === 'server');
  const isElsewhere = hosts.some(({ serverCount }) => serverCount === 0);
  if (!isElsewhere && !servers.some(runs)) return [];
  return hosts.flatMap(({ host, api }) => {
    const server = servers.find((one) => one.host === api?.server);
    if (api?.state !== 'closed' || (server !== undefined && !runs(server))) return [];
    const evidence = `it cannot reach ${api.url}${isElsewhere ? '' : ', though a server runs'}`;
    if (server?.opensPorts === true && server.facts.firewalls.length > 0)
      return [
        mended(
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
function proxies(observed: PreflightHost): readonly Found[] {
  const { host, environment, unproxied } = observed;
  const value = (name: string): string | undefined =>
    environment
      .flatMap((one) => (one.toUpperCase().startsWith(`${name}=`) ? [one.slice(name.length + 1)] : []))
      .at(-1);
  const inherited = isFresh(observed) ? observed.proxy : undefined;
  const isOurs = value('HTTP_PROXY') !== undefined || value('HTTPS_PROXY') !== undefined;
  if (!isOurs && inherited?.isSet !== true) return [];
  const spared =
    value('NO_PROXY')
      ?.split(',')
      .map((word) => word.trim())
      .filter((word) => word !== '') ??
    inherited?.spared ??
    [];
  const missing = unproxied.filter(
    (network) => !spared.some((word) => word === '*' || word === network || holdsNetwork(word, network)),
  );
  if (missing.length === 0) return [];
  const desired = [...new Set([...spared, '127.0.0.1', ...missing, '.svc', '.cluster.local'])].join(',');
  const from = isOurs ? '' : ' that the host has for all programs';
  return [
    error(
      'proxy',
      host,
      `its k3s goes through a proxy${from}, and NO_PROXY lacks ${missing.join(', ')}`,
      `Add to extra_service_envs: NO_PROXY=${desired}.`,
    ),
  ];
}

function routes({ host, facts, service }: PreflightHost): readonly Found[] {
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

/** Whether the host has working name servers, and can resolve the names that it needs. */
function names({ host, facts, reached, names: needed }: PreflightHost): readonly Found[] {
  const found: Found[] = [];
  if (facts.nameServers.length === 0) {
    found.push(
      warning(
        'dns',
        host,
        '/etc/resolv.conf names no name server',
        'Pods use the name servers of their node: add one to the file (nameserver 10.0.0.1).',
      ),
    );
  }
  for (const [way, end] of reached?.ways ?? []) {
    const [kind, subject = ''] = way.split(' ');
    if (kind === 'dns' && end !== 'open' && end !== 'unknown')
      found.push(
        warning(
          'name-server',
          host,
          `its name server ${subject} ${end === 'silent' ? 'does not answer' : 'rejects questions'}`,
          'Pods use the name servers of their node, and images are fetched by name: correct /etc/resolv.conf, or open port 53/udp.',
        ),
      );
    const name = needed?.get(subject);
    if (kind !== 'name' || (end !== 'refused' && end !== 'elsewhere') || (needed && !name)) continue;
    const say = name?.isVital === false ? warning : error;
    const address = reached?.heard?.get(subject);
    found.push(
      end === 'refused'
        ? say(
            'name',
            host,
            `it cannot resolve ${subject}`,
            'Repair its name resolution, or use an address in the inventory. For the names of nodes set hosts_entries: true.',
          )
        : say(
            'name',
            host,
            `it finds ${subject}${name === undefined ? '' : ` (${name.what})`} only through mDNS or another module of its name service, and k3s asks nothing but /etc/hosts and DNS`,
            name === undefined || name.what === 'a server'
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
function packets(hosts: readonly PreflightHost[]): readonly Found[] {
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
        `its MTU is ${mtu}, that of others ${smallest}`,
        'Set the same MTU on all nodes of a network: otherwise large packets between them are lost.',
      ),
    ];
  });
}

/** Paths with a smaller MTU than the network cards at both ends. If a card is the reason, `packets` has found that. */
function paths(hosts: readonly PreflightHost[]): readonly Found[] {
  const byName = new Map(hosts.map((host) => [host.host, host]));
  return hosts.flatMap(({ host, reached, ways: targets }) => {
    if (reached?.isNew !== true) return [];
    return [...reached.paths].flatMap(([address, { size, end, by }]): readonly Found[] => {
      const there = targets.get(`path ${address}`)?.host;
      const other = there === undefined ? undefined : byName.get(there);
      if (end === 'open' || there === undefined || there === host) return [];
      if (other !== undefined && (mtuOf(other) ?? size) < size) return [];
      const where = `${there} (${address})`;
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
          `the way to ${where} takes packets of ${end} bytes, its interface sends ${size}`,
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
    return [...reached.ways].flatMap(([way, end]): readonly Found[] => {
      const target = targets.get(way);
      const there = target?.host === undefined ? undefined : byName.get(target.host);
      if (target === undefined || target.host === host || (end !== 'silent' && end !== 'forbidden'))
        return [];
      // A host that does not answer fleet either is reported as unreachable.
      if (target.host !== undefined && there === undefined) return [];
      const [protocol = '', address = '', port = ''] = way.split(' ');
      const name = isIP(address) !== 0 && target.host !== undefined ? `${target.host} (${address})` : address;
      // fleet will open its own firewall later. A used UDP port does not answer either.
      if (there?.opensPorts === true && there.facts.firewalls.length > 0) return [];
      const isTaken = there?.listeners.some((one) => one.protocol === 'udp' && one.port === Number(port));
      if (protocol === 'udp' && end === 'silent' && (there?.reached?.isNew !== true || isTaken === true))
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

/** Download addresses that this machine cannot reach, reported only for the first node that needs them. */
function unreached(hosts: readonly PreflightHost[], sources: readonly SourceReached[]): readonly Found[] {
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
