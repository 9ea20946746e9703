import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import type { Content } from '../../../src/ansible/facts/file.ts';
import { noContent, noFile, sha256Of } from '../../../src/ansible/facts/file.ts';
import type { SelinuxMode } from '../../../src/ansible/facts/selinux.ts';
import { Secret } from '../../../src/core/secrets/secret.ts';
import type { InUse } from '../../../src/k3s/facts/in-use.ts';
import { type ServerData, serverData } from '../../../src/k3s/facts/server-data.ts';
import { k3sConfigStep } from '../../../src/k3s/node/config.ts';
import { k3sKubeletSwapStep, kubeletSwapPath } from '../../../src/k3s/node/kubelet-swap.ts';
import { k3sMembershipStep } from '../../../src/k3s/node/membership.ts';
import { k3sRegistriesStep } from '../../../src/k3s/registries/registries.ts';
import { configPath, fleetConfigPath, registriesPath } from '../../../src/k3s/rules/paths.ts';
import { mustParseVersion } from '../../../src/k3s/rules/version.ts';
import { reportOf } from '../network/machines.ts';
import { directories } from '../rules/identities-of.ts';
import {
  actionsIn,
  clusterToken,
  decided,
  type Nodes,
  nodesOf,
  password,
  phraseOf,
  settled,
  shownOf,
  writtenBy,
} from '../rules/inventory-of.ts';
import { dataOn, member, plainInstallation, running, noData as wiped } from '../rules/seen-of.ts';
import { MovedRoot } from './moved-root.ts';

const folder = { type: 'directory', mode: '0755', owner: 'root', group: 'root' } as const;
const me = { user: 'root', group: 'root', uid: 0, home: '/root' };

/** The answers for a file with this text, or for none. */
function site(text: string | undefined, mode = '0600') {
  const stat = { type: 'file', mode, owner: 'root', group: 'root' } as const;
  return {
    file: text === undefined ? noFile : { self: stat, followed: stat },
    content: text === undefined ? noContent : { sha256: sha256Of(text), text },
    parent: { self: folder, followed: folder },
    me,
    inUse: running,
  };
}

/** The same for a file that the inventory sets, with the contents that fleet has given it. */
function ownedSite(text: string | undefined, mode?: string, path?: string, written: readonly string[] = []) {
  return { ...site(text, mode), written: new Map(path === undefined ? [] : [[path, written.map(sha256Of)]]) };
}

/** The same for the step that also asks for the release. */
function ownSite(text: string | undefined, mode?: string, written?: readonly string[]) {
  return {
    ...ownedSite(text, mode, written && configPath, written),
    wanted: mustParseVersion('v1.33.4+k3s1'),
  };
}

