import { describe, expect, it } from 'vitest';
import { sha256Of } from '../../../src/ansible/facts/file.ts';
import { Secret } from '../../../src/core/secrets/secret.ts';
import type { HostView } from '../../../src/engine/step.ts';
import type { K3sNode, K3sNodes, LabelsAndTaints } from '../../../src/k3s/facts/nodes.ts';
import { noTraces } from '../../../src/k3s/facts/traces.ts';
import { leftoversStep } from '../../../src/k3s/host/interrupted-runs.ts';
import { k3sClusterAuthorityStep } from '../../../src/k3s/kubeconfig/cluster-authority.ts';
import { k3sKubeconfigStep } from '../../../src/k3s/kubeconfig/kubeconfig.ts';
import { mergeKubeconfig } from '../../../src/k3s/kubeconfig/rules/kubeconfig.ts';
import { k3sUserKubectlStep } from '../../../src/k3s/kubeconfig/user-kubectl.ts';
import { k3sNodeLabelsStep } from '../../../src/k3s/node/node-labels.ts';
import { k3sRunningStep } from '../../../src/k3s/node/start-stop-restart.ts';
import { k3sLeftoversStep } from '../../../src/k3s/removal/leftovers.ts';
import { k3sNodeAbsentStep } from '../../../src/k3s/removal/node-absent.ts';
import { k3sUnmanagedNodesStep } from '../../../src/k3s/removal/unmanaged-nodes.ts';
import { withFreeKiB } from '../disk/space-fixtures.ts';
import {
  type AnyPlan,
  actionsIn,
  decided,
  nodesOf,
  phraseOf,
  scriptsIn,
  settled,
  writesIn,
} from '../rules/inventory-of.ts';
import {
  agentNode,
  member,
  noConfigFiles,
  plainInstallation,
  running,
  serverNode,
  stopped,
  uninitialized,
} from '../rules/seen-of.ts';

const taintsWait = 'wait up to 60 s for a1 to have its taints';

const node = (name: string, more: Partial<K3sNode> = {}): K3sNode =>
  (name.startsWith('s') ? serverNode : agentNode)(name, more);

const silent = { unavailable: 'refused' };
const hostName = (inUse: string) => ({ inUse, onDisk: inUse, hasHostnamectl: true });

/** The nodes as each server reports them. */
function told(servers: readonly string[], nodes: readonly K3sNode[]): Map<string, K3sNodes> {
  return new Map(servers.map((server) => [server, { nodes }]));
}

/** The plan of a step with arguments. */
function planned(
  step: { plan(observed: never, args: never, host: HostView): unknown },
  observed: object,
  args: object,
  host: HostView,
): AnyPlan {
  return step.plan(observed as never, args as never, host) as AnyPlan;
}

