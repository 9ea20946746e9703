import { type DelayWatch, type Wait, waitUntil } from '../../engine/action.ts';
import type { RolloutRun } from '../../engine/waves.ts';
import type { NodeSettings } from '../inventory/settings.ts';
import { type WorkloadReading, workloadsFact } from './facts/workloads.ts';
import { unreadableText } from './unavailable.ts';
import { type Pod, type WorkloadState, withUnavailable } from './workload-state.ts';

/** The last poll after a wave also serves the next wave, unless planning or a pause takes longer than this. */
const freshForMs = 2000;

/** Reads the workloads through any server whose API answers, and corrects what the API does not know yet. */
export class WorkloadWatch {
  /** Nodes that are unreachable, or on which k3s does not run. The API shows them and their pods as Ready for 40 s more. */
  #downNodes: ReadonlySet<string> = new Set();
  /** The one that answered last is the first. */
  #servers: readonly string[];
  #last: { readonly state: WorkloadState; readonly atMs: number } | undefined;
  /** The boot of its node in which the containers of a pod were first seen. */
  readonly #boots = new Map<string, string | undefined>();
  /** By Longhorn volume, how far its rebuilds have come in this wait. One that keeps starting over makes no progress. */
  readonly #rebuilt = new Map<string, number>();

  constructor(
    private readonly run: RolloutRun,
    servers: readonly string[],
    private readonly settings: Pick<NodeSettings, 'workloadExempt' | 'workloadTimeoutS'>,
    private readonly delay?: DelayWatch,
  ) {
    this.#servers = servers;
  }

  get server(): string {
    return this.#servers[0] ?? '';
  }

  /** The last successful reading, however old. */
  get last(): WorkloadState | undefined {
    return this.#last?.state;
  }

  noteDown(nodes: ReadonlySet<string>): void {
    if (nodes.size !== this.#downNodes.size) this.outdate();
    this.#downNodes = nodes;
  }

  /** After a change of the cluster. */
  outdate(): void {
    this.#last &&= { ...this.#last, atMs: Number.NEGATIVE_INFINITY };
  }

  async recent(): Promise<WorkloadReading> {
    return this.#last !== undefined && performance.now() - this.#last.atMs < freshForMs
      ? this.#last.state
      : this.read();
  }

  async read(): Promise<WorkloadReading> {
    let failure = { unavailable: 'no server answers' };
    for (const server of this.#servers) {
      const reading = await this.run.askAgain(server, this.#fact);
      if (reading === undefined || 'unavailable' in reading) {
        failure = reading ?? failure;
        continue;
      }
      this.#servers = [server, ...this.#servers.filter((other) => other !== server)];
      return this.#accept(reading);
    }
    return failure;
  }

  /**
   * Polls until `whyNot` has no reason. A failed request never passes.
   * @param host on whose line the wait is shown
   * @throws FleetError from `fault` at the deadline
   */
  async until(
    whyNot: (state: WorkloadState) => string | undefined,
    host: string,
    options: Pick<Wait, 'fault' | 'isOptional'>,
  ): Promise<void> {
    this.#rebuilt.clear();
    const first = await this.read();
    if (!('unavailable' in first) && whyNot(first) === undefined) return;
    const wait = waitUntil({
      what: 'the workloads',
      fact: this.#fact,
      holds: (reading) =>
        'unavailable' in reading ? unreadableText(reading) : (whyNot(this.#accept(reading)) ?? true),
      deadlineMs: this.settings.workloadTimeoutS * 1000,
      delay: this.delay,
      progress: () => [...this.#rebuilt.values()].reduce((sum, percent) => sum + percent, 0),
      ...options,
    });
    await this.run.wait({ host, askedOn: this.server, wait });
  }

  get #fact(): ReturnType<typeof workloadsFact> {
    return workloadsFact(this.settings.workloadExempt, true);
  }

  #accept(reading: WorkloadState): WorkloadState {
    for (const { uid, degraded } of reading.workloads)
      if (degraded?.rebuilt !== undefined)
        this.#rebuilt.set(uid, Math.max(degraded.rebuilt, this.#rebuilt.get(uid) ?? 0));
    const state = withUnavailable(reading, (pod) =>
      this.#downNodes.has(pod.node) ? 'its node is down' : this.#whyOutdated(pod, reading),
    );
    this.#last = { state, atMs: performance.now() };
    return state;
  }

  /** After a reboot a kubelet reports its Node before its pods, which until then are Ready with containers that are gone. */
  #whyOutdated({ uid, containerIds, node }: Pod, { nodes }: WorkloadState): string | undefined {
    const key = `${uid} ${containerIds}`;
    const boot = nodes.get(node)?.bootId;
    if (!this.#boots.has(key)) this.#boots.set(key, boot);
    return containerIds === '' || this.#boots.get(key) === boot
      ? undefined
      : 'it has not started since the reboot';
  }
}