describe('config.yaml', () => {
  const config = `token: ${password}\ntls-san:\n  - k3s.example.org\n`;
  const nodes = { vars: { server_config_yaml: config } };

  it.each<[string, Nodes, string | undefined]>([
    ['the user wrote, where the inventory says nothing', {}, 'disable: traefik\n'],
    ['none, where the inventory says nothing', {}, undefined],
    ['none, where it says only blanks', { vars: { server_config_yaml: '\n  \n' } }, undefined],
  ])('stays: %s', async (_name, given, text) => {
    expect(decided(k3sConfigStep, ownSite(text), (await nodesOf(given))('s1')).verdict).toBe('unchanged');
  });

  it('stays as the inventory has it, and is recorded once', async () => {
    const host = (await nodesOf(nodes))('s1');
    expect(decided(k3sConfigStep, ownSite(config, '0600', [config]), host).verdict).toBe('unchanged');
    expect(decided(k3sConfigStep, ownSite(config), host)).toMatchObject({ changesNothing: true });
    expect(settled(k3sConfigStep, ownSite(config), host).verdict).toBe('unchanged');
  });

  it('is removed with the setting, with a restart, unless somebody else has written it', async () => {
    const host = (await nodesOf())('s1');
    const plan = decided(k3sConfigStep, ownSite(config, '0600', ['older', config]), host);
    expect(actionsIn(plan)).toEqual([`remove ${configPath}`]);
    expect(plan).toMatchObject({ after: { inUse: { newerThanStart: [configPath] } } });
    expect(shownOf(plan)).not.toContain(password);
    expect(settled(k3sConfigStep, ownSite(config, '0600', [config]), host).verdict).toBe('unchanged');
    expect(decided(k3sConfigStep, ownSite(`${config}#\n`, '0600', [config]), host).verdict).toBe('unchanged');
  });

  it.each<[string, string | undefined, string]>([
    ['not there', undefined, '0600'],
    ['another', `token: old-${password}\n`, '0600'],
    ['readable by all', config, '0644'],
  ])('is put in place: %s', async (_name, text, mode) => {
    const host = (await nodesOf(nodes))('s1');
    const plan = decided(k3sConfigStep, ownSite(text, mode), host);
    expect(plan.verdict).toBe('change');
    if (text !== config) {
      expect(writtenBy(plan, configPath)).toEqual({ text: config, mode: '0600 root:root' });
      expect(plan).toMatchObject({ after: { inUse: { newerThanStart: [configPath] } } });
      // A change of the mode alone is no reason to restart k3s.
    } else expect(plan).not.toMatchObject({ after: { inUse: expect.anything() } });
    expect(settled(k3sConfigStep, ownSite(text, mode), host).verdict).toBe('unchanged');
  });

  it('is shown in the diff without its secrets', async () => {
    const plan = decided(
      k3sConfigStep,
      ownSite(`token: old-${password}\n# token: ${password}\n`),
      (await nodesOf(nodes))('s1'),
    );
    expect(shownOf(plan)).not.toContain(password);
    expect(plan).toMatchObject({
      diff: [
        {
          subject: configPath,
          before: 'token: [secret]\n# token: [secret]\n',
          after: 'token: [secret]\ntls-san:\n  - k3s.example.org\n',
        },
      ],
    });
  });

  it('has no diff if only a secret differs', async () => {
    const plan = decided(
      k3sConfigStep,
      ownSite(config.replace(password, 'other')),
      (await nodesOf(nodes))('s1'),
    );
    expect(plan.verdict).toBe('change');
    expect(shownOf(plan)).not.toMatch(/hunter2|other/);
  });

  it('of an agent has its own setting', async () => {
    const host = (
      await nodesOf({
        agents: ['a1'],
        vars: { server_config_yaml: config, agent_config_yaml: 'node-label: [a=b]' },
      })
    )('a1');
    expect(writtenBy(decided(k3sConfigStep, ownSite(undefined), host), configPath).text).toBe(
      'node-label: [a=b]\n',
    );
  });

  it('that is a folder is refused', async () => {
    const observed = { ...ownSite(undefined), file: { self: folder, followed: folder } };
    expect(decided(k3sConfigStep, observed, (await nodesOf(nodes))('s1'))).toMatchObject({
      verdict: 'refuse',
      because: expect.stringContaining('is a directory'),
    });
  });
});