describe('removing a node', () => {
  const three = { servers: ['s1', 's2', 's3'], agents: ['a1'] };
  const seenOn = (on: string, servers: readonly string[], nodes: readonly K3sNode[], service = running) => ({
    hostName: hostName(on),
    service,
    nodes: told(servers, nodes),
    tokens: new Map(servers.map((server) => [server, []])),
    barePods: new Map(servers.map((server) => [server, [{ node: 'a1', name: 'default/once' }]])),
  });
  const all = [node('s1'), node('s2'), node('s3'), node('a1')];

  it('an agent is drained and stopped before its Node is deleted', async () => {
    const host = (await nodesOf(three))('a1');
    const observed = seenOn('a1', three.servers, all);
    expect(actionsIn(decided(k3sNodeAbsentStep, observed, host))).toEqual([
      expect.stringContaining('replicas to leave a1 one at a time'),
      'cordon a1 (on s1)',
      expect.stringContaining('the released pods of a1'),
      'drain a1 (on s1)',
      'mark a1 as drained (on s1)',
      expect.stringContaining('the replicas from a1 to be back'),
      'stop k3s-agent',
      expect.stringContaining('the API to list the node password of a1'),
      'record the removal of a1 (on s1)',
      'delete the node a1 and its node password (on s1)',
      expect.stringContaining('the deletion of the node password of a1'),
      expect.stringContaining('the cluster to remove a1'),
    ]);
    expect(settled(k3sNodeAbsentStep, observed, host).verdict).toBe('unchanged');
  });

  it.each([
    [{ drain: false }, {}],
    [{ workload_gate: false }, {}],
    [{}, { node: 'a1' }],
    [{}, { node: 'unmanaged' }],
  ])('with %j and %j no replica is awaited', async (vars, args) => {
    const host = (await nodesOf({ ...three, vars }))('s1');
    const actions = actionsIn(
      decided(k3sNodeAbsentStep, seenOn('s1', three.servers, [...all, node('unmanaged')]), host, args),
    );
    expect(actions.filter((action) => /^wait(?!.*(?:password|released pods))/.test(action))).toEqual([
      expect.stringContaining('the cluster to remove'),
    ]);
  });

  it('names the pods that are lost, unless the drain stops at them', async () => {
    const warningWith = async (vars: Readonly<Record<string, unknown>>) => {
      const host = (await nodesOf({ ...three, vars }))('a1');
      const plan = decided(k3sNodeAbsentStep, seenOn('a1', three.servers, all), host);
      return plan.verdict === 'change' ? plan.warning?.message : undefined;
    };
    expect(await warningWith({})).toBeUndefined();
    for (const vars of [{ drain: false }, { drain_force: true }])
      expect(await warningWith(vars)).toContain('removing a1 deletes default/once permanently');
  });

  it('the first server is deleted through another one, and stopped first if the quorum allows it', async () => {
    const host = (await nodesOf(three))('s1');
    const plan = decided(k3sNodeAbsentStep, seenOn('s1', three.servers, all), host);
    expect(actionsIn(plan).filter((action) => !action.startsWith('wait'))).toEqual([
      'cordon s1 (on s2)',
      'drain s1 (on s2)',
      'mark s1 as drained (on s2)',
      'stop k3s',
      'record the removal of s1 (on s2)',
      'delete the node s1 and its node password (on s2)',
    ]);
    expect(plan.verdict === 'change' && plan.because).toMatch(
      /2 etcd members remain, of which none may fail/,
    );
  });

  it('one of two servers must run until its member is removed, and must not restart afterwards', async () => {
    const two = { servers: ['s1', 's2'] };
    const plan = decided(
      k3sNodeAbsentStep,
      seenOn('s2', two.servers, [node('s1'), node('s2')]),
      (await nodesOf(two))('s2'),
    );
    const actions = actionsIn(plan);
    expect(actions).not.toContain('stop k3s');
    expect(actions[actions.indexOf('mark s2 as drained (on s1)') + 2]).toMatch(/keep k3s from restarting/);
    expect(scriptsIn(plan)).toContain('Restart=no');
  });

  it.each<[string, { servers: string[] }, string, K3sNode[], RegExp]>([
    ['the last server', { servers: ['s1'] }, 's1', [node('s1')], /last server/],
    [
      'a healthy member beside a dead one',
      three,
      's1',
      [node('s1'), node('s2'), node('s3', { ready: false })],
      /removing s1 would leave 1 of 2 etcd members, and the quorum is 2 \(unhealthy: s3\)/,
    ],
    [
      'a member beside a learner',
      three,
      's1',
      [node('s1'), node('s2'), node('s3', { etcdVoter: false })],
      /unhealthy: s3/,
    ],
    [
      'the last of two on an external database that is ready',
      { servers: ['s1', 's2'] },
      's1',
      [node('s1', { etcdVoter: undefined }), node('s2', { etcdVoter: undefined, ready: false })],
      /no server except s1 is ready/,
    ],
  ])('refused: %s', async (_what, nodes, on, observed, because) => {
    const plan = decided(k3sNodeAbsentStep, seenOn(on, nodes.servers, observed), (await nodesOf(nodes))(on));
    expect(plan).toMatchObject({ verdict: 'refuse', because: expect.stringMatching(because) });
  });

  it('a dead member can be removed with two of three left, which improves the quorum', async () => {
    const observed = seenOn('s1', three.servers, [node('s1'), node('s2'), node('s3', { ready: false })]);
    const plan = planned(k3sNodeAbsentStep, observed, { node: 's3' }, (await nodesOf(three))('s1'));
    expect(actionsIn(plan)[2]).toBe('delete the node s3 and its node password (on s1)');
    expect(actionsIn(plan).join()).not.toMatch(/stop|drain/);
  });

  it('is refused if the pods that it would lose cannot be listed', async () => {
    const observed = { ...seenOn('s1', three.servers, all), barePods: new Map() };
    expect(planned(k3sNodeAbsentStep, observed, { node: 'a1' }, (await nodesOf(three))('s1')).verdict).toBe(
      'refuse',
    );
  });

  it('a host that does not answer is not drained, although the API still calls it Ready', async () => {
    const withStranger = [...all, node('stranger')];
    const actionsFor = async (name: string): Promise<string> =>
      actionsIn(
        planned(
          k3sNodeAbsentStep,
          seenOn('s1', three.servers, withStranger),
          { node: name },
          (await nodesOf(three))('s1'),
        ),
      ).join();
    expect(await actionsFor('s3')).not.toContain('drain');
    expect(await actionsFor('stranger')).toContain('drain stranger');
  });

  it('a healthy member that the leader calls unhealthy counts if its own API answers', async () => {
    const flagged = [
      node('s1'),
      node('s2', { etcdVoter: false, memberSilent: true }),
      node('s3', { ready: false, etcdVoter: false, memberSilent: true }),
    ];
    const verdictWith = async (answering: readonly string[]): Promise<string> => {
      const observed = seenOn('s1', answering, flagged);
      return planned(k3sNodeAbsentStep, observed, { node: 's3' }, (await nodesOf(three))('s1')).verdict;
    };
    expect([await verdictWith(['s1', 's2']), await verdictWith(['s1'])]).toEqual(['change', 'refuse']);
  });

  it('is refused if no other server answers', async () => {
    const host = (await nodesOf(three))('a1');
    const observed = { ...seenOn('a1', [], []), nodes: new Map([['s1', silent]]) };
    expect(decided(k3sNodeAbsentStep, observed, host)).toMatchObject({ verdict: 'refuse' });
  });
});

