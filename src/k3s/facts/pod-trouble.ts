import { type ApiObject, type Condition, conditionOf, secondsOf } from '../../kubernetes/api-object.ts';

interface ObservedPod {
  /** A `PodStatus`. */
  readonly status: object;
  /** Seconds since 1970. */
  readonly madeAtS: number;
  readonly nodeName: string;
  readonly lastEvent?: string | undefined;
}

/** Why a pod is not running. */
export interface PodTrouble {
  readonly reason: string;
  /** False if the pod is merely starting or has just restarted. */
  readonly isError: boolean;
  /** Seconds in this state. */
  readonly forS: number;
  /** After so many seconds in this state the cluster is unhealthy. */
  readonly graceS: number;
}

/** How long something may take to start or to roll out, as Kubernetes' `progressDeadlineSeconds`. */
export const startGraceS = 600;
/** How long an error may last that a usual start has too. */
export const errorGraceS = 60;

/** A new node has taints, and a new claim no volume. A pod that is being replaced still has its ports. */
const passingRefusals =
  /untolerated taint|no nodes available|unbound immediate|persistentvolumeclaim .* not found|free ports/;
/** Of a kubelet that has just started. */
export const passingConfigErrors = /failed to sync \w+ cache|services have not yet been read/;

interface Ended {
  readonly exitCode?: number;
  readonly startedAt?: string;
  readonly finishedAt?: string;
  readonly reason?: string;
}

interface Container {
  readonly name?: string;
  readonly ready?: boolean;
  readonly containerID?: string;
  readonly image?: string;
  readonly restartCount?: number;
  readonly state?: {
    readonly waiting?: { readonly reason?: string; readonly message?: string };
    readonly running?: { readonly startedAt?: string };
    readonly terminated?: Ended;
  };
  readonly lastState?: { readonly terminated?: Ended };
}

export interface PodStatus {
  readonly phase?: string;
  readonly reason?: string;
  readonly message?: string;
  readonly nominatedNodeName?: string;
  readonly conditions?: readonly Condition[];
  readonly initContainerStatuses?: readonly Container[];
  readonly containerStatuses?: readonly Container[];
}

export type PodObject<Spec = unknown> = ApiObject<Spec & { readonly nodeName?: string }, PodStatus>;

/** A restarted container counts as healthy after this time: most broken containers exit sooner. */
export const stableAfterS = 20;
/** This many restarts count as a crash loop. */
export const manyRestarts = 3;

const normalWaitReasons: ReadonlySet<string | undefined> = new Set([
  undefined,
  'ContainerCreating',
  'PodInitializing',
]);
const pullProblems: ReadonlySet<string | undefined> = new Set([
  'ErrImagePull',
  'ImagePullBackOff',
  'ErrImageNeverPull',
  'ImageInspectError',
  'RegistryUnavailable',
]);

