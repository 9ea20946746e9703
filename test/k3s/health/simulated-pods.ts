/** A kubelet and a scheduler, as far as they write the status and the events of pods. Times are seconds since 1970. */
import type { Served } from './workload-objects.ts';

export const time = (atS: number): string => new Date(atS * 1000).toISOString();

/** What a container does when it starts. `refused` is for controllers. */
export type Behaviour =
  | { readonly does: 'serve'; readonly readyAfterS: number }
  | { readonly does: 'exit'; readonly afterS: number; readonly code: number; readonly readyAfterS: number }
  /** The probe fails from `probedAfterS` on. */
  | { readonly does: 'fail its probe'; readonly probedAfterS: number }
  | { readonly does: 'hang in init' | 'lack its image' | 'lack its volume' | 'fit no node' | 'be refused' };

/** Repetitions are counted, but after 25 only one in five minutes is sent. An event is kept for an hour. */
export class Events {
  readonly #all = new Map<string, { firstS: number; count: number; sentS: number; sent?: Served }>();

  record(
    nowS: number,
    of: { kind: string; name: string; uid: string; fieldPath?: string },
    type: string,
    reason: string,
  ): void {
    const key = `${of.uid} ${reason} ${of.fieldPath}`;
    const known = this.#all.get(key) ?? { firstS: nowS, count: 0, sentS: 0 };
    this.#all.set(key, known);
    if (++known.count > 25 && nowS - known.sentS < 300) return;
    const times = { firstTimestamp: time(known.firstS), lastTimestamp: time(nowS) };
    const involvedObject = { namespace: 'shop', ...of };
    known.sentS = nowS;
    known.sent = {
      kind: 'Event',
      involvedObject,
      type,
      reason,
      message: reason,
      count: known.count,
      ...times,
    };
  }

  at(nowS: number): Served[] {
    return [...this.#all.values()].flatMap(({ sent, sentS }) => (sent && nowS - sentS < 3600 ? sent : []));
  }
}

interface Run {
  readonly sinceS: number;
  readonly behaviour: Behaviour;
}

export class SimulatedPod {
  isReady = false;
  phase = 'Pending';
  deletedAtS: number | undefined;
  run: Run | undefined;
  restarts = 0;
  #readinessAtS: number;
  #scheduledAtS: number | undefined;
  #sandboxAtS: number | undefined;
  #waiting = 'ContainerCreating';
  #exit: object | undefined;
  #nextStartS = 0;
  #backOffS = 0;

  constructor(
    readonly metadata: {
      readonly name: string;
      readonly uid: string;
      readonly labels?: object;
      readonly ownerReferences: object[];
    },
    readonly createdAtS: number,
    private readonly behaviourNow: () => Behaviour,
    private readonly events: Events,
    private readonly restartPolicy = 'Always',
    readonly graceS = 30,
  ) {
    this.#readinessAtS = createdAtS;
  }

  get isLive(): boolean {
    return this.deletedAtS === undefined && !['Failed', 'Succeeded'].includes(this.phase);
  }

  isGone(nowS: number): boolean {
    return this.deletedAtS !== undefined && nowS >= this.deletedAtS + (this.run ? this.graceS : 0);
  }

  delete(nowS: number): void {
    if (this.deletedAtS !== undefined) return;
    this.deletedAtS = nowS;
    if (this.run) this.#record(nowS, 'Normal', 'Killing');
  }