describe('cluster nodes that are missing from the inventory', () => {
  const nodes = { servers: ['s1', 's2', 's3'], agents: ['a1'] };
  const names = new Map(['s1', 's2', 's3', 'a1'].map((name) => [name, hostName(name)]));
  const servers = [node('s1'), node('s2'), node('s3')];

  it('are named', async () => {
    const observed = {
      nodes: told(nodes.servers, [...servers, node('a1'), node('old')]),
      hostNames: names,
      tokens: new Map(),
    };
    const plan = decided(k3sUnmanagedNodesStep, observed, (await nodesOf(nodes))('s1'));
    expect(plan).toMatchObject({
      verdict: 'unchanged',
      warning: { code: 'NODE_NOT_IN_INVENTORY', message: expect.stringContaining('old') },
    });
  });

  it('are removed, those that are not Ready first', async () => {
    const strangers = [node('b-alive'), node('c-dead', { ready: false })];
    const observed = {
      nodes: told(nodes.servers, [...servers, node('a1'), ...strangers]),
      hostNames: names,
      tokens: new Map(),
    };
    const host = (await nodesOf(nodes))('s1');
    const plan = planned(k3sUnmanagedNodesStep, observed, { prune: true }, host);
    expect(actionsIn(plan).filter((action) => /^(drain|delete)/.test(action))).toEqual([
      'delete the node c-dead and its node password (on s1)',
      'drain b-alive (on s1)',
      'delete the node b-alive and its node password (on s1)',
    ]);
    const after = plan.verdict === 'change' ? plan.after : {};
    expect(planned(k3sUnmanagedNodesStep, { ...observed, ...after }, { prune: true }, host).verdict).toBe(
      'unchanged',
    );
  });

  it('are neither reported nor removed if a host does not answer, since it may be any of them', async () => {
    const hostNames = new Map([...names, ['a1', undefined] as const]);
    const observed = {
      nodes: told(nodes.servers, [...servers, node('renamed')]),
      hostNames,
      tokens: new Map(),
    };
    const host = (await nodesOf(nodes))('s1');
    const named = decided(k3sUnmanagedNodesStep, observed, host);
    expect(named.verdict === 'unchanged' && named.warning).toBeUndefined();
    expect(planned(k3sUnmanagedNodesStep, observed, { prune: true }, host).verdict).toBe('refuse');
  });

  it('are not looked for with --limit', async () => {
    const host = (await nodesOf(nodes))('s1');
    const limited = { ...host, vars: host.vars.with({ ansible_play_hosts_all: ['s1'] }) };
    const { hostNames } = k3sUnmanagedNodesStep.look({}, limited);
    expect(hostNames).toMatchObject({ hosts: [] });
  });
});

