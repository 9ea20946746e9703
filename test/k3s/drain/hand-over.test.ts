import { expect, it } from 'vitest';
import { releasedReplicas } from '../../../src/k3s/drain/facts/released-replicas.ts';
import { moveReplicas, notMoved } from '../../../src/k3s/drain/move-replicas.ts';
import { nothingPutBack, putBackNext } from '../../../src/k3s/drain/put-back.ts';
import type { Decision, Poll } from '../../../src/k3s/workloads/controlled-wait.ts';
import { servingPods } from '../../../src/k3s/workloads/facts/serving-pods.ts';
import { ApiFailure } from '../../../src/kubernetes/api-failure.ts';
import type { ApiWrite, WriteResult } from '../../../src/kubernetes/api-write.ts';
import { apiWith, readFrom, type Served } from '../../kubernetes/api-with.ts';
import { ago, type Cells, controller, servedOf, stateOf, surging } from '../workloads/objects.ts';

interface SimulatedPod {
  readonly app: string;
  readonly name: string;
  readonly node: string;
  readonly readyAtS: number;
  isReleased: boolean;
  isReady: boolean;
  isInSlice: boolean;
  /** When a proxy last sends it a request. */
  askedUntilS: number;
  version: number;
}

interface Conditions {
  readonly startS?: number;
  /** The kubelet undoes the marks at this second of every ten. */
  readonly syncsAtS?: number;
  /** How many polls a reading is behind. */
  readonly lag?: number;
  /** The paths of the writes that are denied. */
  readonly denies?: RegExp;
}

const pollS = 0.2;

/** Deployments of one replica on the node `a`, with their controllers and kubelets, and an API that answers at once. */
class Cluster {
  pods: SimulatedPod[] = [];
  /** The pods that have ended while they got requests, and the apps that have had no ready pod. */
  readonly harmed = new Set<string>();
  readonly #apps: readonly string[];
  #nowS = 0;
  #created = 0;

