import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { stringify } from 'yaml';
import { noContent } from '../../../src/ansible/facts/file.ts';
import { loadFleet } from '../../../src/ansible/inventory/load-fleet.ts';
import { fileTargetQueries } from '../../../src/ansible/steps/file-write.ts';
import { Approval } from '../../../src/engine/approval/approval.ts';
import { OPERATION_INPUTS } from '../../../src/engine/fleet.ts';
import { type HostView, type Notice, problemOf, viewOf } from '../../../src/engine/step.ts';
import { validateFleet } from '../../../src/k3s/inventory/validate.ts';
import { defaultInTemplates } from '../../../src/k3s/inventory/variables.ts';
import { k3sInstallStep } from '../../../src/k3s/node/install.ts';
import { takeoverNotice } from '../../../src/k3s/node/takeover/inventory-lines.ts';
import { type InstalledFiles, lostSettingsCheck } from '../../../src/k3s/node/takeover/lost-settings.ts';
import { whyNotTakeOver } from '../../../src/k3s/preflight/unapproved-loss.ts';
import { k3sRegistriesStep } from '../../../src/k3s/registries/registries.ts';
import { configPath, registriesPath } from '../../../src/k3s/rules/paths.ts';
import { parseVersion } from '../../../src/k3s/rules/version.ts';
import { editedAssignments } from '../../../src/k3s/systemd/unit-edits.ts';
import { approvalInputs } from '../../../src/k3s/up/up.ts';
import { emptyFolder } from '../../cli/run-fleet.ts';
import { inShell } from '../../kubernetes/api-with.ts';
import { type AnyPlan, decided, password, writtenBy } from '../rules/inventory-of.ts';
import { member, newTokenFacts, noData, running } from '../rules/seen-of.ts';
import { type Files, hostWithUnit, service } from './host-with-unit.ts';
import { MovedRoot } from './moved-root.ts';

const version = 'v1.33.4+k3s1';
const envPath = '/etc/systemd/system/k3s.service.env';
const agentEnvPath = '/etc/systemd/system/k3s-agent.service.env';

function installed(command: string, files: Files = {}, ...directives: readonly string[]): InstalledFiles {
  const role = command.startsWith('agent') ? 'agent' : 'server';
  const env = role === 'agent' ? agentEnvPath : envPath;
  const unit = service(`EnvironmentFile=-${env}`, ...directives, `ExecStart=/usr/local/bin/k3s ${command}`);
  const found = hostWithUnit(
    { [env.replace('.env', '')]: unit, [env]: `K3S_TOKEN=${password}`, ...files },
    role,
  );
  return { ...found, there: { ...found.there, uninstaller: true, envMode: '0600' } };
}

/** A host of a valid inventory, with the lines of a warning as its host variables. */
async function hostWith(vars: object, name = 's1', advice?: Notice): Promise<HostView> {
  const directory = emptyFolder();
  const children = {
    server: { hosts: { s1: { ansible_host: '10.0.0.1' } } },
    agent: { hosts: { a1: { ansible_host: '10.0.0.2' } } },
  };
  const path = join(directory, 'inventory.yml');
  writeFileSync(path, stringify({ k3s_cluster: { children, vars: { k3s_version: version, ...vars } } }));
  mkdirSync(join(directory, 'host_vars'));
  writeFileSync(
    join(directory, 'host_vars', `${name}.yml`),
    advice?.fix?.match(/^ {2}.*/gm)?.join('\n') ?? '',
  );
  const fleet = await loadFleet({ sources: [path], defaultOf: defaultInTemplates });
  expect(validateFleet(fleet).errors.map(({ message }) => message)).toEqual([]);
  const host = fleet.hosts.get(name);
  if (host === undefined) throw new Error(`no host ${name}`);
  return viewOf(host, fleet);
}

const noticeOf = (host: HostView, files: InstalledFiles): Notice | undefined =>
  takeoverNotice(host, files, parseVersion(version));

const dangersOf = (host: HostView, files: InstalledFiles): readonly string[] =>
  (['service', 'config', 'drop-in'] as const)
    .flatMap((file) => lostSettingsCheck(host, file).assess({ ...files }).dangers ?? [])
    .map(({ what }) => what);

function installPlan(host: HostView, { there }: InstalledFiles, data = member): AnyPlan {
  const servers = new Map([['s1', data]]);
  return decided(
    k3sInstallStep,
    { there, servers, inUse: running, airgap: [], parts: [], ...newTokenFacts },
    host,
  );
}

