import { describe, expect, it } from 'vitest';
import { bundledPlaybook } from '../../../src/ansible/playbook/bundled.ts';
import { compilePlaybook } from '../../../src/ansible/playbook/compile.ts';
import { FleetError } from '../../../src/core/errors.ts';
import { Secret } from '../../../src/core/secrets/secret.ts';
import type { Fleet, Host } from '../../../src/engine/fleet.ts';
import type { Play } from '../../../src/engine/play.ts';
import type { AnyStep } from '../../../src/engine/step.ts';
import { effectsOf } from '../../../src/engine/step.ts';
import type { PreviewedHost, Rollout, RolloutInput, RolloutRun, Stop } from '../../../src/engine/waves.ts';
import { allSteps, stepNamed } from '../../../src/k3s/all-steps/step-library.ts';
import type { EtcdUse } from '../../../src/k3s/facts/etcd-history.ts';
import type { K3sNode } from '../../../src/k3s/facts/nodes.ts';
import { clusterOf } from '../../../src/k3s/inventory/cluster.ts';
import { clusterWaves } from '../../../src/k3s/rollout/cluster-waves.ts';
import { mustParseVersion } from '../../../src/k3s/rules/version.ts';
import { podTrafficCuts } from '../../../src/k3s/settings/fetched-settings.ts';
import { rolloutRecord } from '../../../src/k3s/workloads/facts/rollout-record.ts';
import { ApiFailure } from '../../../src/kubernetes/api-failure.ts';
import { readFrom } from '../../kubernetes/api-with.ts';
import { requests, variablesFor } from '../restore/rules/restore-requests.ts';
import { type Nodes, nodesOf } from '../rules/inventory-of.ts';
import { dataOn } from '../rules/seen-of.ts';
import { app, type Cells, crashing, node as nodeRow, servedOf } from '../workloads/objects.ts';

/** From the answers and previews of hosts to the waves that the engine gets. */

const runs = 'v1.33.4+k3s1';
const binary = '/usr/local/bin/k3s';

interface Pretended {
  readonly state?: string;
  readonly data?: 'none' | 'sqlite' | 'etcd';
  readonly etcdUse?: EtcdUse;
  readonly otherRole?: boolean;
  readonly otherState?: string;
  readonly newer?: readonly string[];
  /** Its API does not answer. */
  readonly silent?: boolean;
  /** Its Node was deleted, and etcd removed its member. */
  readonly left?: true;
  /** A hexadecimal digit for the authority of its cluster. */
  readonly ca?: string;
}

interface Situation extends Nodes {
  /** The hosts that answer. */
  readonly hosts: Readonly<Record<string, Pretended>>;
  readonly nodes?: readonly Partial<K3sNode>[];
  readonly previews?: Readonly<Record<string, Partial<PreviewedHost>>>;
  readonly failed?: readonly string[];
  readonly wish?: Partial<Parameters<typeof clusterWaves>[2]>;
  /** The steps of the play, if they matter. */
  readonly steps?: readonly string[];
  /** A play of a bundled playbook, in place of one with `steps` on all hosts. */
  readonly play?: Play;
  readonly run?: RolloutRun;
}

const member = (name: string, more: Partial<K3sNode> = {}): Partial<K3sNode> => ({
  name,
  etcdVoter: name.startsWith('s') ? true : undefined,
  controlPlane: name.startsWith('s'),
  ...more,
});

function nodeOf(node: Partial<K3sNode>): K3sNode {
  return {
    name: '',
    ready: true,
    readyMessage: '',
    etcdVoter: undefined,
    version: runs,
    unschedulable: false,
    cordonedByFleet: false,
    drainedFor: undefined,
    controlPlane: false,
    addresses: [],
    ...node,
  };
}

/** The answer of a host to a fact. */
function answerOf(
  name: string,
  role: string,
  host: Pretended,
  nodes: readonly K3sNode[] | undefined,
  key: string,
) {
  const { state = 'active', data = role === 'server' ? 'etcd' : 'none', newer = [] } = host;
  const inUse = (its: string) => ({
    state: its,
    enabled: true,
    invocation: 'x',
    newerThanStart: newer,
  });
  const [, question = ''] = key.split('k3s:');
  if (question.startsWith('identity'))
    return { inUse: name.toUpperCase(), onDisk: name, hasHostnamectl: true };
  if (question.startsWith('in-use'))
    return inUse(question.endsWith(role) ? state : (host.otherState ?? 'absent'));
  if (question.startsWith('installation')) return { otherRole: host.otherRole ?? false };
  if (question.startsWith('server-data'))
    return {
      ...(host.left ? { state: 'removed' } : dataOn[data]),
      token: data === 'none' ? undefined : new Secret(`K10${(host.ca ?? 'a').repeat(64)}::server:pw`),
    };
  if (question === 'nodes') return nodes === undefined || host.silent ? { unavailable: 'no' } : { nodes };
  if (question === 'binary') return { machine: 'x86_64', version: mustParseVersion(runs) };
  if (question.startsWith('etcd-health')) return undefined;
  if (question.startsWith('etcd-use')) return host.etcdUse ?? 'used';
  if (question.startsWith('certificates')) return { leaves: [], authorities: [] };
  if (question.startsWith('etcd-voters')) return ['s1', 's2', 's3'];
  throw new Error(`nobody asks ${key}`);
}

class Round {
  readonly source;
  readonly #fleet: Fleet;
  readonly #steps: readonly string[];