describe('registries.yaml', () => {
  const text = `configs:\n  registry:\n    auth:\n      username: u\n      password: ${password}\n`;
  const nodes = { vars: { registries_config_yaml: text } };

  it('lets nodes share images of all registries if it names none itself', async () => {
    const written = async (vars: Record<string, unknown>) =>
      writtenBy(
        decided(
          k3sRegistriesStep,
          ownedSite(undefined),
          (await nodesOf({ vars: { embedded_registry: true, ...vars } }))('s1'),
        ),
        registriesPath,
      );
    expect(await written({})).toEqual({ text: 'mirrors:\n  "*":\n', mode: '0600 root:root' });
    expect((await written(nodes.vars)).text).toBe(`${text}mirrors:\n  "*":\n`);
    const own = 'mirrors:\n  docker.io:\n';
    expect((await written({ registries_config_yaml: own })).text).toBe(own);
  });

  it('stays if it is right or the inventory does not set it', async () => {
    expect(
      decided(
        k3sRegistriesStep,
        ownedSite(text, '0600', registriesPath, [text]),
        (await nodesOf(nodes))('s1'),
      ).verdict,
    ).toBe('unchanged');
    expect(decided(k3sRegistriesStep, ownedSite('mirrors: {}\n'), (await nodesOf())('s1')).verdict).toBe(
      'unchanged',
    );
  });

  it('is removed with the setting, without showing any of it', async () => {
    const plan = decided(
      k3sRegistriesStep,
      ownedSite(text, '0600', registriesPath, [text]),
      (await nodesOf())('s1'),
    );
    expect(actionsIn(plan)).toEqual([`remove ${registriesPath}`]);
    expect(shownOf(plan)).not.toContain(password);
  });

  it.each([undefined, `configs: {x: {auth: {password: old-${password}}}}\n`])(
    'is put in place over %j, and none of it is shown',
    async (before) => {
      const host = (await nodesOf(nodes))('s1');
      const plan = decided(k3sRegistriesStep, ownedSite(before), host);
      expect(writtenBy(plan, registriesPath)).toEqual({ text, mode: '0600 root:root' });
      expect(shownOf(plan)).not.toContain(password);
      expect(plan).toMatchObject({ after: { inUse: { newerThanStart: [registriesPath] } } });
      expect(settled(k3sRegistriesStep, ownedSite(before), host).verdict).toBe('unchanged');
    },
  );
});

