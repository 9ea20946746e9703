import { vi } from 'vitest';
import { FleetError } from '../../../../src/core/errors.ts';
import type { Wait } from '../../../../src/engine/action.ts';
import type {
  Intent,
  PreviewedHost,
  Rollout,
  RolloutInput,
  RolloutRun,
  Stop,
  WaveGate,
} from '../../../../src/engine/waves.ts';
import { k3sServiceStep } from '../../../../src/k3s/node/service.ts';
import type { ClusterWave, Policy } from '../../../../src/k3s/planner/cluster-plan.ts';
import { viewOf } from '../../../../src/k3s/planner/cluster-view.ts';
import { planCluster } from '../../../../src/k3s/planner/plan-cluster.ts';
import { gatedWaves, noteFailures, stopsRollout } from '../../../../src/k3s/rollout/gated-waves.ts';
import { k3sNodeCheckStep } from '../../../../src/k3s/upgrade/check-node.ts';
import { nodeReading } from '../../../../src/k3s/workloads/facts/node-health.ts';
import { newestRecord, rolloutRecord } from '../../../../src/k3s/workloads/facts/rollout-record.ts';
import { type CheckState, checkNode, pressureWatchS } from '../../../../src/k3s/workloads/node-check.ts';
import { WorkloadGate } from '../../../../src/k3s/workloads/workload-gate.ts';
import { readFrom } from '../../../kubernetes/api-with.ts';
import { servedOf } from '../../workloads/objects.ts';
import { await_, work } from './engine.ts';
import type { Kubelets } from './kubelets.ts';
import { desiredOf, hostsOf, observe, pendingOf, type Request } from './wish.ts';
import { Broken, type Machine, type World } from './world.ts';

/** What outlasts a run. */
export interface GatedWorld {
  readonly world: World;
  readonly kubelets: Kubelets;
  /** The rollout record, by server. */
  readonly records: Map<string, string>;
  /** The files of `k3s_keep`, by host. */
  readonly kept: Map<string, Pick<Machine, 'binary' | 'config'>>;
}

class Killed extends Error {}

const pollMs = 5000;

/** `fleet up` with the real planner, gate and node check, on vitest's clock. The steps of a node and the engine's loop are modelled. */
export class GatedRun implements RolloutRun {
  readonly isPlan = false;
  readonly plays = [];
  readonly signal = new AbortController().signal;
  readonly announceWait = () => () => {};
  readonly #done = new Set<string>();
  readonly #failures = new Map<string, FleetError>();

  /** @param lifetime the number of actions and polls after which the run is killed */
  constructor(
    private readonly cluster: GatedWorld,
    private readonly request: Request,
    private lifetime: number,
    private readonly onWave: (wave: ClusterWave) => void,
  ) {}

