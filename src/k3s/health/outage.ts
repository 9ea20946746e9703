import { groupBy } from '../../core/grouping.ts';
import type { ListedEvent } from '../pods/pod-events.ts';
import { errorGraceS, startGraceS } from '../pods/pod-verdict.ts';
import type { Controller } from './facts/controllers.ts';
import { type Evidence, isLive, type JudgedPod, type Why } from './finding.ts';

/** Each new pod has a time of grace, so a workload whose pods keep being replaced would be starting for ever. This ends it. */

/** For all pods in a row: a start, and the end of the pod before it. */
export const outageLimitS = startGraceS + 120;

/** What controllers append to the name of their workload. Source of the letters: `alphanums` in k8s.io/apimachinery/pkg/util/rand. */
const generatedEnd = /(?:-[bcdfghj-np-tv-xz24-9]{6,10})?-[bcdfghj-np-tv-xz24-9]{5}$|-\d+$/;

type Workload = Pick<Controller, 'namespace' | 'name'> & Partial<Controller>;

/** @param why of a workload that lacks ready pods, and has these */
export function unlessLasting(
  why: Why,
  workload: Workload,
  pods: readonly JudgedPod[],
  { nowS, events }: Evidence,
): Why {
  if (!why.isStarting) return why;
  const { namespace, createdAtS = 0, unavailableSinceS = nowS, terminationGraceS = 0 } = workload;
  const present = pods.flatMap(({ pod }) => (pod.phase === 'Failed' ? [] : pod));
  const uids = new Set(present.map((pod) => pod.uid));
  const former = events.filter(
    (one) => one.kind === 'Pod' && one.namespace === namespace && !uids.has(one.uid),
  );
  const unproven = present.filter(({ hasBeenReady }) => !hasBeenReady);
  const downSince = (): readonly number[] => {
    const ends = present.flatMap(({ hasBeenReady, isReady, deletion, readinessAtS }) =>
      hasBeenReady ? Math.min(deletion?.atS ?? nowS, isReady ? nowS : readinessAtS) : [],
    );
    const firstAtS = Math.min(nowS, ...unproven.map((pod) => pod.createdAtS));
    if (ends.length > 0) return [...ends, firstAtS];
    const stems = new Set([workload.name, ...present.map(({ name }) => name.replace(generatedEnd, ''))]);
    const own = former.filter(({ name }) => stems.has(name.replace(generatedEnd, '')));
    // They count like a pod that has never run.
    const refusals = events.filter((one) => one.reason === 'FailedCreate' && isOf(one, workload));
    return [unprovenSinceS([...own, ...refusals], firstAtS, terminationGraceS)];
  };
  // Among ready pods only its name tells which one a pod has replaced.
  const lackingSince = (): readonly number[] =>
    unproven.flatMap((pod) => {
      const own = former.filter(({ name }) => name === pod.name);
      return own.length === 0 ? [] : unprovenSinceS(own, pod.createdAtS, terminationGraceS);
    });
  const serves = pods.some((one) => isLive(one) && one.pod.isReady);
  const sinceS = Math.min(unavailableSinceS, ...(serves ? lackingSince() : downSince()));
  if (nowS - Math.max(createdAtS, sinceS) < outageLimitS) return why;
  const reason = `${why.reason}, and it has lacked a pod for over ${outageLimitS / 60} minutes`;
  return { ...why, reason, isStarting: false, mayBeOver: true };
}

/** A Deployment creates its pods through ReplicaSets. */
function isOf({ kind, namespace, name, uid }: ListedEvent, workload: Workload): boolean {
  return (
    uid === workload.uid ||
    (kind === 'ReplicaSet' &&
      namespace === workload.namespace &&
      name.replace(/-[^-]+$/, '') === workload.name)
  );
}

/** Goes back through the pods that are gone, until one has worked or there was a break. @param createdAtS of the pod after them */
function unprovenSinceS(
  events: readonly ListedEvent[],
  createdAtS: number,
  terminationGraceS: number,
): number {
  const lives = groupBy(events, ({ uid }) => uid).map(lifeOf);
  let sinceS = createdAtS;
  for (const life of lives.sort((one, other) => other.lastAtS - one.lastAtS)) {
    const { hasWorked, stoppedAtS = Infinity } = life;
    // A StatefulSet or DaemonSet waits until the pod is gone.
    if (sinceS - stoppedAtS > terminationGraceS + (hasWorked ? errorGraceS : startGraceS)) break;
    sinceS = Math.min(sinceS, stoppedAtS, life.sinceS);
    if (hasWorked) break;
  }
  return sinceS;
}

interface Life {
  /** It has once run without a warning for longer than a start may take. */
  readonly hasWorked: boolean;
  /** From then on it was starting, or had warnings. */
  readonly sinceS: number;
  readonly stoppedAtS: number | undefined;
  readonly lastAtS: number;
}

/** No event says that a pod was ready. */
function lifeOf(events: readonly ListedEvent[]): Life {
  const ofMain = (reason: string): readonly ListedEvent[] =>
    events.filter((one) => one.reason === reason && one.isOfMainContainer);
  const has = (reason: string): boolean => events.some((one) => one.reason === reason);
  const [[stop], starts] = [ofMain('Killing'), ofMain('Started')];
  const lastAtS = Math.max(...events.map(({ atS }) => atS));
  const neverWorked = {
    hasWorked: false,
    sinceS: Math.min(...events.map((one) => one.sinceS)),
    stoppedAtS: stop?.atS,
    lastAtS,
  };
  // The earlier events have expired while an init container hung.
  if (stop === undefined)
    return has('Killing') && !has('Scheduled') ? { ...neverWorked, sinceS: 0 } : neverWorked;
  const spans = [...starts, ...events.filter(({ isWarning }) => isWarning)]
    .flatMap(({ firstAtS, sinceS, atS }) => [
      { sinceS, atS },
      { sinceS: firstAtS, atS: firstAtS },
    ])
    .sort((one, other) => other.atS - one.atS);
  const sinceS = spans.reduce(
    (from, span) => (from - span.atS < startGraceS ? Math.min(from, span.sinceS) : from),
    stop.atS,
  );
  return has('Scheduled') && starts.every(({ firstAtS }) => firstAtS >= sinceS)
    ? neverWorked
    : { ...neverWorked, hasWorked: true, sinceS };
}
