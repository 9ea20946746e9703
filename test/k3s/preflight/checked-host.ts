import { noContent } from '../../../src/ansible/facts/file.ts';
import { type HostFacts, parseHostFacts } from '../../../src/ansible/facts/host.ts';
import { preflight } from '../../../src/k3s/preflight/all-findings.ts';
import type { Finding } from '../../../src/k3s/preflight/finding.ts';
import { ownFacts, type PreflightResults, preflightHost } from '../../../src/k3s/preflight/host-queries.ts';
import { runIn } from '../../ansible/steps/here.ts';
import { type Nodes, nodesOf } from '../rules/inventory-of.ts';

const factsText = (name: string): string => `===os
ID=debian
===uname
x86_64
6.1.0
#1
${name}
===init
systemd
===mem
MemTotal: 4000000 kB
===addresses
1: lo    inet 127.0.0.1/8 scope host lo
2: eth0    inet 10.0.0.1/24 scope global eth0
2: eth0    inet6 fd00::1/64 scope global
3: docker0    inet 172.17.0.1/16 scope global docker0
===route4
default via 10.0.0.254 dev eth0 src 10.0.0.1
===mtu
/sys/class/net/eth0 1500
/sys/class/net/eth1 1500
===dns
nameserver 10.0.0.254
===cgroup
2
memory
`;

/** A host with the interfaces eth0 (10.0.0.1, fd00::1), docker0, and eth1 without an address. */
export function factsOf(name: string): HostFacts {
  return parseHostFacts({ stdout: factsText(name), stderr: '', code: 0 });
}

export interface CheckedHost extends Nodes {
  /** Default: `s1`. */
  readonly on?: string;
  readonly answers?: Partial<PreflightResults>;
  readonly facts?: Partial<HostFacts>;
  /** The answers of `s1`, if it is checked together with another host. */
  readonly server?: Partial<PreflightResults>;
}

/** The findings for a host without k3s. Its files and programs are those of this machine, where the real script looks for them. */
export async function findingsFor({
  on = 's1',
  answers,
  facts,
  server,
  ...nodes
}: CheckedHost): Promise<readonly Finding[]> {
  const views = await nodesOf({ agents: on === 'a1' ? ['a1'] : [], ...nodes });
  const checked = (name: string, own: Partial<PreflightResults>) => {
    const { fleet } = views(name);
    const { unmet } = ownFacts(name, fleet);
    const all = {
      server: { state: 'absent' },
      agent: { state: 'absent' },
      config: noContent,
      parts: [],
      written: new Map(),
      unmet: unmet.parse(runIn('dash', unmet.sh)),
      ...own,
    } as PreflightResults;
    const host = fleet.hosts.get(name);
    return (host && preflightHost(host, fleet, all, 100)) ?? [];
  };
  const hosts = [
    server === undefined ? [] : checked('s1', { facts: factsOf('s1'), ...server }),
    checked(on, { facts: { ...factsOf(on), ...facts }, ...answers }),
  ];
  return preflight(hosts.flat()).filter(({ host }) => host === on);
}

/** `error file: it has no …` for each finding. */
export async function summaryFor(host: CheckedHost): Promise<readonly string[]> {
  return (await findingsFor(host)).map(
    ({ severity, check, evidence }) => `${severity} ${check}: ${evidence}`,
  );
}