  private constructor(
    private readonly hosts: readonly Host[],
    fleet: Fleet,
    { wish, steps = [] }: Situation,
  ) {
    this.#steps = steps;
    this.#fleet = fleet;
    this.source = clusterWaves(fleet, clusterOf(fleet), {
      tolerateDown: false,
      forceBootstrap: false,
      atAnyTime: false,
      clock: () => new Date('2026-11-21T04:00:00Z'),
      ...wish,
    });
  }

  static async of(situation: Situation): Promise<Round> {
    const view = await nodesOf(situation);
    const { fleet } = view('s1');
    return new Round([...fleet.hosts.values()], fleet, situation);
  }

  get play(): Play {
    return {
      name: 'p',
      hosts: this.hosts,
      tasks: this.#steps.map((name) => ({ kind: 'task', step: stepNamed(name) })) as unknown as Play['tasks'],
      handlers: [],
      vars: {},
      strategy: 'rolling',
      serial: [],
      anyErrorsFatal: false,
    };
  }

  async next({
    hosts,
    nodes,
    previews = {},
    failed = [],
    play = this.play,
    run,
  }: Situation): Promise<Rollout | Stop> {
    const told = nodes?.map(nodeOf);
    const outlook: RolloutInput = {
      play,
      failed,
      previews: play.hosts
        .filter(({ name }) => !failed.includes(name))
        .map((host) => ({ host, intents: [], ...previews[host.name] })),
      ask: async (name, fact) => {
        const pretended = hosts[name];
        const role = this.#fleet.groups.get('server')?.hosts.includes(name) === true ? 'server' : 'agent';
        return pretended === undefined
          ? undefined
          : (answerOf(name, role, pretended, told, fact.key) as never);
      },
      control: async () => undefined,
    };
    return this.source.next(outlook, run);
  }
}

async function decided(situation: Situation): Promise<Rollout | Stop> {
  return (await Round.of(situation)).next(situation);
}

const wavesIn = (answer: Rollout | Stop): string[] | string =>
  answer.verdict === 'stop'
    ? `stop ${answer.failed.join(' ')}${answer.error?.code ?? ''}`
    : answer.waves.map(({ kind, hosts }) => `${kind} ${hosts.join(' ')}`);

/** @param step the name of a built-in step, or a custom one */
function intent(step: string | Pick<AnyStep, 'name' | 'nodeEffect'>) {
  const declared = (typeof step === 'string' ? stepNamed(step) : step) as AnyStep;
  return { step: declared, effects: effectsOf(declared), changes: true };
}

const restarts = { intents: [intent('k3s_service')] };
const live = {
  intents: [intent('k3s_images'), { ...intent('k3s_ready'), changes: false }],
};
const failing = (failsIn: string): Partial<PreviewedHost> => ({
  failsIn: stepNamed(failsIn),
  error: new FleetError({ code: 'REFUSED', message: `no: ${failsIn}` }),
});

const three = { servers: ['s1', 's2', 's3'], agents: ['a1', 'a2', 'a3', 'a4'] };
const nodes = [...three.servers, ...three.agents].map((name) => member(name));
const running = Object.fromEntries([...three.servers, ...three.agents].map((name) => [name, {}]));
const whole = { ...three, hosts: running, nodes };

