import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { noContent } from '../../../src/ansible/facts/file.ts';
import { type HostFacts, parseHostFacts } from '../../../src/ansible/facts/host.ts';
import { loadFleet } from '../../../src/ansible/inventory/load-fleet.ts';
import type { Fact } from '../../../src/engine/fact.ts';
import type { Fleet } from '../../../src/engine/fleet.ts';
import { type HostView, viewOf } from '../../../src/engine/step.ts';
import { allChecks } from '../../../src/k3s/preflight/all-checks.ts';
import { factOf } from '../../../src/k3s/preflight/check-query.ts';
import { checkedHost } from '../../../src/k3s/preflight/checked-host.ts';
import type { CheckList } from '../../../src/k3s/preflight/define-check.ts';
import type { Finding } from '../../../src/k3s/preflight/finding.ts';
import { queriesOf, runChecks } from '../../../src/k3s/preflight/run-checks.ts';
import { parseVersion } from '../../../src/k3s/rules/version.ts';
import { runIn } from '../../ansible/steps/here.ts';
import { inShell } from '../../kubernetes/api-with.ts';
import type { Nodes } from '../rules/inventory-of.ts';
import { stopped } from '../rules/seen-of.ts';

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

/** Query results, by the names under which the checks declare them. */
export type Answers = Readonly<Record<string, unknown>>;

/** Servers are `s1`, `s2` … at 10.0.0.1, 10.0.0.2 …, agents `a1` … at 10.0.1.1 …. */
export interface TestHost {
  readonly name: string;
  readonly vars?: Nodes['vars'];
  /** `service` is the result for the service of the host's role. Default: k3s is not installed. */
  readonly answers?: Answers | ((host: HostView) => Answers) | undefined;
  /** In place of those of `factsOf`. */
  readonly facts?: Partial<HostFacts> | undefined;
  /** The desired version. */
  readonly release?: string | undefined;
  /** The host is only in the inventory. */
  readonly isUnreachable?: boolean;
}

const isServer = ({ name }: TestHost): boolean => name.startsWith('s');

async function fleetOf(hosts: readonly TestHost[], vars: Nodes['vars']): Promise<Fleet> {
  const group = (members: readonly TestHost[], net: number) => ({
    hosts: Object.fromEntries(
      members.map(({ name, vars }) => [name, { ansible_host: `10.0.${net}.${name.slice(1)}`, ...vars }]),
    ),
  });
  const servers = hosts.some(isServer) ? hosts.filter(isServer) : [{ name: 's1' }];
  const children = {
    server: group(servers, 0),
    agent: group(
      hosts.filter((host) => !isServer(host)),
      1,
    ),
  };
  const folder = mkdtempSync(join(tmpdir(), 'fleet-inventory-'));
  try {
    const path = join(folder, 'inventory.yml');
    writeFileSync(
      path,
      stringify({ k3s_cluster: { children, vars: { k3s_version: 'v1.33.4+k3s1', ...vars } } }),
    );
    return await loadFleet({ sources: [path] });
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** The findings of some checks for the hosts of a real inventory. Without a server among them, it also has the unreachable `s1`. */
export async function findingsOf(
  checks: CheckList,
  hosts: readonly TestHost[],
  vars: Nodes['vars'] = {},
): Promise<readonly Finding[]> {
  const fleet = await fleetOf(hosts, vars);
  const queries = queriesOf(checks);
  const checked = hosts.flatMap((one) => {
    const { name, answers = {}, facts, release = '', isUnreachable } = one;
    const host = fleet.hosts.get(name);
    if (host === undefined || isUnreachable) return [];
    const { service = { ...stopped, state: 'absent' }, ...own } =
      typeof answers === 'function' ? answers(viewOf(host, fleet)) : answers;
    const undeclared = Object.keys(own).filter((query) => !queries.has(query));
    if (undeclared.length > 0) throw new Error(`no check declares ${undeclared.join(', ')}`);
    const results = {
      facts: { ...factsOf(name), ...facts },
      [isServer(one) ? 'server' : 'agent']: service,
      config: noContent,
      parts: [],
      written: new Map(),
      ...own,
    };
    return checkedHost(host, fleet, results, { askedMs: 300, release: parseVersion(release) }) ?? [];
  });
  return runChecks(checks, checked);
}

/** The fact that a query of the checks reads on a host. */
export function factNamed(name: string, host: HostView): Fact<unknown> {
  const query = queriesOf(allChecks).get(name);
  if (query === undefined || 'onControl' in query) throw new Error(`no check queries ${name} on hosts`);
  return inShell(factOf(query, host));
}

export interface CheckedHost extends Nodes {
  /** Default: `s1`. */
  readonly on?: string;
  readonly answers?: Answers;
  readonly facts?: Partial<HostFacts>;
  /** The answers of `s1`, if it is checked together with another host. */
  readonly server?: Answers;
}

/** The findings for a host without k3s. Its files and programs are those of this machine, where the real script looks for them. */
export async function findingsFor({
  on = 's1',
  answers,
  facts,
  server,
  servers = ['s1'],
  agents = on === 'a1' ? ['a1'] : [],
  vars,
}: CheckedHost): Promise<readonly Finding[]> {
  const withUnmet = (own: Answers | undefined) => (host: HostView) => {
    const unmet = factNamed('unmet', host);
    return { unmet: unmet.parse(runIn('dash', unmet.sh)), ...own };
  };
  const hosts = [...servers, ...agents].map(
    (name): TestHost =>
      name === on
        ? { name, facts, answers: withUnmet(answers) }
        : { name, answers: withUnmet(server), isUnreachable: name !== 's1' || server === undefined },
  );
  return (await findingsOf(allChecks, hosts, vars)).filter(({ host }) => host === on);
}

/** `error file: it has no …` for each finding. */
export async function summaryFor(host: CheckedHost): Promise<readonly string[]> {
  return (await findingsFor(host)).map(
    ({ severity, check, evidence }) => `${severity} ${check}: ${evidence}`,
  );
}