  constructor(
    count: number,
    private readonly conditions: Conditions = {},
    isReleased = false,
  ) {
    this.#apps = Array.from({ length: count }, (_, index) => `web${index}`);
    for (const app of this.#apps) this.#create(app, 'a', -100, isReleased);
    this.#control();
  }

  async run<State, Reading>(
    initial: State,
    read: () => Promise<Reading>,
    decide: (state: State, poll: Poll<Reading>) => Decision<State>,
  ): Promise<Decision<State>> {
    const readings: Reading[] = [];
    let last: Decision<State> = { state: initial };
    for (let results: WriteResult[] = []; this.#nowS < 60; this.#nowS += pollS) {
      this.#control();
      readings.push(await read());
      const reading = readings.at(-1 - (this.conditions.lag ?? 0)) ?? (readings[0] as Reading);
      last = decide(last.state, { reading, results, elapsedS: this.#nowS });
      if (last.waitsFor === undefined) break;
      results = (last.writes ?? []).flat().map((write) => ({ write, failure: this.#answer(write) }));
    }
    this.#control();
    return last;
  }

  get objects(): Cells[] {
    return this.#apps.flatMap((name) => {
      const own = this.pods.filter(({ app }) => app === name);
      const reported = own.filter(({ isReady, isReleased }) => isReady && !isReleased).length;
      const pods = own.map((pod) => ({
        name: pod.name,
        node: pod.node,
        resourceVersion: String(pod.version),
        ready: pod.isReady ? 'True' : 'False',
        starts: ago(Math.max(0, this.#nowS - pod.readyAtS)),
        ...(pod.isReleased && {
          labels: { app: name },
          releasedHash: '5d8f',
          owners: [{ ...controller('ReplicaSet', `${name}-5d8f`), controller: false }],
        }),
      }));
      return surging(pods, { name, reported }).map((one) =>
        one.kind === 'ReplicaSet' ? { ...one, desired: 1 } : one,
      );
    });
  }

  get slices(): Served {
    const endpoints = this.pods.map(({ name, isInSlice }) => ({
      conditions: { serving: isInSlice },
      targetRef: { uid: name },
    }));
    return { '/apis/discovery.k8s.io/v1/endpointslices': [{ endpoints }, { endpoints: null }] };
  }

  #create(app: string, node: string, readyAtS: number, isReleased = false): void {
    const isReady = readyAtS < 0;
    const name = `${app}-${this.#created++}`;
    this.pods.push({
      app,
      name,
      node,
      readyAtS,
      isReleased,
      isReady,
      isInSlice: isReady,
      askedUntilS: -1,
      version: 1,
    });
  }

  #end(pod: SimulatedPod): void {
    if (pod.isReady || pod.isInSlice || pod.askedUntilS > this.#nowS) this.harmed.add(pod.name);
    this.pods = this.pods.filter((other) => other !== pod);
  }

  #control(): void {
    const { startS = 2, syncsAtS = 0 } = this.conditions;
    const isAt = (seconds: number, nowS = this.#nowS): boolean => Math.abs(nowS - seconds) < pollS / 2;
    for (const pod of this.pods)
      if (
        !pod.isReady &&
        (isAt(pod.readyAtS) || (pod.readyAtS < this.#nowS && isAt(syncsAtS, this.#nowS % 10)))
      )
        Object.assign(pod, { isReady: true, version: pod.version + 1 });
    for (const app of this.#apps) {
      const own = this.pods.filter((pod) => pod.app === app);
      const members = own.filter(({ isReleased }) => !isReleased);
      if (members.length === 0) this.#create(app, 'b', this.#nowS + startS);
      if (members.length > 1)
        this.#end(members.find(({ isReady }) => !isReady) ?? (members[1] as SimulatedPod));
      if (!own.some(({ isReady }) => isReady)) this.harmed.add(app);
    }
    // 20 slices a second.
    for (const pod of this.pods.filter((one) => one.isInSlice !== one.isReady).slice(0, 20 * pollS))
      pod.isInSlice = pod.isReady;
    for (const pod of this.pods) if (pod.isInSlice) pod.askedUntilS = this.#nowS + 2;
  }

  #answer({ method, path, body }: ApiWrite): ApiFailure | undefined {
    const [, name, subresource] = /\/pods\/([^/]+)\/?(.*)/.exec(path) ?? [];
    if (this.conditions.denies?.test(`${method} ${path}`))
      return new ApiFailure('hands off', { status: 403 });
    if (name === undefined || subresource?.includes('dryRun')) return undefined;
    const pod = this.pods.find((one) => one.name === name);
    if (pod === undefined) return new ApiFailure('not found', { status: 404 });
    const text = JSON.stringify(body);
    const [, version = pod.version] = /"resourceVersion":"(\d+)"/.exec(text) ?? [];
    if (Number(version) !== pod.version) return new ApiFailure('changed', { status: 409 });
    pod.version += 1;
    if (method !== 'PATCH') this.#end(pod);
    else if (subresource === 'status') pod.isReady = false;
    else pod.isReleased = text.includes('"controller":false');
    return undefined;
  }
}

it.each<[number, Conditions]>([
  [60, { syncsAtS: 7, lag: 2 }],
  ...[6, 7, 8, 8.2, 8.4, 8.6, 8.8, 9, 9.2].map((syncsAtS): [number, Conditions] => [2, { syncsAtS, lag: 1 }]),
])('a drain ends none of %i last replicas while it gets requests: %j', async (count, conditions) => {
  const cluster = new Cluster(count, conditions);
  const move = { node: 'a', workloadTimeoutS: 600, drainDeleteEmptyDir: false };
  const { waitsFor, warning } = await cluster.run(
    notMoved,
    async () => ({ ...stateOf(cluster.objects), serving: await servingPods(apiWith(cluster.slices)) }),
    (state, poll) => moveReplicas(move, state, poll),
  );
  expect([waitsFor, warning, [...cluster.harmed]]).toEqual([undefined, undefined, []]);
  expect(cluster.pods.map(({ node }) => node)).toEqual(Array(count).fill('b'));
});

function putBack(cluster: Cluster) {
  const read = () => {
    const { objects } = cluster;
    const pods = (isIt: (pod: Cells) => boolean) => servedOf(objects.filter(isIt))['/api/v1/pods'];
    const served = {
      ...servedOf(objects),
      ...cluster.slices,
      '/api/v1/pods?fieldSelector=spec.nodeName=a': pods(({ node }) => node === 'a'),
      '/api/v1/pods': pods(({ releasedHash }) => releasedHash === undefined),
    };
    return readFrom(served, releasedReplicas('a'));
  };
  return cluster.run(nothingPutBack, read, putBackNext);
}

it.each<[string, Conditions, string]>([
  ['is ready', { startS: -10 }, 'b'],
  ['is ready, and the kubelet undoes the mark', { startS: -10, syncsAtS: 2.8, lag: 1 }, 'b'],
  ['has only just started', { startS: -1 }, 'b'],
  ['is starting', { startS: 5 }, 'a'],
  ['is starting, and cannot be deleted', { startS: 50, denies: /^DELETE/ }, 'a'],
  [
    'is ready, as each new one is at once, but no eviction is allowed',
    { startS: -100, denies: /eviction/ },
    'a',
  ],
])('no request is lost for a released pod whose replacement %s', async (_, conditions, node) => {
  const cluster = new Cluster(12, conditions, true);
  const { waitsFor, failure } = await putBack(cluster);
  expect([waitsFor, failure, [...cluster.harmed]]).toEqual([undefined, undefined, []]);
  expect(cluster.pods).toMatchObject(Array(12).fill({ node, isReleased: false, isReady: true }));
});

it('names a pod that cannot be put back, after the others are', async () => {
  const cluster = new Cluster(2, { startS: 50, denies: /^PATCH.*web0-0$/ }, true);
  expect((await putBack(cluster)).failure?.message).toMatch(/hands off\n.*shop\/web0-0 cannot be put back/);
  expect(cluster.pods.filter(({ isReleased }) => isReleased)).toMatchObject([{ name: 'web0-0' }]);
});
