import { describe, expect, it } from 'vitest';
import { Secret } from '../../../src/core/secrets/secret.ts';
import type { AirgapFile } from '../../../src/k3s/facts/airgap-folder.ts';
import type { InUse } from '../../../src/k3s/facts/in-use.ts';
import type { Installation } from '../../../src/k3s/facts/installation.ts';
import type { ServerData } from '../../../src/k3s/facts/server-data.ts';
import { k3sInstallStep } from '../../../src/k3s/node/install.ts';
import { parseEnvFile } from '../../../src/k3s/systemd/env-file.ts';
import {
  actionsIn,
  clusterToken,
  decided,
  type Nodes,
  nodesOf,
  password,
  phraseOf,
  scriptsIn,
  settled,
  shownOf,
  writtenBy,
} from '../rules/inventory-of.ts';
import {
  noData as empty,
  member as live,
  newTokenFacts,
  onlyCredentials,
  running,
  stopped,
} from '../rules/seen-of.ts';
import { planLines } from './plan-lines.ts';

const serverEnv = '/etc/systemd/system/k3s.service.env';
const agentEnv = '/etc/systemd/system/k3s-agent.service.env';
const absent: InUse = { ...stopped, state: 'absent', enabled: false };

function installed(
  role: 'server' | 'agent',
  env: Readonly<Record<string, string>> | undefined,
  more: Partial<Installation> = {},
): Installation {
  return {
    manager: 'systemd',
    envPath: role === 'server' ? serverEnv : agentEnv,
    args: [role],
    env: new Map(Object.entries(env ?? {}).map(([name, value]) => [name, new Secret(value)])),
    envMode: env === undefined ? undefined : '0600',
    uninstaller: true,
    otherRole: false,
    ...more,
  };
}

const nothing = (role: 'server' | 'agent') =>
  installed(role, undefined, { args: undefined, uninstaller: false });

function servers(...data: readonly (ServerData | undefined)[]): ReadonlyMap<string, ServerData | undefined> {
  return new Map(data.map((one, index) => [`s${index + 1}`, one]));
}

interface Case {
  readonly airgap?: readonly AirgapFile[];
  readonly host?: string;
  readonly nodes?: Nodes;
  readonly there: Installation;
  readonly inUse?: InUse;
  readonly servers?: ReadonlyMap<string, ServerData | undefined>;
}

async function planned({ host = 's1', nodes = {}, ...observed }: Case) {
  const view = (await nodesOf(nodes))(host);
  const all = {
    inUse: running,
    servers: servers(empty),
    airgap: [],
    parts: [],
    ...newTokenFacts,
    ...observed,
  };
  return { plan: decided(k3sInstallStep, all, view), all, view };
}

const withAgent = { servers: ['s1'], agents: ['a1'] };

it('hands the changed flags and variables to the plan', async () => {
  const vars = { extra_server_args: '--kubelet-arg=max-pods=200', extra_service_envs: ['A=1'] };
  const { plan } = await planned({ nodes: { vars }, there: installed('server', {}) });
  expect(plan.verdict === 'change' && planLines(plan.shortDiff)).toEqual([
    '+ --kubelet-arg=max-pods=200',
    '+ A=1',
  ]);
});

