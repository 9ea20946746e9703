import { FleetError } from '../../core/errors.ts';
import type { Fleet, Host } from '../../engine/fleet.ts';
import type { Play } from '../../engine/play.ts';
import type { RolloutRun, RolloutWave } from '../../engine/waves.ts';
import type { Cluster } from '../inventory/cluster.ts';
import { podNetworkCut } from '../network/probe/error-codes.ts';
import { keyOf, type Path } from '../network/probe/paths.ts';
import { type TestRequest, testPodNetwork } from '../network/probe/pod-network-test.ts';
import { podNetworkRequest, startPatienceMs } from '../operation/pod-network.ts';
import type { Disruption } from '../workloads/disruption.ts';
import { editOf } from '../workloads/edits.ts';
import { goesBack, spreadsChange } from '../workloads/gate-state.ts';
import type { WorkloadGate } from '../workloads/workload-gate.ts';

const movingSettings: readonly string[] = ['flannel-iface', 'node-ip'].map(
  (key) => editOf(key, undefined, undefined).setting,
);

/** Stops a rollout for a path of the pod network that worked before a wave, and fails after it. */
export class PathWatch {
  constructor(
    private readonly cluster: Cluster,
    private readonly fleet: Fleet,
    private readonly run: RolloutRun,
    /** Its record keeps the paths for the next run. */
    private readonly gate: WorkloadGate | undefined,
  ) {}

  /**
   * @param disruptions what the wave does to those of its nodes that are up
   * @param later the same for the later waves
   */
  around(
    wave: RolloutWave,
    disruptions: readonly Disruption[],
    later: readonly Disruption[],
    play: Play,
  ): RolloutWave {
    const { gate } = this;
    // A node that changes its role leaves the cluster, and nothing stops the way back.
    const changed = disruptions
      .filter((one) => !one.changesRole && !(gate !== undefined && goesBack(gate.state, one)))
      .map(({ host }) => host);
    if (changed.length === 0) return wave;
    let inherited: readonly Path[] = [];
    let working: readonly Path[] = [];
    return {
      ...wave,
      begin: async () => {
        inherited = await this.#unprovenPaths(disruptions);
        const hosts = withWitnesses(changed, this.cluster, play);
        working = (await this.#test(hosts, { isBaseline: true }))?.passed ?? [];
        await wave.begin?.();
        await gate?.noteUnprovenPaths([
          ...new Map([...inherited, ...working].map((one) => [keyOf(one), one])).values(),
        ]);
      },
      // Before the wait for the workloads, which would take minutes to fail.
      settle: async () => {
        if (await this.#isMoving(working, [...disruptions, ...later], changed)) gate?.notePodTrafficCut();
        else await this.#require(working, changed, startPatienceMs);
        await gate?.noteUnprovenPaths(inherited);
        await wave.settle?.();
      },
    };
  }

  /**
   * The paths that an earlier run has not seen to work again. They hold only the change of that run, because any other may be the cure.
   * @throws FleetError POD_NETWORK_BROKEN
   */
  async #unprovenPaths(wave: readonly Disruption[]): Promise<readonly Path[]> {
    const state = this.gate?.state;
    const paths = state?.rollout?.unprovenPaths ?? [];
    if (state === undefined || !wave.some((one) => spreadsChange(state, one))) return paths;
    await this.#require(paths, state.inherited?.changed ?? [], 0);
    return [];
  }

  /** Whether the paths fail only because the wave has moved flannel to a working network, to which the other nodes follow. */
  async #isMoving(
    paths: readonly Path[],
    planned: readonly Disruption[],
    changed: readonly string[],
  ): Promise<boolean> {
    const moves = ({ edits = [] }: Disruption): boolean =>
      edits.some(({ setting }) => movingSettings.includes(setting));
    if (!planned.some((one) => changed.includes(one.host) && moves(one))) return false;
    const moving = new Set(planned.filter(moves).map(({ host }) => host));
    const result = await this.#test(this.#hostsOf(paths), { paths });
    const lost = result?.failures.filter(({ kind }) => kind === 'pods') ?? [];
    return (
      result?.isSplit === true &&
      lost.some(({ to }) => changed.includes(to)) &&
      lost.every(({ from, to }) => moving.has(from) && moving.has(to))
    );
  }

  #hostsOf(paths: readonly Path[]): readonly Host[] {
    const named = new Set(paths.flatMap(({ from, to }) => [from, to]));
    return this.cluster.nodes.filter((host) => named.has(host.name) || this.cluster.servers.includes(host));
  }

  async #require(paths: readonly Path[], changed: readonly string[], patienceMs: number): Promise<void> {
    if (paths.length === 0) return;
    let reportEnd = (): void => {};
    const onWait = (reason: string, deadlineMs: number): void => {
      reportEnd = this.run.announceWait(
        { host: changed[0] ?? '', what: 'the pod network', deadlineMs },
        reason,
      );
    };
    const result = await this.#test(this.#hostsOf(paths), {
      paths,
      patienceMs,
      awaitsStart: true,
      onWait,
    }).finally(() => reportEnd());
    const required = new Set(paths.map(keyOf));
    const failures = result?.failures.filter((failure) => required.has(keyOf(failure))) ?? [];
    if (failures.length > 0)
      throw new FleetError(podNetworkCut({ scope: result?.scope ?? '', failures, changed }));
  }

  async #test(hosts: readonly Host[], more: Partial<TestRequest>): ReturnType<typeof testPodNetwork> {
    const request = podNetworkRequest(this.cluster, this.fleet, hosts);
    return request && testPodNetwork(this.run, { ...request, ...more, signal: this.run.signal });
  }
}

/**
 * The changed hosts, each followed by an unchanged one: nodes with the same fault may still reach each other. The servers take part
 * for their API.
 */
function withWitnesses(changed: readonly string[], { nodes, servers }: Cluster, play: Play): readonly Host[] {
  const names = new Set(changed);
  const inPlay = new Set(play.hosts.map(({ name }) => name));
  const own = nodes.filter(({ name }) => names.has(name));
  const others = nodes
    .filter((host) => !names.has(host.name) && (inPlay.has(host.name) || servers.includes(host)))
    .slice(0, Math.max(own.length, servers.length) + 2);
  return [
    ...own.flatMap((host, index) => [host, ...others.slice(index, index + 1)]),
    ...others.slice(own.length),
  ];
}
