import { existsSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { type InUse, withNewer } from '../../../src/k3s/facts/in-use.ts';
import type { K3sNode, K3sNodes } from '../../../src/k3s/facts/nodes.ts';
import type { WrongDomain } from '../../../src/k3s/facts/selinux-domain.ts';
import { inState, type ServerData } from '../../../src/k3s/facts/server-data.ts';
import type { StartState } from '../../../src/k3s/facts/start.ts';
import { k3sReadyStep } from '../../../src/k3s/node/ready.ts';
import { k3sServiceStep } from '../../../src/k3s/node/service.ts';
import {
  type AnyPlan,
  actionsIn,
  decided,
  type Nodes,
  nodesOf,
  phraseOf,
  scriptsIn,
  settled,
} from '../rules/inventory-of.ts';
import {
  dataOn,
  noData as empty,
  member,
  noConfigFiles,
  serverNode as node,
  plainInstallation,
  running,
  stopped,
} from '../rules/seen-of.ts';
import { MovedRoot } from './moved-root.ts';

const api = (...nodes: readonly K3sNode[]): K3sNodes => ({ nodes });
const down: K3sNodes = { unavailable: 'connection refused' };
const host = { hostName: { inUse: 's1', onDisk: 's1', hasHostnamectl: true } };

interface Case {
  readonly on?: string;
  readonly nodes?: Nodes;
  readonly service: InUse;
  readonly data?: ServerData;
  readonly domain?: WrongDomain;
  /** Days left, by path in the data directory. */
  readonly days?: Readonly<Record<string, number>>;
  /** The days for which the servers issue certificates. */
  readonly lifetimes?: readonly (number | undefined)[];
  readonly seen?: ReadonlyMap<string, K3sNodes | undefined>;
}

async function planned({
  on = 's1',
  nodes = {},
  service,
  data = member,
  domain,
  days = {},
  lifetimes = [365],
  seen = new Map([['s1', api(node('s1'))]]),
}: Case) {
  const view = (await nodesOf(nodes))(on);
  const hostName = { ...host.hostName, inUse: on };
  const leaves = Object.entries(days).map(([path, days]) => ({
    path: `/data/${path}.crt`,
    days,
    at: new Date('2030-01-02'),
    lifetimeDays: 30,
  }));
  const all = {
    certificates: { leaves, authorities: [] },
    lifetimes: new Map(lifetimes.map((one, index) => [`s${index + 1}`, one])),
    service,
    data,
    domain,
    etcd: undefined,
    needsGuard: false,
    hostName,
    nodes: seen,
    there: plainInstallation,
    binary: {},
    fileToken: undefined,
    tokens: new Map(),
    ...noConfigFiles,
  };
  return { plan: decided(k3sServiceStep, all, view), all, view };
}

const stale = (...paths: string[]): InUse => ({ ...running, newerThanStart: paths });
const three = { servers: ['s1', 's2', 's3'] };
const quorum = (...nodes: readonly K3sNode[]) =>
  new Map([
    ['s1', api(...nodes)],
    ['s2', undefined],
    ['s3', undefined],
  ]);

describe('the service', () => {
  it('that is starting with the files on disk is only awaited, which is no change', async () => {
    const { plan } = await planned({ service: { ...running, state: 'activating' } });
    expect(plan).toMatchObject({ changesNothing: true, actions: [{ kind: 'wait' }, { kind: 'wait' }] });
  });

  const at = (address: string) => api({ ...node('s1'), addresses: [address] });
  it.each<[string, K3sNodes, keyof typeof dataOn, boolean]>([
    ['its Node has another address', at('10.9.9.9'), 'sqlite', true],
    ['its Node has its address', at('10.0.0.1'), 'sqlite', false],
    ['no API can say', down, 'sqlite', true],
    ['it is new', down, 'none', false],
    ['its etcd member could not move', down, 'etcd', false],
  ])('corrects a former address after its start: %s', async (_what, answer, datastore, corrects) => {
    const { plan } = await planned({
      nodes: { vars: { extra_server_args: '--node-ip 10.0.0.1' } },
      service: stopped,
      data: dataOn[datastore],
      seen: new Map([['s1', answer]]),
    });
    expect(actionsIn(plan).indexOf('give the Node s1 the present address of its host')).toBe(
      corrects ? 2 : -1,
    );
  });

  it('is left alone if it runs with the files on disk', async () => {
    const { plan } = await planned({ service: running });
    expect(plan).toMatchObject({ verdict: 'unchanged', because: 'k3s runs with the files on disk' });
  });

  it('is restarted in a wrong SELinux domain, if that would give it the right one', async () => {
    const domain = { domain: 'spc_t', needsRestart: true };
    const { plan, all, view } = await planned({ service: running, domain });
    expect(plan.because).toBe('k3s: it runs in the SELinux domain spc_t instead of container_runtime_t');
    expect(actionsIn(plan)[0]).toBe('restart k3s');
    expect(settled(k3sServiceStep, all, view).verdict).toBe('unchanged');
    const hopeless = await planned({ service: running, domain: { ...domain, needsRestart: false } });
    expect(hopeless.plan.verdict).toBe('unchanged');
  });

  it.each([
    [['/usr/local/bin/k3s'], 'its version changes'],
    [
      ['/etc/rancher/k3s/config.yaml', '/etc/rancher/k3s/config.yaml.d/90-fleet.yaml'],
      'its configuration changes',
    ],
    [['/etc/rancher/k3s/registries.yaml'], 'its registries change'],
    [['/etc/rancher/k3s/k3s.env', '/usr/local/bin/k3s'], 'its version and environment change'],
  ])('a plan that writes %j restarts because %s', async (paths, because) => {
    expect((await planned({ service: withNewer(running, ...paths) })).plan.because).toBe(because);
  });

  it('a plan distinguishes the files that it writes from those that have changed already', async () => {
    const service = withNewer(stale('/usr/local/bin/k3s'), '/etc/rancher/k3s/config.yaml');
    expect((await planned({ service })).plan.because).toBe(
      'its configuration changes; k3s: /usr/local/bin/k3s changed after it started',
    );
  });

  it('a plan predicts the files to save after the start: those that it writes, not those with a new timestamp', async () => {
    const readAnewAfter = async (service: InUse) => {
      const { plan } = await planned({ service });
      return plan.verdict === 'change' ? (plan.after?.service as InUse | undefined)?.readAnew : 'no change';
    };
    expect(await readAnewAfter(stale('/etc/rancher/k3s/config.yaml'))).toBeUndefined();
    expect(await readAnewAfter(withNewer(running, '/etc/rancher/k3s/config.yaml'))).toEqual([
      '/etc/rancher/k3s/config.yaml',
    ]);
  });

  describe('whose Node was deleted while it runs', () => {
    const marks = { labels: {}, taints: [], byFleet: { labels: [], taints: [] } };
    const listed = api(node('s1', { marks }), node('a2', { marks }));
    const agent = { on: 'a1', nodes: { agents: ['a1'] }, service: running };

    it('is restarted on an agent, because kubelets register only when they start', async () => {
      const { plan, all, view } = await planned({ ...agent, seen: new Map([['s1', listed]]) });
      expect(plan).toMatchObject({ verdict: 'change', because: expect.stringMatching(/Node was deleted/) });
      expect(actionsIn(plan)[0]).toBe('restart k3s-agent');
      expect(settled(k3sServiceStep, all, view).verdict).toBe('unchanged');
    });

    it('is restarted on the only server, whose API then knows no node', async () => {
      const sqlite: ServerData = dataOn.sqlite;
      const { plan } = await planned({ service: running, data: sqlite, seen: new Map([['s1', api()]]) });
      expect(plan).toMatchObject({ verdict: 'change', because: expect.stringMatching(/Node was deleted/) });
    });

    it('is restarted on a server that has left etcd, whose API does not answer', async () => {
      const left: ServerData = inState({ ...empty, running: true }, { state: 'removed' });
      const { plan, all, view } = await planned({
        nodes: three,
        service: running,
        data: left,
        seen: new Map([
          ['s1', down],
          ['s2', api(node('s2', { marks }), node('s3', { marks }))],
        ]),
      });
      expect(actionsIn(plan).slice(0, 2)).toEqual([
        'mark the data of the removed etcd member',
        'restart k3s',
      ]);
      expect(settled(k3sServiceStep, all, view).verdict).toBe('unchanged');
    });

    it.each([
      ['the member has been permanently removed from the cluster', true],
      ['Starting etcd to join cluster', false],
    ])('marks its etcd data after the log line %j: %s', async (line, isMarked) => {
      const folder = '/var/lib/rancher/k3s/server/db/etcd';
      const server = new MovedRoot({ [`${folder}/name`]: 's1', '/var/log/k3s.log': `"${line}"\n` });
      const { plan } = await planned({ service: stopped, data: inState(empty, { state: 'removed' }) });
      const mark =
        plan.verdict === 'change' ? plan.actions.find((one) => one.kind === 'run' && one.subject) : undefined;
      expect(mark?.kind === 'run' && server.run(mark.script).code).toBe(0);
      expect(existsSync(server.path(`${folder}/tombstone`))).toBe(isMarked);
    });

    it('is restarted on a server without an etcd member', async () => {
      const seen = new Map([['s1', api(node('s2', { marks }))]]);
      const external: ServerData = dataOn.external;
      expect((await planned({ service: running, data: external, seen })).plan.verdict).toBe('change');
    });

    it('is restarted on a server whose etcd member still votes, unless that costs the quorum', async () => {
      const planWith = async (third: K3sNode) =>
        (await planned({ nodes: three, service: running, seen: quorum(node('s2', { marks }), third) })).plan;
      expect(actionsIn(await planWith(node('s3')))[0]).toBe('restart k3s');
      expect(await planWith(node('s3', { ready: false }))).toMatchObject({
        verdict: 'refuse',
        because: expect.stringContaining('1 of 3 etcd members'),
      });
    });

    it('is left alone on an etcd server whose Node has another name', async () => {
      const seen = new Map([['s1', api(node('former', { marks, addresses: ['10.0.0.1'] }))]]);
      expect((await planned({ service: running, seen })).plan.verdict).toBe('unchanged');
    });

    it.each<[string, K3sNodes | undefined]>([
      ['it is there', api(node('s1', { marks }), node('a1', { marks }))],
      ['no API answers', down],
      ['no server answers', undefined],
      ['a plan only foresees the server', api(node('s1'))],
    ])('is left alone where %s', async (_what, told) => {
      expect((await planned({ ...agent, seen: new Map([['s1', told]]) })).plan.verdict).toBe('unchanged');
    });
  });

  it.each<[string, Case, RegExp, (string | RegExp)[]]>([
    [
      'stopped',
      { service: stopped },
      /it is inactive/,
      ['start k3s', /k3s to start/, /s1 to be Ready and, with etcd, a voter/],
    ],
    [
      'failed',
      { service: { ...stopped, state: 'failed' } },
      /it is failed/,
      ['start k3s', /k3s to start/, /a voter/],
    ],
    [
      'older than its config',
      { service: stale('/etc/rancher/k3s/config.yaml') },
      /config\.yaml changed after it started/,
      ['restart k3s', /k3s to start/, /a voter/],
    ],
    [
      'not enabled',
      { service: { ...running, enabled: false } },
      /not enabled at boot/,
      ['enable k3s at boot'],
    ],
    [
      'not enabled and stopped',
      { service: { ...stopped, enabled: false } },
      /not enabled at boot; it is inactive/,
      ['enable k3s at boot', 'start k3s', /k3s to start/, /voter/],
    ],
    [
      'an agent',
      { on: 'a1', nodes: { agents: ['a1'] }, service: stopped },
      /k3s-agent: it is inactive/,
      ['start k3s-agent', /k3s-agent to start/, /a1 to be Ready$/],
    ],
  ])('is mended: %s', async (_name, given, because, actions) => {
    const { plan, all, view } = await planned(given);
    expect([plan.verdict, plan.because]).toEqual(['change', expect.stringMatching(because)]);
    expect(actionsIn(plan)).toEqual(
      actions.map((action) => (typeof action === 'string' ? action : expect.stringMatching(action))),
    );
    expect(settled(k3sServiceStep, all, view).verdict).toBe('unchanged');
  });

  it('is started without blocking', async () => {
    const { plan } = await planned({ service: stopped });
    expect(scriptsIn(plan)).toContain('systemctl start --no-block k3s');
    expect(scriptsIn((await planned({ service: stale('/x') })).plan)).toContain(
      'systemctl restart --no-block k3s',
    );
  });

  it('that is not installed is refused', async () => {
    expect((await planned({ service: { ...stopped, state: 'absent' } })).plan).toMatchObject({
      verdict: 'refuse',
      fix: expect.stringContaining('k3s_install'),
    });
  });

  it('of an agent is awaited on the agent itself, whichever servers answer', async () => {
    const { plan } = await planned({
      on: 'a1',
      nodes: { servers: ['s1', 's2'], agents: ['a1'] },
      service: stopped,
      seen: new Map([
        ['s1', down],
        ['s2', api()],
      ]),
    });
    const waits = plan.verdict === 'change' ? plan.actions.filter(({ kind }) => kind === 'wait') : [];
    expect(waits).toHaveLength(2);
    expect(waits.every((one) => !('host' in one))).toBe(true);
  });
});

describe('a restart and the quorum', () => {
  it.each<[string, K3sNode[], boolean]>([
    ['all well', [node('s1'), node('s2'), node('s3')], true],
    ['one of three away', [node('s1'), node('s2'), node('s3', { ready: false })], false],
    ['one of three only learns', [node('s1'), node('s2'), node('s3', { etcdVoter: false })], false],
    [
      'one of five away',
      [node('s1'), node('s2'), node('s3'), node('s4'), node('s5', { ready: false })],
      true,
    ],
    [
      'two of five away',
      [node('s1'), node('s2'), node('s3'), node('s4', { ready: false }), node('s5', { ready: false })],
      false,
    ],
    [
      'agents do not count',
      [node('s1'), node('s2'), node('s3'), node('a1', { etcdVoter: undefined, ready: false })],
      true,
    ],
    ['one server', [node('s1')], true],
    ['two servers cannot keep one', [node('s1'), node('s2')], true],
  ])('%s', async (_name, nodes, restarts) => {
    const { plan } = await planned({
      nodes: three,
      service: stale('/etc/rancher/k3s/config.yaml'),
      seen: quorum(...nodes),
    });
    expect(plan.verdict).toBe(restarts ? 'change' : 'refuse');
    if (!restarts) expect(plan.because).toMatch(/restarting s1 would leave \d of \d etcd members/);
  });

  it('is allowed if the API does not answer or the server does not run', async () => {
    const oneAway = quorum(node('s1'), node('s2'), node('s3', { ready: false }));
    expect(
      (await planned({ nodes: three, service: stale('/x'), seen: new Map([['s1', down]]) })).plan.verdict,
    ).toBe('change');
    expect((await planned({ nodes: three, service: stopped, seen: oneAway })).plan.verdict).toBe('change');
  });
});

describe('waiting for the start', () => {
  const wait = (plan: AnyPlan) => {
    const found =
      plan.verdict === 'change' ? plan.actions.find((action) => action.kind === 'wait') : undefined;
    if (found?.kind !== 'wait') throw new Error('no wait');
    return found;
  };
  const start = (more: Partial<StartState>): StartState => ({
    state: 'activating',
    invocation: 'x',
    restarts: 0,
    lastLog: '',
    lastWords: '',
    ...more,
  });
  const said = (text: string, times = 1) => ({ complaint: { text, times } });
  const flag = 'apiserver exited: unknown flag: --x';
  const taken =
    'preparing server: failed to start supervisor listener: listen tcp :6443: bind: address already in use';
  const alarm = 'failed to save bootstrap data: etcdserver: mvcc: database space exceeded';
  const learners = 'etcdserver: too many learner members in cluster';
  const refused = 'Failed to validate connection to cluster at https://s1:6443: token CA hash does not match';

  it.each<[string, Partial<StartState>, true | RegExp, RegExp | undefined]>([
    ['up', { state: 'active' }, true, undefined],
    ['still the old one', { state: 'active', invocation: 'before' }, /^it is active$/, undefined],
    [
      'on its way, which needs something that is not there yet',
      said(
        'Waiting for containerd startup: dial unix /run/k3s/containerd.sock: connect: connection refused',
        9,
      ),
      /^it is activating: Waiting for containerd startup$/,
      undefined,
    ],
    ['on its way', said('Waiting for etcd'), /^it is activating: Waiting for etcd$/, undefined],
    [
      'up, but about to end',
      { state: 'active', ending: flag },
      /^k3s exited /,
      /k3s exited: apiserver exited/,
    ],
    [
      'ended by an unknown flag',
      { ending: flag },
      /^k3s exited \(likely: k3s does not understand its config or arguments\)$/,
      /--x \(likely: .*extra_server_args/,
    ],
    [
      'ending as the process before it did, whose log it still is',
      { invocation: 'before', ending: flag },
      /^k3s exited/,
      undefined,
    ],
    [
      'stopped for a restart while it ends',
      { state: 'deactivating', ending: flag },
      /^it is deactivating$/,
      undefined,
    ],
    ['ended by a port that may be free soon', { ending: taken }, /uses a port that k3s needs\)$/, undefined],
    [
      'ended by it twice',
      { restarts: 1, earlier: [taken], ending: taken },
      /uses a port/,
      /k3s exited: preparing server: .*already in use/,
    ],
    [
      'ended twice for other reasons',
      { restarts: 1, earlier: [taken], ending: 'panic: x' },
      /^k3s exited, /,
      undefined,
    ],
    [
      'ending for ever other reasons',
      { restarts: 8, earlier: [...'abcdefgh'] },
      /it is activating/,
      /k3s exited: h/,
    ],
    ['joining after another', { restarts: 2, earlier: [learners, learners] }, /it is activating/, undefined],
    [
      'ended by the alarms of members that start at other moments',
      { restarts: 18, earlier: Array(18).fill(alarm), ending: alarm },
      /NOSPACE/,
      undefined,
    ],
    [
      'ended once for another reason after these alarms',
      { restarts: 9, earlier: Array(9).fill(alarm), ending: taken },
      /uses a port/,
      undefined,
    ],
    [
      'ended by an alarm that nobody disarms',
      { restarts: 19, earlier: Array(19).fill(alarm), ending: alarm },
      /NOSPACE/,
      /database space exceeded/,
    ],
    ['given up by systemd', { state: 'failed', ending: 'x' }, /^k3s exited, /, /k3s exited: x/],
    [
      'refused',
      said(refused),
      /^it is activating \(likely: the CA of the server is not the one in the token\)$/,
      undefined,
    ],
    [
      'refused again and again',
      said(refused, 5),
      /the CA of the server/,
      /k3s keeps logging: Failed to validate/,
    ],
    [
      'joining through a server that is starting',
      said(
        'Waiting to retrieve etcd cluster member list: failed to get MemberList from server: not authorized',
        9,
      ),
      /^it is activating: Waiting to retrieve etcd cluster member list$/,
      undefined,
    ],
    [
      'without a server that answers',
      said('Failed to validate connection to cluster', 20),
      /Failed to validate connection/,
      undefined,
    ],
  ])('%s', async (_name, state, holds, hopeless) => {
    const { holds: check, hopeless: giveUp } = wait((await planned({ service: stale('/x') })).plan);
    if (holds === true) expect(check(start(state))).toBe(true);
    else expect(check(start(state))).toMatch(holds);
    const first = start({ invocation: 'before' });
    if (hopeless === undefined) expect(giveUp?.(start(state), first)).toBeUndefined();
    else expect(giveUp?.(start(state), first)).toMatch(hopeless);
  });

  it('does not count the ends of starts before the wait, whose cause may be mended', async () => {
    const { hopeless } = wait((await planned({ service: stopped })).plan);
    const earlier = [taken, taken, taken];
    const first = start({ restarts: 3, earlier });
    expect(hopeless?.(start({ restarts: 3, earlier, ending: taken }), first)).toBeUndefined();
    expect(hopeless?.(start({ restarts: 4, earlier: [...earlier, taken], ending: taken }), first)).toMatch(
      /k3s exited/,
    );
  });

  it('does not count the exit after which systemd was about to restart k3s', async () => {
    const { hopeless } = wait((await planned({ service: { ...running, state: 'activating' } })).plan);
    const first = start({ invocation: running.invocation, restarts: 1, earlier: [flag], ending: flag });
    const next = start({ restarts: 2, earlier: [flag, flag] });
    for (const now of [first, { ...first, restarts: 2 }, next])
      expect(hopeless?.(now, first)).toBeUndefined();
    expect(hopeless?.({ ...next, ending: flag }, first)).toMatch(/k3s exited/);
  });
});

describe('ready', () => {
  const plan = async (
    observed: ReadonlyMap<string, K3sNodes | undefined>,
    on = 's1',
    nodes: Nodes = { agents: ['a1'] },
    service: InUse = running,
  ) =>
    decided(
      k3sReadyStep,
      { hostName: { ...host.hostName, inUse: on }, nodes: observed, service },
      (await nodesOf(nodes))(on),
    );

  it.each<[string, ReadonlyMap<string, K3sNodes | undefined>, string, Nodes, true | RegExp]>([
    ['Ready and a voter', new Map([['s1', api(node('s1'))]]), 's1', {}, true],
    ['Ready on SQLite', new Map([['s1', api(node('s1', { etcdVoter: undefined }))]]), 's1', {}, true],
    [
      'Ready, but only learns',
      new Map([['s1', api(node('s1', { etcdVoter: false }))]]),
      's1',
      {},
      /does not vote/,
    ],
    [
      'not Ready',
      new Map([['s1', api(node('s1', { ready: false, readyMessage: 'cni plugin not initialized' }))]]),
      's1',
      {},
      /NotReady: cni plugin/,
    ],
    [
      'not Ready without flannel',
      new Map([['s1', api(node('s1', { ready: false }))]]),
      's1',
      { vars: { extra_server_args: '--flannel-backend=none' } },
      true,
    ],
    [
      'not Ready without flannel, by config',
      new Map([['s1', api(node('s1', { ready: false }))]]),
      's1',
      { vars: { server_config_yaml: 'flannel-backend: none' } },
      true,
    ],
    [
      'an agent, not Ready because its servers have no flannel',
      new Map([['s1', api(node('a1', { ready: false, etcdVoter: undefined }))]]),
      'a1',
      { agents: ['a1'], vars: { extra_server_args: '--flannel-backend=none' } },
      true,
    ],
    ['not registered', new Map([['s1', api(node('other'))]]), 's1', {}, /not registered/],
    ['no API', new Map([['s1', down]]), 's1', {}, /connection refused/],
    [
      'an agent',
      new Map([['s1', api(node('a1', { etcdVoter: undefined }))]]),
      'a1',
      { agents: ['a1'] },
      true,
    ],
    [
      'an agent while no server answers',
      new Map([['s1', undefined]]),
      'a1',
      { agents: ['a1'] },
      /no server answers/,
    ],
    [
      'by the name that the user gave',
      new Map([['s1', api(node('big-one'))]]),
      's1',
      { vars: { extra_server_args: '--node-name Big-One' } },
      true,
    ],
    [
      'by the host name that systemd puts into the flags',
      new Map([['s1', api(node('edge-s1'))]]),
      's1',
      { vars: { extra_server_args: '--node-name=edge-%H' } },
      true,
    ],
    [
      'by the name in the environment',
      new Map([['s1', api(node('big-one'))]]),
      's1',
      { vars: { extra_service_envs: ['K3S_NODE_NAME=big-one'] } },
      true,
    ],
    ['by a host name in capitals', new Map([['s1', api(node('s1'))]]), 's1', {}, true],
  ])('%s', async (_name, observed, on, nodes, because) => {
    const decision = await plan(observed, on, nodes);
    if (because === true) expect(decision.verdict).toBe('unchanged');
    else expect([decision.verdict, decision.because]).toEqual(['change', expect.stringMatching(because)]);
  });

  /** k3s started at 100 by the clock of its host. */
  const since100: InUse = { ...running, started: { at: 100, bootId: 'b2' } };

  it.each<[string, InUse, K3sNode['reported'], true | RegExp]>([
    ['has reported since', since100, { at: 101, bootId: 'b2' }, true],
    ['has reported in the second of the start', since100, { at: 100, bootId: 'b2' }, true],
    ['last reported before', since100, { at: 99, bootId: 'b2' }, /has not reported since k3s started/],
    [
      'last reported before a reboot that set its clock back',
      since100,
      { at: 900, bootId: 'b1' },
      /not reported since/,
    ],
    ['runs on a kernel that tells no boot id', since100, { at: 101, bootId: '' }, true],
    ['was stopped a moment ago', stopped, { at: 99, bootId: 'b2' }, /^k3s is inactive/],
    ['is starting', { ...since100, state: 'activating' }, { at: 101, bootId: 'b2' }, /^k3s is activating/],
  ])('a node that the API calls Ready and that %s', async (_what, service, reported, because) => {
    const observed = new Map([['s1', api(node('s1', { reported }))]]);
    const decision = await plan(observed, 's1', {}, service);
    if (because === true) expect(decision.verdict).toBe('unchanged');
    else expect([decision.verdict, decision.because]).toEqual(['change', expect.stringMatching(because)]);
  });

  it('waits until the node is ready, and predicts that in a plan', async () => {
    const reported = { at: 99, bootId: 'b2' };
    const observed = new Map([['s1', api(node('s1', { ready: false, etcdVoter: false, reported }))]]);
    const view = (await nodesOf())('s1');
    const all = { hostName: host.hostName, nodes: observed, service: { ...since100, state: 'activating' } };
    expect(settled(k3sReadyStep, all, view).verdict).toBe('unchanged');
  });

  it('of a first server reads the files that k3s creates when it starts', async () => {
    const { plan: first } = await planned({ service: stopped, data: empty, seen: new Map([['s1', down]]) });
    expect(first).toMatchObject({ touches: expect.arrayContaining(['k3s:server-data:*', 'k3s:kubeconfig']) });
  });
});

it.each<[string, InUse]>([
  ['restarted k3s', stale('/etc/rancher/k3s/config.yaml')],
  ['restarted k3s', { ...stale('/etc/rancher/k3s/config.yaml'), state: 'activating' }],
  ['started k3s', { ...stopped, enabled: false }],
  ['enabled k3s at boot', { ...running, enabled: false }],
  ['waited for k3s to start', { ...running, state: 'activating' }],
  ['enabled k3s at boot and waited for k3s to start', { ...running, state: 'activating', enabled: false }],
])('the summary of a change is: %s', async (phrase, service) => {
  expect(phraseOf(k3sServiceStep, (await planned({ service })).plan)).toBe(phrase);
});

describe('certificates', () => {
  it.each([
    ['s1', 'server/tls/client-admin', -1, 'change'],
    ['s1', 'server/tls/etcd/server-client', -1, 'change'],
    ['a1', 'agent/client-kubelet', -1, 'change'],
    ['s1', 'server/tls/client-admin', 0, 'change'],
    ['s1', 'server/tls/client-kube-proxy', -1, 'unchanged'],
    ['a1', 'server/tls/client-admin', -1, 'unchanged'],
  ])('on %s, %s with %i days left: %s', async (on, path, left, verdict) => {
    const seen = new Map([['s1', api(node('s1'), node('a1'))]]);
    const { plan, all, view } = await planned({
      on,
      nodes: { agents: ['a1'] },
      service: running,
      seen,
      days: { [path]: left },
    });
    expect(plan.verdict).toBe(verdict);
    if (verdict === 'change') expect(settled(k3sServiceStep, all, view).verdict).toBe('unchanged');
  });

  it.each([
    [100, true],
    [200, false],
  ])('a restart with %i days left changes the kubeconfig: %s', async (left, changes) => {
    const { plan } = await planned({
      service: stale('/etc/rancher/k3s/config.yaml'),
      days: { 'server/tls/client-admin': left },
    });
    expect(plan.verdict === 'change' && plan.touches?.includes('k3s:kubeconfig')).toBe(changes);
  });
});

describe('a certificate that expires soon', () => {
  const admin = 'server/tls/client-admin';
  const agent = { on: 'a1', nodes: { agents: ['a1'] }, seen: new Map([['s1', api(node('s1'), node('a1'))]]) };

  it.each<[string, Partial<Case>]>([
    ['on a server', { days: { [admin]: 89 } }],
    ['on an agent', { ...agent, days: { 'agent/client-kubelet': 7 } }],
    ['in the last third of a short lifetime', { days: { [admin]: 9 }, lifetimes: [365, 30] }],
    ['with a lifetime that no server reports', { days: { [admin]: 9 }, lifetimes: [undefined] }],
  ])('is renewed by one restart %s', async (_case, more) => {
    const { plan, all, view } = await planned({ service: running, ...more });
    expect(plan.because).toContain('certificates expire on 2030-01-02');
    expect(actionsIn(plan)[0]).toMatch(/^restart k3s/);
    expect(settled(k3sServiceStep, all, view).verdict).toBe('unchanged');
  });

  it.each<[string, Partial<Case>]>([
    ['older versions would not renew it', { days: { [admin]: 90 } }],
    ["it is not k3s' own", { days: { 'server/tls/custom': 7 } }],
    ['the next would be as short', { days: { [admin]: 29 }, lifetimes: [365, 30] }],
    ['the next would last a day', { days: { [admin]: 0 }, lifetimes: [1] }],
    ['the next may be as short', { days: { [admin]: 29 }, lifetimes: [] }],
    ['no API answers', { days: { [admin]: 7 }, seen: new Map([['s1', down]]) }],
    [
      'etcd would lose its quorum',
      {
        days: { [admin]: 7 },
        nodes: three,
        seen: quorum(node('s1'), node('s2'), node('s3', { ready: false })),
      },
    ],
  ])('causes no restart if %s', async (_case, more) => {
    expect((await planned({ service: running, ...more })).plan.verdict).toBe('unchanged');
  });
});