test.each<[string, Files, object, string[]]>([
  ['server --disable traefik --docker', {}, {}, ['--disable=traefik from', '--docker from']],
  [
    "server \\\n\t'--debug' \\\n#\t'--docker' \\\n\t'--secrets-encryption' \\\n",
    {},
    {},
    ['--debug', '--secrets-encryption'],
  ],
  ["server --kube-apiserver-arg 'oidc-username-prefix=b\\\\s\\.'", {}, {}, ['=b\\s\\.']],
  ['server --cluster-init --tls-san 203.0.113.1 -d /srv/k3s', {}, {}, ['--tls-san', '--data-dir']],
  ['server --server https://10.0.0.9:6443 --debug', {}, {}, ['--debug']],
  ['server --server https://10.0.0.9:6443 --disable-etcd', {}, {}, ['--server', '--disable-etcd']],
  ['server --disable traefik,servicelb', {}, { extra_server_args: '--disable servicelb' }, ['traefik']],
  ['server --kubelet-arg max-pods=9', {}, { extra_server_args: '--kubelet-arg=max-pods=8' }, ['max-pods=9']],
  ['server --node-ip 10.0.0.1', {}, { server_config_yaml: 'node-ip: 10.0.0.7' }, ['--node-ip']],
  [`server --kube-apiserver-arg "oidc-username-prefix=it's: {{ a }} #%%40"`, {}, {}, ['{{ a }} #%40']],
  [
    'server',
    {
      [configPath]: 'token: x\nwrite-kubeconfig-mode: "0640"\ndisable: traefik\nnode-name: "no"\ndebug: yes',
    },
    { server_config_yaml: 'disable: [servicelb]' },
    ['0640', 'disable: traefik', 'node-name: no', 'debug: true'],
  ],
  [
    'server',
    { [configPath]: 'snapshotter: native' },
    { extra_server_args: '--snapshotter overlayfs' },
    ['override'],
  ],
  ['server', { [configPath]: 'node-ip: 10.0.0.1' }, { node_ip: '10.0.0.7' }, ['override "node-ip']],
  [
    'server',
    { [envPath]: 'K3S_KUBECONFIG_MODE=640' },
    { server_config_yaml: 'write-kubeconfig-mode: "600"' },
    ['640'],
  ],
  ['server', { [envPath]: 'GOGC=50' }, { extra_service_envs: ['GOGC=70'] }, ['the value of GOGC']],
  [
    'server',
    { [envPath]: 'KINE_A=1\nKINE_B=1' },
    { extra_install_envs: { KINE_A: '2', KINE_B: '1' } },
    ['KINE_A'],
  ],
  ['server', { [envPath]: 'KINE_A=1' }, { extra_install_envs: { KINE_A: '2' } }, ['KINE_A']],
  [
    'server --snapshotter native',
    { [configPath]: 'snapshotter: overlayfs\nlog: "/{{ a }}"' },
    { extra_server_args: '--snapshotter native', server_config_yaml: 'debug: true' },
    ['log'],
  ],
  ['agent --server https://lb.example.org:8443 --docker', {}, {}, ['--server', '--docker']],
  [
    'agent',
    { [agentEnvPath]: `K3S_URL=https://lb.example.org:6443\nK3S_TOKEN=${password}` },
    {},
    ['lb.example.org'],
  ],
])('%s with %j is announced, and its lines keep it', async (command, onHost, vars, lost) => {
  const files = installed(command, onHost);
  const host = await hostWith(vars, command.startsWith('agent') ? 'a1' : 's1');
  expect(dangersOf(host, files)).toEqual(lost.map((text) => expect.stringContaining(text)));
  const pasted = await hostWith(vars, host.name, noticeOf(host, files));
  expect(noticeOf(pasted, files)).toBeUndefined();
  expect(installPlan(pasted, files)).toMatchObject({ verdict: 'unchanged' });
});

test.each<[string, Files, object]>([
  ['server --disable=traefik,servicelb', {}, { server_config_yaml: 'disable: [servicelb, traefik]' }],
  [
    'server --cluster-cidr 10.52.0.0/16 --tls-san a',
    {},
    { cluster_cidr: '10.52.0.0/16', opt_tls_san: ['a'] },
  ],
  ['server --cluster-init --data-dir /var/lib/rancher/k3s/', {}, {}],
  ['server', { [configPath]: 'docker: true', [envPath]: 'K3S_DEBUG=true' }, {}],
  ['server', { [envPath]: 'A=1\nFLEET_VARIABLES=A' }, { extra_service_envs: ['A=2'] }],
])('%s with %j loses nothing', async (command, files, vars) => {
  expect(noticeOf(await hostWith(vars), installed(command, files))).toBeUndefined();
});