describe('an existing installation', () => {
  it.each<[Nodes['vars'], Partial<Installation>, readonly string[]]>([
    [{ extra_server_args: '--debug' }, {}, ['arguments']],
    [{ token: password }, {}, ['environment']],
    [{ extra_server_args: '--debug', token: password }, {}, ['arguments', 'environment']],
    [{}, { uninstaller: false }, ['service definition']],
  ])('with %j and %j restarts for its %j', async (vars, more, inputs) => {
    const { plan } = await planned({ nodes: { vars }, there: installed('server', {}, more) });
    expect(plan).toMatchObject({ after: { inUse: { plannedInputs: { [serverEnv]: inputs } } } });
  });

  it.each<[string, Case]>([
    ['a server without a token', { there: installed('server', {}) }],
    [
      'a server with the inventory token',
      { nodes: { vars: { token: password } }, there: installed('server', { K3S_TOKEN: password }) },
    ],
    [
      'the same token in full',
      {
        nodes: { vars: { token: password } },
        there: installed('server', { K3S_TOKEN: clusterToken }),
        servers: servers(live),
      },
    ],
    [
      'the inventory token in full, the short one there',
      {
        nodes: { vars: { token: clusterToken } },
        there: installed('server', { K3S_TOKEN: password }),
        servers: servers(live),
      },
    ],
    [
      'a server whose token the inventory does not name',
      { there: installed('server', { K3S_TOKEN: 'its own' }) },
    ],
    [
      'an agent',
      {
        host: 'a1',
        nodes: withAgent,
        there: installed('agent', { K3S_TOKEN: clusterToken, K3S_URL: 'https://10.0.0.1:6443' }),
        servers: servers(live),
      },
    ],
    [
      'a proxy that the install script found',
      { there: installed('server', { HTTPS_PROXY: 'http://p:3128' }) },
    ],
    [
      'variables that somebody else wrote there',
      {
        there: installed('server', {
          K3S_KUBECONFIG_MODE: '644',
          KINE_DEBUG: 'true',
          CONTAINERD_LOG_LEVEL: 'info',
        }),
      },
    ],
    [
      'arguments',
      {
        nodes: { vars: { extra_server_args: "--disable traefik --node-label 'a=b c'" } },
        there: installed('server', {}, { args: ['server', '--disable', 'traefik', '--node-label', 'a=b c'] }),
      },
    ],
    [
      'arguments with more blanks than the install script leaves in them',
      {
        nodes: { vars: { extra_server_args: "--kubelet-arg 'a=b  c\n d'" } },
        there: installed('server', {}, { args: ['server', '--kubelet-arg', 'a=b c d'] }),
      },
    ],
    [
      'a server of k3s-ansible, with the way it joined and its data folder in the arguments',
      {
        nodes: { vars: { extra_server_args: '--disable traefik' } },
        there: installed(
          'server',
          {},
          {
            args: [
              'server',
              '--cluster-init',
              '--data-dir',
              '/var/lib/rancher/k3s',
              '--server=https://10.0.0.9:6443',
              '--disable',
              'traefik',
            ],
          },
        ),
        servers: servers(live),
      },
    ],
    [
      'an agent of k3s-ansible',
      {
        host: 'a1',
        nodes: withAgent,
        there: installed(
          'agent',
          { K3S_TOKEN: clusterToken },
          { args: ['agent', '--data-dir', '/var/lib/rancher/k3s', '--server', 'https://10.0.0.1:6443'] },
        ),
        servers: servers(live),
      },
    ],
    [
      'an agent that follows another of its servers',
      {
        host: 'a1',
        nodes: { servers: ['s1', 's2'], agents: ['a1'] },
        there: installed('agent', { K3S_TOKEN: clusterToken, K3S_URL: 'https://10.0.0.2:6443' }),
        servers: servers(live, live),
      },
    ],
  ])('stays: %s', async (_name, given) => {
    const { plan } = await planned(given);
    expect([plan.verdict, plan.because]).toEqual(['unchanged', expect.stringContaining('is installed')]);
  });

  it.each<[string, Case, RegExp, string[]]>([
    [
      'nothing there',
      { there: nothing('server'), inUse: absent },
      /k3s is not installed/,
      [
        'write /run/fleet/k3s-install.sh (0700 root:root)',
        'run the k3s install script: server',
        `write ${serverEnv} (0600 root:root)`,
      ],
    ],
    [
      'other arguments',
      { nodes: { vars: { extra_server_args: '--disable traefik' } }, there: installed('server', {}) },
      /its arguments differ/,
      [
        'write /run/fleet/k3s-install.sh (0700 root:root)',
        'run the k3s install script: server --disable traefik',
        `write ${serverEnv} (0600 root:root)`,
      ],
    ],
    [
      'a unit made by hand',
      { there: installed('server', undefined, { uninstaller: false }) },
      /uninstall script is missing/,
      [
        'write /run/fleet/k3s-install.sh (0700 root:root)',
        'run the k3s install script: server',
        `write ${serverEnv} (0600 root:root)`,
      ],
    ],
    [
      'another variable',
      { nodes: { vars: { extra_service_envs: ['A=b'] } }, there: installed('server', { A: 'c' }) },
      /^A in its environment file differs$/,
      [`write ${serverEnv} (0600 root:root)`],
    ],
    [
      'a variable that has left the inventory',
      { there: installed('server', { K3S_DEBUG: 'true', A: 'b', FLEET_VARIABLES: 'A K3S_DEBUG' }) },
      /^A, K3S_DEBUG in its environment file differs$/,
      [`write ${serverEnv} (0600 root:root)`],
    ],
    [
      'an environment that all may read',
      { there: installed('server', {}, { envMode: '0644' }) },
      /mode 0644/,
      [`write ${serverEnv} (0600 root:root)`],
    ],
    [
      'an agent at another address',
      {
        host: 'a1',
        nodes: withAgent,
        there: installed('agent', { K3S_TOKEN: clusterToken, K3S_URL: 'https://192.168.0.9:6443' }),
        servers: servers(live),
      },
      /^K3S_URL in/,
      [`write ${agentEnv} (0600 root:root)`],
    ],
    [
      'an agent of k3s-ansible at another address',
      {
        host: 'a1',
        nodes: withAgent,
        there: installed(
          'agent',
          { K3S_TOKEN: clusterToken },
          { args: ['agent', '--server', 'https://192.168.0.9:6443'] },
        ),
        servers: servers(live),
      },
      /its arguments differ/,
      [
        'write /run/fleet/k3s-install.sh (0700 root:root)',
        'run the k3s install script: agent',
        `write ${agentEnv} (0600 root:root)`,
      ],
    ],
    [
      'no environment file',
      { nodes: { vars: { token: password } }, there: installed('server', undefined) },
      /^K3S_TOKEN in/,
      [`write ${serverEnv} (0600 root:root)`],
    ],
  ])('is mended: %s', async (_name, given, because, actions) => {
    const { plan, all, view } = await planned(given);
    expect([plan.verdict, plan.because]).toEqual(['change', expect.stringMatching(because)]);
    expect(actionsIn(plan)).toEqual(actions);
    expect(settled(k3sInstallStep, all, view).verdict, 'once that is done').toBe('unchanged');
  });

  it.each<[string, Case, RegExp, RegExp]>([
    [
      'no service manager',
      { there: { ...nothing('server'), manager: 'none' } },
      /neither systemd nor OpenRC/,
      /boot/,
    ],
    [
      'an agent that shall be a server',
      { there: { ...nothing('server'), otherRole: true } },
      /is a k3s agent, but the inventory lists it with the servers/,
      /k3s_other_role/,
    ],
    [
      'a server that shall be an agent',
      {
        host: 'a1',
        nodes: withAgent,
        there: { ...nothing('agent'), otherRole: true },
        servers: servers(live),
      },
      /is a k3s server, but the inventory lists it with the agents/,
      /k3s_other_role/,
    ],
    [
      'another token than the cluster has',
      { nodes: { vars: { token: 'another' } }, there: installed('server', {}), servers: servers(live) },
      /does not match the cluster token/,
      /fleet rotate token/,
    ],
    [
      'the same for an agent',
      {
        host: 'a1',
        nodes: { ...withAgent, vars: { token: 'another' } },
        there: nothing('agent'),
        servers: servers(live),
      },
      /does not match the cluster token/,
      /token/,
    ],
    [
      'an agent before any server',
      { host: 'a1', nodes: { ...withAgent, vars: { token: password } }, there: nothing('agent') },
      /no server of the cluster has a token yet/,
      /fleet up/,
    ],
    [
      'an agent whose servers are all away',
      { host: 'a1', nodes: withAgent, there: nothing('agent'), servers: servers(undefined) },
      /no server/,
      /fleet up/,
    ],
    [
      'another config file',
      { there: installed('server', { K3S_CONFIG_FILE: '/etc/k3s.yaml' }) },
      /makes k3s read \/etc\/k3s\.yaml instead of \/etc\/rancher\/k3s\/config\.yaml/,
      /server_config_yaml/,
    ],
    [
      'what is no assignment',
      {
        nodes: { vars: { extra_service_envs: [`MY-${'TOKEN'}=${password}`] } },
        there: installed('server', {}),
      },
      /"MY-TOKEN", which is not NAME=value/,
      /NAME=value/,
    ],
  ])('is refused: %s', async (_name, given, because, fix) => {
    const { plan } = await planned(given);
    expect(plan).toMatchObject({
      verdict: 'refuse',
      because: expect.stringMatching(because),
      fix: expect.stringMatching(fix),
    });
  });
});