  /** The node is back, and its kubelet finds the containers dead. */
  reboot(nowS: number): void {
    if (!this.isLive || this.#scheduledAtS === undefined) return;
    if (this.run) this.#end(nowS, 255, 'Unknown');
    [this.#sandboxAtS, this.#nextStartS, this.#backOffS] = [undefined, nowS + 10, 0];
  }

  tick(nowS: number): void {
    if (!this.isLive) return;
    if (this.run === undefined && nowS >= this.#nextStartS) this.#prepare(nowS, this.behaviourNow());
    const { behaviour, sinceS } = this.run ?? {};
    if (behaviour === undefined || sinceS === undefined) return;
    const forS = nowS - sinceS;
    if (behaviour.does === 'exit' && forS >= behaviour.afterS)
      this.#end(nowS, behaviour.code, behaviour.code ? 'Error' : 'Completed');
    else if ('readyAfterS' in behaviour) this.#setReady(nowS, forS >= behaviour.readyAfterS);
    else if (behaviour.does === 'fail its probe' && forS >= behaviour.probedAfterS)
      this.#record(nowS, 'Warning', 'Unhealthy');
  }

  #prepare(nowS: number, behaviour: Behaviour): void {
    const { does } = behaviour;
    if (this.#scheduledAtS === undefined && does === 'fit no node')
      this.#record(nowS, 'Warning', 'FailedScheduling');
    else if (this.#scheduledAtS === undefined) {
      this.#scheduledAtS = nowS;
      this.#record(nowS, 'Normal', 'Scheduled');
    } else if (this.#sandboxAtS === undefined && does === 'lack its volume')
      this.#record(nowS, 'Warning', 'FailedMount');
    else {
      this.#sandboxAtS ??= nowS;
      if (does === 'lack its image') {
        this.#waiting = 'ImagePullBackOff';
        this.#record(nowS, 'Warning', 'Failed');
      } else
        this.#start(
          nowS,
          ['fit no node', 'lack its volume', 'be refused'].includes(does)
            ? { does: 'serve', readyAfterS: 0 }
            : behaviour,
        );
    }
  }

  #start(nowS: number, behaviour: Behaviour): void {
    this.run = { sinceS: nowS, behaviour };
    this.restarts += Number(this.#exit !== undefined);
    if (behaviour.does !== 'hang in init') this.phase = 'Running';
    this.#record(nowS, 'Normal', 'Started');
  }

  #end(nowS: number, exitCode: number, reason: string): void {
    const sinceS = this.run?.sinceS ?? nowS;
    this.#exit = { terminated: { exitCode, reason, startedAt: time(sinceS), finishedAt: time(nowS) } };
    this.run = undefined;
    this.#setReady(nowS, false);
    if (this.restartPolicy === 'Never' || (this.restartPolicy === 'OnFailure' && exitCode === 0))
      this.phase = exitCode === 0 ? 'Succeeded' : 'Failed';
    if (nowS - sinceS >= 600) this.#backOffS = 0;
    this.#waiting = this.#backOffS > 0 && reason !== 'Unknown' ? 'CrashLoopBackOff' : '';
    if (this.#waiting !== '') this.#record(nowS, 'Warning', 'BackOff');
    this.#nextStartS = nowS + this.#backOffS;
    this.#backOffS = Math.min(300, 2 * this.#backOffS || 10);
  }

  #setReady(nowS: number, isReady: boolean): void {
    if (isReady !== this.isReady) [this.isReady, this.#readinessAtS] = [isReady, nowS];
  }

  #record(nowS: number, type: string, reason: string): void {
    const fieldPath =
      this.run && `spec.${this.run.behaviour.does === 'hang in init' ? 'initContainers' : 'containers'}{a}`;
    this.events.record(nowS, { kind: 'Pod', ...this.metadata, fieldPath }, type, reason);
  }

  get object(): Served {
    const condition = (type: string, holds: boolean, atS: number) => ({
      type,
      status: holds ? 'True' : 'False',
      lastTransitionTime: time(atS),
    });
    const { deletedAtS, graceS, restartPolicy, run } = this;
    const deletion = deletedAtS && {
      deletionTimestamp: time(deletedAtS + graceS),
      deletionGracePeriodSeconds: graceS,
    };
    const metadata = {
      namespace: 'shop',
      creationTimestamp: time(this.createdAtS),
      ...this.metadata,
      ...deletion,
    };
    const spec = { restartPolicy };
    if (this.#scheduledAtS === undefined) {
      const conditions =
        this.behaviourNow().does === 'fit no node'
          ? [{ type: 'PodScheduled', status: 'False', message: 'no memory' }]
          : [];
      return { kind: 'Pod', metadata, spec, status: { phase: 'Pending', conditions } };
    }
    const stopped = this.#waiting === '' ? this.#exit : { waiting: { reason: this.#waiting } };
    const container = {
      restartCount: this.restarts,
      state: run ? { running: { startedAt: time(run.sinceS) } } : stopped,
      lastState: this.#exit,
    };
    const containers =
      run?.behaviour.does === 'hang in init'
        ? {
            initContainerStatuses: [container],
            containerStatuses: [{ state: { waiting: { reason: 'PodInitializing' } } }],
          }
        : { containerStatuses: [container] };
    const conditions = [
      condition('Ready', this.isReady, this.#readinessAtS),
      condition(
        'PodReadyToStartContainers',
        this.#sandboxAtS !== undefined,
        this.#sandboxAtS ?? this.createdAtS,
      ),
    ];
    const status = { phase: this.phase, startTime: time(this.#scheduledAtS), conditions, ...containers };
    return { kind: 'Pod', metadata, spec: { ...spec, nodeName: 'agent-1' }, status };
  }
}