test("the lines keep the inventory's other flags, and name what they leave out", async () => {
  const files = installed(
    `server -t ${password} --etcd-s3-secret-key ${password} --etcd-s3-proxy http://u:${password}@p --no-such=1 --debug`,
  );
  const vars = { extra_server_args: '--docker --agent-token=hunter2-of-agents' };
  const host = await hostWith(vars);
  const notice = noticeOf(host, files);
  expect(notice?.fix).toMatch(
    /- --debug\n +- --docker\n.*etcd-s3-secret-key, etcd-s3-proxy and agent-token.*\n.*--no-such/,
  );
  expect(JSON.stringify([notice, lostSettingsCheck(host, 'service').assess({ ...files })])).not.toContain(
    'hunter2',
  );
  expect(dangersOf(await hostWith(vars, 's1', notice), files)).toHaveLength(3);
});

test('flags that fleet has written go without a warning, until someone edits them', async () => {
  const plan = installPlan(await hostWith({ extra_server_args: '--debug' }), installed('server'));
  const files = { [envPath]: writtenBy(plan, envPath).text };
  const host = await hostWith({});
  expect(dangersOf(host, installed('server --debug', files))).toEqual([]);
  expect(dangersOf(host, installed('server --debug --docker', files))).toHaveLength(2);
});

test("a unit's token and variables move to the environment file, and its other edits are announced", async () => {
  const files = installed(
    `server --token ${password}`,
    { [envPath]: 'A=1', '/etc/mine': 'B=2' },
    'EnvironmentFile=/etc/mine',
    'Environment=C=3',
    'Nice=5',
    'KillMode=process',
  );
  const plan = installPlan(await hostWith({}), files);
  expect(writtenBy(plan, envPath).text).toMatch(new RegExp(`^A=1\nB=2\nC=3\n.*\nK3S_TOKEN=.*${password}\n$`));
  expect(plan).toMatchObject({ dangers: [{ what: expect.stringContaining('Nice=') }] });
  expect(editedAssignments('name=k3s\nexport GOGC=50\nrespawn_max=0')).toEqual(['GOGC']);
});

test.each<[string, string[], string]>([
  [
    'a script',
    ['ExecStart=/opt/start-k3s.sh'],
    'ExecStart= of the k3s service, which fleet cannot fully read',
  ],
  ['a shell', ["ExecStart=/bin/sh -ec 'exec /usr/local/bin/k3s server --docker'"], 'remove --docker'],
  ['an open quote', ['ExecStart=/usr/local/bin/k3s server "--docker'], 'cannot fully read'],
  [
    'a specifier in a variable',
    ['Environment=K3S_NODE_NAME=%H', 'ExecStart=k3s server -v 1'],
    'Environment=',
  ],
  [
    'a specifier in a path',
    ['EnvironmentFile=/etc/%H', 'ExecStart=k3s server -v 1 $MORE'],
    'EnvironmentFile=',
  ],
])('a unit with %s is not replaced unannounced', async (_name, lines, text) => {
  const files = installed('server', { '/etc/systemd/system/k3s.service': service(...lines) });
  const host = await hostWith({});
  const plan = installPlan(host, files);
  const dangers = 'dangers' in plan ? (plan.dangers ?? []).map(({ what }) => what) : [];
  expect([...dangers, ...dangersOf(host, files)]).toContainEqual(expect.stringContaining(text));
  expect(writtenBy(plan, envPath).text).not.toContain('%H');
});

test('an unmanaged registries.yaml is not replaced unannounced', async () => {
  const text = 'mirrors: {docker.io: {endpoint: [https://mirror.example.org]}}';
  const root = new MovedRoot({ [registriesPath]: text });
  const queries = Object.entries(fileTargetQueries(registriesPath));
  const file = Object.fromEntries(
    queries.map(([name, { fact }]) => [name, root.ask(inShell<unknown>(fact))]),
  );
  const planWith = async (vars: object): Promise<AnyPlan> =>
    decided(k3sRegistriesStep, { ...file, inUse: running, written: new Map() }, await hostWith(vars));
  expect(await planWith({ embedded_registry: true })).toMatchObject({ dangers: [{ kind: 'removes' }] });
  expect(await planWith({ registries_config_yaml: `# mine\n${text}` })).toMatchObject({ dangers: [] });
});