describe('the token', () => {
  it('of an agent is a bootstrap token with the CA hash, even if the inventory has the short form', async () => {
    const { plan } = await planned({
      host: 'a1',
      nodes: { ...withAgent, vars: { token: password } },
      there: nothing('agent'),
      inUse: absent,
      servers: servers(live),
    });
    expect(Object.fromEntries(parseEnvFile(writtenBy(plan, agentEnv).text))).toEqual({
      // Format 1, which nodes keep.
      FLEET_ARGUMENTS: '1-cdcbd969b8b04e5a0596e345a85adb92801941adf23aa1fe3db6fc63a685404b',
      K3S_TOKEN: expect.stringMatching(/^K10a{64}::[a-z0-9]{6}\.[a-z0-9]{16}$/),
      K3S_URL: 'https://10.0.0.1:6443',
    });
  });

  it('of a joining server includes the CA hash', async () => {
    const { plan } = await planned({
      host: 's2',
      nodes: { servers: ['s1', 's2'] },
      there: nothing('server'),
      inUse: absent,
      servers: servers(live, empty),
    });
    expect(parseEnvFile(writtenBy(plan, serverEnv).text).get('K3S_TOKEN')).toBe(clusterToken);
  });

  it('of a wiped first server is the current one of the others', async () => {
    const { plan } = await planned({
      nodes: { servers: ['s1', 's2'], vars: { token: password } },
      there: nothing('server'),
      servers: servers(empty, live),
    });
    expect(parseEnvFile(writtenBy(plan, serverEnv).text).get('K3S_TOKEN')).toBe(clusterToken);
  });

  it('of a first server comes from the inventory, or k3s creates one', async () => {
    const given = await planned({ nodes: { vars: { token: password } }, there: nothing('server') });
    expect(parseEnvFile(writtenBy(given.plan, serverEnv).text).get('K3S_TOKEN')).toBe(password);
    const own = await planned({ there: nothing('server') });
    expect(writtenBy(own.plan, serverEnv).text).not.toContain('K3S_TOKEN');
  });

  it('of a first server has no CA hash, because k3s refuses one before its CA exists', async () => {
    const { plan } = await planned({ nodes: { vars: { token: clusterToken } }, there: nothing('server') });
    expect(parseEnvFile(writtenBy(plan, serverEnv).text).get('K3S_TOKEN')).toBe(password);
  });

  it('of a server that has lost its database is written, because k3s does not join with server/token', async () => {
    const { plan } = await planned({
      nodes: { servers: ['s1', 's2'] },
      there: installed('server', {}),
      inUse: stopped,
      servers: servers({ ...onlyCredentials, token: live.token, running: false }, live),
    });
    expect(parseEnvFile(writtenBy(plan, serverEnv).text).get('K3S_TOKEN')).toBe(clusterToken);
  });

  it('of an agent is the agent-token if the cluster has one, so that the servers’ token is not spread', async () => {
    const agentToken = `K10${'a'.repeat(64)}::node:for-agents-alone`;
    const forAgents = { ...live, agentToken: new Secret(agentToken) };
    const { plan } = await planned({
      host: 'a1',
      nodes: withAgent,
      there: nothing('agent'),
      inUse: absent,
      servers: servers(forAgents),
    });
    expect(parseEnvFile(writtenBy(plan, agentEnv).text).get('K3S_TOKEN')).toBe(agentToken);
    const joined = installed('agent', { K3S_TOKEN: clusterToken, K3S_URL: 'https://10.0.0.1:6443' });
    const moved = await planned({ host: 'a1', nodes: withAgent, there: joined, servers: servers(forAgents) });
    expect(parseEnvFile(writtenBy(moved.plan, agentEnv).text).get('K3S_TOKEN')).toBe(agentToken);
  });

  it('is refused if the servers have different ones after an interrupted rotation', async () => {
    const other = { ...live, token: new Secret(clusterToken.replace(password, 'the-next-one')) };
    const { plan } = await planned({
      host: 'a1',
      nodes: { servers: ['s1', 's2'], agents: ['a1'] },
      there: nothing('agent'),
      servers: servers(live, other),
    });
    expect(plan).toMatchObject({
      verdict: 'refuse',
      fix: expect.stringMatching(/fleet status.*fleet rotate token/),
    });
  });
});