describe('stop, start and restart', () => {
  const certificates = { leaves: [], authorities: [] };
  const three = { servers: ['s1', 's2', 's3'], agents: ['a1'] };
  const healthy = told(three.servers, [node('s1'), node('s2'), node('s3'), node('a1')]);
  const oneDown = told(three.servers, [node('s1'), node('s2'), node('s3', { ready: false }), node('a1')]);
  // k3s on s3 has just stopped, and the API still shows the node as Ready.
  const startOf = (name: string, state = 'active') =>
    [name, { state, invocation: '', restarts: 0, lastLog: '', lastWords: '' }] as const;
  const justStopped = new Map([startOf('s1'), startOf('s2'), startOf('s3', 'failed')]);
  const names = new Map(three.servers.map((name) => [name, hostName(name)]));
  const allRun = new Map(three.servers.map((name) => startOf(name)));
  const inPlay = async (on: string, hosts: readonly string[]): Promise<HostView> => {
    const host = (await nodesOf(three))(on);
    return { ...host, vars: host.vars.with({ ansible_play_hosts_all: [...hosts] }) };
  };

  const onDisk = { data: member, there: plainInstallation, ...noConfigFiles };

  it.each([
    ['started', '--cluster-init', 'refuse'],
    ['restarted', '--cluster-init', 'refuse'],
    ['started', '--debug', 'refuse'],
    ['started', '--server=https://10.0.0.2:6443', 'change'],
    ['started', '--datastore-endpoint=http://db:2379', 'change'],
    ['stopped', '--cluster-init', 'unchanged'],
  ])('a server without etcd data is to be %s with %s: %s', async (state, flag, verdict) => {
    const there = { ...plainInstallation, args: ['server', flag] };
    const observed = { ...onDisk, there, data: uninitialized, service: stopped, certificates };
    expect(planned(k3sRunningStep, observed, { state }, await inPlay('s1', ['s1'])).verdict).toBe(verdict);
  });

  it.each<[string, string[], Map<string, K3sNodes>, string, typeof allRun?]>([
    ['all servers', three.servers, healthy, 'change'],
    ['one of three', ['s1'], healthy, 'change'],
    ['one of three while another is away', ['s1'], oneDown, 'refuse'],
    ['one of three right after another', ['s1'], healthy, 'refuse', justStopped],
    ['two of three', ['s1', 's2'], healthy, 'refuse'],
    ['the one that is away', ['s3'], oneDown, 'change'],
  ])('stop %s', async (_what, hosts, nodes, verdict, services = allRun) => {
    const observed = {
      hostName: hostName(hosts[0] ?? ''),
      names,
      certificates,
      ...onDisk,
      services,
      service: running,
      nodes,
    };
    const host = await inPlay(hosts[0] ?? '', hosts);
    const plan = planned(k3sRunningStep, observed, { state: 'stopped' }, host);
    expect(plan.verdict).toBe(verdict);
    if (verdict === 'change')
      expect(actionsIn(plan)).toEqual(['stop k3s', expect.stringMatching(/k3s to stop/)]);
  });

  it.each([
    ['restarted', running, 'refuse'],
    ['restarted', stopped, 'change'],
    ['stopped', running, 'change'],
  ])('on a full disk, to be %s: only a running k3s is protected', async (state, service, verdict) => {
    const observed = {
      hostName: hostName('a1'),
      names,
      certificates,
      ...onDisk,
      services: allRun,
      service,
      nodes: healthy,
    };
    const plan = planned(
      k3sRunningStep,
      { ...observed, space: withFreeKiB(0) },
      { state },
      await inPlay('a1', ['a1']),
    );
    expect(plan.verdict).toBe(verdict);
  });

  it('stop ends the pods only if requested', async () => {
    const observed = {
      hostName: hostName('a1'),
      names,
      certificates,
      ...onDisk,
      services: allRun,
      service: running,
      nodes: healthy,
    };
    const plan = planned(
      k3sRunningStep,
      { ...observed, there: plainInstallation, ...noConfigFiles },
      { state: 'stopped', pods: true },
      await inPlay('a1', ['a1']),
    );
    expect(actionsIn(plan)).toEqual([
      'stop k3s-agent',
      expect.stringMatching(/k3s-agent to stop/),
      expect.stringMatching(/^end the pods.*k3s-killall.sh/),
    ]);
    expect(plan, 'a second look cannot show that the pods have ended').toMatchObject({ imperative: true });
  });

  it.each([
    ['stopped', running, 'stopped k3s'],
    ['started', stopped, 'started k3s'],
    ['restarted', running, 'restarted k3s'],
    ['restarted', stopped, 'started k3s'],
  ])('has a summary for the state %s', async (state, service, phrase) => {
    const observed = {
      hostName: hostName('a1'),
      names,
      certificates,
      ...onDisk,
      services: allRun,
      service,
      nodes: healthy,
    };
    const plan = planned(k3sRunningStep, observed, { state }, await inPlay('a1', ['a1']));
    expect(phraseOf(k3sRunningStep, plan, { state })).toBe(phrase);
  });

  it('start does not wait for a single server', async () => {
    const observed = {
      hostName: hostName('s1'),
      names,
      certificates,
      ...onDisk,
      services: allRun,
      service: stopped,
      nodes: new Map(),
    };
    const plan = planned(k3sRunningStep, observed, { state: 'started' }, await inPlay('s1', three.servers));
    expect(actionsIn(plan)).toEqual(['start k3s']);
    expect(scriptsIn(plan)).toContain('--no-block');
  });

  it('restart waits until the node is ready, and is refused if the quorum would be lost', async () => {
    const host = await inPlay('s1', three.servers);
    const restart = (nodes: Map<string, K3sNodes>, services = allRun): AnyPlan =>
      planned(
        k3sRunningStep,
        { hostName: hostName('s1'), names, certificates, ...onDisk, services, service: running, nodes },
        { state: 'restarted' },
        host,
      );
    expect(actionsIn(restart(healthy)).map((action) => action.split(',')[0])).toEqual([
      'restart k3s',
      expect.stringContaining('k3s to start'),
      expect.stringContaining('s1 to be Ready'),
    ]);
    expect(restart(healthy, justStopped).verdict).toBe('refuse');
    expect(restart(oneDown)).toMatchObject({
      verdict: 'refuse',
      because: expect.stringMatching(/restarting s1/),
    });
  });
});

