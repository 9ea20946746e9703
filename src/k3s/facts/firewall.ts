import { zoneEntries } from '../../ansible/facts/firewall.ts';
import { type HostAddress, parseAddresses } from '../../ansible/facts/host-network.ts';
import { hasUnit } from '../../ansible/facts/service.ts';
import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { vipConfigPath } from './keepalived.ts';

/** Prefix of everything that fleet creates: comments of ufw rules, and zones, policies and ipsets of firewalld. */
export const managedPrefix = 'fleet-k3s';

/** The configuration of firewalld that users and tools can change. */
export const firewalldFolder = '/etc/firewalld';

/** A shell condition: k3s is installed in any role. */
export const hasK3sUnit = sh`{ ${hasUnit}; has_unit k3s || has_unit k3s-agent || has_unit k3s-node; }`;

/**
 * Prefixes of interfaces for containers and virtual machines, valid both as regular expressions and as shell patterns. Nodes do not
 * reach each other through these.
 */
export const innerInterfaces = [
  ...['lo', 'docker[0-9]', `br-${'[0-9a-f]'.repeat(12)}`, 'veth', 'cni', 'flannel', 'kube-', 'cali'],
  ...['vxlan[.]calico', 'tunl', 'cilium', 'lxc', 'nodelocaldns', 'virbr', 'podman'],
];

const inner = new RegExp(`^(?:${innerInterfaces.join('|')})`);

/** Whether an interface belongs to containers or virtual machines. */
export function isInnerInterface(name: string): boolean {
  return inner.test(name);
}

/** The global addresses in the output of `ip -o addr` that are on no inner interface, and have none of the given flags. */
export function outerAddresses(
  lines: readonly string[],
  withoutFlags: readonly string[],
): readonly HostAddress[] {
  return parseAddresses(lines).filter(
    ({ interface: name, scope, words }) =>
      scope === 'global' && !isInnerInterface(name) && !withoutFlags.some((flag) => words.includes(flag)),
  );
}

/**
 * The addresses from which a node can reach other nodes: global addresses, without those of container networks, temporary ones,
 * which change daily, and the virtual IPs of the API, which move to other servers. Source: `ip -o addr`, fleet's keepalived
 * configuration.
 */
export const nodeAddresses: Fact<readonly string[]> = {
  key: 'address:node',
  sh: sh`[ -e ${vipConfigPath} ] || { ip -o addr show 2>/dev/null; exit 0; }
virtual=$(sed -n 's|^ *\\([0-9a-f.:]*/[0-9]*\\)$| \\1 |p' ${vipConfigPath} 2>/dev/null)
ip -o addr show 2>/dev/null | grep -vF "\${virtual:-no address}"; true`,
  parse: ({ stdout }) => parseNodeAddresses(stdout),
};

export function parseNodeAddresses(stdout: string): readonly string[] {
  const usable = outerAddresses(stdout.split('\n'), ['temporary', 'deprecated', 'tentative']);
  return [...new Set(usable.map(({ address }) => address))];
}