describe('the address at which an agent finds the cluster', () => {
  it.each<[string, Nodes['vars'], readonly (ServerData | undefined)[], string]>([
    ['a server that runs', {}, [{ ...live, running: false }, live], 'https://10.0.0.2:6443'],
    [
      'the endpoint for all',
      { api_endpoint: 'k3s.example.org', api_port: 8443 },
      [live, live],
      'https://k3s.example.org:8443',
    ],
    ['an IPv6 endpoint', { api_endpoint: 'fd00::1' }, [live, live], 'https://[fd00::1]:6443'],
  ])('%s', async (_name, vars, data, url) => {
    const { plan } = await planned({
      host: 'a1',
      nodes: { servers: ['s1', 's2'], agents: ['a1'], vars },
      there: nothing('agent'),
      servers: servers(...data),
    });
    expect(parseEnvFile(writtenBy(plan, agentEnv).text).get('K3S_URL')).toBe(url);
  });
});

describe('stays the virtual address of techno-tim’s playbook for an agent that uses it', () => {
  const args = ['agent', '--server', 'https://10.0.0.222:6443', '--token', password];
  const adopted = (vars: Nodes['vars']) =>
    planned({
      host: 'a1',
      nodes: { ...withAgent, vars: { ...vars } },
      there: installed('agent', undefined, { args }),
      servers: servers(live),
    });

  it('keeps it', async () => {
    const { plan, all, view } = await adopted({ apiserver_endpoint: '10.0.0.222' });
    expect(parseEnvFile(writtenBy(plan, agentEnv).text).get('K3S_URL')).toBe('https://10.0.0.222:6443');
    expect(settled(k3sInstallStep, all, view).verdict).toBe('unchanged');
  });

  it('is shown in the diff if the agent moves to another one', async () => {
    const { plan } = await adopted({});
    expect(plan).toMatchObject({
      diff: expect.arrayContaining([
        {
          subject: 'address at which k3s-agent finds the cluster',
          before: 'https://10.0.0.222:6443',
          after: 'https://10.0.0.1:6443',
        },
      ]),
    });
  });
});