describe('labels and taints', () => {
  const marksOf = (more: Partial<LabelsAndTaints> = {}): LabelsAndTaints => ({
    labels: { 'kubernetes.io/os': 'linux' },
    taints: [],
    byFleet: { labels: [], taints: [] },
    ...more,
  });
  const seenWith = (marks: LabelsAndTaints) => ({
    hostName: hostName('a1'),
    nodes: told(['s1'], [node('s1'), node('a1', { marks })]),
  });
  const nodes = (vars: Record<string, unknown>) => nodesOf({ servers: ['s1'], agents: ['a1'], vars });

  it('are set, recorded, and then left as they are', async () => {
    const host = (
      await nodes({ node_labels: ['disk=ssd', 'zone='], node_taints: ['dedicated=db:NoSchedule'] })
    )('a1');
    const observed = seenWith(marksOf());
    const plan = decided(k3sNodeLabelsStep, observed, host);
    expect(actionsIn(plan)).toEqual([
      'mark a1: disk=ssd, zone=, dedicated=db:NoSchedule (on s1)',
      taintsWait,
    ]);
    expect(plan).toMatchObject({
      diff: [
        { subject: 'labels of a1', before: undefined, after: 'disk=ssd\nzone=\n' },
        { subject: 'taints of a1', before: undefined, after: 'dedicated=db:NoSchedule\n' },
      ],
    });
    const annotations = { 'fleet.k3s/marks': '{"labels":["disk","zone"],"taints":["dedicated:NoSchedule"]}' };
    expect(writesIn(plan).map(({ body }) => body)).toEqual([
      { metadata: { labels: { disk: 'ssd', zone: '' }, annotations } },
    ]);
    expect(settled(k3sNodeLabelsStep, observed, host).verdict).toBe('unchanged');
  });

  it('are removed if fleet set them and the inventory no longer has them; others stay', async () => {
    const host = (await nodes({}))('a1');
    const observed = seenWith(
      marksOf({
        labels: { disk: 'ssd', mine: 'yes' },
        taints: [
          { key: 'dedicated', value: 'db', effect: 'NoSchedule' },
          { key: 'theirs', value: '', effect: 'NoExecute' },
        ],
        byFleet: { labels: ['disk', 'long-gone'], taints: ['dedicated:NoSchedule', 'long-gone:NoExecute'] },
      }),
    );
    const plan = decided(k3sNodeLabelsStep, observed, host);
    expect(actionsIn(plan)).toEqual(['mark a1: disk-, dedicated:NoSchedule- (on s1)', taintsWait]);
    const wait =
      plan.verdict === 'change' ? plan.actions.find((action) => action.kind === 'wait') : undefined;
    const theirs = { key: 'theirs', value: '', effect: 'NoExecute', timeAdded: '2026-01-01T00:00:00Z' };
    const reading = (...taints: object[]) => ({
      node: { metadata: { resourceVersion: '7' }, spec: { taints } },
    });
    const before = reading({ key: 'dedicated', value: 'db', effect: 'NoSchedule' }, theirs);
    expect([wait?.holds(before), wait?.holds(reading(theirs))]).toEqual(['they differ', true]);
    expect(wait?.retry?.(before)).toMatchObject([
      {
        body: {
          metadata: { resourceVersion: '7', annotations: { 'fleet.k3s/marks': null } },
          spec: { taints: [theirs] },
        },
      },
    ]);
    expect(settled(k3sNodeLabelsStep, observed, host).verdict).toBe('unchanged');
  });

  it.each([
    ['hdd', 'updated labels and taints'],
    ['ssd', 'recorded the labels and taints as managed'],
  ])('have a summary if the node has disk=%s', async (disk, phrase) => {
    const host = (await nodes({ node_labels: 'disk=ssd' }))('a1');
    const plan = decided(k3sNodeLabelsStep, seenWith(marksOf({ labels: { disk } })), host);
    expect(phraseOf(k3sNodeLabelsStep, plan)).toBe(phrase);
  });

  it('need no change if there are none and none are wanted', async () => {
    expect(decided(k3sNodeLabelsStep, seenWith(marksOf()), (await nodes({}))('a1')).verdict).toBe(
      'unchanged',
    );
  });

  it('are changed if a value differs', async () => {
    const host = (await nodes({ node_labels: 'disk=hdd', node_taints: 'dedicated=web:NoSchedule' }))('a1');
    const observed = seenWith(
      marksOf({
        labels: { disk: 'ssd' },
        taints: [{ key: 'dedicated', value: 'db', effect: 'NoSchedule' }],
        byFleet: { labels: ['disk'], taints: ['dedicated:NoSchedule'] },
      }),
    );
    expect(actionsIn(decided(k3sNodeLabelsStep, observed, host))).toEqual([
      'mark a1: disk=hdd, dedicated=web:NoSchedule (on s1)',
      taintsWait,
    ]);
    expect(settled(k3sNodeLabelsStep, observed, host).verdict).toBe('unchanged');
  });
});

