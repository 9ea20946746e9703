import { count } from '../../core/wording.ts';
import { type Container, type Exit, type ListedPod, reportLagS } from './listed-pod.ts';
import { awaitsCreation, type LastEvent } from './pod-events.ts';

/** The one verdict on a pod, for `status`, the workload gate, moves and restores. `docs/day-2.md` states its times. */

/** How long something may take to start or to roll out, as Kubernetes' `progressDeadlineSeconds`. */
export const startGraceS = 600;
/** How long an error may last that a usual start has too. */
export const errorGraceS = 60;
/** A restarted container is available after this time: most broken containers exit sooner. */
const stableAfterS = 20;
/**
 * The kubelet forgets the crashes of a container that has run this long.
 * @see https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle/#restart-policy
 */
const backoffResetS = 600;
/** The count of restarts never falls, so a crash after a run of this length counts as a first one. */
const longRunS = 86_400;
/** This many restarts count as a crash loop. */
const manyRestarts = 3;

/** A new node has taints, and a new claim no volume. A pod that is being replaced still has its ports. A gate is lifted by a controller. */
const passingRefusals =
  /untolerated taint|no nodes available|unbound immediate|persistentvolumeclaim .* not found|free ports|scheduling gates/;
/** Of a kubelet that has just started. */
export const passingConfigErrors = /failed to sync \w+ cache|services have not yet been read/;
const usualWaits: readonly string[] = ['', 'ContainerCreating', 'PodInitializing'];
const pullProblems = /^(?:ErrImage(?:Never)?Pull|ImagePullBackOff|ImageInspectError|RegistryUnavailable)$/;

export interface PodVerdict {
  readonly state: 'works' | 'in grace' | 'failed';
  /** Empty if it works and is available. */
  readonly reason: string;
  /** More than a start is in its way. */
  readonly isError: boolean;
  /** Seconds in this state. */
  readonly forS: number;
  /** Its node, if that is the reason. */
  readonly lostNode?: string;
  /** It is Ready on a Ready node, is not terminating, and has not just crashed. It may have failed all the same, by earlier crashes. */
  readonly isAvailable: boolean;
  readonly isCrashLooping: boolean;
  /** Its age, or the time since a reboot has started it again. */
  readonly startsForS: number;
}

/** By name. A Node that is missing has been deleted. */
export interface NodeStates {
  get(name: string): { readonly isReady: boolean } | undefined;
}

/** For those who do not ask about nodes. */
export const readyNodes: NodeStates = { get: () => ({ isReady: true }) };

export interface PodSurroundings {
  /** By the clock of the server. */
  readonly nowS: number;
  readonly nodes: NodeStates;
  readonly lastEvent: LastEvent;
}

interface Trouble extends Pick<PodVerdict, 'reason' | 'isError' | 'lostNode'> {
  /** Default: the pod's creation. */
  readonly sinceS?: number | undefined;
  readonly graceS: number;
  /** A pod that is Ready is available in spite of it. */
  readonly serves?: boolean;
}

/** A pure function. Whatever is not shown to work has a time of grace, which ends. */
export function judgePod(pod: ListedPod, around: PodSurroundings): PodVerdict {
  // A node's clock may be ahead of the server's.
  const since = (atS: number | undefined): number => Math.abs(around.nowS - (atS ?? pod.createdAtS));
  const forS = ({ sinceS }: Trouble): number => since(sinceS);
  const hasFailed = (one: Trouble): boolean => forS(one) >= one.graceS;
  const troubles = troublesOf(pod, around, since);
  const worst = troubles.find(hasFailed) ?? troubles[0];
  const isAvailable = pod.isReady && troubles.every(({ serves }) => serves);
  const mains = pod.containers.filter(({ role }) => role === 'main');
  const crashed = mains.filter(({ exit }) => exit && exit.ranForS < backoffResetS && !isOfNode(exit, pod));
  const hasRebooted = crashed.length === 0 && mains.some(({ exit }) => exit);
  return {
    state: worst === undefined ? 'works' : hasFailed(worst) ? 'failed' : 'in grace',
    reason: worst?.reason ?? (isAvailable ? '' : 'it is not ready'),
    isError: troubles.some(({ isError }) => isError),
    forS: worst === undefined ? 0 : forS(worst),
    lostNode: worst?.lostNode,
    isAvailable,
    isCrashLooping: crashed.some(
      ({ restarts, state, startedAtS }) =>
        restarts >= manyRestarts && (state !== 'running' || since(startedAtS) < backoffResetS),
    ),
    startsForS: Math.min(since(undefined), hasRebooted ? since(pod.startedAtS) : Infinity),
  };
}