describe('what is to be done', () => {
  it('is nothing if all hosts are as they should be', async () => {
    expect(wavesIn(await decided(whole))).toEqual([]);
  });

  const service = { ...intent('k3s_service'), because: 'its arguments change' };
  const drain = intent('k3s_drain');
  const reboot = intent('reboot');
  const wavesFor = async (host: string, intents: PreviewedHost['intents'], steps: readonly string[]) => {
    const answer = await decided({ ...whole, steps, previews: { [host]: { intents } } });
    return answer.verdict === 'waves' ? answer.waves : [];
  };

  it('has the reason of the step that restarts k3s', async () => {
    for (const host of ['s1', 'a1'])
      expect(await wavesFor(host, [service], ['k3s_service'])).toMatchObject([
        { because: 'its arguments change' },
      ]);
  });

  it.each<[string, PreviewedHost['intents'], string]>([
    ['a1', [service], 'no pod is evicted; 1 of 4 agents at a time'],
    ['a1', [{ ...drain, isUndecided: true }, service], 'no pod is evicted; 1 of 4 agents at a time'],
    ['a1', [drain, service], 'pods of a1 may move; 1 of 4 agents at a time'],
    ['a1', [reboot], 'pods of a1 stop during a reboot; 1 of 4 agents at a time'],
    ['s1', [drain, service], 'pods of s1 may move; the API of s1 is away for some seconds; s2 and s3 serve'],
    ['s1', [drain, reboot], 'pods of s1 may move; the API of s1 is away during the reboot; s2 and s3 serve'],
  ])('has a notice for %s: case %#', async (host, intents, disruption) => {
    const steps = intents.flatMap(({ step }) => step?.name ?? []);
    expect(await wavesFor(host, intents, steps)).toMatchObject([{ disruption }]);
  });

  it('a reboot for an SELinux policy counts as a restart: one server after the other', async () => {
    const reboots = { intents: [intent('k3s_policy_boot')] };
    const previews = { s1: reboots, s3: reboots, a2: reboots };
    expect(wavesIn(await decided({ ...whole, previews }))).toEqual([
      'restart s1',
      'restart s3',
      'restart a2',
    ]);
  });

  it('fresh hosts begin a cluster, join it one by one, and as agents together; their steps may fail until then', async () => {
    const fresh = { state: 'absent', data: 'none' } as const;
    const hosts = Object.fromEntries(Object.keys(running).map((name) => [name, fresh]));
    const previews = Object.fromEntries(
      Object.keys(running).map((name) => [name, name.startsWith('a') ? failing('k3s_install') : restarts]),
    );
    expect(wavesIn(await decided({ ...three, hosts, previews }))).toEqual([
      'bootstrap s1',
      'join s2',
      'join s3',
      'join a1 a2 a3 a4',
    ]);
    // An unreachable agent that never joined stops no other.
    const { a4: _, ...others } = hosts;
    expect(wavesIn(await decided({ ...three, hosts: others, previews }))).toContain('join a1 a2 a3');
  });

  it('servers restart one at a time and agents in batches; other changes are made on all hosts at once', async () => {
    const previews = { s2: restarts, s1: live, a1: restarts, a2: restarts, a3: live };
    expect(wavesIn(await decided({ ...whole, previews }))).toEqual([
      'restart s2',
      'restart a1',
      'restart a2',
      'live s1 a3',
    ]);
    expect(wavesIn(await decided({ ...whole, previews, vars: { agent_batch: 2, canary: ['a2'] } }))).toEqual([
      'restart s2',
      'restart a2',
      'restart a1',
      'live s1 a3',
    ]);
  });

  it('only a wave without a restart is harmless', async () => {
    expect(await decided({ ...whole, previews: { s2: restarts, a1: restarts, a3: live } })).toMatchObject({
      waves: [{ harmless: undefined }, { harmless: undefined }, { kind: 'live', harmless: true }],
    });
  });

  it('a server whose Node was deleted joins again, and is not called new', async () => {
    const hosts = { ...running, s2: { data: 'none', left: true } as const };
    const known = nodes.filter(({ name }) => name !== 's2');
    const decision = await decided({ ...three, hosts, nodes: known, previews: { s2: restarts } });
    expect(decision).toMatchObject({
      waves: [{ kind: 'join', hosts: ['s2'], because: expect.stringContaining('Node of s2 was deleted') }],
    });
  });

  const onAll = (...intents: PreviewedHost['intents']) =>
    Object.fromEntries(['s1', 's2', 'a1'].map((host) => [host, { intents }]));

  it.each([intent({ name: 'k3s_bounce' }), intent({ name: 'bounce' }), intent('command')])(
    '$step.name declares nothing, so it goes node by node and the plan says only that it may restart k3s',
    async (undeclared) => {
      const what = 'run tasks that may restart k3s';
      expect(await decided({ ...whole, previews: onAll(undeclared) })).toMatchObject({
        waves: [
          {
            hosts: ['s1'],
            what,
            disruption: 'the API of s1 is away if k3s restarts; s2 and s3 serve',
            interrupts: 'the API of each is away if k3s restarts, while the others serve',
          },
          { hosts: ['s2'], what },
          { hosts: ['a1'], what, disruption: '1 of 4 agents at a time' },
        ],
      });
    },
  );

  it.each<[AnyStep['nodeEffect'], string, string]>([
    ['restart', 'restart k3s', 'no pod is evicted; the API of s1 is away for some seconds; s2 and s3 serve'],
    ['drain', 'evict pods', 'pods of s1 may move; k3s keeps running'],
    [
      'reboot',
      'reboot',
      'pods of s1 stop during a reboot; the API of s1 is away during the reboot; s2 and s3 serve',
    ],
    [
      ['drain', 'restart'],
      'restart k3s',
      'pods of s1 may move; the API of s1 is away for some seconds; s2 and s3 serve',
    ],
  ])('a custom step that declares %j goes node by node', async (nodeEffect, what, disruption) => {
    const previews = onAll(intent({ name: 'k3s_mine', nodeEffect }));
    expect(await decided({ ...whole, previews })).toMatchObject({
      waves: [{ hosts: ['s1'], what, disruption }, { hosts: ['s2'] }, { hosts: ['a1'] }],
    });
  });

  it('a custom step that is live changes all nodes at once, unless another step disrupts them', async () => {
    const mine = intent({ name: 'mine', nodeEffect: 'live' });
    expect(wavesIn(await decided({ ...whole, previews: onAll(mine) }))).toEqual(['live s1 s2 a1']);
    expect(wavesIn(await decided({ ...whole, previews: onAll(mine, intent('copy')) }))).toHaveLength(3);
  });

  it('a drain goes node by node, unless it only follows from another change', async () => {
    expect(wavesIn(await decided({ ...whole, previews: onAll(drain) }))).toHaveLength(3);
    const previews = onAll(intent('k3s_images'), { ...drain, isUndecided: true });
    expect(wavesIn(await decided({ ...whole, previews }))).toEqual(['live s1 s2 a1']);
  });

  it('a custom drain that is not decided yet may move pods', async () => {
    const undecided = { ...intent({ name: 'evict', nodeEffect: 'drain' }), isUndecided: true } as const;
    expect(await wavesFor('a1', [undecided], [])).toMatchObject([
      { disruption: 'pods of a1 may move; 1 of 4 agents at a time' },
    ]);
  });

  it('stopped servers are started together, whatever their previews say', async () => {
    const hosts = {
      ...running,
      s1: { state: 'inactive' },
      s2: { state: 'failed' },
      s3: { state: 'inactive' },
    };
    const previews = { s1: restarts, s2: restarts, s3: restarts };
    expect(wavesIn(await decided({ ...three, hosts, previews }))).toEqual(['start s1 s2 s3']);
  });

  it('an agent among the servers is converted by what its other unit says', async () => {
    const hosts = {
      ...running,
      s3: { state: 'absent', data: 'none', otherRole: true, otherState: 'active' } as const,
    };
    const known = nodes
      .filter(({ name }) => name !== 's3')
      .concat(member('s3', { controlPlane: false, etcdVoter: undefined }));
    expect(wavesIn(await decided({ ...three, hosts, nodes: known, previews: { s3: restarts } }))).toEqual([
      'convert s3',
    ]);
  });

  it('nodes are found by their host name, and without flannel one that waits for its network is well', async () => {
    const vars = { extra_server_args: '--flannel-backend=none' };
    const waiting = { ready: false, readyMessage: 'cni plugin not initialized: NetworkPluginNotReady' };
    const known = nodes.map((node) => (node.name?.startsWith('s') ? { ...node, ...waiting } : node));
    const previews = { s1: restarts };
    expect(wavesIn(await decided({ ...whole, vars, nodes: known, previews }))).toEqual(['restart s1']);
    expect(wavesIn(await decided({ ...whole, nodes: known, previews }))).not.toEqual(['restart s1']);
  });

  it('a member that the leader of etcd calls unhealthy votes if its own API answers', async () => {
    const servers = ['s1', 's2', 's3', 's4', 's5'];
    const flagged = (name: string) => member(name, { etcdVoter: false, memberSilent: true });
    const known = [
      member('s1'),
      flagged('s2'),
      member('s3'),
      flagged('s4'),
      { ...flagged('s5'), ready: false },
    ];
    const situation = { servers, nodes: known, previews: { s1: restarts }, wish: { tolerateDown: true } };
    const outcome = async (silent: boolean) =>
      wavesIn(await decided({ ...situation, hosts: { s1: {}, s2: { silent }, s3: {}, s4: {} } }));
    expect([await outcome(false), await outcome(true)]).toEqual([['restart s1'], ['start s2', 'restart s1']]);
  });

  it('the next server joins before the leader of etcd has reported the last one; the last wave waits for that', async () => {
    const unreported = member('s2', { etcdVoter: false, memberUnreported: true });
    const absent = { state: 'absent', data: 'none' } as const;
    const situation = {
      servers: ['s1', 's2', 's3'],
      agents: ['a1'],
      hosts: { s1: {}, s2: {}, s3: absent, a1: absent },
      nodes: [member('s1'), unreported],
      previews: { s3: restarts, a1: restarts },
    };
    const decision = (await decided(situation)) as Rollout;
    expect(wavesIn(decision)).toEqual(['join s3', 'join a1']);
    const [first, last] = decision.waves.map((wave) =>
      wave.gates().filter(({ wait }) => /leader/.test(wait.what)),
    );
    expect([first, last?.map(({ host }) => host)]).toEqual([[], ['s2']]);
    const holds = (node: Partial<K3sNode>) => last?.[0]?.wait.holds({ nodes: [nodeOf(node)] });
    expect([holds(unreported), holds(member('s2'))]).toEqual([
      'the etcd leader reports members every 15 s',
      true,
    ]);
    // Only its own API shows that it votes.
    const silent = await decided({ ...situation, hosts: { ...situation.hosts, s2: { silent: true } } });
    expect(wavesIn(silent)[0]).toBe('start s2');
  });

  it('a server whose first start failed begins the cluster again', async () => {
    const hosts = {
      s1: { state: 'activating', etcdUse: 'empty' },
      s2: { state: 'absent', data: 'none' },
    } as const;
    const previews = { s1: restarts, s2: restarts };
    expect(wavesIn(await decided({ servers: ['s1', 's2'], hosts, previews }))).toEqual([
      'bootstrap s1',
      'join s2',
    ]);
  });

  it('asks /readyz after each server, but for the first, whose kubelet has started only after it', async () => {
    const absent = { state: 'absent', data: 'none' } as const;
    const previews = { s1: restarts, s2: restarts };
    const decision = await decided({ servers: ['s1', 's2'], hosts: { s1: absent, s2: absent }, previews });
    const asked = (decision as Rollout).waves.map(({ gates }) =>
      gates().flatMap(({ host, wait }) => (wait.fact.key === 'k3s:readyz' ? [host] : [])),
    );
    expect(asked).toEqual([[], ['s1', 's2']]);
  });

  it('a new release on disk does not count as running before a restart', async () => {
    const hosts = {
      ...running,
      s1: { newer: [binary], silent: true },
      s2: { silent: true },
      s3: { silent: true },
    };
    const previews = { s1: restarts };
    // Without an API: s2 and s3 run what is on their disk, s1 what was there before.
    expect(wavesIn(await decided({ ...three, hosts, previews }))).not.toContain('upgrade s1');
  });
});