describe('files of interrupted runs', () => {
  const left = (more: object = {}) => ({ lock: undefined, jobs: [], files: [], parts: [], ...more });

  it.each<[string, object, string]>([
    ['nothing', left(), 'unchanged'],
    ['an abandoned lock', left({ lock: { owner: 'x', isAbandoned: true } }), 'change'],
    [
      'the lock of a run at work, and a job it has just ended',
      left({ lock: { owner: 'x', isAbandoned: false }, jobs: ['/run/fleet/jobs/1'] }),
      'unchanged',
    ],
    ['a finished job', left({ jobs: ['/run/fleet/jobs/1'] }), 'change'],
    ['a file', left({ files: ['/etc/.fleet-0123~'] }), 'change'],
    ['the beginning of an upload', left({ parts: ['/usr/local/bin/.fleet-k3s-1.part'] }), 'unchanged'],
  ])('%s', async (_what, found, verdict) => {
    const observed = { left: found };
    const host = (await nodesOf())('s1');
    expect(decided(leftoversStep, observed, host).verdict).toBe(verdict);
    if (verdict === 'change') expect(settled(leftoversStep, observed, host).verdict).toBe('unchanged');
  });

  it('partial uploads are removed if requested', async () => {
    const observed = { left: left({ parts: ['/usr/local/bin/.fleet-k3s-1.part'] }) };
    const plan = planned(leftoversStep, observed, { parts: true }, (await nodesOf())('s1'));
    expect(actionsIn(plan)).toEqual(['remove /usr/local/bin/.fleet-k3s-1.part']);
  });
});

