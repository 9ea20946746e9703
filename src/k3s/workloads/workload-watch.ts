import { awakeMs } from '../../core/awake-clock.ts';
import { FleetError } from '../../core/errors.ts';
import { scaled } from '../../core/timeout-factor.ts';
import { type DelayWatch, type Wait, waitUntil } from '../../engine/action.ts';
import { pause } from '../../engine/hosts/interruption.ts';
import type { RolloutRun } from '../../engine/waves.ts';
import { k3sNodes } from '../facts/nodes.ts';
import type { NodeSettings } from '../inventory/settings.ts';
import { workloadsUnlisted } from './error-codes.ts';
import { type WorkloadReading, workloadsFact } from './facts/workloads.ts';
import { unreadableText } from './unavailable.ts';
import { type Pod, type WorkloadState, withUnavailable } from './workload-state.ts';

/** The last poll after a wave also serves the next wave, unless planning or a pause takes longer than this. */
const freshForMs = 2000;
const retryAfterMs = 1000;

const noServer = { unavailable: 'no server answers' };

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
    let failure = noServer;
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

  /** Why no server lists the Nodes; `undefined` if one does. */
  async whyNoApi(): Promise<{ readonly unavailable: string } | undefined> {
    const answers = await Promise.all(this.#servers.map((server) => this.run.askAgain(server, k3sNodes)));
    if (answers.some((answer) => answer !== undefined && 'nodes' in answer)) return undefined;
    return answers.find((answer) => answer !== undefined && 'unavailable' in answer) ?? noServer;
  }

  /**
   * Tries all servers until the Nodes, which the planner needs, and the workloads are listed.
   * @param host on whose line the wait is shown
   * @throws FleetError WORKLOADS_UNLISTED
   */
  async awaitListing(host: string): Promise<WorkloadState> {
    const wait = { host, what: 'the workloads', deadlineMs: this.settings.workloadTimeoutS * 1000 };
    const deadline = awakeMs() + scaled(wait.deadlineMs);
    let reportEnd: (() => void) | undefined;
    try {
      for (;;) {
        const reading = (await this.whyNoApi()) ?? (await this.read());
        if (!('unavailable' in reading)) return reading;
        const reason = unreadableText(reading);
        const waited = `waited ${Math.round(scaled(wait.deadlineMs) / 1000)} s for ${wait.what}: ${reason}`;
        if (awakeMs() >= deadline) throw new FleetError(workloadsUnlisted({ waited }));
        reportEnd ??= this.run.announceWait(wait, reason);
        await pause(retryAfterMs, this.run.signal);
      }
    } finally {
      reportEnd?.();
    }
  }

  /**
   * Polls until `whyNot` has no reason. A failed request never passes.
   * @param host on whose line the wait is shown
   * @throws FleetError from `fault` at the deadline, or WORKLOADS_UNLISTED if the last poll has failed
   */
  async until(
    whyNot: (state: WorkloadState) => string | undefined,
    host: string,
    { fault, isOptional }: Required<Pick<Wait, 'fault'>> & Pick<Wait, 'isOptional'>,
  ): Promise<void> {
    this.#rebuilt.clear();
    const first = await this.read();
    if (!('unavailable' in first) && whyNot(first) === undefined) return;
    let isListed = !('unavailable' in first);
    const wait = waitUntil({
      what: 'the workloads',
      fact: this.#fact,
      holds: (reading) => {
        isListed = !('unavailable' in reading);
        return 'unavailable' in reading ? unreadableText(reading) : (whyNot(this.#accept(reading)) ?? true);
      },
      deadlineMs: this.settings.workloadTimeoutS * 1000,
      delay: this.delay,
      progress: () => [...this.#rebuilt.values()].reduce((sum, percent) => sum + percent, 0),
      isOptional,
      // The server that was polled is not the cause.
      fault: (reason, standard) => ({
        ...(isListed ? fault(reason, standard) : workloadsUnlisted({ waited: standard.message })),
        host: undefined,
      }),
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
