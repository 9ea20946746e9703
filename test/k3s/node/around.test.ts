import { describe, expect, it } from 'vitest';
import { sha256Of } from '../../../src/ansible/facts/file.ts';
import { Secret } from '../../../src/core/secrets/secret.ts';
import { k3sChartsStep } from '../../../src/k3s/airgap/charts.ts';
import type { InUse } from '../../../src/k3s/facts/in-use.ts';
import type { K3sNode, K3sNodes } from '../../../src/k3s/facts/nodes.ts';
import type { ServerData } from '../../../src/k3s/facts/server-data.ts';
import { type K3sTraces, noTraces } from '../../../src/k3s/facts/traces.ts';
import { k3sKubeconfigStep } from '../../../src/k3s/kubeconfig/kubeconfig.ts';
import { entryFromK3s, mergeKubeconfig } from '../../../src/k3s/kubeconfig/rules/kubeconfig.ts';
import { k3sUserKubectlStep } from '../../../src/k3s/kubeconfig/user-kubectl.ts';
import { k3sStaleNodeStep } from '../../../src/k3s/node/stale-node.ts';
import { k3sQuorumStep } from '../../../src/k3s/node/start-stopped-members.ts';
import { k3sAbsentStep } from '../../../src/k3s/removal/absent.ts';
import { identitiesOf } from '../rules/identities-of.ts';
import {
  actionsIn,
  decided,
  type Nodes,
  nodesOf,
  password,
  phraseOf,
  scriptsIn,
  settled,
  shownOf,
} from '../rules/inventory-of.ts';
import {
  noData as fresh,
  member,
  noConfigFiles,
  onlyCredentials,
  plainInstallation,
  running,
  serverNode,
  stopped,
  uninitialized,
} from '../rules/seen-of.ts';

const k3sYaml = `apiVersion: v1
clusters: [{name: default, cluster: {server: 'https://127.0.0.1:6443', certificate-authority-data: Q0E=}}]
contexts: [{name: default, context: {cluster: default, user: default}}]
current-context: default
kind: Config
users: [{name: default, user: {client-key-data: ${Buffer.from(password).toString('base64')}}}]
`;

const identities = identitiesOf(['s1']);

describe('the kubeconfig of the control node', () => {
  const nodes = {
    servers: ['s1', 's2'],
    vars: { cluster_context: 'home', kubeconfig: '/home/me/.kube/config' },
  };
  const remote = new Map([
    ['s1', undefined],
    ['s2', new Secret(k3sYaml)],
  ]);
  const entry = entryFromK3s(k3sYaml, 'home', 'https://10.0.0.1:6443');
  if (entry === undefined) throw new Error('no entry');
  const path = '/home/me/.kube/config';
  const localOf = (text?: string) => ({ path, text: text === undefined ? undefined : new Secret(text) });

  it('stays as it is if it contains the cluster', async () => {
    const local = localOf(mergeKubeconfig('# mine\napiVersion: v1\n', entry));
    expect(
      decided(k3sKubeconfigStep, { identities, remote, local }, (await nodesOf(nodes))('s1')).verdict,
    ).toBe('unchanged');
  });

  it.each([undefined, 'apiVersion: v1\nkind: Config\nclusters: []\n'])('gets it: %j', async (text) => {
    const plan = decided(
      k3sKubeconfigStep,
      { identities, remote, local: localOf(text) },
      (await nodesOf(nodes))('s1'),
    );
    expect(plan).toMatchObject({
      verdict: 'change',
      actions: [{ kind: 'save', path, mode: '0600', backup: true }],
      diff: [{ after: 'context home at https://10.0.0.1:6443\n' }],
    });
    expect(phraseOf(k3sKubeconfigStep, plan)).toBe(`wrote the context home to ${path}`);
    const [save] = plan.verdict === 'change' ? plan.actions : [];
    const content = save?.kind === 'save' ? save.content : undefined;
    if (typeof content !== 'function') throw new Error('it does not edit the file');
    // Another program has added something since.
    const saved = content(new Secret('# theirs\napiVersion: v1\n')).reveal();
    expect(saved).toContain('# theirs');
    expect(
      decided(k3sKubeconfigStep, { identities, remote, local: localOf(saved) }, (await nodesOf(nodes))('s1'))
        .verdict,
    ).toBe('unchanged');
    expect(shownOf(plan)).not.toContain(Buffer.from(password).toString('base64'));
  });

  it.each<[string, Map<string, Secret | undefined>, string | undefined, RegExp]>([
    ['no server has one', new Map([['s1', undefined]]), undefined, /no server has a kubeconfig/],
    ['half a file of k3s', new Map([['s1', new Secret('apiVersion: [')]]), undefined, /contains no cluster/],
    ['a file that is something else', remote, '- not\n- this\n', /cannot use .* not a YAML mapping/],
    [
      'a broken file, of which nothing is shown',
      remote,
      'users: [{token: hunter2}\n',
      /cannot use \/home\/me\/\.kube\/config: (?![\s\S]*hunter2).* at line \d+, column \d+$/,
    ],
  ])('is left alone: %s', async (_name, from, local, because) => {
    const observed = { identities, remote: from, local: localOf(local) };
    expect(decided(k3sKubeconfigStep, observed, (await nodesOf(nodes))('s1'))).toMatchObject({
      verdict: 'refuse',
      because: expect.stringMatching(because),
    });
  });
});