describe('a play that names only some nodes', () => {
  async function playOn(names: readonly string[], more: Partial<Situation> = {}): Promise<Rollout | Stop> {
    const situation = {
      ...whole,
      previews: Object.fromEntries(names.map((name) => [name, restarts])),
      ...more,
    };
    const round = await Round.of(situation);
    const hosts = round.play.hosts.filter(({ name }) => names.includes(name));
    return round.next({ ...situation, play: { ...round.play, hosts } });
  }
  const withNode = (name: string, more: Partial<K3sNode>): Partial<Situation> => ({
    nodes: nodes.map((node) => (node.name === name ? { ...node, ...more } : node)),
  });

  it.each([[three.servers], [['s2']], [['a2']], [['s3', 'a1']]])('runs on %j', async (names) => {
    expect(wavesIn(await playOn(names))).toEqual(names.map((name) => `restart ${name}`));
  });

  it('has no wave for another node', async () => {
    const cordoned = withNode('s1', { unschedulable: true, cordonedByFleet: true });
    expect(wavesIn(await playOn(three.agents, cordoned))).not.toContain('uncordon s1');
  });

  it('keeps the quorum', async () => {
    expect(wavesIn(await playOn(['s1'], { hosts: { s1: {}, s2: {} } }))).toMatch(/^stop .*QUORUM/);
  });

  it('knows the other agents by their addresses, and counts those that are down', async () => {
    const down = withNode('a2', { name: 'worker', addresses: ['10.0.1.2'], ready: false });
    expect(await playOn(['s1'], down)).toMatchObject({ strangers: [] });
    expect(wavesIn(await playOn(['a1'], down))).toMatch(/^stop .*UNAVAILABLE/);
  });
});