function error(reason: string, graceS = 0, sinceS?: number): Trouble {
  return { reason, isError: true, graceS, sinceS };
}

/** The most telling comes first. */
function troublesOf(
  pod: ListedPod,
  { nowS, nodes, lastEvent }: PodSurroundings,
  since: (atS: number | undefined) => number,
): readonly Trouble[] {
  const { node, deletion, unscheduled } = pod;
  if (pod.phase === 'Succeeded') return [];
  if (pod.phase === 'Failed')
    return [error([pod.failureReason || 'it has failed', pod.failureMessage || []].flat().join(': '))];
  const host = node === '' ? { isReady: true } : nodes.get(node);
  if (host?.isReady !== true)
    return [{ ...error(`the node ${node} ${host ? 'is not ready' : 'has been deleted'}`), lostNode: node }];
  if (deletion !== undefined)
    return [error('it is terminating', startGraceS, Math.min(nowS, deletion.dueAtS))];
  if (unscheduled !== undefined)
    return [
      error(
        `it cannot be scheduled: ${withoutPreemption(unscheduled)}`,
        passingRefusals.test(unscheduled) ? errorGraceS : 0,
      ),
    ];
  const ofContainers = pod.containers.flatMap((one) => containerTrouble(one, pod, since) ?? []);
  // What may end is at work while a container runs, and need never be ready.
  const isAtWork =
    pod.mayEnd && pod.containers.some(({ role, state }) => role !== 'sidecar' && state === 'running');
  return pod.isReady || isAtWork ? ofContainers : [...ofContainers, unreadyTrouble(pod, lastEvent(pod))];
}

function containerTrouble(
  container: Container,
  pod: ListedPod,
  since: (atS: number | undefined) => number,
): Trouble | undefined {
  const { role, state, reason, message, exit, restarts } = container;
  if (pullProblems.test(reason))
    return error(`the image ${container.image} cannot be pulled${pullError(message)}`);
  const isBackingOff = reason === 'CrashLoopBackOff';
  if (!isBackingOff && !usualWaits.includes(reason)) {
    const graceS = passingConfigErrors.test(message) ? errorGraceS : 0;
    return error(`it cannot start: ${message || reason}`, graceS, pod.readinessAtS);
  }
  if (exit === undefined) return isBackingOff ? error('it exits') : undefined;
  const isDown = state === 'terminated' || isBackingOff;
  const isMeantToEnd = role === 'init' || pod.mayEnd;
  if (isMeantToEnd && exit.code === 0) return undefined;
  // A sandbox that is replaced over and over also ends its containers, but then they back off.
  if (isBackingOff ? isPowerCut(exit) : isOfNode(exit, pod)) {
    const reason = 'it has not started again since its node went down';
    return isDown ? { reason, isError: false, graceS: startGraceS, sinceS: exit.atS } : undefined;
  }
  const text = exitReason(exit, restarts);
  // A Job counts its attempts itself.
  if (pod.owner.kind === 'Job') return isDown ? error(text, startGraceS, exit.atS) : undefined;
  const isRepeated = !isFirstExit(exit, pod);
  if (isDown) return error(text, isRepeated && restarts > 0 ? 0 : errorGraceS, exit.atS);
  if (state !== 'running') return undefined;
  const runsForS = since(container.startedAtS);
  const hasJustCrashed = runsForS < stableAfterS && exit.ranForS < backoffResetS;
  if (hasJustCrashed && isRepeated && restarts > 1) return error(text);
  if (hasJustCrashed)
    return { reason: text, isError: pod.isReady, graceS: errorGraceS, sinceS: container.startedAtS };
  if (!isRepeated || restarts < manyRestarts || runsForS >= backoffResetS) return undefined;
  const probation = `${text}, and has not run for 10 minutes since`;
  return { reason: probation, isError: false, graceS: 0, serves: true };
}