/** Whether ufw also filters IPv6. If not, it refuses rules with IPv6 addresses. Source: /etc/default/ufw. */
export const ufwFiltersIpv6: Fact<boolean> = {
  key: 'firewall:ufw-ipv6',
  sh: sh`[ -d /etc/ufw ] && sed -n 's/^ *IPV6=//p' /etc/default/ufw 2>/dev/null; true`,
  parse: ({ stdout }) => !/^["']?no\b/i.test(stdout.trim()),
};

/** Whether ufw can name VRRP in a rule, as it can since 0.36.2. Source: ufw's protocol list. */
export const ufwSupportsVrrp: Fact<boolean> = {
  key: 'firewall:ufw-vrrp',
  sh: sh`[ -d /etc/ufw ] && grep -qs '"vrrp"' /usr/lib/python3*/*-packages/ufw/util.py && echo yes; true`,
  parse: ({ stdout }) => stdout.startsWith('yes'),
};

/** A zone or policy: its target, and what it allows, in the form of `zoneEntries`. */
export interface FirewalldPart {
  readonly target: string;
  readonly entries: ReadonlySet<string>;
}

export interface K3sFirewalld {
  readonly installed: boolean;
  readonly running: boolean;
  /** False before firewalld 0.9. */
  readonly hasPolicies: boolean;
  readonly zones: ReadonlyMap<string, FirewalldPart>;
  readonly permanentZones: ReadonlyMap<string, FirewalldPart>;
  readonly policies: ReadonlyMap<string, FirewalldPart>;
  /** Active entries of fleet's ipsets. */
  readonly ipsets: ReadonlyMap<string, ReadonlySet<string>>;
  /** Contents of fleet's files, by path. */
  readonly files: ReadonlyMap<string, string>;
}

/** Source: firewall-cmd, /etc/firewalld. */
export const k3sFirewalld: Fact<K3sFirewalld> = {
  key: 'firewall:k3s-firewalld',
  sh: sh`d=${firewalldFolder} n=${managedPrefix}
for f in "$d/zones/$n"*.xml "$d/policies/$n"*.xml "$d/ipsets/$n"*.xml; do
  if [ -f "$f" ]; then echo "=file $f"; cat "$f"; fi
done
if command -v firewall-cmd >/dev/null 2>&1; then
  echo =installed
  if firewall-cmd --state >/dev/null 2>&1; then
    echo =running
    echo =zones; firewall-cmd --list-all-zones 2>/dev/null
    echo =permanent; firewall-cmd --permanent --list-all-zones 2>/dev/null
    if p=$(firewall-cmd --list-all-policies 2>/dev/null); then echo =policies; printf '%s\\n' "$p"; fi
    for f in "$d/ipsets/$n"*.xml; do
      if [ -f "$f" ]; then s=\${f##*/}; s=\${s%.xml}; echo "=ipset $s"; firewall-cmd --ipset="$s" --get-entries 2>/dev/null; fi
    done
  fi
fi; true`,
  parse: ({ stdout }) => parseK3sFirewalld(stdout),
};

/** The output has sections, each starting with a line `=kind name`. */
export function parseK3sFirewalld(stdout: string): K3sFirewalld {
  const parts = new Map<string, string>();
  for (const part of `\n${stdout}`.split('\n=').slice(1)) {
    const end = part.indexOf('\n');
    if (end < 0) parts.set(part, '');
    else parts.set(part.slice(0, end), part.slice(end + 1));
  }
  const named = (kind: string): [string, string][] =>
    [...parts].flatMap(([head, text]) =>
      head.startsWith(`${kind} `) ? [[head.slice(kind.length + 1), text] as [string, string]] : [],
    );
  const words = (text: string): readonly string[] => text.split(/\s+/).filter((word) => word !== '');
  return {
    installed: parts.has('installed'),
    running: parts.has('running'),
    hasPolicies: parts.has('policies'),
    zones: parseParts(parts.get('zones') ?? ''),
    permanentZones: parseParts(parts.get('permanent') ?? ''),
    policies: parseParts(parts.get('policies') ?? ''),
    ipsets: new Map(named('ipset').map(([name, text]) => [name, new Set(words(text))])),
    files: new Map(named('file').map(([path, text]) => [path, text.replace(/\n*$/, '\n')])),
  };
}

// public (default, active)
//   target: default
//   ports: 6443/tcp
function parseParts(listing: string): ReadonlyMap<string, FirewalldPart> {
  const found = new Map<string, FirewalldPart>();
  for (const block of listing.split(/\n(?=\S)/)) {
    const name = /^(\S+)/.exec(block)?.[1];
    if (name === undefined) continue;
    found.set(name, {
      target: /^ {2}target: (\S+)/m.exec(block)?.[1] ?? 'default',
      entries: zoneEntries(block),
    });
  }
  return found;
}