describe('what ends it', () => {
  it('a wiped server that was started again and has a cluster of its own, with the command that wipes it', async () => {
    const refuses = failing('k3s_membership');
    const decision = await decided({
      ...whole,
      hosts: { ...running, s1: { data: 'sqlite', ca: 'b' } },
      previews: { s1: refuses, s2: refuses, s3: refuses },
    });
    expect(decision).toMatchObject({
      error: { code: 'TWO_CLUSTERS', fix: expect.stringContaining('out of the inventory') },
      mayPass: false,
    });
  });

  it('a server whose steps refuse, before any change and without another error', async () => {
    const previews = { s1: failing('k3s_binary'), s2: restarts };
    expect(wavesIn(await decided({ ...whole, previews }))).toBe('stop s1');
  });

  it('not a restart that its step refuses for the quorum, which the planner protects itself', async () => {
    const hosts = { ...running, s2: { state: 'inactive' } };
    const known = nodes.map((node) =>
      node.name === 's2' ? { ...node, ready: false, etcdVoter: false } : node,
    );
    const previews = { s1: failing('k3s_service'), s2: restarts };
    expect(wavesIn(await decided({ ...three, hosts, nodes: known, previews }))).toEqual([
      'start s2',
      'restart s1',
    ]);
  });

  it('not an agent whose steps refuse: it has failed, and the others continue', async () => {
    const previews = { a1: failing('k3s_images'), a2: restarts };
    const answer = await decided({ ...whole, previews });
    expect([wavesIn(answer), answer.failed]).toEqual([['restart a2'], ['a1']]);
  });

  it('a server or a canary that failed, or too many other agents', async () => {
    const previews = { a3: restarts, a4: restarts };
    const failedOn = (failed: readonly string[], vars = {}) => decided({ ...whole, previews, failed, vars });
    expect(wavesIn(await failedOn(['s1']))).toBe('stop ');
    expect(wavesIn(await failedOn(['a1'], { canary: ['a1'], max_unavailable: 4 }))).toBe('stop ');
    expect(wavesIn(await failedOn(['a1'], { max_unavailable: 2 }))).toEqual(['restart a3', 'restart a4']);
    expect(wavesIn(await failedOn(['a1', 'a2'], { max_unavailable: 2 }))).toBe('stop TOO_MANY_UNAVAILABLE');
  });

  it('a node that cannot be reached, unless that is tolerated', async () => {
    const { a4: _, ...hosts } = running;
    const situation = { ...whole, hosts, previews: { a1: restarts } };
    expect(wavesIn(await decided(situation))).toBe('stop UNREACHABLE');
    expect(wavesIn(await decided({ ...situation, wish: { tolerateDown: true } }))).toEqual(['restart a1']);
  });

  it('not an agent that is lost during the run, if so many may be away', async () => {
    const { a4: _, ...hosts } = running;
    const situation = { ...whole, vars: { max_unavailable: 2 }, previews: { a1: restarts } };
    const round = await Round.of(situation);
    await round.next(situation);
    const lost = { error: new FleetError({ code: 'CONNECTION_LOST', message: 'gone' }) };
    const answer = await round.next({ ...situation, hosts, previews: { ...situation.previews, a4: lost } });
    expect([wavesIn(answer), answer.failed]).toEqual([['restart a1'], ['a4']]);
    // From then on it is known to have failed.
    expect(wavesIn(await round.next({ ...situation, hosts, failed: ['a4'] }))).toEqual(['restart a1']);
  });
});

