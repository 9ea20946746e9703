import { describe, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { Secret } from '../../../src/core/secrets/secret.ts';
import type { ConfigPart } from '../../../src/k3s/facts/config-parts.ts';
import type { Installation } from '../../../src/k3s/facts/installation.ts';
import type { ServerData } from '../../../src/k3s/facts/server-data.ts';
import { k3sDatastoreStep } from '../../../src/k3s/preflight/datastore.ts';
import { k3sFixedSettingsStep } from '../../../src/k3s/preflight/fixed-settings.ts';
import { k3sReleaseStep } from '../../../src/k3s/preflight/release.ts';
import { k3sTokenMovableStep } from '../../../src/k3s/rotation/token-movable.ts';
import { configPath } from '../../../src/k3s/rules/paths.ts';
import { mustParseVersion, parseVersion } from '../../../src/k3s/rules/version.ts';
import { rotating } from '../rules/identities-of.ts';
import { type AnyPlan, decided, nodesOf, shownOf } from '../rules/inventory-of.ts';
import { dataOn, noData, plainInstallation } from '../rules/seen-of.ts';

/** Refusals before anything is changed on any host. */

const ca = 'a'.repeat(64);
const live = (password = 'the-live-password', hash = ca): Secret =>
  new Secret(`K10${hash}::server:${password}`);
const member: ServerData = { ...dataOn.etcd, token: live() };

interface Cluster {
  readonly on?: string;
  /** The current inventory. */
  readonly vars?: Readonly<Record<string, unknown>>;
  /** The settings with which the node was started. */
  readonly config?: Readonly<Record<string, unknown>>;
  readonly added?: Readonly<Record<string, unknown>>;
  /** Other files in config.yaml.d. */
  readonly parts?: readonly ConfigPart[];
  readonly args?: readonly string[] | undefined;
  readonly env?: Readonly<Record<string, string>>;
  readonly data?: ServerData;
  readonly release?: string;
  /** Whether fleet has written config.yaml. */
  readonly isWritten?: boolean;
  /** Default: true. */
  readonly hasJoined?: boolean;
  /** The content of `agent-token-file`, by server. */
  readonly files?: Readonly<Record<string, string>>;
}

const text = (config: object | undefined) => ({ text: config && stringify(config), sha256: undefined });

async function fixedSettings(found: Cluster): Promise<AnyPlan> {
  const { on = 's1', vars = {}, config, added, parts = [], env = {}, data = member } = found;
  const there: Installation = {
    manager: 'systemd',
    envPath: '/etc/systemd/system/k3s.service.env',
    args: 'args' in found ? found.args : ['server'],
    env: new Map(Object.entries(env).map(([name, value]) => [name, new Secret(value)])),
    envMode: '0600',
    uninstaller: true,
    otherRole: false,
  };
  const view = (await nodesOf({ servers: ['s1', 's2'], agents: ['a1'], vars }))(on);
  const servers = new Map<string, ServerData | undefined>([
    ['s1', data],
    ['s2', undefined],
  ]);
  const installed = { machine: 'x86_64', version: parseVersion(found.release ?? 'v1.36.3+k3s1') };
  const name = { inUse: on, onDisk: on, hasHostnamectl: true };
  const written = new Map(found.isWritten === true ? [[configPath, ['sum']]] : []);
  const observed = {
    name,
    there,
    installed,
    config: { ...text(config), sha256: 'sum' },
    parts: [...(added === undefined ? [] : [{ name: '90-fleet.yaml', text: stringify(added) }]), ...parts],
    written,
    servers,
    hasPassword: found.hasJoined ?? true,
    keptConfig: undefined,
    registries: text(undefined),
    ca: undefined,
    serverCas: new Map(),
    agentTokenFiles: new Map(
      Object.entries(found.files ?? {}).map(([host, text]) => [host, new Secret(text)]),
    ),
  };
  return decided(k3sFixedSettingsStep, observed, view);
}

const yaml = (config: object): { server_config_yaml: string } => ({ server_config_yaml: stringify(config) });

describe('settings that a cluster cannot change', () => {
  it.each<[string, Cluster]>([
    ['nothing is said, and nothing was', {}],
    ['the usual network, said in words', { vars: { cluster_cidr: '10.42.0.0/16' } }],
    [
      'the same, written in another place',
      { vars: yaml({ 'cluster-cidr': '10.9.0.0/16' }), added: { 'cluster-cidr': '10.9.0.0/16' } },
    ],
    [
      'both families, in another form',
      {
        vars: { cluster_cidr: ['10.9.0.0/16', 'fd00::/56'] },
        config: { 'cluster-cidr': '10.9.0.0/16, fd00::/56' },
      },
    ],
    ['a config.yaml that the inventory leaves alone', { config: { 'service-cidr': '10.8.0.0/16' } }],
    ['the name server that k3s would choose', { vars: yaml({ 'cluster-dns': '10.43.0.10' }) }],
    [
      'a new server has nothing to keep',
      {
        args: undefined,
        vars: { cluster_cidr: '10.9.0.0/16' },
        data: { ...dataOn.none, token: undefined },
      },
    ],
    [
      'its data in the folder where it is',
      { vars: { k3s_server_location: '/data/k3s/' }, added: { 'data-dir': '/data/k3s' } },
    ],
    [
      'another data directory, if k3s never started',
      { vars: { k3s_server_location: '/data/k3s' }, hasJoined: false },
    ],
    [
      'the same folder, in flags and before in a file of the user',
      {
        vars: { extra_server_args: '-d /data/k3s/' },
        parts: [{ name: '10-disk.yaml', text: 'data-dir: /data/k3s' }],
      },
    ],
    [
      'a network that a file of the user sets',
      { parts: [{ name: '10-net.yaml', text: 'cluster-cidr: 10.9.0.0/16' }] },
    ],
    [
      'a database with another password',
      {
        vars: yaml({ 'datastore-endpoint': 'postgres://u:new@db/k3s' }),
        config: { 'datastore-endpoint': 'postgres://u:old@db/k3s' },
      },
    ],
    [
      'another database while the server is stopped',
      {
        vars: yaml({ 'datastore-endpoint': 'postgres://u:p@new/k3s' }),
        config: { 'datastore-endpoint': 'postgres://u:p@old/k3s' },
        data: { ...dataOn.external, token: live(), running: false },
      },
    ],
    ['a new name for a host that is no node yet', { args: undefined, vars: { hostname: 'other' } }],
    ['its own name', { vars: { hostname: '{{ inventory_hostname }}' } }],
    ['an agent, whatever the servers were started with', { on: 'a1', vars: { cluster_cidr: '10.9.0.0/16' } }],
  ])('is as it was: %s', async (_what, found) => {
    expect(await fixedSettings(found)).toMatchObject({ verdict: 'unchanged' });
  });

  it.each<[string, Cluster, RegExp]>([
    [
      'the name of a node',
      { vars: { hostname: 'other' } },
      /the host is already the node s1 and would join as a different node if renamed to other/,
    ],
    [
      'the network of the pods',
      { vars: { cluster_cidr: '10.9.0.0/16' } },
      /cluster-cidr would be 10\.9\.0\.0\/16, but the cluster was created with 10\.42\.0\.0\/16/,
    ],
    [
      'the network of the services, no longer said',
      { added: { 'service-cidr': '10.8.0.0/16' } },
      /service-cidr would be 10\.43\.0\.0\/16.*10\.8\.0\.0\/16/,
    ],
    [
      'the same, in a config.yaml that fleet has written and would remove',
      { config: { 'service-cidr': '10.8.0.0/16' }, isWritten: true },
      /service-cidr would be 10\.43\.0\.0\/16.*10\.8\.0\.0\/16/,
    ],
    [
      'the name server',
      { vars: yaml({ 'cluster-dns': '10.43.0.53' }) },
      /cluster-dns would be 10\.43\.0\.53.*10\.43\.0\.10/,
    ],
    [
      'the domain, of a server that was made by hand',
      { args: ['server', '--cluster-domain=lab.local'] },
      /cluster-domain would be cluster\.local.*lab\.local/,
    ],
    [
      'the folder of its data',
      { vars: { k3s_server_location: '/data/k3s' } },
      /keeps its data in \/var\/lib\/rancher\/k3s\. With \/data\/k3s it would start an empty cluster/,
    ],
    [
      'the same, in a file of the user on the host',
      { parts: [{ name: '10-disk.yaml', text: 'data-dir: /data/k3s' }] },
      /keeps its data in \/data\/k3s\. With \/var\/lib\/rancher\/k3s it would/,
    ],
    [
      'the same, before k3s is installed',
      { args: undefined, parts: [{ name: '10-disk.yml', text: 'data-dir: /data/k3s' }] },
      /a file in \/etc\/rancher\/k3s on the host sets data-dir to \/data\/k3s/,
    ],
    [
      'the database under a server that runs',
      {
        vars: yaml({ 'datastore-endpoint': 'postgres://u:hunter2@new/k3s' }),
        env: { K3S_DATASTORE_ENDPOINT: 'mysql://u:hunter2@tcp(old)/k3s' },
        data: { ...dataOn.external, token: live() },
      },
      /mysql:\/\/tcp\(old:3306\)\/k3s, but the inventory names postgres:\/\/new:5432\/k3s/,
    ],
    [
      'the database, which the inventory no longer names',
      {
        config: { 'datastore-endpoint': 'postgres://u:hunter2@db/k3s' },
        isWritten: true,
        data: { ...dataOn.external, token: live() },
      },
      /keeps its data in postgres:\/\/db:5432\/k3s, and the inventory no longer names it/,
    ],
    [
      'that Secrets are not encrypted',
      { vars: yaml({ 'secrets-encryption': true }) },
      /which this cluster has not done so far/,
    ],
    [
      'the same with a release that cannot begin it',
      { vars: yaml({ 'secrets-encryption': true }), release: 'v1.33.4+k3s1' },
      /v1\.33\.4\+k3s1 cannot enable it on an existing cluster/,
    ],
    [
      'that Secrets are encrypted, which only the unit says',
      { args: ['server', '--secrets-encryption'] },
      /could not read the Secrets/,
    ],
  ])('is refused to change: %s', async (_what, found, because) => {
    const plan = await fixedSettings(found);
    expect(plan).toMatchObject({ verdict: 'refuse', because: expect.stringMatching(because) });
    expect(shownOf(plan)).not.toContain('hunter2');
  });

  it.each<[string, Cluster, string]>([
    ['in the variable', { vars: { token: 'another-one' } }, 'the inventory'],
    [
      'in full, of another cluster',
      { vars: { token: live('the-live-password', 'b'.repeat(64)).reveal() } },
      'the inventory',
    ],
    ['in server_config_yaml', { vars: yaml({ token: 'another-one' }) }, 'server_config_yaml'],
    ['in the config.yaml on the node', { config: { token: 'another-one' } }, '/etc/rancher/k3s/config.yaml'],
    ['among the arguments', { vars: { extra_server_args: '--token another-one' } }, 'extra_server_args'],
    ['in the environment', { vars: { extra_service_envs: ['K3S_TOKEN=another-one'] } }, 'extra_service_envs'],
    ['of an agent', { on: 'a1', vars: { agent_config_yaml: 'token: another-one\n' } }, 'agent_config_yaml'],
  ])('another token is refused: %s', async (_what, found, where) => {
    const plan = await fixedSettings(found);
    expect(plan).toMatchObject({
      verdict: 'refuse',
      code: 'TOKEN_DIFFERS',
      because: `the token in ${where} is not the one that the cluster has`,
    });
    expect(shownOf(plan)).not.toContain('another-one');
  });

  it.each<[string, Cluster]>([
    ['its password alone', { vars: { token: 'the-live-password' } }],
    ['in full', { vars: { token: live().reveal() } }],
    [
      "the agents' own",
      {
        on: 'a1',
        vars: { agent_config_yaml: 'token: for-agents\n' },
        data: { ...member, agentToken: new Secret('for-agents') },
      },
    ],
    [
      'one that was created for an agent',
      { on: 'a1', vars: { agent_config_yaml: 'token: abcdef.0123456789abcdef\n' } },
    ],
    [
      'any, where there is no cluster yet',
      { vars: { token: 'another-one' }, data: { ...dataOn.none, token: undefined } },
    ],
  ])('a token that opens the cluster may be said: %s', async (_what, found) => {
    expect(await fixedSettings(found)).toMatchObject({ verdict: 'unchanged' });
  });
});

describe('the agent-token', () => {
  const data: ServerData = { ...member, agentToken: new Secret(`K10${ca}::node:hunter2`) };
  const config = { 'agent-token': 'hunter2' };
  const inFile = yaml({ 'agent-token-file': '/etc/agents' });
  const env = { K3S_AGENT_TOKEN: 'hunter2' };
  const joining: Cluster = { on: 's2', args: undefined };
  const fresh: Cluster = { ...joining, data: noData };

  it.each<[string, string, Cluster]>([
    ['added', 'in the config', { vars: yaml(config) }],
    ['added', 'as a flag', { vars: { extra_server_args: '--agent-token hunter2' } }],
    ['added', 'as a variable', { vars: { extra_service_envs: ['K3S_AGENT_TOKEN=hunter2'] } }],
    ['added', 'in a file', { vars: inFile, files: { s1: 'hunter2' } }],
    ['added', 'in a file that is not there yet', { vars: inFile }],
    ['added', 'on a joining server', { ...joining, vars: yaml(config) }],
    ['changed', 'in the config', { data, config, vars: yaml({ 'agent-token': 'hunter3' }) }],
    [
      'changed',
      'in its file',
      { data, config: { 'agent-token-file': '/etc/agents' }, vars: inFile, files: { s1: 'hunter3' } },
    ],
    ['removed', 'with the config', { data, config, isWritten: true }],
    ['removed', 'with its variable', { data, env: { ...env, FLEET_VARIABLES: 'K3S_AGENT_TOKEN' } }],
    ['removed', 'on a joining server', { ...joining, data }],
    [
      'not the same as on s1',
      'in a new cluster',
      { ...fresh, vars: inFile, files: { s1: 'hunter2', s2: 'hunter3' } },
    ],
  ])('is refused if it is %s %s', async (change, _where, found) => {
    const plan = await fixedSettings(found);
    expect(plan).toMatchObject({ code: 'SETTING_FIXED', because: expect.stringContaining(change) });
    expect(shownOf(plan)).not.toContain('hunter');
  });

  it.each<[string, Cluster]>([
    ['in a new cluster', { ...fresh, vars: yaml(config) }],
    ['on a joining server', { ...joining, data, vars: yaml(config) }],
    ['moved to a file', { data, config, vars: inFile, files: { s1: 'hunter2' } }],
    ['in its full form', { data, config, vars: yaml({ 'agent-token': data.agentToken?.reveal() }) }],
    ['in a variable of the install script', { data, env }],
    ['in a file that only the host names', { data, config: { 'agent-token-file': '/etc/agents' } }],
    ['if the host has it already', { config, vars: yaml(config) }],
    ['if it is the server token', { vars: yaml({ 'agent-token': 'the-live-password' }) }],
  ])('is accepted %s', async (_what, found) => {
    expect(await fixedSettings(found)).toMatchObject({ verdict: 'unchanged' });
  });
});

describe('an external database', () => {
  const planned = async (endpoint: string | undefined, states: Readonly<Record<string, string>>, on = 's1') =>
    decided(
      k3sDatastoreStep,
      states,
      (
        await nodesOf({
          agents: ['a1'],
          vars: endpoint === undefined ? {} : yaml({ 'datastore-endpoint': endpoint }),
        })
      )(on),
    );
  const etcd = 'https://10.0.9.1:2379,https://10.0.9.2:2379';

  it.each<[string, string | undefined, Record<string, string>]>([
    ['there is none', undefined, {}],
    ['it answers', 'postgres://k3s:hunter2@10.0.9.1/k3s', { '10.0.9.1:5432': 'open' }],
    ['one of several answers', etcd, { '10.0.9.1:2379': 'closed', '10.0.9.2:2379': 'open' }],
    ['nobody can tell', 'postgres://k3s:hunter2@10.0.9.1/k3s', { '10.0.9.1:5432': 'unknown' }],
    ['it is on the host itself', 'mysql://k3s:hunter2@unix(/run/mysql.sock)/k3s', {}],
  ])('is no hindrance: %s', async (_what, endpoint, states) => {
    const plan = await planned(endpoint, states);
    expect(plan.verdict).toBe('unchanged');
    expect(shownOf(plan)).not.toContain('hunter2');
  });

  it('that cannot be reached is reported without its password', async () => {
    const plan = await planned('mysql://k3s:hunter2@tcp(10.0.9.1:3306)/k3s', { '10.0.9.1:3306': 'closed' });
    expect(plan).toMatchObject({
      verdict: 'refuse',
      code: 'DATASTORE_UNREACHABLE',
      because: 'the database mysql://tcp(10.0.9.1:3306)/k3s cannot be reached from s1',
    });
    expect(shownOf(plan)).not.toContain('hunter2');
    expect((await planned(etcd, { '10.0.9.1:2379': 'closed', '10.0.9.2:2379': 'closed' })).verdict).toBe(
      'refuse',
    );
  });

  it('with an unknown form is refused without showing it', async () => {
    const plan = await planned('hunter2@10.0.9.1', {});
    expect(plan).toMatchObject({ verdict: 'refuse', code: 'DATASTORE_ENDPOINT' });
    expect(shownOf(plan)).not.toContain('hunter2');
  });

  it('with its password in a command line leads to a warning', async () => {
    const vars = { extra_server_args: '--datastore-endpoint postgres://k3s:hunter2@10.0.9.1/k3s' };
    const plan = decided(k3sDatastoreStep, { '10.0.9.1:5432': 'open' }, (await nodesOf({ vars }))('s1'));
    expect(plan).toMatchObject({ verdict: 'unchanged', warning: { code: 'PASSWORD_IN_ARGUMENTS' } });
    expect(JSON.stringify(plan)).not.toContain('hunter2');
    const etcd = { extra_server_args: '--datastore-endpoint http://10.0.9.1:2379' };
    const quiet = decided(
      k3sDatastoreStep,
      { '10.0.9.1:2379': 'open' },
      (await nodesOf({ vars: etcd }))('s1'),
    );
    expect(quiet).not.toHaveProperty('warning');
  });

  it.each<[string, string, readonly string[], object]>([
    ['memory://', 'v1.37.0', ['s1'], { warning: { code: 'DATASTORE_IN_MEMORY' } }],
    ['sqlite:///k3s.db', 'v1.37.0', ['s1'], { verdict: 'unchanged' }],
    ['sqlite:///k3s.db', 'v1.37.0', ['s1', 's2'], { code: 'DATASTORE_ENDPOINT' }],
    ['unix:///kine.sock', 'v1.37.0', ['s1', 's2'], { verdict: 'unchanged' }],
    ['redis://db', 'v1.37.0', ['s1'], { code: 'DATASTORE_ENDPOINT' }],
    ['redis://db', 'v1.37.40', ['s1'], { warning: { code: 'K3S_VERSION_NEW' } }],
  ])('%s in %s on %j', async (endpoint, version, servers, expected) => {
    const vars = { ...yaml({ 'datastore-endpoint': endpoint }), k3s_version: `${version}+k3s1` };
    expect(decided(k3sDatastoreStep, {}, (await nodesOf({ servers, vars }))('s1'))).toMatchObject(expected);
  });

  it('is not checked on agents', async () => {
    expect((await planned('postgres://k3s:hunter2@10.0.9.1/k3s', {}, 'a1')).verdict).toBe('unchanged');
  });
});

describe('a token before its rotation', () => {
  const planned = async (vars: Readonly<Record<string, unknown>>, rotation: string, config?: object) => {
    const view = (await nodesOf({ servers: ['s1', 's2'], vars }))('s2');
    return k3sTokenMovableStep.plan(
      {
        there: plainInstallation,
        config: text(config),
        source: { ...member, token: live('fresh') },
        identities: rotating('token', rotation),
      } as never,
      { from: 's1' },
      view,
    ) as AnyPlan;
  };

  it.each<[string, Readonly<Record<string, unknown>>, object | undefined, string]>([
    ['in server_config_yaml', yaml({ token: 'mine' }), undefined, 'server_config_yaml'],
    ['in a config.yaml that only the node has', {}, { token: 'mine' }, '/etc/rancher/k3s/config.yaml'],
    [
      'in two places',
      { ...yaml({ token: 'mine' }), extra_service_envs: ['K3S_TOKEN=mine'] },
      undefined,
      'server_config_yaml and extra_service_envs',
    ],
  ])('that is the user’s to change is refused: %s', async (_what, vars, config, where) => {
    const plan = await planned(vars, 'none', config);
    expect(plan).toMatchObject({
      verdict: 'refuse',
      because: `its token is in ${where}, which fleet does not change`,
    });
    expect(shownOf(plan)).not.toContain('mine');
  });

  it('may be the new one if an interrupted rotation has created it', async () => {
    expect((await planned(yaml({ token: 'fresh' }), 'loaded')).verdict).toBe('unchanged');
    expect((await planned(yaml({ token: 'fresh' }), 'none')).verdict).toBe('refuse');
    expect((await planned({ token: 'mine' }, 'none')).verdict).toBe('unchanged');
  });
});

describe('the release of a channel', () => {
  const odd = { agent_config_yaml: 'brand-new: a' };
  it.each<[string, string, string, Readonly<Record<string, unknown>>, string | undefined]>([
    ['one that fleet knows', 's1', 'v1.36.3+k3s1', {}, undefined],
    ['one that is newer than fleet knows', 's1', 'v1.99.0+k3s1', {}, 'K3S_VERSION_NEW'],
    ['the same, told once for the cluster', 's2', 'v1.99.0+k3s1', {}, undefined],
    ['a newer patch', 's1', 'v1.37.40+k3s1', {}, undefined],
    [
      'a newer patch with an unknown flag',
      's1',
      'v1.37.40+k3s1',
      { extra_server_args: '--brand-new' },
      'K3S_SETTING',
    ],
    ['the same, reported once', 's2', 'v1.37.40+k3s1', { extra_server_args: '--brand-new' }, undefined],
    [
      'a newer one, and a setting that the last known list does not have',
      'a1',
      'v1.99.0+k3s1',
      odd,
      'K3S_SETTING',
    ],
    [
      'one that is written out, and told with the inventory',
      's1',
      'v1.99.0+k3s1',
      { k3s_version: 'v1.99.0+k3s1' },
      undefined,
    ],
  ])('is %s', async (_what, on, release, vars, code) => {
    const view = (
      await nodesOf({ servers: ['s1', 's2'], agents: ['a1'], vars: { k3s_version: 'latest', ...vars } })
    )(on);
    const wanted = mustParseVersion(release);
    const installed = { machine: 'x86_64', version: undefined, broken: undefined };
    const data: ServerData = noData;
    const plan = decided(
      k3sReleaseStep,
      {
        installed,
        staged: new Map(),
        wanted,
        airgap: [],
        data,
        named: wanted,
        first: new Map(),
        apiVersions: new Map(),
      },
      view,
    );
    expect([plan.verdict, 'warning' in plan ? plan.warning?.code : undefined]).toEqual(['unchanged', code]);
  });
});