describe('how a node joins its cluster', () => {
  const three = { servers: ['s1', 's2', 's3'] };
  const sqlite: ServerData = dataOn.sqlite;
  const all = (...data: readonly (ServerData | undefined)[]) =>
    new Map(data.map((one, index) => [`s${index + 1}`, one] as const));

  const planFor = async (
    host: string,
    nodes: Nodes,
    servers: ReadonlyMap<string, ServerData | undefined>,
    onDisk?: string,
    selinux: SelinuxMode = 'disabled',
    ports: ReadonlyMap<string, Content> = new Map(),
  ) =>
    decided(
      k3sMembershipStep,
      {
        ...site(onDisk),
        servers,
        selinux: { inUse: selinux, onDisk: undefined, policy: '' },
        iptables: undefined,
        ports,
        keptConfig: undefined,
        report: reportOf({ cards: [], ran: onDisk }),
        there: plainInstallation,
      },
      (await nodesOf(nodes))(host),
    );

  it.each<[string, InUse, string | undefined, boolean]>([
    ['an adopted server', running, undefined, false],
    ['a server that has the name already', running, 'tls-san:\n  - 10.0.0.1\n', true],
    ['a new server', { ...running, state: 'absent' }, undefined, true],
  ])('names its own address in its certificate: %s', async (_case, inUse, onDisk, isNamed) => {
    const selinux = { inUse: 'disabled', onDisk: undefined, policy: '' };
    const observed = {
      ...site(onDisk),
      inUse,
      servers: all(member),
      ports: new Map(),
      selinux,
      iptables: undefined,
      report: reportOf({ cards: ['10.0.0.1/24'], ran: onDisk }),
      there: plainInstallation,
      keptConfig: undefined,
    };
    const plan = decided(k3sMembershipStep, observed, (await nodesOf({}))('s1'));
    const text = plan.verdict === 'change' ? writtenBy(plan, fleetConfigPath).text : (onDisk ?? '');
    expect(text.includes('10.0.0.1')).toBe(isNamed);
  });

  it('keeps the order of its keys, because k3s restarts if the file differs', async () => {
    const vars = {
      embedded_registry: true,
      flannel_iface: 'eth1',
      node_ip: '10.0.0.1',
      service_cidr: '10.9.0.0/16',
      cluster_cidr: '10.8.0.0/16',
      api_port: 7443,
      k3s_server_location: '/data',
    };
    const linesOf = async (host: string) => {
      const plan = await planFor(host, { agents: ['a1'], vars }, all(wiped), undefined, 'enforcing');
      return writtenBy(plan, fleetConfigPath).text.trimEnd().split('\n').slice(1);
    };
    const [first, last] = [
      ['data-dir: /data', 'selinux: true'],
      ['node-ip: 10.0.0.1', 'flannel-iface: eth1'],
    ];
    expect(await linesOf('a1')).toEqual([...first, ...last]);
    expect(await linesOf('s1')).toEqual([
      ...first,
      'https-listen-port: 7443',
      'cluster-cidr: 10.8.0.0/16',
      'service-cidr: 10.9.0.0/16',
      'embedded-registry: true',
      ...last,
    ]);
  });

  it('enables SELinux in k3s if it is enforcing, on servers and agents, unless the user has set it', async () => {
    const contentOf = async (host: string, nodes: Nodes, mode: SelinuxMode) =>
      JSON.stringify(await planFor(host, nodes, all(wiped), undefined, mode));
    expect(await contentOf('s1', {}, 'enforcing')).toContain('selinux: true');
    expect(await contentOf('s1', {}, 'permissive')).not.toContain('selinux');
    expect(
      await contentOf('s1', { vars: { extra_server_args: '--selinux=false' } }, 'enforcing'),
    ).not.toContain('selinux: true');
  });

  it.each<[string, string, Nodes, ReadonlyMap<string, ServerData | undefined>, Record<string, unknown>]>([
    ['a single server', 's1', {}, all(wiped), { 'tls-san+': ['10.0.0.1'] }],
    [
      'a server whose nodes hand images on',
      's1',
      { vars: { embedded_registry: true } },
      all(wiped),
      { 'tls-san+': ['10.0.0.1'], 'embedded-registry': true },
    ],
    [
      'a server whose own config says that they do not',
      's1',
      { vars: { embedded_registry: true, server_config_yaml: 'embedded-registry: false' } },
      all(wiped),
      { 'tls-san+': ['10.0.0.1'] },
    ],
    [
      'the first of three',
      's1',
      three,
      all(wiped, wiped, wiped),
      { 'cluster-init': true, 'tls-san+': ['10.0.0.1'] },
    ],
    [
      'the second of three',
      's2',
      three,
      all(wiped, wiped, wiped),
      { server: 'https://10.0.0.1:6443', 'tls-san+': ['10.0.0.2'] },
    ],
    [
      'a wiped first one',
      's1',
      three,
      all(wiped, member, member),
      { server: 'https://10.0.0.2:6443', 'tls-san+': ['10.0.0.1'] },
    ],
    [
      'a wiped first one that is the endpoint itself',
      's1',
      { ...three, vars: { api_endpoint: '10.0.0.1' } },
      all(wiped, member, member),
      { server: 'https://10.0.0.2:6443', 'tls-san+': ['10.0.0.1'] },
    ],
    [
      'a wiped first one that the endpoint names',
      's1',
      { ...three, vars: { api_endpoint: 's1' } },
      all(wiped, member, member),
      { server: 'https://10.0.0.2:6443', 'tls-san+': ['s1', '10.0.0.1'] },
    ],
    [
      'one that joins through the endpoint for all',
      's3',
      { ...three, vars: { api_endpoint: 'vip.example.org', api_port: 8443 } },
      all(member, member, wiped),
      {
        server: 'https://vip.example.org:8443',
        'tls-san+': ['vip.example.org', '10.0.0.3'],
      },
    ],
    [
      'one on SQLite that grows',
      's1',
      { servers: ['s1', 's2'] },
      all(sqlite, wiped),
      { 'cluster-init': true, 'tls-san+': ['10.0.0.1'] },
    ],
    [
      'an external datastore',
      's2',
      { ...three, vars: { use_external_database: true } },
      all(wiped, wiped, wiped),
      { 'tls-san+': ['10.0.0.2'] },
    ],
    [
      'an external datastore that only an install variable names',
      's1',
      { ...three, vars: { extra_install_envs: { K3S_DATASTORE_ENDPOINT: 'postgres://u:p@db/k3s' } } },
      all(wiped, wiped, wiped),
      { 'tls-san+': ['10.0.0.1'] },
    ],
    [
      'an external datastore in the config',
      's1',
      { ...three, vars: { server_config_yaml: 'datastore-endpoint: x' } },
      all(wiped, wiped, wiped),
      { 'tls-san+': ['10.0.0.1'] },
    ],
    [
      'an external datastore in the arguments',
      's1',
      { ...three, vars: { extra_server_args: '--datastore-endpoint=x' } },
      all(wiped, wiped, wiped),
      { 'tls-san+': ['10.0.0.1'] },
    ],
    [
      'what the user says himself',
      's1',
      { ...three, vars: { server_config_yaml: 'cluster-init: true\ntls-san: [a]\n' } },
      all(wiped, wiped, wiped),
      { 'tls-san+': ['10.0.0.1'] },
    ],
    [
      'what the user says in arguments',
      's2',
      { ...three, vars: { extra_server_args: '--server https://x:6443 --tls-san=b' } },
      all(wiped, wiped, wiped),
      { 'tls-san+': ['10.0.0.2'] },
    ],
    [
      'networks and names',
      's1',
      {
        vars: {
          cluster_cidr: '10.52.0.0/16',
          service_cidr: '10.53.0.0/16',
          opt_tls_san: ['x', '10.0.0.1'],
          k3s_server_location: '/data/k3s',
        },
      },
      all(wiped),
      {
        'data-dir': '/data/k3s',
        'cluster-cidr': '10.52.0.0/16',
        'service-cidr': '10.53.0.0/16',
        'tls-san+': ['10.0.0.1', 'x'],
      },
    ],
  ])('%s', async (_name, host, nodes, servers, config) => {
    const plan = await planFor(host, nodes, servers);
    expect(parse(writtenBy(plan, fleetConfigPath).text)).toEqual(config);
    expect(shownOf(plan)).not.toContain(password);
  });

  it.each([
    'etcd-backup-1798740000/member/wal/0.wal',
    'etcd-old-1798740000/member/wal/0.wal',
    'etcd.broken/member/wal/0.wal',
    'etcd-tmp/member/snap/db',
    'etcd/member/snap/db',
    'etcd/name',
    'state.db.migrated',
  ])('of a first server that has only db/%s makes it join', async (file) => {
    const folder = '/var/lib/rancher/k3s';
    const began = 'cluster-init: true\n';
    const files = {
      [fleetConfigPath]: began,
      [`${folder}/server/token`]: '',
      [`${folder}/server/db/${file}`]: '',
    };
    const data = new MovedRoot(files).ask(serverData(directories));
    const plan = await planFor('s1', three, all(data, member, member), began);
    expect(parse(writtenBy(plan, fleetConfigPath).text)).toEqual({
      server: 'https://10.0.0.2:6443',
      'tls-san+': ['10.0.0.1'],
    });
  });

  it.each(['server: https://10.0.0.9:6443\n', 'cluster-init: true\n'])(
    'of a member that began with %j stays written',
    async (began) => {
      const plan = await planFor('s1', three, all(member, member, member), began);
      expect(parse(writtenBy(plan, fleetConfigPath).text)).toEqual({
        ...parse(began),
        'tls-san+': ['10.0.0.1'],
      });
      const text = writtenBy(plan, fleetConfigPath).text;
      expect((await planFor('s1', three, all(member, member, member), text)).verdict).toBe('unchanged');
    },
  );

  it('a server stays at the port where an earlier release put it, and new servers join it there', async () => {
    const behind = { ...three, vars: { api_endpoint: 'lb.example.org', api_port: 8443 } };
    const old = 'https-listen-port: 8443\ntls-san:\n  - lb.example.org\n  - 10.0.0.1\n';
    const wrote = (...texts: readonly (string | undefined)[]) =>
      new Map(texts.map((text, index) => [`s${index + 1}`, { sha256: undefined, text }] as const));
    const portOf = async (host: string, ports: ReadonlyMap<string, Content>, onDisk?: string) =>
      parse(
        writtenBy(
          await planFor(host, behind, all(member, member, wiped), onDisk, 'disabled', ports),
          fleetConfigPath,
        ).text,
      )['https-listen-port'];
    expect(await portOf('s1', wrote(old, old, undefined), old)).toBe(8443);
    expect(await portOf('s3', wrote(old, old, undefined))).toBe(8443);
    const usual = 'tls-san:\n  - x\n';
    expect(await portOf('s1', wrote(usual, old, undefined), usual)).toBe(undefined);
    expect(await portOf('s3', wrote(usual, usual, undefined))).toBe(undefined);
  });

  it('gives the reason for joining or starting a cluster', async () => {
    expect((await planFor('s1', three, all(wiped, member, member))).because).toContain(
      's2, s3 have the cluster',
    );
    expect((await planFor('s1', three, all(wiped, wiped, wiped))).because).toContain(
      'no server has a cluster yet',
    );
  });

  it('is refused if a second cluster could result', async () => {
    const other = { ...member, token: new Secret(clusterToken.replaceAll('a'.repeat(64), 'b'.repeat(64))) };
    for (const servers of [all(wiped, undefined, wiped), all(wiped, member, other)]) {
      const plan = await planFor('s1', three, servers);
      expect(plan.verdict).toBe('refuse');
      expect(shownOf(plan)).not.toContain(password);
    }
  });

  it('needs no file on agents', async () => {
    const plan = await planFor('a1', { agents: ['a1'] }, new Map());
    expect([plan.verdict, actionsIn(plan)]).toEqual(['unchanged', []]);
  });
});