describe('files of an airgap folder for servers', () => {
  const vars = { airgap_dir: '/srv/airgap' };
  const place = '/var/lib/rancher/k3s/server';

  it('are charts, in the folder that the API of a server offers', async () => {
    const nodes = await nodesOf({ agents: ['a1'], vars });
    const folder = ['charts/shop-1.4.0.tgz', 'charts/README', 'shop.tgz'].map((name) => ({
      name,
      path: `/srv/airgap/${name}`,
      sizeBytes: 1,
    }));
    const inspection = {
      bundle: undefined,
      files: new Map(folder.map(({ name }) => [name, { sha256: `sum of ${name}` }])),
    };
    const observed = { folder, inspection, there: new Map([['traefik.tgz', 'x']]) };
    expect(actionsIn(decided(k3sChartsStep, observed, nodes('s1')))).toEqual([
      `make ${place}/static/charts`,
      `send ${place}/static/charts/shop-1.4.0.tgz`,
    ]);
    expect(settled(k3sChartsStep, observed, nodes('s1')).verdict).toBe('unchanged');
    const other = { ...observed, there: new Map([['shop-1.4.0.tgz', 'other']]) };
    expect(decided(k3sChartsStep, other, nodes('s1')).verdict).toBe('change');
    expect(decided(k3sChartsStep, observed, nodes('a1')).verdict).toBe('unchanged');
  });
});

