import { expect, test } from 'vitest';
import { notRunningIn } from '../../../src/k3s/health/not-running.ts';
import { readyNodes } from '../../../src/k3s/pods/pod-verdict.ts';
import { randomOf } from '../../up/random-moments.ts';
import { type Behaviour, Events, SimulatedPod, time } from './simulated-pods.ts';
import { nowS as beginS, ownedBy, type Served, workloadsOf } from './workload-objects.ts';

/** Two hours in the life of a workload or of a CronJob, with the verdict of `status` every minute. */

const firstSeed = Number(process.env.FLEET_SEED ?? 1);
const histories = Number(process.env.FLEET_SOAK ?? 200);
const [tickS, lifeS, quarterS] = [10, 7200, 900];
const letters = 'bcdfghjklmnpqrstvwxz';

class History {
  readonly random: () => number;
  readonly events = new Events();
  readonly log: string[] = [];
  pods: SimulatedPod[] = [];
  nowS = beginS;
  behaviour: Behaviour;
  readonly graceS: number;
  #made = 0;

  constructor(readonly seed: number) {
    this.random = randomOf(seed);
    this.behaviour = this.drawBehaviour();
    this.graceS = this.pick(0, 30, 30, 1200);
  }

  pick<Item>(...items: readonly Item[]): Item {
    return items[Math.floor(this.random() * items.length)] as Item;
  }

  /** About once in so many seconds. */
  happens(what: string, everyS: number): boolean {
    const does = this.random() < tickS / everyS;
    if (does) this.note(what);
    return does;
  }

  note(what: string): void {
    this.log.push(`${this.nowS - beginS} s: ${what}`);
  }

  drawBehaviour(): Behaviour {
    const readyAfterS = this.pick(0, 20, 200, 500);
    const behaviour = this.pick<Behaviour>(
      ...Array<Behaviour>(4).fill({ does: 'serve', readyAfterS }),
      ...[0, 1].map(
        (code): Behaviour => ({ does: 'exit', code, readyAfterS, afterS: this.pick(10, 30, 400, 1500) }),
      ),
      { does: 'fail its probe', probedAfterS: this.pick(0, 120, 540) },
      ...(['hang in init', 'lack its image', 'lack its volume', 'fit no node', 'be refused'] as const).map(
        (does) => ({ does }),
      ),
    );
    this.note(JSON.stringify(behaviour));
    return behaviour;
  }

  /** `undefined` if admission refuses it. A name that ends with `-` is generated. */
  create(
    name: string,
    owner: readonly [kind: string, name: string],
    more: { labels?: object; policy?: string } = {},
  ) {
    if (this.behaviour.does === 'be refused')
      return void this.events.record(
        this.nowS,
        { kind: owner[0], name: owner[1], uid: owner[1] },
        'Warning',
        'FailedCreate',
      );
    const end = name.endsWith('-') ? Array.from({ length: 5 }, () => this.pick(...letters)).join('') : '';
    const metadata = {
      name: name + end,
      uid: `pod ${this.#made++}`,
      labels: more.labels,
      ...ownedBy(...owner),
    };
    const pod = new SimulatedPod(
      metadata,
      this.nowS,
      () => this.behaviour,
      this.events,
      more.policy,
      this.graceS,
    );
    this.pods.push(pod);
    return pod;
  }

  /** Calls `act` at each tick, after the weather and the kubelet. */
  live(act: (isMinute: boolean) => void, deletesEveryS: number): void {
    for (; this.nowS < beginS + lifeS; this.nowS += tickS) {
      if (this.happens('the application changes', 1500)) this.behaviour = this.drawBehaviour();
      if (this.happens('a reboot', 4000)) for (const pod of this.pods) pod.reboot(this.nowS);
      for (const pod of this.pods)
        if (this.happens(`${pod.metadata.name} is deleted`, deletesEveryS)) pod.delete(this.nowS);
      for (const pod of this.pods) pod.tick(this.nowS);
      this.pods = this.pods.filter((pod) => !pod.isGone(this.nowS));
      act((this.nowS - beginS) % 60 === 0);
    }
  }

  expectVerdict(objects: readonly Served[], isRed: boolean): void {
    const all = [...objects, ...this.pods.map(({ object }) => object), ...this.events.at(this.nowS)];
    const found = notRunningIn(workloadsOf(all, this.nowS), readyNodes);
    if (found.some(({ isStarting }) => !isStarting) === isRed) return;
    const pods = this.pods.map(({ object }) => JSON.stringify(object));
    expect.fail(
      [
        `seed ${this.seed}, ${this.nowS - beginS} s: ${JSON.stringify(found)}`,
        ...this.log.slice(-15),
        ...pods,
      ].join('\n'),
    );
  }
}