describe('the summary of a change', () => {
  const text = 'debug: true\n';

  it.each([
    ['wrote config.yaml', text, ownSite(undefined)],
    [
      'set the owner and mode of config.yaml',
      `token: ${password}\n`,
      ownSite(`token: ${password}\n`, '0644'),
    ],
    ['recorded config.yaml as managed', text, ownSite(text)],
    ['removed config.yaml', '', ownSite(text, '0600', [text])],
  ])('is: %s', async (phrase, desired, observed) => {
    const host = (await nodesOf({ vars: { server_config_yaml: desired } }))('s1');
    expect(phraseOf(k3sConfigStep, decided(k3sConfigStep, observed, host))).toBe(phrase);
  });

  it('names registries.yaml', async () => {
    const observed = ownedSite(text, '0600', registriesPath, [text]);
    const plan = decided(k3sRegistriesStep, observed, (await nodesOf())('s1'));
    expect(phraseOf(k3sRegistriesStep, plan)).toBe('removed registries.yaml');
  });

  it('tells the swap settings from their mode and their removal', async () => {
    const swap = async (mode: string, found: string | undefined) => {
      const { inUse: _, ...file } = site(found);
      const observed = { ...file, facts: { cgroupVersion: 2 }, config: noContent, copies: [] };
      return decided(k3sKubeletSwapStep, observed, (await nodesOf({ vars: { swap: mode } }))('s1'));
    };
    const first = await swap('limited', undefined);
    const written = writtenBy(first, kubeletSwapPath).text;
    const plans = [first, await swap('limited', written), await swap('keep', written)];
    expect(plans.map((plan) => phraseOf(k3sKubeletSwapStep, plan))).toEqual([
      'allowed pods to use swap',
      'set the owner and mode of the swap settings of the kubelet',
      'removed the swap settings of the kubelet',
    ]);
  });
});
