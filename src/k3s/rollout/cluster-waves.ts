import { FleetError } from '../../core/errors.ts';
import { oncePer } from '../../core/once-per.ts';
import { listed } from '../../core/words.ts';
import type { Wait } from '../../engine/action.ts';
import type { Fleet } from '../../engine/fleet.ts';
import type { Play } from '../../engine/play.ts';
import { effectsOf, viewOf } from '../../engine/step.ts';
import { stepsOf } from '../../engine/tasks/entries.ts';
import type {
  PreviewedHost,
  Rollout,
  RolloutInput,
  RolloutRun,
  RolloutWave,
  Stop,
  WaveGate,
  WaveSource,
} from '../../engine/waves.ts';
import { k3sDnsStep } from '../addons/dns.ts';
import { type Cluster, firstNodeOf } from '../inventory/cluster.ts';
import { pausePoints, type RolloutPause } from '../inventory/rollout-pauses.ts';
import { type NodeSettings, settingsOf } from '../inventory/settings.ts';
import { k3sBinaryStep } from '../node/binary.ts';
import { importsInCluster } from '../node/import-watch.ts';
import { apiWait, nodeWait, reportWait } from '../node/readiness.ts';
import { k3sNode, nodeNameOf, observedNodeName } from '../node-view/node.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { askIdentity, askRelease } from '../node-view/queries.ts';
import type { ClusterWave, DesiredCluster, Gate, ObservedHost, Policy } from '../planner/cluster-plan.ts';
import { viewOf as clusterView } from '../planner/cluster-view.ts';
import { planCluster } from '../planner/plan-cluster.ts';
import { isPodTrafficCut } from '../settings/fetched-settings.ts';
import type { Disruption } from '../workloads/disruption.ts';
import { rolloutRecord } from '../workloads/facts/rollout-record.ts';
import { pressureWatchS } from '../workloads/node-check.ts';
import { type GateOptions, WorkloadGate } from '../workloads/workload-gate.ts';
import { desiredCluster } from './desired.ts';
import { changesIn, disruptionsIn } from './disruptions.ts';
import { gatedWaves, noteFailures, stopsRollout } from './gated-waves.ts';
import { type Observation, observe, observedHosts, queriesFor } from './observe.ts';
import { PathWatch } from './path-watch.ts';
import { converges, dangersIn, inPlaceWork, needsMaintenanceWindow } from './pending-work.ts';
import { noticeOf, wordsOf } from './wave-words.ts';

/** Rollout options from the command line. */
export interface ClusterRequest {
  readonly tolerateDown: boolean;
  readonly forceBootstrap: boolean;
  /** `--now`: maintenance windows do not apply. */
  readonly atAnyTime: boolean;
  /** `fleet try`: new nodes start in one wave, and nothing waits for the reports of etcd's leader. */
  readonly joinsTogether?: boolean | undefined;
  /** `fleet upgrade --upgrade-path`: the versions that follow in later runs. */
  readonly laterVersions?: readonly string[] | undefined;
  /** Absent if the run does not look at workloads. */
  readonly workloads?: Pick<GateOptions, 'command' | 'acceptsLosses'> | undefined;
  readonly clock: () => Date;
}

/** Connects the planner to the engine: queries the facts that the planner needs, and turns its plan into the engine's waves. */
export function clusterWaves(fleet: Fleet, cluster: Cluster, request: ClusterRequest): WaveSource {
  return new ClusterWaveSource(fleet, cluster, request);
}