describe('when it may be done', () => {
  const previews = { s2: restarts, s1: restarts, a1: restarts };
  const vars = {
    maintenance_window: 'Sat 02:00-05:00 Europe/Berlin',
    pause_after: { canary: '10m', servers: 'ask' },
    canary: ['s2'],
  };
  const at = (clock: string, more: Partial<Situation> = {}) =>
    decided({
      ...whole,
      previews,
      vars,
      steps: ['k3s_service'],
      ...more,
      wish: { clock: () => new Date(clock), ...more.wish },
    });
  const held = (answer: Rollout | Stop): string[] =>
    answer.verdict === 'stop'
      ? []
      : answer.waves.flatMap((wave) => (wave.held === undefined ? [] : `${wave.held.code} ${wave.hosts}`));

  it('in the maintenance window, or with --now, or by a play that only reboots', async () => {
    expect(held(await at('2026-11-21T01:00:00Z'))).toEqual([]);
    expect(held(await at('2026-11-21T04:00:00Z'))).toEqual(['OUTSIDE_WINDOW s2']);
    expect(held(await at('2026-11-21T04:00:00Z', { wish: { atAnyTime: true } }))).toEqual([]);
    const previews = { s2: { intents: [intent('k3s_drain'), intent('reboot')] } };
    expect(held(await at('2026-11-21T04:00:00Z', { steps: ['reboot'], previews }))).toEqual([]);
  });

  it.each<[AnyStep['nodeEffect'], string[]]>([
    [undefined, ['OUTSIDE_WINDOW s2']],
    ['restart', ['OUTSIDE_WINDOW s2']],
    ['drain', ['OUTSIDE_WINDOW s2']],
    ['reboot', ['OUTSIDE_WINDOW s2']],
    ['live', []],
  ])(
    'the window decides by the effect %s of a custom step, whose play never pauses',
    async (nodeEffect, expected) => {
      const mine = { intents: [intent({ name: 'k3s_bounce', nodeEffect })] };
      const answer = await at('2026-11-21T04:00:00Z', { steps: [], previews: { s2: mine, a1: mine } });
      expect(held(answer)).toEqual(expected);
      expect(answer.verdict === 'waves' && answer.waves.some(({ pause }) => pause)).toBe(false);
    },
  );

  it('with the pauses of the inventory, which the plan shows', async () => {
    const answer = await at('2026-11-21T01:00:00Z');
    const waves = answer.verdict === 'waves' ? answer.waves : [];
    expect(waves.map(({ hosts, pause }) => [hosts.join(), pause])).toEqual([
      ['s2', { after: 'the canary s2', asks: false, durationMs: 600_000 }],
      ['s1', { after: 'the servers', asks: true, durationMs: undefined }],
      ['a1', undefined],
    ]);
    expect(waves.map(({ awaits }) => awaits.at(-1))).toEqual([
      'a pause of 10 min',
      'your confirmation, or the next run without a terminal',
      'a1 Ready',
    ]);
  });
});

describe('what is waited for after a wave', () => {
  it('each of its hosts, asked once and on the host itself', async () => {
    const situation = { ...whole, previews: { s2: restarts, a1: restarts } };
    const round = await Round.of(situation);
    const answer = await round.next({ ...situation, hosts: { ...running, s1: { silent: true } } });
    const quiet = answer.verdict === 'waves' ? answer.waves : [];
    const gatesOf = (kind: string, host: string) =>
      quiet
        .filter((wave) => wave.kind === kind && wave.hosts.includes(host))
        .flatMap((wave) => wave.gates())
        .map((gate) => `${gate.host} on ${gate.askedOn}: ${gate.wait.what}`);
    expect(gatesOf('restart', 's2').filter((text) => text.startsWith('s2'))).toEqual([
      's2 on s2: s2 to be Ready and, with etcd, a voter',
      's2 on s2: the API of s2 to be ready',
    ]);
    expect(gatesOf('restart', 'a1')).toEqual(['a1 on a1: a1 to be Ready']);
  });

  // The first server is Ready seconds before its member is known to vote, and no other can join until then.
  it('a first server whose node does not say yet that its member votes', async () => {
    const blank = { state: 'absent', data: 'none' } as const;
    const fresh = {
      servers: three.servers,
      hosts: { s1: blank, s2: blank, s3: blank },
      previews: { s1: restarts },
    };
    const round = await Round.of(fresh);
    const answer = await round.next(fresh);
    const [wave] = answer.verdict === 'waves' ? answer.waves : [];
    if (wave === undefined) throw new Error('a cluster is to begin');
    const gate = wave.gates().find(({ wait }) => wait.fact.key.endsWith('k3s:nodes'));
    const node = nodeOf(member('s1', { etcdVoter: undefined }));
    const observed = (state: string, etcdVoter?: boolean) =>
      gate?.wait.holds({ process: { state }, value: { nodes: [{ ...node, etcdVoter }] } });
    expect(observed('active')).toMatch(/not reported yet/);
    expect(observed('active', true)).toBe(true);
    // The API still calls it Ready.
    expect(observed('failed', true)).toBe('k3s is failed');
  });
});