/** The runtime reports this for a container that a reboot or a power cut has ended. */
function isPowerCut({ reason, code }: Exit): boolean {
  return reason === 'Unknown' && (code ?? 255) === 255;
}

/** Whether a container has ended with its node or its sandbox, which is not its fault. */
function isOfNode(exit: Exit, { lacksSandbox, sandboxRenewedAtS = 0 }: ListedPod): boolean {
  return isPowerCut(exit) || lacksSandbox || (exit.atS ?? Infinity) < sandboxRenewedAtS;
}

/** Whether an exit says nothing about the restarts before it. After a reboot many programs fail until DNS and the API answer. */
function isFirstExit({ code, atS, ranForS }: Exit, { sandboxRenewedAtS }: ListedPod): boolean {
  if (ranForS >= (code === 0 ? backoffResetS : longRunS)) return true;
  return (
    atS !== undefined && sandboxRenewedAtS !== undefined && Math.abs(atS - sandboxRenewedAtS) < errorGraceS
  );
}

function unreadyTrouble(pod: ListedPod, event: string | undefined): Trouble {
  const { containers, readinessAtS, startedAtS } = pod;
  const mains = containers.filter(({ role }) => role === 'main');
  // The time begins anew with a reboot, and for what may end with each container.
  const marks = containers.flatMap(({ exit }) =>
    exit && (pod.mayEnd || isOfNode(exit, pod)) ? (exit.atS ?? 0) : [],
  );
  const sinceS = Math.max(readinessAtS, ...marks, marks.length > 0 ? startedAtS : 0);
  const starting = { isError: false, sinceS, graceS: startGraceS };
  if (mains.length > 0 && mains.every(({ state }) => state === 'running')) {
    const wasReady = readinessAtS > (startedAtS || Infinity) + reportLagS;
    return { ...starting, reason: 'it is running, but not ready', graceS: wasReady ? 0 : startGraceS };
  }
  // The scheduler assigns no node before the volumes are provisioned.
  if (pod.node === '') return { ...starting, reason: 'it waits for a node or for its volumes' };
  if (event === undefined || !awaitsCreation(pod))
    return {
      ...starting,
      reason: pod.lacksSandbox ? 'it waits for its volumes or its network' : 'it is starting',
    };
  const graceS = event.startsWith('Pulling image') ? startGraceS : errorGraceS;
  return { ...starting, reason: `it has not started: ${event}`, graceS };
}

/** `0/3 nodes are available: 3 Insufficient memory. preemption: 0/3 nodes are available: …` */
function withoutPreemption(message: string): string {
  return message.replace(/\.? preemption: .*$/s, '').replace(/\.$/, '');
}

/** The cause at the end of a message that repeats the name of the image several times. */
function pullError(message: string): string {
  const at = message.lastIndexOf('dial tcp');
  const cause = at === -1 ? /: ([^:]+)$/.exec(message)?.[1] : message.slice(at);
  return cause === undefined ? '' : `: ${cause.trim()}`;
}

function exitReason({ code, reason }: Exit, restarts: number): string {
  const how =
    reason === 'OOMKilled'
      ? 'it needs more memory than its limit'
      : `it exits${code === undefined ? '' : ` with code ${code}`}`;
  return restarts === 0 ? how : `${how} (${count(restarts, 'restart')})`;
}