describe('variables for the install script', () => {
  const extra_install_envs = {
    HTTPS_PROXY: 'http://p:3128',
    no_proxy: '10.0.0.0/8',
    K3S_DEBUG: 'true',
    KINE_DEBUG: 'true',
    CONTAINERD_LOG_LEVEL: 'info',
    INSTALL_K3S_SELINUX_WARN: 'true',
    AWS_REGION: 'x',
  };

  it('reach k3s if the script itself copies them', async () => {
    const { plan, all, view } = await planned({
      nodes: { vars: { extra_install_envs } },
      there: installed('server', { HTTP_PROXY: 'http://from-the-host:3128' }),
    });
    const { FLEET_VARIABLES, ...written } = Object.fromEntries(parseEnvFile(writtenBy(plan, serverEnv).text));
    expect(written).toEqual({
      CONTAINERD_LOG_LEVEL: 'info',
      HTTPS_PROXY: 'http://p:3128',
      HTTP_PROXY: 'http://from-the-host:3128',
      K3S_DEBUG: 'true',
      KINE_DEBUG: 'true',
      no_proxy: '10.0.0.0/8',
    });
    expect(settled(k3sInstallStep, all, view).verdict).toBe('unchanged');
  });

  it('do not make a wiped server join where it joined before', async () => {
    const { plan } = await planned({
      there: installed('server', { K3S_URL: 'https://10.0.0.9:6443', HTTP_PROXY: 'http://p' }),
    });
    expect(parseEnvFile(writtenBy(plan, serverEnv).text)).toEqual(new Map([['HTTP_PROXY', 'http://p']]));
  });
});