describe('restarts, rotations, restores and system upgrades', () => {
  /** The waves of each rolling play of a bundled playbook, if a step restarts k3s on each of its hosts. */
  async function wavesOf(playbook: string, situation: Situation, step = 'k3s_running'): Promise<string[]> {
    const { fleet } = (await nodesOf(situation))('s1');
    const request = { restore: requests.restore, back: requests.back }[playbook];
    const extraVars =
      request === undefined
        ? { rotate_on: 's1' }
        : variablesFor({ ...request, servers: situation.servers ?? [], agents: situation.agents ?? [] });
    const path = bundledPlaybook(request === undefined ? playbook : 'restore');
    const plays = await compilePlaybook(path, {
      fleet,
      scope: fleet.vars.with(extraVars),
      steps: { allSteps, stepNamed },
      extraVars,
    });
    expect(plays.flatMap(({ serial }) => serial)).toEqual([]);
    const previews = Object.fromEntries(
      Object.keys(situation.hosts).map((name) => [
        name,
        { intents: [intent(step)], ...situation.previews?.[name] },
      ]),
    );
    const rolling = plays.filter(({ strategy }) => strategy === 'rolling');
    const decisions = await Promise.all(rolling.map((play) => decided({ ...situation, previews, play })));
    return decisions.flatMap(wavesIn);
  }
  const each = (...hosts: readonly string[]): string[] => hosts.map((host) => `restart ${host}`);
  const withAgents = [
    ['restart', 'k3s_running', ['s1', 's2', 's3']],
    ['system-upgrade', 'system_upgrade', ['s1', 's2', 's3']],
    ['rotate-certs', 'k3s_certificates', ['s1', 's2', 's3']],
    ['rotate-token', 'k3s_running', ['s2', 's3']],
    ['rotate-ca', 'k3s_running', ['s2', 's3']],
    ['restore', 'k3s_running', ['s2', 's3']],
  ] as const;
  const { a4: _, ...withoutA4 } = running;
  const a4Down = {
    ...whole,
    hosts: withoutA4,
    nodes: nodes.map((node) => ({ ...node, ready: node.name !== 'a4' })),
  };

  it.each(withAgents)('%s keeps agent_batch and max_unavailable', async (playbook, step, servers) => {
    const waves = (vars: Record<string, unknown>) => wavesOf(playbook, { ...whole, vars }, step);
    expect(await waves({ agent_batch: 3 })).toEqual(each(...servers, 'a1 a2 a3', 'a4'));
    expect(await waves({ agent_batch: 3, max_unavailable: 2 })).toEqual(each(...servers, 'a1 a2', 'a3 a4'));
  });

  it.each([
    ['rotate-encryption-keys', ['s1', 's2', 's3', 's2', 's3']],
    ['back', ['s1', 's2', 's3']],
  ])('%s takes one server at a time, also outside of the maintenance window', async (playbook, servers) => {
    const situation = { ...whole, vars: { maintenance_window: 'Sun 02:00-05:00' } };
    expect(await wavesOf(playbook, situation, 'k3s_service')).toEqual(each(...servers));
  });

  it('count an unreachable agent as unavailable, except in a restore', async () => {
    expect(await wavesOf('restart', a4Down)).toEqual(['stop TOO_MANY_UNAVAILABLE']);
    const vars = { agent_batch: 3, max_unavailable: 3 };
    expect(await wavesOf('restart', { ...a4Down, vars })).toEqual(each('s1', 's2', 's3', 'a1 a2', 'a3'));
    expect(await wavesOf('restore', a4Down)).toEqual(each('s2', 's3', 'a1', 'a2', 'a3'));
  });

  const servers = { servers: three.servers, nodes: nodes.slice(0, 3) };
  const stopped = { state: 'inactive', silent: true };
  it.each<[string, string, Partial<Situation>, readonly string[]]>([
    [
      'servers with different CAs resume',
      'rotate-ca',
      { hosts: { s1: { ca: 'b' }, s2: {}, s3: {} } },
      each('s2', 's3'),
    ],
    [
      'a stopped server comes first, whatever the previews of the others say',
      'restart',
      { hosts: { s1: {}, s2: {}, s3: stopped }, previews: { s1: failing('k3s_running') } },
      each('s3', 's1', 's2'),
    ],
    ['an unreachable server is refused', 'restart', { hosts: { s1: {}, s2: {} } }, ['stop UNREACHABLE']],
    [
      'the quorum is kept',
      'system-upgrade',
      { hosts: { s1: {}, s2: {}, s3: stopped }, previews: { s3: { intents: [] } } },
      ['stop QUORUM_AT_RISK'],
    ],
    [
      'running servers without an API restart one at a time',
      'restart',
      { hosts: { s1: { silent: true }, s2: { silent: true }, s3: { silent: true } } },
      each('s1', 's2', 's3'),
    ],
    [
      'stopped servers start together',
      'restart',
      { hosts: { s1: stopped, s2: stopped, s3: stopped } },
      ['start s1 s2 s3'],
    ],
    [
      'servers without data join one at a time',
      'restore',
      { hosts: { s1: {}, s2: { ...stopped, data: 'none' }, s3: { ...stopped, data: 'none' } } },
      each('s2', 's3'),
    ],
  ])('%s', async (_name, playbook, situation, waves) => {
    expect(await wavesOf(playbook, { ...servers, hosts: {}, ...situation })).toEqual(waves);
  });

  it('continue without any agent, unlike other rollouts, but not without their servers', async () => {
    const { source, play } = await Round.of(whole);
    const agents = play.hosts.filter(({ name }) => name.startsWith('a'));
    const vars = { rollout_in_place: 'restart k3s' };
    const plays = [
      { ...play, vars, hosts: agents },
      { ...play, hosts: agents },
      { ...play, vars },
    ];
    expect(plays.map((one) => source.continuesWithout?.(one))).toEqual([true, false, false]);
  });

  it('end at the first failure, also of an agent', async () => {
    const situation = { ...whole, vars: { max_unavailable: 4 }, failed: ['a1'] };
    expect(await wavesOf('restart', situation)).toEqual(['stop ']);
  });
});

