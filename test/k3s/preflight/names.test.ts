import { chmodSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { loadFleet } from '../../../src/ansible/inventory/load-fleet.ts';
import { raw } from '../../../src/core/shell.ts';
import { k3sHostsStep, withBlock } from '../../../src/k3s/host/hosts.ts';
import { k3sNode } from '../../../src/k3s/node-view/node.ts';
import { lookupChecks } from '../../../src/k3s/preflight/dns-findings.ts';
import { parseReached, reachOf } from '../../../src/k3s/preflight/facts/reach.ts';
import { neededNames } from '../../../src/k3s/preflight/needed-names.ts';
import { runIn } from '../../ansible/steps/here.ts';
import { reportOf } from '../network/machines.ts';
import { decided, type Nodes, nodesOf } from '../rules/inventory-of.ts';
import { findingsOf } from './checked-host.ts';

const nothing = {
  tcp: [],
  udp: [],
  paths: [],
  resolvConf: '/dev/null',
  circle: { addresses: [], skip: [], ports: [] },
};

/** Asks a host whose libnss-mdns knows names ending in .local, and whose DNS knows dns.lan. */
function heard(names: readonly string[], getent: string): ReturnType<typeof parseReached> {
  const folder = mkdtempSync(join(tmpdir(), 'getent-'));
  writeFileSync(join(folder, 'getent'), `#!/bin/sh\n${getent}\n`);
  chmodSync(join(folder, 'getent'), 0o755);
  const { text } = reachOf({ ...nothing, names }).sh;
  return parseReached(runIn('dash', raw(`PATH=${folder}:$PATH; export PATH\n${text}`)).stdout);
}

const glibc = `case "$*" in
  '-s files passwd root') ;;
  '-s hosts:files hosts '*) exit 2 ;;
  *dns.lan) echo "10.0.0.5 dns.lan" ;;
  '-s hosts:files dns hosts '*) exit 2 ;;
  *.local) echo "192.168.1.17 STREAM pi.local" ;;
  *) exit 2 ;;
esac`;
/** Its getent is a script without options, and there are no modules. */
const musl = `case "$1:$2" in hosts:dns.lan) echo 10.0.0.5 ;; *) exit 2 ;; esac`;

describe('a name', () => {
  it('that only another module knows is told apart, with its address', () => {
    const { ways, heard: addresses } = heard(['pi.local', 'dns.lan', 'none.lan'], glibc);
    expect(Object.fromEntries(ways ?? [])).toEqual({
      'name pi.local': 'elsewhere',
      'name dns.lan': 'open',
      'name none.lan': 'refused',
    });
    expect(addresses?.get('pi.local')).toBe('192.168.1.17');
  });

  it('is asked for plainly where there are no modules', () => {
    const { ways } = heard(['dns.lan', 'pi.local'], musl);
    expect([ways?.get('name dns.lan'), ways?.get('name pi.local')]).toEqual(['open', 'refused']);
  });
});

describe('the names that k3s must resolve', () => {
  const namesOf = async (vars: Nodes['vars'], on = 's1'): Promise<readonly string[]> => {
    const host = await nodesOf({ servers: ['s1'], agents: ['a1'], vars });
    return neededNames(k3sNode(host(on)), k3sNode(host('s1'))).map(
      ({ name, what, isVital, from }) => `${name}: ${what} for ${from}${isVital ? '' : ', not vital'}`,
    );
  };

  it('may differ from node to node', async () => {
    const vars = { api_endpoint: "{{ 'pi.local' if inventory_hostname == 'a1' else '10.0.0.1' }}" };
    expect([await namesOf(vars), await namesOf(vars, 'a1')]).toEqual([[], ['pi.local: a server for nodes']]);
  });

  it.each<[NonNullable<Nodes['vars']>, readonly string[]]>([
    [{}, []],
    [{ api_endpoint: 'k3s.local' }, ['k3s.local: a server for nodes, not vital']],
    [
      { server_config_yaml: 'datastore-endpoint: "postgres://k3s:pw@db.local:5432/k3s"' },
      ['db.local: the database for server'],
    ],
    [
      { server_config_yaml: 'datastore-endpoint: "mysql://k3s:p@ss@tcp(db.wins:3306)/k3s"' },
      ['db.wins: the database for server'],
    ],
    [
      { server_config_yaml: 'etcd-s3: true\netcd-s3-endpoint: nas.local:9000' },
      ['nas.local: the object store of snapshots for server, not vital'],
    ],
    [
      {
        registries_config_yaml:
          'mirrors:\n  docker.io:\n    endpoint: ["https://hub.local:5000/v2", "http://10.0.0.9"]\nconfigs:\n  "hub.local:5000": {}\n',
      },
      ['hub.local: a registry for nodes, not vital'],
    ],
    [
      {
        extra_server_args: '--system-default-registry=reg.local',
        registries_config_yaml:
          'mirrors:\n  reg.local:\n    endpoint: ["https://10.0.0.9:5000"]\nconfigs:\n  reg.local: {}\n  other.local: {}\n',
      },
      ['other.local: a registry for nodes, not vital'],
    ],
    [
      { extra_server_args: '--system-default-registry=reg.ldap:5000' },
      ['reg.ldap: a registry for nodes, not vital'],
    ],
  ])('with %j are %j', async (vars, names) => {
    expect(await namesOf(vars)).toEqual(names);
  });
});

describe('a name that k3s will not find', () => {
  const found = async (vars: Nodes['vars'], isNew = true) => {
    const reached = {
      isNew,
      ways: new Map([['name pi.local', 'elsewhere']]),
      heard: new Map([['pi.local', '192.168.1.17']]),
      paths: new Map(),
    };
    const all = await findingsOf(lookupChecks, [{ name: 'a1', answers: { reached } }], vars);
    return all.map(({ severity, check, fix }) => `${severity} ${check}: ${fix.replace(/ More: .*/, '')}`);
  };

  it.each([true, false])('stops the run if it is a server, on a new host or not (%j)', async (isNew) => {
    expect(await found({ api_endpoint: 'pi.local' }, isNew)).toEqual([
      expect.stringMatching(/^error name: Set hosts_entries: true, .*ansible_host.*: 192\.168\.1\.17\.$/),
    ]);
  });

  it('is a warning if k3s starts without it, and nothing if this node does not need it', async () => {
    expect(await found({ agent_config_yaml: 'system-default-registry: pi.local' })).toEqual([
      expect.stringMatching(/^warning name: Use its address .*\/etc\/hosts .*: 192\.168\.1\.17 pi\.local\.$/),
    ]);
    expect(await found({ server_config_yaml: 'datastore-endpoint: postgres://pi.local/k3s' })).toEqual([]);
  });
});

describe('hosts_entries', () => {
  const of = (type: string) => {
    const observed = { type, mode: '0644', owner: 'root', group: 'root' };
    return { self: observed, followed: observed };
  };
  const names = ['s1.local', 'a1.local'];

  /** The text of /etc/hosts after the step. */
  const written = async (text: string, facts: ReadonlyMap<string, unknown>): Promise<string> => {
    const folder = mkdtempSync(join(tmpdir(), 'inventory-'));
    writeFileSync(
      join(folder, 'hosts.yml'),
      `k3s_cluster: {children: {server: {hosts: {s1.local: }}, agent: {hosts: {a1.local: }}}, vars: {hosts_entries: true}}`,
    );
    const fleet = await loadFleet({ sources: [join(folder, 'hosts.yml')] });
    const host = fleet.hosts.get('s1.local');
    if (host === undefined) throw new Error('no host');
    const view = { name: host.name, groups: host.groups, vars: host.vars, fleet, searchPath: [] };
    const plan = decided(
      k3sHostsStep,
      {
        file: of('file'),
        content: { sha256: 'x', text },
        parent: of('directory'),
        me: { user: 'root', group: 'root', uid: 0, home: '/root' },
        reports: facts,
        template: undefined,
      },
      view,
    );
    const [write] = plan.verdict === 'change' ? plan.actions : [];
    return write?.kind === 'write' ? String(write.content) : plan.because;
  };
  const at = (address: string) => reportOf({ cards: [`${address}/24`] });

  it('writes nodes that the inventory knows by name alone, with the address that they have', async () => {
    const facts = new Map(names.map((name, index) => [name, at(`192.168.1.${17 + index}`)]));
    expect(await written('127.0.0.1 localhost\n', facts)).toContain(
      '192.168.1.17 s1.local\n192.168.1.18 a1.local\n',
    );
  });

  it('keeps the line of a node that was not asked', async () => {
    const text = withBlock('', ['192.168.1.17 s1.local\n', '192.168.1.18 a1.local\n']);
    expect(await written(text, new Map([['s1.local', at('192.168.1.99')]]))).toContain(
      '192.168.1.99 s1.local\n192.168.1.18 a1.local\n',
    );
  });
});