describe('NO_PROXY of an agent', () => {
  const proxy = { HTTPS_PROXY: 'http://p:3128' };
  const added = '.svc,.cluster.local,10.42.0.0/16,10.43.0.0/16';
  const joined = { K3S_TOKEN: clusterToken, K3S_URL: 'https://10.0.0.1:6443' };
  const agentWith = (env: object, there: Installation, more = {}) => {
    const extra_service_envs = Object.entries(env).map((pair) => pair.join('='));
    return planned({
      host: 'a1',
      nodes: { ...withAgent, vars: { extra_service_envs, ...more } },
      there,
      servers: servers(live),
    });
  };
  const dropIn = {
    path: '/etc/systemd/system/k3s-agent.service.d/proxy.conf',
    kind: 'drop-in' as const,
    text: new Secret('[Service]\nEnvironment=NO_PROXY=.lan\n'),
  };

  it.each<[string, object, Installation, object, object?]>([
    ['is extended', { ...proxy, NO_PROXY: '.lan' }, nothing('agent'), { NO_PROXY: `.lan,${added}` }],
    ['keeps its spelling', { ...proxy, no_proxy: '.lan' }, nothing('agent'), { no_proxy: `.lan,${added}` }],
    ['is created', proxy, nothing('agent'), { NO_PROXY: added }],
    ['stays a wildcard', { ...proxy, NO_PROXY: '*' }, nothing('agent'), { NO_PROXY: '*' }],
    ['is not needed without a proxy', { HTTPS_PROXY: '' }, nothing('agent'), {}],
    ['does not hide that of a drop-in', proxy, { ...nothing('agent'), unitFiles: [dropIn] }, {}],
    [
      'may come from the host',
      {},
      installed('agent', { ...proxy, NO_PROXY: '.lan' }, { args: undefined }),
      { NO_PROXY: `.lan,${added}` },
    ],
    [
      'has the networks and the domain of the servers',
      proxy,
      nothing('agent'),
      { NO_PROXY: '.svc,.k3s.lan,10.60.0.0/16,10.43.0.0/16' },
      { server_config_yaml: 'cluster-cidr: 10.60.0.0/16\ncluster-domain: k3s.lan' },
    ],
    [
      'is extended when the proxy changes',
      proxy,
      installed('agent', { ...joined, HTTPS_PROXY: 'http://old' }),
      { NO_PROXY: added },
    ],
  ])('%s', async (_what, env, there, expected, vars) => {
    const { plan, all, view } = await agentWith(env, there, vars);
    const written = [...parseEnvFile(writtenBy(plan, agentEnv).text)].filter(([name]) =>
      /^no_proxy$/i.test(name),
    );
    expect(Object.fromEntries(written)).toEqual(expected);
    expect(settled(k3sInstallStep, all, view).verdict).toBe('unchanged');
  });

  it.each([proxy, { ...proxy, NO_PROXY: '.lan' }])('does not restart an installed agent: %o', async (env) => {
    const { plan } = await agentWith(env, installed('agent', { ...joined, ...env }));
    expect(plan.verdict).toBe('unchanged');
  });

  it('is removed with the proxy, if fleet has created it', async () => {
    const first = parseEnvFile(writtenBy((await agentWith(proxy, nothing('agent'))).plan, agentEnv).text);
    const { plan } = await agentWith({}, installed('agent', Object.fromEntries(first)));
    expect(writtenBy(plan, agentEnv).text).not.toContain('PROXY');
  });
});