describe('the workload gate', () => {
  const restarts = { intents: [intent('k3s_running')] };
  const names = ['s1', 'a1', 'a2', 'a3'];

  async function gated(vars: Record<string, unknown> = {}, command = 'restart') {
    const seen = { lists: 0, warnings: [] as string[] };
    const cluster: { objects: Cells[]; failsAt?: string | undefined } = { objects: app(['a1', 'a2']) };
    const run: RolloutRun = {
      isPlan: false,
      plays: [],
      signal: new AbortController().signal,
      // The API is back once fleet waits for it.
      announceWait: () => {
        cluster.failsAt = undefined;
        return () => {};
      },
      lock: async () => {},
      failureOf: () => undefined,
      warn: ({ message }) => void seen.warnings.push(message),
      ask: async () => undefined,
      askAgain: async (_host, fact) => {
        if (fact.key === rolloutRecord.key) return undefined;
        seen.lists += 1;
        const served = servedOf([...names.map((name) => nodeRow(name)), ...cluster.objects]);
        return readFrom({ ...served, [cluster.failsAt ?? '']: new ApiFailure('refused') }, fact);
      },
      perform: async () => undefined,
      wait: async () => {},
    };
    const situation: Situation = {
      agents: names.slice(1),
      vars: { agent_batch: 3, ...vars },
      hosts: Object.fromEntries(names.map((name) => [name, {}])),
      nodes: names.map((name) => member(name)),
      previews: { a1: restarts, a2: restarts, a3: restarts },
      wish: { workloads: { command, acceptsLosses: false } },
      steps: ['k3s_running'],
      run,
    };
    const round = await Round.of(situation);
    const play = { ...round.play, vars: { rollout_in_place: 'restart k3s' } };
    const next = async (more: Partial<Situation> = {}) =>
      (await round.next({ ...situation, play, ...more })) as Rollout;
    return { seen, cluster, next, run, round };
  }

  it('lists no workloads in a run with nothing to change', async () => {
    const { next, seen, round, run } = await gated();
    await next({ previews: {} });
    await round.source.finish?.(run);
    expect(seen).toEqual({ lists: 0, warnings: [] });
  });

  it.each([
    [{}, ['a1,a3', 'a2']],
    [{ workload_exempt: ['shop/*'] }, ['a1,a2,a3']],
    [{ workload_gate: false }, ['a1,a2,a3']],
  ])('with %j makes the waves %j', async (vars, expected) => {
    const { waves } = await (await gated(vars)).next();
    expect(waves.map(({ hosts }) => hosts.join())).toEqual(expected);
  });

  it('refuses an exemption without a namespace', async () => {
    await expect(gated({ workload_exempt: ['web'] }).then(({ next }) => next())).rejects.toThrow(
      '"web" is not NAMESPACE/NAME',
    );
  });

  it('holds the next healthy node, but no wave that repairs a node', async () => {
    const { next, cluster } = await gated();
    await (await next()).waves[0]?.begin?.();
    cluster.objects = app([crashing('a1'), 'a2']);
    expect((await next()).blocked).toBeDefined();
    const repair = await next({ nodes: names.map((name) => member(name, { ready: name !== 'a3' })) });
    expect([repair.waves[0]?.hosts, repair.blocked]).toEqual([['a3'], undefined]);
  });

  it('holds no node while pod traffic is cut, also once no remaining host shows the cut', async () => {
    const { next, cluster } = await gated();
    const dangers = podTrafficCuts([{ setting: 'flannel-backend', from: 'vxlan', to: 'host-gw' }]);
    const cuts = {
      intents: [{ ...intent('k3s_fetched_settings'), change: { dangers } }, ...restarts.intents],
    };
    await (await next({ previews: { a1: cuts, a2: restarts } })).waves[0]?.begin?.();
    cluster.objects = app([crashing('a1'), 'a2']);
    expect((await next()).blocked).toBeUndefined();
  });

  const [nodes, pods, volumes] = ['/api/v1/nodes', '/api/v1/pods', '/apis/longhorn.io/v1beta2/volumes'];
  const unlisted = {
    code: 'WORKLOADS_UNLISTED',
    message: expect.stringContaining('refused'),
    fix: expect.stringContaining('workload_gate: false'),
  };

  it('warns and proceeds if the API is down at the start, but stops if it goes down later', async () => {
    const { next, seen, cluster } = await gated({ workload_timeout: 1 });
    cluster.failsAt = nodes;
    expect((await next({ nodes: undefined })).blocked).toBeUndefined();
    expect(seen.warnings).toEqual([expect.stringContaining('because the API does not answer')]);
    await next();
    for (const host of ['a1', 's1'])
      expect((await next({ nodes: undefined, previews: { [host]: restarts } })).blocked).toBeDefined();
  });

  it('does not take one failed list of the Nodes for an API that is down', async () => {
    const { next, seen } = await gated();
    expect((await next({ nodes: undefined })).blocked).toBeDefined();
    expect(seen.warnings).toEqual([]);
  });

  it.each([pods, volumes])(
    'holds the first wave until %s is listed, and then splits its batch',
    async (path) => {
      const { next, seen, cluster } = await gated();
      cluster.failsAt = path;
      await ((await next()).blocked ?? expect.unreachable()).wait();
      const { waves, blocked } = await next();
      expect([waves[0]?.hosts, blocked, seen.warnings]).toEqual([['a1', 'a3'], undefined, []]);
    },
  );

  it.each([
    ['the first wave', false],
    ['a later wave', true],
  ])('stops before %s if the workloads cannot be listed in time', async (_, isLater) => {
    const { next, cluster, run } = await gated({ workload_timeout: 1 });
    run.announceWait = () => () => {};
    if (isLater) await (await next()).waves[0]?.begin?.();
    cluster.failsAt = pods;
    await expect((await next()).blocked?.wait()).rejects.toMatchObject(unlisted);
  });

  it('takes no rotation without a baseline, unless the API is down', async () => {
    const { cluster, round, run, seen } = await gated({ workload_timeout: 1 }, 'rotate');
    run.announceWait = () => () => {};
    cluster.failsAt = nodes;
    await round.source.beforePlay?.(round.play, run);
    expect(seen.warnings).toEqual([expect.stringContaining('because the API does not answer')]);
    cluster.failsAt = pods;
    await expect(round.source.beforePlay?.(round.play, run)).rejects.toMatchObject(unlisted);
  });

  it('takes the baseline of a rotation before its first server restarts', async () => {
    const { next, cluster, round, run } = await gated({}, 'rotate');
    await round.source.beforePlay?.({ ...round.play, hosts: round.play.hosts.slice(0, 1) }, run);
    cluster.objects = app([crashing('a1'), 'a2']);
    expect((await next()).blocked).toBeDefined();
  });
});
