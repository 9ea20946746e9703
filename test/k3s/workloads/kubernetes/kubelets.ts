import { randomUUID } from 'node:crypto';
import type { ApiObject, ControlPlane } from '../../../fleet/control-plane.ts';

/** How long after its Node a rebooted kubelet reports its pods. */
const reportsPodsAfterMs = 1500;

/**
 * Plays the kubelets of a control plane, and knows which pods really serve. Annotations of a pod: `starts-in` (ms), `crash-loop`,
 * `leader` (ready only while no other pod of its app serves), and `fails`, which is `always`, `replaced` (every start after `arm`) or `rebooted` (every start on a rebooted node).
 */
export class Kubelets {
  /** By the label `app`: the lowest number of serving pods since `arm`. */
  readonly fewest = new Map<string, number>();
  readonly errors: unknown[] = [];
  readonly #pods = new Map<string, ApiObject>();
  readonly #serving = new Set<string>();
  readonly #followers = new Set<string>();
  readonly #timers = new Map<string, NodeJS.Timeout>();
  readonly #off = new Set<string>();
  readonly #rebooted = new Set<string>();
  #isArmed = false;

  constructor(private readonly api: ControlPlane) {}

  async register(name: string, version: string, labels: object = {}, spec: object = {}): Promise<void> {
    const resources = { cpu: '8', memory: '8Gi', pods: '110', 'ephemeral-storage': '8Gi' };
    await this.api.send('POST', '/api/v1/nodes', {
      metadata: { name, labels: { 'kubernetes.io/hostname': name, ...labels } },
      status: { capacity: resources, allocatable: resources, nodeInfo: { kubeletVersion: version } },
    });
    await this.reportNode(name, true);
    await this.#send('PATCH', `/api/v1/nodes/${name}`, { spec });
  }

  /** Does the work of the node lifecycle controller too. */
  async reportNode(name: string, isReady: boolean): Promise<void> {
    // fleet compares the heartbeat with the start of k3s, which on these nodes is the stand-in.
    const ready = {
      type: 'Ready',
      status: isReady ? 'True' : 'Unknown',
      lastHeartbeatTime: '2100-01-01T00:00:00Z',
    };
    await this.#send('PATCH', `/api/v1/nodes/${name}/status`, { status: { conditions: [ready] } });
    const taints = isReady ? [] : [{ key: 'node.kubernetes.io/unreachable', effect: 'NoSchedule' }];
    await this.#send('PATCH', `/api/v1/nodes/${name}`, { spec: { taints } });
  }

  start(): Promise<void> {
    return this.api.watch('/api/v1/pods', (type, pod) => {
      const { uid, deletionTimestamp } = pod.metadata;
      if (type === 'DELETED' || deletionTimestamp !== undefined) {
        this.#stop(pod);
        this.#pods.delete(uid);
        for (const follower of this.#pods.values())
          if (this.#followers.delete(follower.metadata.uid)) void this.#run(follower);
        if (type !== 'DELETED')
          this.#later(pod, 200, () =>
            this.#send('DELETE', urlOf(pod), { gracePeriodSeconds: 0, preconditions: { uid } }),
          );
      } else if (pod.spec.nodeName !== undefined && !this.#pods.has(uid)) {
        this.#pods.set(uid, pod);
        void this.#run(pod);
      }
    });
  }

  /** From now on pods take their time to start, and the serving ones are counted. */
  arm(isArmed = true): void {
    this.#isArmed = isArmed;
    this.#rebooted.clear();
    this.fewest.clear();
    for (const { metadata } of this.#pods.values())
      this.fewest.set(metadata.labels.app, this.serving(metadata.labels.app));
  }

  serving(app: string): number {
    return [...this.#serving].filter((uid) => this.#pods.get(uid)?.metadata.labels.app === app).length;
  }

  /** The pods of a node end, and the API hears nothing of it. */
  switchOff(node: string): void {
    this.#off.add(node);
    for (const pod of this.#podsOn(node)) this.#stop(pod);
  }

  async boot(node: string, bootID: string | undefined): Promise<void> {
    this.#off.delete(node);
    this.#rebooted.add(node);
    for (const pod of this.#podsOn(node)) this.#later(pod, reportsPodsAfterMs, () => this.#run(pod));
    await this.#send('PATCH', `/api/v1/nodes/${node}/status`, { status: { nodeInfo: { bootID } } });
  }

  stop(): void {
    for (const timer of this.#timers.values()) clearTimeout(timer);
  }

  async #run(pod: ApiObject): Promise<void> {
    const { fails, leader, 'starts-in': startsIn = 0 } = pod.metadata.annotations ?? {};
    const { nodeName } = pod.spec;
    if (this.#off.has(nodeName)) return;
    if (
      fails === 'always' ||
      (fails === 'replaced' && this.#isArmed) ||
      (fails === 'rebooted' && this.#rebooted.has(nodeName))
    )
      return this.#report(pod, false, { waiting: { reason: 'CrashLoopBackOff' } });
    const running = { startedAt: new Date(Date.now() - (this.#isArmed ? 0 : 60_000)).toISOString() };
    const reported = this.#report(pod, false, { running });
    if (leader !== undefined && this.serving(pod.metadata.labels.app) > 0) {
      this.#followers.add(pod.metadata.uid);
      return reported;
    }
    this.#later(pod, this.#isArmed ? Number(startsIn) : 0, async () => {
      this.#serving.add(pod.metadata.uid);
      await reported;
      await this.#report(pod, true, { running });
    });
  }

  #stop({ metadata: { uid, labels } }: ApiObject): void {
    clearTimeout(this.#timers.get(uid));
    if (this.#serving.delete(uid))
      this.fewest.set(labels.app, Math.min(this.fewest.get(labels.app) ?? 0, this.serving(labels.app)));
  }

  #report(pod: ApiObject, ready: boolean, state: object): Promise<void> {
    const now = new Date().toISOString();
    const hasCrashed = 'waiting' in state || pod.metadata.annotations?.['crash-loop'] !== undefined;
    const crashes = {
      restartCount: 5,
      lastState: { terminated: { exitCode: 1, reason: 'Error', startedAt: now, finishedAt: now } },
    };
    const container = { name: 'main', image: 'app', containerID: `test://${randomUUID()}`, ready, state };
    return this.#send('PATCH', `${urlOf(pod)}/status`, {
      metadata: { uid: pod.metadata.uid },
      status: {
        phase: 'Running',
        conditions: [
          { type: 'PodScheduled', status: 'True' },
          { type: 'Ready', status: ready ? 'True' : 'False', lastTransitionTime: now },
        ],
        containerStatuses: [{ ...container, ...(hasCrashed ? crashes : {}) }],
      },
    });
  }

  #podsOn(node: string): readonly ApiObject[] {
    return [...this.#pods.values()].filter(({ spec }) => spec.nodeName === node);
  }

  #later(pod: ApiObject, delayMs: number, work: () => Promise<void>): void {
    clearTimeout(this.#timers.get(pod.metadata.uid));
    this.#timers.set(pod.metadata.uid, setTimeout(work, delayMs));
  }

  /** A pod may be gone, or replaced under its name. */
  async #send(method: string, url: string, body: object): Promise<void> {
    await this.api.send(method, url, body).catch((error) => {
      if (![404, 409].includes(error.status) && !/metadata\.uid/.test(error.message)) this.errors.push(error);
    });
  }
}

function urlOf({ metadata }: ApiObject): string {
  return `/api/v1/namespaces/${metadata.namespace}/pods/${metadata.name}`;
}