test('an agent that fleet has run on is not advised to keep a removed server', async () => {
  const files = { ...installed('agent --server https://10.0.0.9:6443'), keptConfig: '' };
  expect(noticeOf(await hostWith({}, 'a1'), files)).toBeUndefined();
});

test("a wiped server does not keep its unit's K3S_CLUSTER_INIT", async () => {
  const files = installed('server --debug', {}, 'Environment=K3S_CLUSTER_INIT=true');
  expect(writtenBy(installPlan(await hostWith({}), files, noData), envPath).text).not.toContain('INIT');
});

describe('a run that nobody has approved', () => {
  function refusalOf(host: HostView, files: InstalledFiles, more: object = {}): Notice | undefined {
    const unattended = { ...host, vars: host.vars.with({ [OPERATION_INPUTS]: { is_unattended: true } }) };
    const observed = {
      ...files,
      registries: noContent,
      ca: 'own',
      serverCas: new Map([['s1', 'own']]),
      ...more,
    };
    const refusal = whyNotTakeOver(unattended, observed, parseVersion(version));
    return refusal && problemOf(refusal);
  }

  const mirrors = { registries: { text: 'mirrors: {a.example: {}}', sha256: 'a' } };
  const config = { [configPath]: 'docker: true' };
  const debug = { server_config_yaml: 'debug: true' };

  test.each<[string, string, Files, object]>([
    ['a flag', 'server --docker', {}, {}],
    ['a key', 'server', config, debug],
    ['a variable', 'server', { [envPath]: 'GOGC=50' }, { extra_service_envs: ['GOGC=70'] }],
    ['the address of an agent', 'agent --server https://lb.example:6443', {}, {}],
  ])('does not drop %s, and the lines of the error end the refusal', async (_what, command, files, vars) => {
    const name = command.startsWith('agent') ? 'a1' : 's1';
    const found = installed(command, files);
    const refusal = refusalOf(await hostWith(vars, name), found);
    expect(refusal).toMatchObject({
      code: 'SETTINGS_NOT_IN_INVENTORY',
      fix: expect.stringMatching(/without --yes.*allow_takeover=settings/),
    });
    expect(refusalOf(await hostWith(vars, name, refusal), found)).toBeUndefined();
    expect(refusalOf(await hostWith({ ...vars, allow_takeover: 'settings' }, name), found)).toBeUndefined();
  });

  test('names a secret without its value', async () => {
    const refusal = refusalOf(await hostWith({}), installed('server --etcd-s3-secret-key hunter2hunter2'));
    expect(refusal?.fix).toContain('To keep etcd-s3-secret-key');
    expect(`${refusal?.message}${refusal?.fix}`).not.toContain('hunter2');
  });

  test('does not drop an assignment of the unit, or registries.yaml', async () => {
    const edited = installed('server', {}, 'ExecStartPre=/usr/bin/mount-disks');
    expect(refusalOf(await hostWith({}), edited, mirrors)).toBeUndefined();
    const host = await hostWith({
      extra_server_args: '--debug',
      registries_config_yaml: 'mirrors: {b.example: {}}',
    });
    expect(refusalOf(host, edited, mirrors)?.message).toMatch(
      /custom ExecStartPre=.*unmanaged .*registries.yaml/,
    );
  });

  test.each<[string, string, Files, object, object]>([
    ['a flag with which k3s cannot start', 'server --no-deploy traefik', {}, {}, {}],
    ["an edit of fleet's unit", 'server --docker', { [envPath]: 'FLEET_ARGUMENTS=1-a' }, {}, {}],
    ["an edit of fleet's config.yaml", 'server', config, debug, { written: new Map([[configPath, ['a']]]) }],
    ['the address of a lost cluster', 'agent --server https://old.example:6443', {}, {}, { ca: 'old' }],
  ])('repairs %s', async (_what, command, files, vars, more) => {
    const host = await hostWith(vars, command.startsWith('agent') ? 'a1' : 's1');
    const found = installed(command, files);
    expect(noticeOf(host, found)).toBeDefined();
    expect(refusalOf(host, found, more)).toBeUndefined();
  });

  test.each([
    ['--yes', { approved: true }, true],
    ['a prompt, or the callback of the library', {}, false],
    ['a confirmed plan of --all', { approved: new Approval([]) }, false],
    ['a dry run', { approved: true, dryRun: true }, false],
  ])('%s', (_how, options, expected) => {
    expect(approvalInputs(options)).toEqual({ is_unattended: expected });
  });
});