describe('kubectl for the login user', () => {
  const nodes: Nodes = { vars: { user_kubectl: true, ansible_user: 'pi' } };
  const kubeconfig = new Secret(k3sYaml);
  const user = (config: string, profile: string) => ({
    group: 'pi',
    home: '/home/pi',
    configSha256: config,
    profile,
  });
  const line = 'export KUBECONFIG=~/.kube/config';
  const right = sha256Of(k3sYaml);

  it.each<[string, Nodes, unknown, Secret | undefined, string[]]>([
    ['all there', nodes, user(right, `a\n${line}\n`), kubeconfig, []],
    [
      'nothing there',
      nodes,
      user('', ''),
      kubeconfig,
      [
        'make /home/pi/.kube',
        'write /home/pi/.kube/config (0600 pi:pi)',
        'write /home/pi/.bashrc (0644 pi:pi)',
      ],
    ],
    [
      'an old copy',
      nodes,
      user('other', `${line}\n`),
      kubeconfig,
      ['make /home/pi/.kube', 'write /home/pi/.kube/config (0600 pi:pi)'],
    ],
    [
      'not known to the shell',
      nodes,
      user(right, 'a'),
      kubeconfig,
      ['make /home/pi/.kube', 'write /home/pi/.bashrc (0644 pi:pi)'],
    ],
    ['switched off', { vars: { user_kubectl: false, ansible_user: 'pi' } }, user('', ''), kubeconfig, []],
    ['root', { vars: { user_kubectl: true, ansible_user: 'root' } }, user('', ''), kubeconfig, []],
    ['no such user', nodes, undefined, kubeconfig, []],
    ['no kubeconfig yet', nodes, user('', ''), undefined, []],
  ])('%s', async (_name, given, observed, config, actions) => {
    const host = (await nodesOf(given))('s1');
    const all = { user: observed, kubeconfig: config, service: running };
    const plan = decided(k3sUserKubectlStep, all, host);
    expect(actionsIn(plan)).toEqual(actions);
    expect(shownOf(plan)).not.toContain('client-key-data');
    if (actions.length > 0) expect(settled(k3sUserKubectlStep, all, host).verdict).toBe('unchanged');
  });

  it.each([true, undefined])(
    'keeps a backup if the file has other clusters: %j',
    async (hasOtherClusters) => {
      const observed = { user: { ...user('other', line), hasOtherClusters }, kubeconfig, service: running };
      const plan = decided(k3sUserKubectlStep, observed, (await nodesOf(nodes))('s1'));
      const write = plan.verdict === 'change' ? plan.actions[1] : undefined;
      expect(write).toMatchObject({ kind: 'write', backup: hasOtherClusters === true });
    },
  );
});

describe('removing k3s', () => {
  const end =
    'end the pods within their grace periods, unmount their volumes, run /usr/local/bin/k3s-killall.sh, and remove the pod network';
  const paths = ['/etc/rancher'];
  const files = 'remove the files of k3s: /etc/rancher';

  it.each<[string, Partial<K3sTraces>, string[]]>([
    ['nothing there', {}, []],
    ['only files of others', { kept: [{ kind: 'file', path: '/etc/rancher/rke2' }] }, []],
    ['a server', { serverUninstaller: true, paths }, [end, 'run /usr/local/bin/k3s-uninstall.sh', files]],
    [
      'an agent',
      { agentUninstaller: true, paths },
      [end, 'run /usr/local/bin/k3s-agent-uninstall.sh', files],
    ],
    ['what an uninstall left', { paths }, [files]],
    [
      'beside another Kubernetes, whose pods and network stay',
      { serverUninstaller: true, paths, hasOtherKubelet: true },
      ['stop k3s', 'run /usr/local/bin/k3s-uninstall.sh', files],
    ],
  ])('%s', async (_name, traces, actions) => {
    const host = (await nodesOf({ vars: { k3s_server_location: '/mnt/k3s' } }))('s1');
    const observed = { traces: { ...noTraces, ...traces }, there: plainInstallation, ...noConfigFiles };
    const plan = decided(k3sAbsentStep, observed, host);
    expect(actionsIn(plan)).toEqual(actions);
    if (actions.includes(end))
      expect(scriptsIn(plan), 'whose containers end').toContain('K3S_DATA_DIR in /mnt/k3s');
    if (actions.length > 0) expect(settled(k3sAbsentStep, observed, host).verdict).toBe('unchanged');
  });
});