describe('no secret is shown', () => {
  const secretArgs = `--token ${password} --datastore-endpoint=postgres://u:${password}@db/k3s --disable traefik`;

  it.each<[string, Case]>([
    [
      'a new server',
      {
        nodes: {
          vars: { token: password, extra_server_args: secretArgs, extra_service_envs: [`X=${password}`] },
        },
        there: nothing('server'),
      },
    ],
    [
      'an adopted one with secrets in its unit',
      {
        nodes: { vars: { extra_server_args: '--disable traefik' } },
        there: installed(
          'server',
          { K3S_TOKEN: password, X_TOKEN: password },
          { args: ['server', '--token', password, `--agent-token=${password}`], uninstaller: false },
        ),
      },
    ],
    ['a new agent', { host: 'a1', nodes: withAgent, there: nothing('agent'), servers: servers(live) }],
    [
      'a token that is refused',
      {
        nodes: { vars: { token: `other-${password}` } },
        there: installed('server', {}),
        servers: servers(live),
      },
    ],
  ])('%s', async (_name, given) => {
    const { plan } = await planned(given);
    expect(shownOf(plan)).not.toContain(password);
  });

  it('the changed arguments are shown', async () => {
    const { plan } = await planned({
      nodes: { vars: { extra_server_args: '--disable traefik' } },
      there: installed('server', {}, { args: ['server', '--token', password] }),
    });
    expect(plan).toMatchObject({
      diff: [
        { subject: 'arguments of k3s', before: 'server --token [secret]', after: 'server --disable traefik' },
      ],
    });
  });
});

