import { groupBy } from '../../core/grouping.ts';
import { type ListedEvent, repeatedWithinS } from '../pods/pod-events.ts';
import { startGraceS } from '../pods/pod-verdict.ts';
import { type Evidence, isLive, type JudgedPod, type Why } from './finding.ts';

/** Each new pod has a time of grace, so a workload whose pods keep being replaced would be starting for ever. This ends it. */

/** For all pods in a row: a start, and the end of the pod before it. */
const outageLimitS = startGraceS + 120;

/** What Kubernetes appends to the names of pods and ReplicaSets. Source: `alphanums` in k8s.io/apimachinery/pkg/util/rand. */
const generatedEnd = /(?:-[bcdfghj-np-tv-xz24-9]{6,10})?-[bcdfghj-np-tv-xz24-9]{5}$/;

interface Dates {
  readonly createdAtS?: number;
  readonly unavailableSinceS?: number | undefined;
}

/** @param why of a workload that lacks ready pods, and has these */
export function unlessLasting(
  why: Why,
  pods: readonly JudgedPod[],
  { createdAtS = 0, unavailableSinceS = Infinity }: Dates,
  { nowS, events }: Evidence,
): Why {
  if (!why.isStarting) return why;
  const isDown = !pods.some((one) => isLive(one) && one.pod.isReady);
  const down = pods.flatMap(({ pod }) => {
    if (pod.isTerminating)
      return isDown ? Math.min(pod.deletion?.atS ?? nowS, pod.isReady ? nowS : pod.readinessAtS) : [];
    if (pod.isReady || pod.phase === 'Failed') return [];
    // Among ready pods only its name tells which one a pod has replaced.
    const nameOf = (name: string): string => (isDown ? name.replace(generatedEnd, '') : name);
    const former = events.filter(
      ({ kind, namespace, name, uid }) =>
        kind === 'Pod' &&
        namespace === pod.namespace &&
        nameOf(name) === nameOf(pod.name) &&
        !pods.some((one) => one.pod.uid === uid && isLive(one)),
    );
    const isNew =
      pod.readinessAtS - pod.createdAtS < repeatedWithinS &&
      !pod.containers.some(({ exit }) => exit?.reason === 'Unknown');
    return Math.min(isDown ? pod.readinessAtS : nowS, isNew ? unprovenSinceS(former, pod.createdAtS) : nowS);
  });
  if (nowS - Math.max(createdAtS, Math.min(unavailableSinceS, ...down)) < outageLimitS) return why;
  const reason = `${why.reason}, and it has lacked a pod for over ${outageLimitS / 60} minutes`;
  return { ...why, reason, isStarting: false, mayBeOver: true };
}

/** Goes back through the pods that are gone, until one has worked. @param createdAtS of the pod that has followed them */
function unprovenSinceS(events: readonly ListedEvent[], createdAtS: number): number {
  const lives = groupBy(events, ({ uid }) => uid).map(lifeOf);
  let sinceS = createdAtS;
  for (const life of lives.sort((one, other) => other.lastAtS - one.lastAtS)) {
    if (life.hasWorked || (life.stoppedAtS ?? Infinity) < sinceS - startGraceS) break;
    sinceS = Math.min(sinceS, life.sinceS);
  }
  return sinceS;
}

interface Life {
  /** It has run for longer than a start may take, and nothing has warned of it in its last minutes. */
  readonly hasWorked: boolean;
  readonly sinceS: number;
  readonly stoppedAtS: number | undefined;
  readonly lastAtS: number;
}

function lifeOf(events: readonly ListedEvent[]): Life {
  const stops = events.filter(({ reason, isOfMainContainer }) => reason === 'Killing' && isOfMainContainer);
  const stoppedAtS = stops.length === 0 ? undefined : Math.max(...stops.map(({ atS }) => atS));
  const scheduledAtS = events.find(({ reason }) => reason === 'Scheduled')?.atS;
  const endS = stoppedAtS ?? Infinity;
  // A probe also fails while its container shuts down.
  const warnings = events.filter(
    ({ isWarning, sinceS, atS }) => isWarning && sinceS < endS && atS > endS - repeatedWithinS,
  );
  const isBrief = scheduledAtS !== undefined && endS - scheduledAtS < startGraceS;
  // The events of a pod that has waited for an hour begin with its end.
  const neverRanSinceS = stoppedAtS === undefined && scheduledAtS === undefined ? 0 : Infinity;
  return {
    hasWorked: stoppedAtS !== undefined && warnings.length === 0 && !isBrief,
    sinceS: Math.min(
      neverRanSinceS,
      ...(isBrief || stoppedAtS === undefined ? events : warnings).map(({ sinceS }) => sinceS),
    ),
    stoppedAtS,
    lastAtS: Math.max(...events.map(({ atS }) => atS)),
  };
}