class ClusterWaveSource implements WaveSource {
  #nodeNames: ReadonlyMap<string, string> = new Map();
  /** The last observed state of each host. */
  readonly #lastSeen = new Map<string, ObservedHost>();
  needsFinish = false;
  #hasSeenApi = false;
  /**
   * Whether this rollout changes a setting that cuts pod traffic until all nodes have restarted. It is known before the first wave,
   * also in a run that resumes the rollout, and stays true to the end of the run.
   */
  #cutsPodTraffic = false;
  readonly #gateOf = oncePer(async (run: RolloutRun): Promise<WorkloadGate | undefined> => {
    const { workloads } = this.options;
    const settings = this.#settings;
    if (workloads === undefined || !settings.workloadGate) return undefined;
    const servers = this.cluster.servers.map(({ name }) => name);
    const watchS = pressureWatchS(process.env.FLEET_PRESSURE_WATCH);
    const delay = importsInCluster(k3sNode(viewOf(firstNodeOf(this.cluster), this.fleet)));
    return WorkloadGate.open(run, { ...workloads, servers, settings, watchS, delay });
  });

  constructor(
    private readonly fleet: Fleet,
    private readonly cluster: Cluster,
    private readonly options: ClusterRequest,
  ) {}

  look(play: Play) {
    const hosts = observedHosts(this.cluster, play);
    return new Map(
      hosts.map((host) => [
        host.name,
        [...queriesFor(host, this.fleet), ...(this.#isServer(host.name) ? [rolloutRecord] : [])],
      ]),
    );
  }

  async next(outlook: RolloutInput, run?: RolloutRun): Promise<Rollout | Stop> {
    const observed = await observe(this.cluster, this.fleet, outlook);
    this.#nodeNames = new Map([...this.#nodeNames, ...observed.nodeNames]);
    const work = inPlaceWork(outlook.play);
    const out = outlook.previews
      .filter((one) => this.#isFinal(one, observed, work !== undefined))
      .map(({ host }) => host.name);
    const died = out.filter((name) => !observed.hosts.has(name) && this.#lastSeen.has(name));
    const failed = [...outlook.failed, ...died];
    const policy = this.#policy(failed, outlook);
    const ends = (name: string): boolean =>
      work !== undefined ||
      this.#isServer(name) ||
      policy.canary.includes(name) ||
      stopsRollout(run?.failureOf(name));
    const gate = run && (await this.#gateOf(run));
    this.#hasSeenApi ||= observed.nodes !== undefined;
    if (this.#hasSeenApi) gate?.noteApi();
    this.#cutsPodTraffic ||= outlook.previews.some(({ intents }) => dangersIn(intents).some(isPodTrafficCut));
    if (this.#cutsPodTraffic) gate?.notePodTrafficCut();
    const isStarting = [...observed.hosts.values()].some(({ service }) => service === 'activating');
    this.needsFinish = run?.isPlan === true && (gate?.isOpen === true || isStarting);
    if (run !== undefined && gate !== undefined) await noteFailures(gate, outlook, run);
    // The same failure would hit the next server. The failed hosts report their own errors, so none is added.
    if (failed.some(ends) || out.some((name) => this.#isServer(name)))
      return { verdict: 'stop', failed: out };
    const hosts = this.#hosts(observed, out, failed);
    const desired = await this.#desired(outlook, observed);
    const state = { ...observed, hosts };
    const replan = (changes: Partial<Policy>): Rollout | Stop =>
      this.#plan(outlook, desired, state, { ...policy, ...changes }, out);
    const rollout = replan({});
    if (rollout.verdict === 'stop' || run === undefined || this.options.workloads === undefined)
      return rollout;
    const view = clusterView(desired, state, policy);
    const gated =
      gate === undefined ? rollout : await gatedWaves({ rollout, replan, view }, gate, outlook, run);
    // Only the first wave is carried out. A cut is tested at the end of the operation.
    const [first, ...later] = gated.waves;
    if (first === undefined || run.isPlan || this.#cutsPodTraffic) return gated;
    const disruptionsOf = disruptionsIn(view, changesIn(view, outlook));
    const watch = new PathWatch(this.cluster, this.fleet, run, gate);
    const watched = watch.around(first, disruptionsOf(first), later.flatMap(disruptionsOf), outlook.play);
    return { ...gated, waves: [watched, ...later] };
  }

  /** A rotation restarts its first server in a play of its own, so the baseline is taken before that. */
  async beforePlay(play: Play, run: RolloutRun): Promise<void> {
    const gate =
      this.options.workloads?.command === 'rotate' &&
      stepsOf(play).some((step) => effectsOf(step).includes('restart'))
        ? await this.#gateOf(run)
        : undefined;
    if (gate === undefined) return;
    await gate.lock();
    await gate.observe();
    const restarts = play.hosts.map(async (host): Promise<Disruption> => {
      const view = k3sNode(viewOf(host, this.fleet));
      const node = observedNodeName(view, await run.ask(host.name, askIdentity(view).fact));
      return { host: host.name, node, drains: 'no', reboots: false, changesRole: false };
    });
    await gate.begin(await Promise.all(restarts));
  }

  async finish(run: RolloutRun): Promise<void> {
    const gate = await this.#gateOf(run);
    await gate?.finish(run.plays.flatMap(stepsOf).includes(k3sDnsStep));
  }

  /** @param out hosts that have failed because their preview did */
  #plan(
    { play, previews }: RolloutInput,
    desired: DesiredCluster,
    observed: Observation,
    policy: Policy,
    out: readonly string[],
  ): Rollout | Stop {
    const { hosts } = observed;
    const plan = planCluster(desired, observed, policy);
    if (plan.verdict === 'refused') {
      return { verdict: 'stop', failed: out, error: new FleetError(plan), mayPass: plan.mayPass === true };
    }
    const { laterVersions } = this.options;
    const known = {
      desired,
      hosts,
      work: inPlaceWork(play),
      laterVersions,
    };
    // No wave needs the reports of etcd's leader, which take up to 15 s each. They are awaited once, so that kubectl shows them afterwards.
    const last = this.options.joinsTogether === true ? undefined : plan.waves.at(-1);
    const voting = last?.gates.flatMap((gate) => (gate.kind === 'voter' ? gate.hosts : [])) ?? [];
    const view = clusterView(desired, observed, policy);
    const disruptionsOf = disruptionsIn(view, changesIn(view, { play, previews }));
    const waves = plan.waves.map((wave) => ({
      ...this.#wave(wave, wave === last ? [...observed.unreported, ...voting] : []),
      ...wordsOf(wave, known),
      disruption: noticeOf(wave, disruptionsOf(wave), hosts),
    }));
    return { ...plan, waves, failed: out };
  }

  /** The servers can be restored or finish a rotation although no agent is reachable. */
  continuesWithout(play: Play): boolean {
    return inPlaceWork(play) !== undefined && !play.hosts.some(({ name }) => this.#isServer(name));
  }

  #isServer(name: string): boolean {
    return this.cluster.servers.some((host) => host.name === name);
  }

  /**
   * Whether a failed preview means that the host has failed. Not if the steps cannot be planned until other nodes have joined (on
   * a host without k3s, or an agent without a cluster), nor if the planner makes the same check.
   * @param inPlace earlier plays or waves may remove the error, so the host fails in its own wave or not at all
   */
  #isFinal(
    { host: { name }, error, failsIn }: PreviewedHost,
    { hosts }: Observation,
    inPlace: boolean,
  ): boolean {
    if (error === undefined) return false;
    const observed = hosts.get(name);
    if (observed === undefined || error.code === 'NO_SPACE') return true;
    if (inPlace || observed.installedRole === undefined || failsIn?.k3s?.rollout?.isRefusalForeseen === true)
      return false;
    if (this.cluster.servers.length === 0) return true;
    return this.#isServer(name) || [...hosts.values()].some(({ data }) => data !== 'none');
  }

  /** Without unreachable agents that never joined: they join in a later run, and must not stop this one. */
  async #desired(outlook: RolloutInput, { hosts, nodes }: Observation): Promise<DesiredCluster> {
    const datastores = new Set([...hosts.values()].map(({ data }) => data));
    const desired = desiredCluster(this.cluster, this.fleet, {
      nodeNames: this.#nodeNames,
      versions: await this.#versions(outlook, hosts),
      hasEtcd: datastores.has('etcd'),
    });
    if (desired.hasOutsideServers === true) return desired;
    const isBegun = [...datastores].some((data) => data !== 'none');
    const mayBeMember = (name: string): boolean =>
      nodes === undefined ? isBegun : nodes.some((node) => node.name === name);
    const agents = desired.agents.filter(({ host, nodeName }) => hosts.has(host) || mayBeMember(nodeName));
    return { ...desired, agents };
  }

  /** Nothing is pending on hosts that failed. A host that became unreachable during the run keeps its last observed state. */
  #hosts(
    observed: Observation,
    out: readonly string[],
    failed: readonly string[],
  ): ReadonlyMap<string, ObservedHost> {
    const last = failed.flatMap((name) => {
      const host = this.#lastSeen.get(name);
      return host === undefined || observed.hosts.has(name) ? [] : [[name, host] as const];
    });
    for (const [name, host] of observed.hosts) this.#lastSeen.set(name, host);
    return new Map(
      [...observed.hosts, ...last].map(([name, host]): [string, ObservedHost] => [
        name,
        out.includes(name) ? { ...host, pending: 'nothing' } : host,
      ]),
    );
  }

  get #settings(): NodeSettings {
    return settingsOf(firstNodeOf(this.cluster));
  }

  #policy(failed: readonly string[], outlook: RolloutInput): Policy {
    const { play } = outlook;
    const settings = this.#settings;
    const { atAnyTime, clock } = this.options;
    return {
      agentBatch: settings.agentBatch,
      maxUnavailable: settings.maxUnavailable,
      canary: settings.canary,
      tolerateDown: this.options.tolerateDown || play.vars.rollout_tolerates_down === true,
      forceBootstrap: this.options.forceBootstrap,
      // `--limit` has narrowed the play already.
      limit: play.hosts.map(({ name }) => name),
      inPlace: inPlaceWork(play) !== undefined,
      joinsTogether: this.options.joinsTogether,
      failed,
      done: workedOn(outlook),
      ...(!atAnyTime && needsMaintenanceWindow(outlook)
        ? { maintenance: { windows: settings.maintenanceWindows, now: clock() } }
        : {}),
      ...(converges(play) ? { pauseAfter: pausePoints.filter((point) => settings.pauseAfter[point]) } : {}),
    };
  }

  /** The resolved `k3s_version` of each host; empty if the play does not install k3s. */
  async #versions(
    outlook: RolloutInput,
    observed: Observation['hosts'],
  ): Promise<ReadonlyMap<string, string>> {
    if (!stepsOf(outlook.play).includes(k3sBinaryStep)) return new Map();
    const versions = await Promise.all(
      this.cluster.nodes.map(async (host) => {
        const { fact, correction } = askRelease(k3sNode(viewOf(host, this.fleet)));
        const named = await outlook.control(fact);
        if (named === undefined) return [];
        if (correction === undefined) return [[host.name, named.text] as const];
        const { hosts, fact: ofHost } = correction.question;
        const asked = hosts.filter((name) => observed.has(name));
        const answers = await Promise.all(
          asked.map(async (name) => [name, await outlook.ask(name, ofHost)] as const),
        );
        return [[host.name, correction.corrected(named, new Map(answers)).text] as const];
      }),
    );
    return new Map(versions.flat());
  }

  /** @param reported servers whose etcd members must be reported after it */
  #wave(wave: ClusterWave, reported: readonly string[]): Omit<RolloutWave, 'disruption'> {
    const { kind, hosts, because, harmless, gates, pause, held } = wave;
    const length = pause && this.#settings.pauseAfter[pause];
    const after = pause === 'servers' ? 'the servers' : `the canary ${listed(hosts)}`;
    // k3s starts its kubelet when /readyz is ok (`Kubelet` in pkg/executor/embed), and a new cluster has no other server to ask.
    const asked = kind === 'bootstrap' ? gates.filter((gate) => gate.kind !== 'api') : gates;
    return {
      kind,
      hosts,
      because,
      harmless,
      needsAllAtOnce: (kind === 'start' || kind === 'restart') && hosts.every((host) => this.#isServer(host)),
      awaits: [...gates.map(awaited), ...(length === undefined ? [] : [pauseText(length)])],
      gates: () => this.#gates(asked, reported),
      pause: length && { after, ...length },
      held: held && new FleetError({ ...held, blame: 'usage' }),
    };
  }

  /** Each fact of a host is waited for once, whichever gates name it. */
  #gates(gates: readonly Gate[], reported: readonly string[]): readonly WaveGate[] {
    const all = [
      ...gates.flatMap((gate) => this.#waits(gate)),
      ...reported.flatMap((host) => this.#nodeGate(host, reportWait)),
    ];
    return [...new Map(all.map((gate) => [`${gate.host} ${gate.wait.fact.key}`, gate])).values()];
  }

  #waits(gate: Gate): readonly WaveGate[] {
    if (gate.kind === 'api') return gate.servers.flatMap((host) => this.#nodeGate(host, apiWait));
    const wait = (node: K3sNodeView, name: string): Wait => nodeWait(node, name, gate.kind === 'voter');
    return gate.hosts.flatMap((host) => this.#nodeGate(host, wait));
  }

  /** Polls the node itself: the API shows it as Ready for 40 s after k3s has exited. */
  #nodeGate(name: string, wait: (node: K3sNodeView, nodeName: string) => Wait): readonly WaveGate[] {
    const host = this.cluster.nodes.find((node) => node.name === name);
    if (host === undefined) return [];
    const node = k3sNode(viewOf(host, this.fleet));
    const nodeName = this.#nodeNames.get(name) ?? nodeNameOf(node, name);
    return [{ host: name, askedOn: name, wait: wait(node, nodeName) }];
  }
}

/** The hosts that have finished the play. */
function workedOn({ play, previews }: RolloutInput): readonly string[] {
  const left = new Set(previews.map(({ host }) => host.name));
  return play.hosts.map(({ name }) => name).filter((name) => !left.has(name));
}

/** A pause as a plan shows it. */
function pauseText({ asks, durationMs }: RolloutPause): string {
  const waits = durationMs === undefined ? 'the next run' : lengthText(durationMs);
  return asks ? `your confirmation, or ${waits} without a terminal` : `a pause of ${waits}`;
}

function lengthText(durationMs: number): string {
  const seconds = durationMs / 1000;
  return seconds >= 60 && seconds % 60 === 0 ? `${seconds / 60} min` : `${seconds} s`;
}

/** A gate as a plan shows it. */
function awaited(gate: Gate): string {
  switch (gate.kind) {
    case 'ready':
      return `${gate.hosts.join(', ')} Ready`;
    case 'voter':
      return `${gate.hosts.join(', ')} voting in etcd`;
    case 'api':
      return `/readyz ok on ${gate.servers.join(', ')}`;
  }
}
