import type { ListedPod } from '../pods/listed-pod.ts';
import type { ListedEvent } from '../pods/pod-events.ts';
import { errorGraceS, type PodVerdict, startGraceS } from '../pods/pod-verdict.ts';

/** What the verdicts on workloads, Jobs and budgets share. */

export interface Named {
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
}

export interface Why {
  readonly reason: string;
  /** The node that is not ready or has been deleted, if that is the reason. */
  readonly node?: string;
  /** It is within a time of grace, and has not failed yet. */
  readonly isStarting: boolean;
  /** It has failed by its recent past alone: its pods run again, or are starting. */
  readonly mayBeOver?: true;
}

/** A workload, Job, CronJob or budget that is not shown to work, or such a pod without one. */
export interface NotRunning extends Named, Why {
  /** How many pods are ready, and how many there should be; `undefined` if that is not known. */
  readonly ready?: number;
  readonly wanted?: number;
}

export interface JudgedPod {
  readonly pod: ListedPod;
  readonly verdict: PodVerdict;
}

export interface Evidence {
  /** By the clock of the server, in seconds since 1970. */
  readonly nowS: number;
  readonly events: readonly ListedEvent[];
}

/** As `workload` of a pod. */
export function titleOf({ kind, namespace, name }: Named): string {
  return `${kind} ${namespace}/${name}`;
}

export function failed(reason: string): Why {
  return { reason, isStarting: false };
}

/** Whether a pod counts: its controller replaces one that has failed or is being deleted. */
export function isLive({ pod }: JudgedPod): boolean {
  return !pod.isTerminating && pod.phase !== 'Failed';
}

/**
 * The most serious problem of these pods. A pod's own error ranks above a lost node.
 * @param isExcused for a pod that has failed, but has a longer time of grace here
 */
export function worstOf(
  pods: readonly JudgedPod[],
  isExcused: (one: JudgedPod) => boolean = () => false,
): Why | undefined {
  const troubles = pods.flatMap((one) => {
    const { state, isAvailable } = one.verdict;
    const hasFailed = state === 'failed' && !isExcused(one);
    return state === 'works'
      ? []
      : { ...one.verdict, hasFailed, rank: hasFailed ? 2 - Number(isAvailable) : 0 };
  });
  const [worst] = troubles.sort(
    (one, other) =>
      other.rank - one.rank ||
      Number(other.isError) - Number(one.isError) ||
      Number(one.lostNode !== undefined) - Number(other.lostNode !== undefined) ||
      other.forS - one.forS,
  );
  if (worst === undefined) return undefined;
  const { reason, lostNode, hasFailed, isAvailable } = worst;
  return {
    reason,
    ...(lostNode === undefined ? {} : { node: lostNode }),
    isStarting: !hasFailed,
    ...(hasFailed && isAvailable ? { mayBeOver: true } : {}),
  };
}

/** The pods that have been deleted, and are not gone. */
export function endingOf(pods: readonly JudgedPod[]): Why | undefined {
  const ending = pods.filter(({ pod }) => pod.isTerminating);
  const why = worstOf(ending);
  return why === undefined || why.node !== undefined
    ? why
    : { ...why, reason: `the pod ${ending[0]?.pod.name} is still terminating` };
}

/** Without the words before the cause, which would take its place in a shortened line. */
export function refusalText(message: string, what = 'its pods'): string {
  return `${what} cannot be created: ${message.replace(/^.*?(?:Error creating(?: job)?|failed error): /, '').replace(/^\S+ "[^"]*" is forbidden: /, '')}`;
}

/**
 * Admission refuses what a controller creates. That is usual for a moment, until a ServiceAccount or a webhook is there.
 * @param events of that controller
 * @param afterS earlier refusals are over
 */
export function refusalIn(
  events: readonly ListedEvent[],
  afterS: number,
  nowS: number,
  what?: string,
): Why | undefined {
  const refusals = events
    .filter(({ reason, atS }) => reason === 'FailedCreate' && atS >= afterS && nowS - atS < 2 * startGraceS)
    .sort((one, other) => one.atS - other.atS);
  const message = refusals.at(-1)?.message;
  if (message === undefined) return undefined;
  const sinceS = Math.max(afterS, Math.min(...refusals.map((one) => one.sinceS)));
  return { reason: refusalText(message, what), isStarting: nowS - sinceS < errorGraceS };
}
