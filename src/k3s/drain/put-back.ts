import type { Wait } from '../../engine/action.ts';
import { requestFailed } from '../../engine/error-codes.ts';
import type { ListedPod } from '../pods/listed-pod.ts';
import { controlledWait, type Decision, type Poll } from '../workloads/controlled-wait.ts';
import { provenAfterS } from '../workloads/workload-state.ts';
import {
  type ReleasedReading,
  type ReleasedReplica,
  releasedReplicas,
  startOf,
} from './facts/released-replicas.ts';
import { handOver, handOverPollMs, type Moment } from './hand-over.ts';
import {
  emptyLedger,
  finalAfterS,
  type Ledger,
  lastingRefusal,
  type PodRequest,
  resultsOf,
  timesMade,
  withResults,
  withSent,
} from './pod-requests.ts';
import { uncordonDuringMove } from './rules/cordon.ts';

/**
 * Ends the moves that a drain has left unfinished. A ReplicaSet that gets a pod back deletes one at once, even one that serves. So fleet
 * ends that pod itself: the released one if its replacement is ready, or else the replacement.
 */

/** For each pod that is left. A terminating one that cannot be put back has a grace period of 30 s by default. */
const deadlineMs = 45_000;

export interface PutBackState {
  readonly ledger: Ledger;
  /** By the UID of a pod: see `handOver`. */
  readonly withdrawnAtS: ReadonlyMap<string, number>;
  /** By the UID of a released pod, the replacement that makes room for it. */
  readonly displaced: ReadonlyMap<string, ListedPod>;
}

export const nothingPutBack: PutBackState = {
  ledger: emptyLedger,
  withdrawnAtS: new Map(),
  displaced: new Map(),
};

/**
 * Ends when the node has no released pod: `kubectl drain` refuses one, even if it is terminating. If it fails, the cordon goes anyway,
 * because the webhook that refuses the patch may need this node.
 * @param about the host that its errors name
 */
export function putBackWait(
  node: string,
  ownsCordon: boolean,
  { server, about }: { readonly server: string | undefined; readonly about: string },
): Wait {
  return controlledWait({
    what: `the released pods of ${node} to be put back`,
    host: server,
    about,
    fact: releasedReplicas(node),
    deadlineMs,
    undo: [uncordonDuringMove(node, ownsCordon)],
    initial: nothingPutBack,
    decide: putBackNext,
    timedOut: (output) => requestFailed({ what: `put back the released pods of ${node}`, output }),
  });
}

/** A pure function. */
export function putBackNext(
  known: PutBackState,
  { reading, results = [], elapsedS }: Poll<ReleasedReading>,
): Decision<PutBackState> {
  const ledger = withResults(known.ledger, results);
  if ('unavailable' in reading)
    return { state: { ...known, ledger }, waitsFor: `they cannot be listed: ${reading.unavailable}` };
  const moment = { elapsedS, ledger, serving: reading.serving, limitS: (seconds: number) => seconds };
  const steps = reading.released.map((one) => stepOf(one, known, moment, reading.nowS));
  const state = {
    ledger: withSent(
      ledger,
      steps.flatMap(({ requests }) => requests),
      elapsedS,
    ),
    withdrawnAtS: new Map(steps.flatMap(({ withdrawn }) => (withdrawn ? [withdrawn] : []))),
    displaced: new Map(steps.flatMap(({ pod, displaces }) => (displaces ? [[pod.uid, displaces]] : []))),
  };
  // A terminating pod goes by itself.
  const stuck = steps.flatMap(({ pod }) => {
    const refusal = lastingRefusal(resultsOf(ledger, 'put back', pod), finalAfterS);
    return refusal === undefined || pod.isTerminating
      ? []
      : `${refusal.message}\nthe released pod ${pod.namespace}/${pod.name} cannot be put back into its ReplicaSet: remove the cause, or delete the pod`;
  });
  if (stuck.length > 0 && stuck.length === steps.length)
    return { state, failure: requestFailed({ what: 'put back released pods', output: stuck.join('\n') }) };
  const names = steps.slice(0, 5).map(({ pod }) => `${pod.namespace}/${pod.name}`);
  return {
    state,
    waitsFor: steps.length === 0 ? undefined : `still released: ${names.join(', ')}`,
    writes: state.ledger.sent.size === 0 ? undefined : [[...state.ledger.sent.keys()]],
    nextPollInMs: handOverPollMs,
    progress: 1 / (1 + steps.length),
  };
}

interface Step {
  readonly pod: ListedPod;
  readonly requests: readonly PodRequest[];
  readonly withdrawn?: readonly [uid: string, sinceS: number] | undefined;
  readonly displaces?: ListedPod | undefined;
}

function stepOf(
  { pod, desired, others }: ReleasedReplica,
  known: PutBackState,
  moment: Moment,
  nowS: number,
): Step {
  const { ledger } = moment;
  const isRefused = (kind: PodRequest['kind'], of: ListedPod): boolean =>
    lastingRefusal(resultsOf(ledger, kind, of), finalAfterS) !== undefined;
  const back: PodRequest = { kind: 'put back', pod };
  const ends = (ending: ListedPod, how: 'evict' | 'delete'): Step => {
    const { withdrawnAtS, request } = handOver(ending, how, known.withdrawnAtS.get(ending.uid), moment);
    // By the next poll, another replacement could be ready.
    const makesRoom = request?.kind === 'delete' && ending !== pod;
    return {
      pod,
      requests: request === undefined ? [] : makesRoom ? [request, back] : [request],
      withdrawn: withdrawnAtS === undefined ? undefined : [ending.uid, withdrawnAtS],
      displaces: ending === pod ? undefined : ending,
    };
  };
  const displaces = known.displaced.get(pod.uid);
  if (desired === undefined || others.length < desired) return { pod, requests: [back], displaces };
  // A pod that serves, or has been withdrawn a moment ago, still gets requests.
  const hasServed = (one: ListedPod): boolean =>
    one.isReady || moment.serving.has(one.uid) || timesMade(ledger, 'withdraw', one) > 0;
  const idle = others.find((one) => !hasServed(one));
  if (idle !== undefined) {
    // Left to the ReplicaSet, it could become ready before it is deleted.
    const deletion: PodRequest = { kind: 'delete', pod: idle, ifUnchanged: true };
    // The ReplicaSet replaces each deleted pod until it has the released one back.
    const isAsked =
      displaces !== undefined &&
      (timesMade(ledger, 'delete', displaces) > 0 || isRefused('delete', displaces));
    if (!isAsked) return { pod, requests: [deletion], displaces: idle };
    return { pod, requests: resultsOf(ledger, 'put back', pod) ? [back] : [back, deletion], displaces };
  }
  if (!isRefused('ask', pod) && !isRefused('evict', pod)) {
    // The node's clock may be ahead of the server's.
    const isProven = others.every((one) => Math.abs(nowS - startOf(one)) >= provenAfterS);
    return isProven ? ends(pod, 'evict') : { pod, requests: [] };
  }
  // The pod may not be evicted, so its replacement goes. Of two pods the ReplicaSet deletes the one that is not ready.
  const surplus = others[0] ?? pod;
  return (pod.isReady || surplus === pod) && !isRefused('delete', surplus)
    ? ends(surplus, 'delete')
    : { pod, requests: [back] };
}