describe('the install script', () => {
  it('neither downloads nor starts anything', async () => {
    const { plan } = await planned({
      nodes: { vars: { extra_server_args: "--node-label 'a=it'" } },
      there: nothing('server'),
    });
    const script = scriptsIn(plan);
    expect(script).toContain('export INSTALL_K3S_SKIP_DOWNLOAD=true\n');
    expect(script).toContain('export INSTALL_K3S_SKIP_START=true\n');
    expect(script).toContain('k3s-install.sh server --node-label a=it;');
    expect(plan).toMatchObject({ actions: [{}, { survives: true }, {}] });
  });

  it('has systemd read the units once, after the script', async () => {
    const { plan } = await planned({ there: nothing('server') });
    expect(scriptsIn(plan)).toMatch(
      /export SYSTEMD_OFFLINE=1\n.*k3s-install\.sh server;.*unset SYSTEMD_OFFLINE\n.*daemon-reload\n/s,
    );
  });

  it.each(['k3s_install_script', 'k3s_install_url'])('may start services if %s names it', async (name) => {
    const { plan } = await planned({
      nodes: { vars: { [name]: 'https://mirror.example/k3s.sh' } },
      there: nothing('server'),
    });
    expect(scriptsIn(plan)).not.toMatch(/export SYSTEMD_OFFLINE|sha256sum/);
  });

  it.each<[string, string, Partial<Installation>, string]>([
    ['p%40ss', 'systemd', {}, 'p%%40ss'],
    ['p%%40ss, as k3s-ansible needs it', 'systemd', {}, 'p%%40ss'],
    ['p%40ss', 'OpenRC', { manager: 'openrc' }, 'p%40ss'],
  ])('is given the %s of an address as %s reads it', async (said, _manager, more, given) => {
    const [password] = said.split(',');
    const { plan } = await planned({
      nodes: { vars: { extra_server_args: `--datastore-endpoint postgres://u:${password}@db/k3s` } },
      there: { ...nothing('server'), ...more },
    });
    expect(scriptsIn(plan)).toContain(` postgres://u:${given}@db/k3s;`);
  });

  it('creates the files that fleet looks for, whatever variables the user sets', async () => {
    const extra_install_envs = {
      INSTALL_K3S_EXEC: '--debug',
      INSTALL_K3S_NAME: 'mine',
      INSTALL_K3S_SYMLINK: 'skip',
    };
    const { plan } = await planned({ nodes: { vars: { extra_install_envs } }, there: nothing('server') });
    const script = scriptsIn(plan);
    expect(script).toMatch(/^export INSTALL_K3S_SYMLINK=skip$/m);
    expect(script).toMatch(/^export INSTALL_K3S_EXEC=''$/m);
    expect(script).toMatch(/^export INSTALL_K3S_NAME=''$/m);
  });

  it('keeps the proxies of the host', async () => {
    const proxy = { HTTPS_PROXY: 'http://p:3128' };
    const { plan } = await planned({
      there: installed('server', proxy, { args: undefined, envMode: undefined, uninstaller: false }),
    });
    expect(writtenBy(plan, serverEnv).text).toContain('HTTPS_PROXY=http://p:3128\n');
  });

  it('and SELinux policies are not downloaded without a network', async () => {
    const nodes = { vars: { airgap_dir: '/srv/airgap' } };
    const airgap = [{ name: 'k3s-install.sh', path: '/srv/airgap/k3s-install.sh', sizeBytes: 1 }];
    const { plan } = await planned({ nodes, there: nothing('server'), airgap });
    expect(scriptsIn(plan)).toContain('INSTALL_K3S_SKIP_SELINUX_RPM=true');
    expect(plan).toMatchObject({
      actions: [
        { content: { fact: { key: expect.stringContaining('/srv/airgap/k3s-install.sh') } } },
        {},
        {},
      ],
    });
    const online = { vars: { ...nodes.vars, k3s_install_script: 'https://mirror.example/install.sh' } };
    for (const each of [nodes, online]) {
      expect((await planned({ nodes: each, there: nothing('server') })).plan).toMatchObject({
        verdict: 'refuse',
        because: expect.stringContaining('contains no k3s-install.sh'),
      });
    }
  });

  it('writes the unit to the folder in the inventory', async () => {
    const { plan } = await planned({
      nodes: { vars: { systemd_dir: '/usr/lib/systemd/system' } },
      there: nothing('server'),
    });
    expect(scriptsIn(plan)).toContain('INSTALL_K3S_SYSTEMD_DIR=/usr/lib/systemd/system');
  });

  it('lets later steps of a plan use its result', async () => {
    const { plan } = await planned({ there: nothing('server'), inUse: absent });
    expect(plan).toMatchObject({ after: { inUse: { state: 'inactive', enabled: true } } });
    const drift = await planned({
      nodes: { vars: { extra_service_envs: ['K3S_DEBUG=true'] } },
      there: installed('server', {}),
    });
    expect(drift.plan).toMatchObject({ after: { inUse: { state: 'active', newerThanStart: [serverEnv] } } });
  });
});

it.each<[string, Installation]>([
  ['installed the k3s service', nothing('server')],
  ['updated the k3s service', installed('server', {}, { args: ['server', '--debug'] })],
  ['set the mode of the k3s environment file', installed('server', {}, { envMode: '0644' })],
])('the summary of a change is: %s', async (phrase, there) => {
  expect(phraseOf(k3sInstallStep, (await planned({ there })).plan)).toBe(phrase);
});