/** Keeps the time of the last change of an object, as `managedFields` does. */
class Stored {
  #text = '';
  #changedAtS = 0;

  constructor(
    readonly kind: string,
    readonly name: string,
    readonly createdAtS: number,
    readonly metadata = {},
  ) {}

  write(nowS: number, spec: object, status: object): Served {
    const text = JSON.stringify([spec, status]);
    if (text !== this.#text) [this.#text, this.#changedAtS] = [text, nowS];
    const { kind, name } = this;
    const times = {
      creationTimestamp: time(this.createdAtS),
      managedFields: [{ time: time(this.#changedAtS), subresource: 'status' }],
    };
    return {
      kind,
      metadata: { namespace: 'shop', name, uid: name, ...times, ...this.metadata },
      spec,
      status,
    };
  }
}

/** @returns how often each of the two rules has applied */
function liveWorkload(seed: number): readonly [red: number, green: number] {
  const history = new History(seed);
  const kind = history.pick('Deployment', 'StatefulSet', 'DaemonSet');
  const stored = new Stored(kind, 'web', beginS);
  const [editsEveryS, maxUnavailable] = [history.pick(400, 5000), history.pick(0, 1)];
  const template = { spec: { terminationGracePeriodSeconds: history.graceS } };
  const revisions = new Map<SimulatedPod | undefined, number>();
  const counts: [number, number] = [0, 0];
  let [wanted, revision] = [history.pick(1, 1, 3), 0];
  let [someReadyAtS, notAllReadyAtS, availableAtS] = [beginS, beginS, beginS];

  history.live(
    (isMinute) => {
      const { nowS } = history;
      if (history.happens('an edit', editsEveryS)) revision++;
      if (history.happens('it is scaled', 5000)) wanted = history.pick(0, 1, 3);
      const live = () => history.pods.filter(({ isLive }) => isLive);
      const outdated = () => live().filter((pod) => revisions.get(pod) !== revision);
      const ready = () => live().filter(({ isReady }) => isReady).length;
      const create = (name: string, owner: readonly [string, string], labels?: object) =>
        revisions.set(history.create(name, owner, { labels }), revision);
      if (kind === 'StatefulSet') {
        const names = Array.from({ length: wanted }, (_, at) => `web-${at}`);
        const next = names.find((name) => !live().some((pod) => pod.metadata.name === name && pod.isReady));
        for (const pod of live()) if (!names.includes(pod.metadata.name)) pod.delete(nowS);
        if (next === undefined) outdated().at(-1)?.delete(nowS);
        else if (!history.pods.some(({ metadata }) => metadata.name === next)) create(next, [kind, 'web']);
      } else {
        const surge = Number(kind === 'Deployment' && outdated().length > 0);
        const spare = kind === 'Deployment' ? maxUnavailable : 1;
        for (const pod of outdated()) if (!pod.isReady || ready() > wanted - spare) pod.delete(nowS);
        for (const pod of live().slice(wanted + surge)) pod.delete(nowS);
        const hash = `5d8f7${letters[revision % 20]}`;
        if (kind === 'DaemonSet' && history.pods.length < wanted) create('web-', [kind, 'web']);
        if (
          kind === 'Deployment' &&
          live().length < wanted + surge &&
          live().length - outdated().length < wanted
        )
          create(`web-${hash}-`, ['ReplicaSet', `web-${hash}`], { 'pod-template-hash': hash });
      }
      const [created, updated] = [live().length, live().length - outdated().length];
      const isAvailable = ready() >= wanted - maxUnavailable;
      if (isAvailable) availableAtS = nowS + tickS;
      const conditions = [
        ...(isAvailable
          ? []
          : [{ type: 'Available', status: 'False', lastTransitionTime: time(availableAtS) }]),
        ...(history.behaviour.does === 'be refused' && updated < wanted
          ? [{ type: 'ReplicaFailure', status: 'True' }]
          : []),
      ];
      const status =
        kind === 'DaemonSet'
          ? {
              desiredNumberScheduled: wanted,
              currentNumberScheduled: created,
              updatedNumberScheduled: updated,
              numberReady: ready(),
            }
          : {
              replicas: created,
              updatedReplicas: updated,
              readyReplicas: ready(),
              ...(kind === 'Deployment' && { conditions }),
            };
      const object = stored.write(nowS, { replicas: wanted, revision, template }, status);
      if (
        wanted === 0 ||
        history.pods.some(({ isReady, deletedAtS = nowS }) => isReady && deletedAtS === nowS)
      )
        someReadyAtS = nowS;
      // A rollout that meets a broken application may fail.
      if (
        ready() < wanted ||
        live().some((pod) => !pod.isReady && pod.run?.behaviour.does !== 'serve') ||
        (updated < wanted && history.behaviour.does !== 'serve')
      )
        notAllReadyAtS = nowS;
      for (const [at, sinceS] of [someReadyAtS, notAllReadyAtS].entries()) {
        if (!isMinute || nowS - sinceS < quarterS) continue;
        history.expectVerdict([object], at === 0);
        counts[at as 0 | 1]++;
      }
    },
    history.pick(100, 400, 3000, 20_000, 20_000),
  );
  return counts;
}

/** A Job that cannot get to work is red. One that works is green, however long it takes, unless the run before it has failed. */
function liveCronJob(seed: number): readonly [red: number, green: number] {
  const history = new History(seed);
  const [policy, everyMinutes] = [history.pick('Never', 'OnFailure'), history.pick(1, 5, 30)];
  const cronJob = new Stored('CronJob', 'backup', beginS);
  const counts: [number, number] = [0, 0];
  let open: { stored: Stored; failed: number; nextPodAtS: number } | undefined;
  let ended: Served | undefined;
  let [scheduledAtS, succeededAtS, workedAtS] = [beginS, beginS, beginS];

  history.live((isMinute) => {
    const { nowS } = history;
    const dueAtS = nowS - ((nowS - beginS) % (everyMinutes * 60));
    if (open === undefined && dueAtS > scheduledAtS) {
      scheduledAtS = dueAtS;
      open = {
        stored: new Stored('Job', `backup-${dueAtS / 60}`, nowS, ownedBy('CronJob', 'backup')),
        failed: 0,
        nextPodAtS: nowS,
      };
    }
    let job: Served | undefined;
    if (open !== undefined) {
      const { stored } = open;
      const [pod] = history.pods;
      if (pod?.isLive === false && pod.phase !== 'Succeeded')
        open.nextPodAtS = nowS + 10 * 2 ** open.failed++;
      if (pod?.isLive === false) history.pods = [];
      const end =
        pod?.phase === 'Succeeded'
          ? 'Complete'
          : open.failed + (pod?.restarts ?? 0) > 6
            ? 'Failed'
            : undefined;
      if (end !== undefined) history.pods = [];
      else if (history.pods.length === 0 && nowS >= open.nextPodAtS)
        history.create(`${stored.name}-`, ['Job', stored.name], { policy });
      const conditions = end && [{ type: end, status: 'True' }];
      job = stored.write(
        nowS,
        {},
        { startTime: time(stored.createdAtS), active: history.pods.length, failed: open.failed, conditions },
      );
      if (end === 'Complete') succeededAtS = nowS;
      if (end !== undefined) [ended, job, open] = [job, undefined, undefined];
    }
    const times = { lastScheduleTime: time(scheduledAtS), lastSuccessfulTime: time(succeededAtS) };
    const spec = { schedule: `*/${everyMinutes} * * * *`, concurrencyPolicy: 'Forbid' };
    const objects = [
      cronJob.write(nowS, spec, { ...times, active: open && [{}] }),
      ended ?? [],
      job ?? [],
    ].flat();
    const run = history.pods[0]?.run;
    if (
      run !== undefined ||
      open === undefined ||
      nowS <= open.nextPodAtS ||
      history.pods[0]?.createdAtS === nowS
    )
      workedAtS = nowS;
    const hasFailedLast = JSON.stringify(ended ?? '').includes('Failed');
    const works = (open === undefined && ended !== undefined) || nowS - (run?.sinceS ?? nowS) >= quarterS;
    for (const [at, applies] of [
      hasFailedLast || nowS - workedAtS >= quarterS,
      works && !hasFailedLast,
    ].entries()) {
      if (!isMinute || !applies) continue;
      history.expectVerdict(objects, at === 0);
      counts[at as 0 | 1]++;
    }
  }, 20_000);
  return counts;
}

test.each([
  [
    'a workload is never green after 15 minutes without a ready pod, and never red after 15 minutes with all of them',
    liveWorkload,
  ],
  [
    'a CronJob is never green after a failed run or 15 minutes without work, and never red while it works',
    liveCronJob,
  ],
])('%s', { timeout: 3_600_000 }, (_rule, live) => {
  const counts = Array.from({ length: histories }, (_, at) => live(firstSeed + at));
  for (const rule of [0, 1] as const)
    expect(counts.filter((one) => one[rule] > 0).length).toBeGreaterThan(histories / 5);
});