describe('reset', () => {
  const k3sYaml = (ca: string): string => `apiVersion: v1
clusters: [{name: default, cluster: {server: 'https://127.0.0.1:6443', certificate-authority-data: ${ca}}}]
users: [{name: default, user: {client-key-data: a2V5}}]
`;
  const merged = (ca: string): string =>
    mergeKubeconfig('# mine\napiVersion: v1\nkind: Config\n', {
      name: 'home',
      cluster: { server: 'https://10.0.0.1:6443', 'certificate-authority-data': ca },
      user: { 'client-key-data': 'a2V5' },
    });
  const nodes = { servers: ['s1', 's2'], vars: { cluster_context: 'home', kubeconfig: '/me/config' } };
  const localOf = (text: string) => ({ path: '/me/config', text: new Secret(text) });
  const remote = new Map([
    ['s1', new Secret(k3sYaml('T1VSUw=='))],
    ['s2', undefined],
  ]);
  const absent = async (observed: object, inPlay = nodes.servers, authority = ''): Promise<AnyPlan> => {
    const host = (await nodesOf(nodes))('s1');
    const view = { ...host, vars: host.vars.with({ ansible_play_hosts_all: inPlay }) };
    return planned(k3sKubeconfigStep, observed, { state: 'absent', authority }, view);
  };

  it('removes only its context from the kubeconfig', async () => {
    const plan = await absent({ remote, local: localOf(merged('T1VSUw==')) });
    expect(phraseOf(k3sKubeconfigStep, plan)).toMatch(/^removed the context \S+ from \/\S+$/);
    const [save] = plan.verdict === 'change' ? plan.actions : [];
    const now = new Secret(merged('T1VSUw=='));
    const text =
      save?.kind === 'save' && typeof save.content === 'function' ? save.content(now).reveal() : '';
    expect(text).toContain('# mine');
    expect(text).not.toContain('home');
    expect((await absent({ remote, local: localOf(text) })).verdict).toBe('unchanged');
  });

  it('recognizes the context of a cluster that is gone by the authority that was read before', async () => {
    const before = planned(
      k3sClusterAuthorityStep,
      { kubeconfigs: remote },
      {},
      (await nodesOf(nodes))('s1'),
    );
    expect(before).toMatchObject({ verdict: 'unchanged', result: { authority: 'T1VSUw==' } });
    const gone = { remote: new Map([['s1', undefined]]), local: localOf(merged('T1VSUw==')) };
    expect((await absent(gone, nodes.servers, 'T1VSUw==')).verdict).toBe('change');
    expect((await absent(gone, nodes.servers, 'VEhFSVJT')).verdict).toBe('unchanged');
  });

  it.each<[string, object, string[] | undefined, string | undefined]>([
    ['another cluster of that name', { remote, local: localOf(merged('VEhFSVJT')) }, undefined, undefined],
    ['a cluster of which a server stays', { remote, local: localOf(merged('T1VSUw==')) }, ['s1'], undefined],
    [
      'a cluster of which no server can tell any more',
      { remote: new Map([['s1', undefined]]), local: localOf(merged('T1VSUw==')) },
      undefined,
      'CONTEXT_LEFT',
    ],
  ])('keeps the context of %s', async (_what, observed, inPlay, warning) => {
    const plan = await absent(observed, inPlay);
    expect(plan.verdict).toBe('unchanged');
    expect(plan.verdict === 'unchanged' ? plan.warning?.code : '').toBe(warning);
  });

  const kubeconfig = new Secret(k3sYaml('T1VSUw=='));
  const user = {
    group: 'ops',
    home: '/home/ops',
    configSha256: sha256Of(kubeconfig.reveal()),
    profile: 'alias ll="ls -l"\nexport KUBECONFIG=~/.kube/config\n',
  };
  const userSeen = (more: object = {}) => ({ user: { ...user, ...more }, kubeconfig, service: running });
  const userPlan = async (observed: object): Promise<AnyPlan> =>
    planned(
      k3sUserKubectlStep,
      observed,
      { state: 'absent' },
      (await nodesOf({ vars: { ansible_user: 'ops' } }))('s1'),
    );

  it("removes the login user's copy of the kubeconfig and the line that points to it", async () => {
    const plan = await userPlan(userSeen());
    expect(actionsIn(plan)).toEqual([
      'remove /home/ops/.kube/config',
      'remove /home/ops/.kube if it is empty',
      'write /home/ops/.bashrc (0644 ops:ops)',
    ]);
    const write = plan.verdict === 'change' ? plan.actions.at(-1) : undefined;
    expect(write?.kind === 'write' && write.content).toBe('alias ll="ls -l"\n');
  });

  it('keeps a kubeconfig that is not the copy, and a .bashrc without the line', async () => {
    expect((await userPlan(userSeen({ configSha256: sha256Of('another') }))).verdict).toBe('unchanged');
    expect(actionsIn(await userPlan(userSeen({ profile: 'x\n' }))).join()).not.toContain('.bashrc');
    expect(
      actionsIn(await userPlan(userSeen({ profile: 'export KUBECONFIG=~/.kube/config\n' }))).at(-1),
    ).toBe('remove /home/ops/.bashrc');
  });

  it('reports what it keeps', async () => {
    const observed = {
      left: { paths: ['/var/log/pods'], devices: ['cni0'], processes: [] },
      traces: { ...noTraces, kept: [{ kind: 'storage' as const, path: '/mnt/volumes' }] },
    };
    expect(decided(k3sLeftoversStep, observed, (await nodesOf())('s1'))).toMatchObject({
      warning: {
        code: 'LEFT_BEHIND',
        message: 's1 still has /var/log/pods, the network device cni0, the local volumes in /mnt/volumes',
      },
    });
  });
});