describe('a lost quorum', () => {
  const three = { servers: ['s1', 's2', 's3'] };
  const down: ServerData = { ...member, running: false };
  const servers = (...data: (ServerData | undefined)[]) =>
    new Map(data.map((one, index) => [`s${index + 1}`, one]));

  it.each<[string, InUse, Map<string, ServerData | undefined>, string[]]>([
    ['all stopped', stopped, servers(down, down, down), ['start k3s']],
    ['one of three runs', stopped, servers(down, member, down), ['start k3s']],
    ['failed, not only stopped', { ...stopped, state: 'failed' }, servers(down, down, down), ['start k3s']],
    ['two of three run', stopped, servers(down, member, member), []],
    ['starting already', { ...stopped, state: 'activating' }, servers(down, down, down), []],
    ['it runs itself', running, servers(member, down, down), []],
    ['its etcd data is gone', stopped, servers(uninitialized, down, down), []],
    ['no member yet', stopped, servers(fresh, down, down), []],
    ['one server alone', stopped, servers(down), []],
  ])('%s', async (_name, service, observed, actions) => {
    const plan = decided(k3sQuorumStep, { service, servers: observed }, (await nodesOf(three))('s1'));
    expect(actionsIn(plan)).toEqual(actions);
    expect(scriptsIn(plan)).not.toMatch(/systemctl start (?!--no-block)/);
  });
});

describe('a reinstalled host', () => {
  const nodes = { servers: ['s1', 's2'], agents: ['a1'] };
  const hostName = (inUse: string) => ({ inUse, onDisk: inUse, hasHostnamectl: true });
  const node = (name: string, more: Partial<K3sNode> = {}): K3sNode =>
    serverNode(name, { ready: false, addresses: ['10.0.0.1'], ...more });
  const api = (...list: K3sNode[]): Map<string, K3sNodes | undefined> =>
    new Map([
      ['s1', undefined],
      ['s2', { nodes: list }],
    ]);

  const certificates: ServerData = { ...onlyCredentials, running: false };

  it.each<[string, string, boolean, ServerData, Map<string, K3sNodes | undefined>, RegExp]>([
    ['a wiped server that somebody started by hand', 's1', true, uninitialized, api(node('s1')), /^change/],
    ['a wiped server whose Node is still there', 's1', false, fresh, api(node('s1')), /^change/],
    ['a server whose data went and whose password stayed', 's1', true, fresh, api(node('s1')), /^change/],
    ['a member that has only its certificates', 's1', true, certificates, api(node('s1')), /^change/],
    [
      'a server that had disable-etcd',
      's1',
      true,
      certificates,
      api(node('s1', { etcdVoter: undefined })),
      /^unchanged/,
    ],
    [
      'a server that runs without etcd',
      's1',
      true,
      { ...certificates, running: true },
      api(node('s1')),
      /^unchanged/,
    ],
    ['a wiped agent', 'a1', false, fresh, api(node('a1', { addresses: ['10.0.1.1'] })), /^change/],
    ['a member', 's1', true, member, api(node('s1')), /^unchanged/],
    ['an agent that only is not Ready', 'a1', true, fresh, api(node('a1')), /^unchanged/],
    ['a host that was never there', 's1', false, fresh, api(node('s2')), /^unchanged/],
    [
      'a cluster that does not answer',
      's1',
      false,
      fresh,
      new Map([
        ['s1', undefined],
        ['s2', { unavailable: 'x' }],
      ]),
      /^unchanged/,
    ],
    [
      'another machine that works under its name',
      's1',
      false,
      fresh,
      api(node('s1', { ready: true, addresses: ['10.9.9.9'] })),
      /^refuse/,
    ],
  ])('%s', async (_name, on, hasPassword, data, observed, verdict) => {
    const host = (await nodesOf(nodes))(on);
    const all = { hostName: hostName(on), data, hasPassword, nodes: observed };
    const plan = decided(k3sStaleNodeStep, all, host);
    expect(plan.verdict).toMatch(verdict);
    if (plan.verdict === 'change') {
      expect(actionsIn(plan).slice(0, 4)).toEqual([
        `check that ${on} has not joined meanwhile`,
        expect.stringContaining('the API to list the node password'),
        expect.stringContaining('record the removal'),
        `delete the node ${on} and its node password (on s2)`,
      ]);
      expect(settled(k3sStaleNodeStep, all, host).verdict).toBe('unchanged');
    }
  });
});
