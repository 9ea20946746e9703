import { isIPv6 } from 'node:net';
import { firewalldFolder, type K3sFirewalld, managedPrefix } from '../facts/firewall.ts';
import { containsNetwork, portText } from '../network/rules/network-needs.ts';
import type { FirewallNeeds, ResolvedOpening } from './firewall-needs.ts';

export const podsZone = `${managedPrefix}-pods`;
export const nodesPolicy = `${managedPrefix}-nodes`;
/** firewalld allows 18 characters. */
export const forwardPolicy = `${managedPrefix}-forward`;
export const policyPath = `${firewalldFolder}/policies/${nodesPolicy}.xml`;

/** fleet's files for firewalld, and the entries that firewalld must report once it has loaded them. */
export interface Desired {
  readonly files: ReadonlyMap<string, string>;
  readonly ipsets: ReadonlyMap<string, ReadonlySet<string>>;
  readonly zoneEntries: ReadonlySet<string>;
  readonly policyEntries: ReadonlySet<string>;
  readonly forwardEntries: ReadonlySet<string>;
}

/** The rules of a policy: their XML, by the entry that firewalld reports. */
type Rules = Map<string, string>;

type Family = 'ipv4' | 'ipv6';

function familyOf(network: string): Family {
  return isIPv6(network.split('/')[0] ?? '') ? 'ipv6' : 'ipv4';
}

export function desiredOf(needs: FirewallNeeds, elsewhere: ReadonlySet<string>): Desired {
  const networks = [...new Set([...needs.pods, ...needs.services])].filter(
    (network) => !elsewhere.has(network),
  );
  const files = new Map<string, string>();
  const ipsets = new Map<string, ReadonlySet<string>>();
  const input: Rules = new Map();
  const forward: Rules = new Map();
  const allow = (rules: Rules, group: string, listed: readonly string[], what: string): void => {
    // firewalld refuses entries that overlap.
    const wide = listed.filter((source) => source.includes('/'));
    const sources = listed.filter(
      (one) => !wide.some((other) => other !== one && containsNetwork(other, one)),
    );
    for (const family of ['ipv4', 'ipv6'] as const) {
      const own = sources.filter((source) => familyOf(source) === family);
      if (own.length === 0) continue;
      const name = `${managedPrefix}-${group}-${family}`;
      ipsets.set(name, new Set(own));
      files.set(`${firewalldFolder}/ipsets/${name}.xml`, ipsetXml(family, own));
      rules.set(
        `rich rule family="${family}" source ipset="${name}" ${what} accept`,
        `<rule family="${family}"><source ipset="${name}"/><${what}/><accept/></rule>`,
      );
    }
  };
  for (const opening of needs.openings) {
    const port = portText(opening);
    if (opening.sources.includes('any')) {
      input.set(`port ${port}/${opening.protocol}`, `<port port="${port}" protocol="${opening.protocol}"/>`);
      continue;
    }
    allow(input, opening.group, opening.sources, `port port="${port}" protocol="${opening.protocol}"`);
  }
  allow(input, 'servers', needs.vrrp, 'protocol value="vrrp"');
  for (const network of needs.pods) {
    const nodes = needs.podClients.filter((address) => familyOf(address) === familyOf(network));
    allow(forward, 'nodes', nodes, `destination address="${network}"`);
  }
  if (networks.length > 0) {
    files.set(
      `${firewalldFolder}/zones/${podsZone}.xml`,
      xml([
        '<zone target="ACCEPT">',
        `  <short>${podsZone}</short>`,
        '  <description>Written by fleet: the networks of the pods and services of k3s.</description>',
        ...networks.map((network) => `  <source address="${network}"/>`),
        '</zone>',
      ]),
    );
  }
  files.set(policyPath, policyXml(nodesPolicy, 'the ports that k3s needs', 'HOST', input));
  // To any zone, because the pods may be in one of the user.
  if (forward.size > 0)
    files.set(
      `${firewalldFolder}/policies/${forwardPolicy}.xml`,
      policyXml(forwardPolicy, 'from the nodes to the pods of k3s', 'ANY', forward),
    );
  return {
    files,
    ipsets,
    zoneEntries: new Set(networks.map((network) => `source ${network}`)),
    policyEntries: new Set(input.keys()),
    forwardEntries: new Set(forward.keys()),
  };
}

/** The addresses of a group in fleet's files. */
export function writtenSources({ files }: K3sFirewalld, group: ResolvedOpening['group']): readonly string[] {
  return ['ipv4', 'ipv6'].flatMap((family) => {
    const text = files.get(`${firewalldFolder}/ipsets/${managedPrefix}-${group}-${family}.xml`) ?? '';
    return [...text.matchAll(/<entry>([^<]+)<\/entry>/g)].map(([, entry = '']) => entry);
  });
}

/** The API clients in fleet's files; `undefined` without such files. */
export function firewalldClients(firewalld: K3sFirewalld): readonly string[] | undefined {
  if (firewalld.files.size === 0) return undefined;
  if (/^ *<port /m.test(firewalld.files.get(policyPath) ?? '')) return ['any'];
  return writtenSources(firewalld, 'clients');
}

function policyXml(name: string, description: string, egress: 'HOST' | 'ANY', rules: Rules): string {
  return xml([
    '<policy priority="-100" target="CONTINUE">',
    `  <short>${name}</short>`,
    `  <description>Written by fleet: ${description}.</description>`,
    '  <ingress-zone name="ANY"/>',
    `  <egress-zone name="${egress}"/>`,
    ...[...rules.values()].map((rule) => `  ${rule}`),
    '</policy>',
  ]);
}

function ipsetXml(family: Family, sources: readonly string[]): string {
  return xml([
    '<ipset type="hash:net">',
    ...(family === 'ipv6' ? ['  <option name="family" value="inet6"/>'] : []),
    ...sources.map((source) => `  <entry>${source}</entry>`),
    '</ipset>',
  ]);
}

function xml(rows: readonly string[]): string {
  return `${['<?xml version="1.0" encoding="utf-8"?>', ...rows].join('\n')}\n`;
}