/** `undefined` for a pod that runs. */
export function podTrouble(pod: ObservedPod, nowS: number): PodTrouble | undefined {
  const status = pod.status as PodStatus;
  const condition = (type: string): Condition | undefined => conditionOf(status.conditions, type);
  const since = (from: number | undefined): number => Math.max(0, nowS - (from ?? pod.madeAtS));
  const problem = (reason: string, mayPass = false): PodTrouble => ({
    reason,
    isError: true,
    forS: since(undefined),
    graceS: mayPass ? errorGraceS : 0,
  });

  if (status.phase === 'Failed')
    return problem([status.reason ?? 'it has failed', status.message ?? []].flat().join(': '));
  const scheduled = condition('PodScheduled');
  if (scheduled?.status === 'False')
    return problem(
      `it cannot be scheduled: ${withoutPreemption(scheduled.message ?? scheduled.reason ?? '')}`,
      passingRefusals.test(scheduled.message ?? ''),
    );

  const containers = [...(status.initContainerStatuses ?? []), ...(status.containerStatuses ?? [])];
  for (const { state = {}, lastState, image = '', restartCount = 0 } of containers) {
    const { waiting, running, terminated } = state;
    if (pullProblems.has(waiting?.reason))
      return problem(`the image ${image} cannot be pulled${pullError(waiting?.message ?? '')}`);
    const ended = terminated ?? lastState?.terminated;
    const endedWithNode = hasEndedWithNode(ended);
    if (endedWithNode && (terminated !== undefined || waiting?.reason === 'CrashLoopBackOff'))
      return {
        reason: 'it has not started again since its node went down',
        isError: false,
        forS: since(secondsOf(ended?.finishedAt)),
        graceS: startGraceS,
      };
    const hasFailed = terminated !== undefined && terminated.exitCode !== 0;
    if (waiting?.reason === 'CrashLoopBackOff' || hasFailed)
      return problem(exitReason(ended, restartCount), restartCount === 0);
    if (!normalWaitReasons.has(waiting?.reason))
      return {
        ...problem(`it cannot start: ${waiting?.message || waiting?.reason}`),
        forS: since(secondsOf(condition('Ready')?.lastTransitionTime)),
        graceS: passingConfigErrors.test(waiting?.message ?? '') ? errorGraceS : 0,
      };
    const runsForS = since(secondsOf(running?.startedAt));
    const isProven = runsForS >= stableAfterS || ended === undefined || ended.exitCode === 0 || endedWithNode;
    if (running !== undefined && !isProven)
      return {
        reason: exitReason(ended, restartCount),
        isError: restartCount >= manyRestarts,
        forS: runsForS,
        graceS: restartCount >= manyRestarts ? 0 : startGraceS,
      };
  }
  const ready = condition('Ready');
  if (ready?.status === 'True') return undefined;
  const runs = status.containerStatuses?.every(({ state }) => state?.running !== undefined) === true;
  if (runs) return unreadyTrouble(status, secondsOf(ready?.lastTransitionTime) ?? pod.madeAtS, nowS);
  return {
    reason: pendingReason(pod, condition('PodReadyToStartContainers')),
    isError: false,
    forS: since(secondsOf(ready?.lastTransitionTime)),
    graceS:
      pod.lastEvent === undefined || pod.lastEvent.startsWith('Pulling image') ? startGraceS : errorGraceS,
  };
}

/** The kubelet may report a container's start and the pod's condition some seconds apart. */
const reportLagS = 5;

/** A pod that was ready since its containers started is not starting: it has failed its probe. */
function unreadyTrouble(
  { containerStatuses = [] }: PodStatus,
  unreadySinceS: number,
  nowS: number,
): PodTrouble {
  const startedAtS = Math.max(
    0,
    ...containerStatuses.map(({ state }) => secondsOf(state?.running?.startedAt) ?? Infinity),
  );
  const hasRebooted = containerStatuses.some(({ lastState }) => hasEndedWithNode(lastState?.terminated));
  const sinceS = hasRebooted && startedAtS <= nowS ? Math.max(unreadySinceS, startedAtS) : unreadySinceS;
  return {
    reason: 'it is running, but not ready',
    isError: false,
    forS: Math.max(0, nowS - sinceS),
    graceS: unreadySinceS > startedAtS + reportLagS ? 0 : startGraceS,
  };
}

/** The runtime reports exit code 255 for a container that a reboot or a power cut has ended. */
function hasEndedWithNode(ended: Ended | undefined): boolean {
  return ended?.reason === 'Unknown' && ended.exitCode === 255;
}

/** Why a pod without errors is still pending. The scheduler assigns no node before its volumes are provisioned. */
function pendingReason(pod: ObservedPod, sandbox: Condition | undefined): string {
  if (pod.nodeName === '') return 'it waits for a node or for its volumes';
  if (pod.lastEvent !== undefined) return `it has not started: ${pod.lastEvent}`;
  return sandbox?.status === 'False' ? 'it waits for its volumes or its network' : 'it is starting';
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

function exitReason(ended: Ended | undefined, restarts: number): string {
  const { exitCode, reason } = ended ?? {};
  const how =
    reason === 'OOMKilled'
      ? 'it needs more memory than its limit'
      : `it exits${exitCode === undefined ? '' : ` with code ${exitCode}`}`;
  return restarts === 0 ? how : `${how} (${restarts} restart${restarts === 1 ? '' : 's'})`;
}