  /** @returns `done`, `paused`, `killed`, or the code of an error */
  ending(): Promise<string> {
    return this.#waves().catch((error) => {
      if (error instanceof Killed) return 'killed';
      if (error instanceof FleetError) return error.code;
      throw error;
    });
  }

  async #waves(): Promise<string> {
    const gate = await WorkloadGate.open(this, {
      command: 'up',
      acceptsLosses: false,
      watchS: pressureWatchS(undefined),
      servers: this.request.servers,
      settings: { workloadExempt: [], workloadSurge: true, workloadTimeoutS: 60 },
    });
    for (let round = 0; round < 50; round += 1) {
      const input = this.#input();
      await noteFailures(gate, input, this);
      const stop = [...this.#failures.values()].find(stopsRollout);
      if (stop !== undefined) throw stop;
      const {
        waves: [wave],
        blocked,
      } = await this.#next(gate, input);
      if (wave === undefined) return gate.finish(true).then(() => 'done');
      if (wave.held !== undefined) throw wave.held;
      if (blocked !== undefined) {
        await blocked.wait();
        continue;
      }
      const { planned } = wave as unknown as { planned: ClusterWave };
      this.onWave(planned);
      await wave.begin?.();
      await this.#work(planned);
      if (this.#failures.size > 0) continue;
      await wave.settle?.();
      if (planned.pause !== undefined) return 'paused';
    }
    throw new Broken('a run without end');
  }

  #next(gate: WorkloadGate, input: RolloutInput): Promise<Rollout> {
    const [desired, observed] = [
      desiredOf(this.request, this.cluster.world),
      observe(this.request, this.cluster.world),
    ];
    const policy = { ...this.request.policy, failed: input.failed, done: [...this.#done] };
    const replan = (changes: Partial<Policy>): Rollout | Stop => {
      const plan = planCluster(desired, observed, { ...policy, ...changes });
      if (plan.verdict === 'refused') return { verdict: 'stop', failed: [], error: new FleetError(plan) };
      const waves = plan.waves.map((planned) => ({
        ...planned,
        planned,
        awaits: [],
        gates: () => [],
        pause: undefined,
        held: undefined,
      }));
      return { ...plan, waves, failed: [] };
    };
    const rollout = replan({});
    if (rollout.verdict === 'stop') throw rollout.error;
    return gatedWaves({ rollout, replan, view: viewOf(desired, observed, policy) }, gate, input, this);
  }

  #input(): RolloutInput {
    const hosts = (this.request.policy.limit ?? hostsOf(this.request)).map((name) => ({ name }));
    const tasks = [k3sServiceStep, k3sNodeCheckStep].map((step) => ({ kind: 'task', step }));
    const previews = hosts
      .filter(({ name }) => !this.#done.has(name))
      .map((host) => ({ host, intents: this.#intents(host.name) }) as PreviewedHost);
    return {
      play: { hosts, tasks, vars: {} },
      previews,
      failed: [...this.#failures.keys()],
    } as unknown as RolloutInput;
  }

  #intents(name: string): readonly Intent[] {
    const machine = this.cluster.world.machine(name);
    // Each bit of a configuration is one setting.
    const [before, after] = [machine.config, this.request.config].map(
      (bits) => `one: ${bits & 1}\nother: ${bits & 2}\n`,
    );
    const change = { shortDiff: [{ subject: 'config.yaml', syntax: 'yaml' as const, before, after }] };
    if (pendingOf(this.request, this.cluster.world, machine) === 'restart')
      return [{ step: k3sServiceStep, effects: ['restart'], changes: true, change }];
    return this.#dueCheck(machine) === undefined
      ? []
      : [{ step: k3sNodeCheckStep, effects: ['live'], changes: false }];
  }

  #dueCheck({ name, binary, config }: Machine) {
    const record = newestRecord(this.request.servers.map((server) => this.#record(server)));
    const { before, check } = record?.rollout?.nodes.find(({ host }) => host === name) ?? {};
    const kept = this.cluster.kept.get(name);
    if (before === undefined || check === undefined || (kept?.binary === binary && kept?.config === config))
      return undefined;
    return { before, watchS: check.watchS, podTimeoutS: 15, image: 'pause' };
  }

  async #work(wave: ClusterWave): Promise<void> {
    const { world, kubelets, kept } = this.cluster;
    const meanwhile = (): boolean => {
      kubelets.noteStarts();
      this.#live();
      return false;
    };
    work(world, this.request, wave, { meanwhile, slowness: () => 0 });
    vi.advanceTimersByTime(1000);
    for (const name of wave.hosts) {
      const machine = world.machine(name);
      this.#done.add(name);
      const failure = await this.#check(machine);
      if (failure === undefined) kept.set(name, { binary: machine.binary, config: machine.config });
      else {
        this.#failures.set(name, new FleetError(failure));
        world.start(Object.assign(machine, kept.get(name)), 0);
      }
      meanwhile();
    }
    await_(world, this.request, wave.gates);
  }

  async #check(machine: Machine) {
    const { kubelets } = this.cluster;
    const { name } = machine;
    const check = this.#dueCheck(machine);
    if (check === undefined) return undefined;
    let state: CheckState = {};
    for (const startedAt = performance.now(); ; vi.advanceTimersByTime(pollMs)) {
      this.#live();
      const reading = await readFrom(
        {
          ...servedOf(kubelets.objects([name]), []),
          '/api/v1/namespaces/kube-system/events': kubelets.eventsOf(name),
        },
        nodeReading(name),
      );
      const decision = checkNode(check, state, { reading, elapsedS: (performance.now() - startedAt) / 1000 });
      state = decision.state;
      const method = decision.writes?.flat()[0]?.method;
      if (method === 'POST') kubelets.testPods.add(name);
      else if (method === 'DELETE' || decision.waitsFor === undefined) kubelets.testPods.delete(name);
      if (decision.waitsFor === undefined) return decision.failure;
    }
  }

  #live(): void {
    this.lifetime -= 1;
    if (this.lifetime < 0) throw new Killed();
  }

  #record(host: string) {
    return rolloutRecord.parse({ stdout: this.cluster.records.get(host) ?? 'absent', stderr: '', code: 0 });
  }

  readonly ask: RolloutRun['ask'] = async (host, fact) =>
    fact.key === rolloutRecord.key
      ? (this.#record(host) as never)
      : readFrom(servedOf(this.cluster.kubelets.objects(), []), fact);
  readonly askAgain = this.ask;
  readonly failureOf = (host: string) => this.#failures.get(host);
  readonly warn = () => {};
  readonly lock = async () => {};

  readonly perform: RolloutRun['perform'] = async (host, actions) => {
    this.#live();
    for (const action of actions) {
      if (action.kind === 'write') this.cluster.records.set(host, String(action.content));
      else if (action.kind === 'remove') this.cluster.records.delete(host);
      else if (action.kind === 'request' && action.what === 'delete the test pods')
        this.cluster.kubelets.testPods.clear();
    }
    return undefined;
  };

  async wait({ wait, askedOn }: WaveGate): Promise<void> {
    const deadline = performance.now() + wait.deadlineMs;
    while (wait.holds(await this.ask(askedOn, wait.fact)) !== true) {
      this.#live();
      if (performance.now() >= deadline) return timedOut(wait);
      vi.advanceTimersByTime(pollMs);
    }
  }
}

function timedOut({ isOptional, fault, what }: Wait): void {
  const standard = { code: 'WAIT_TIMED_OUT', message: what } as const;
  if (!isOptional) throw new FleetError(fault?.('', standard) ?? standard);
}
