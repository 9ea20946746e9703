import { errorGraceS, startGraceS } from '../pods/pod-verdict.ts';
import type { Controller } from './facts/controllers.ts';
import {
  type Evidence,
  endingOf,
  failed,
  isLive,
  type JudgedPod,
  type NotRunning,
  refusalIn,
  refusalText,
  type Why,
  worstOf,
} from './finding.ts';
import { unlessLasting } from './outage.ts';

/** `undefined` for a workload that works: it has the pods that it wants, each of them works, and no rollout is open. */
export function judgeReplicas(
  controller: Controller,
  pods: readonly JudgedPod[],
  evidence: Evidence,
): NotRunning | undefined {
  const { kind, namespace, name, wanted, patienceS, timeout, isObserved, isRollingOut } = controller;
  const live = pods.filter(isLive);
  const serving = live.filter(({ pod, verdict }) => pod.isReady && verdict.lostNode === undefined).length;
  const ready = Math.min(controller.ready, serving);
  const isReplacing = pods.some(({ pod }) => evidence.nowS - (pod.deletion?.dueAtS ?? 0) < errorGraceS);
  const worst = worstOf(
    live,
    ({ pod, verdict: { isError, isAvailable, forS } }) =>
      // A terminating pod may still have the room that its successor needs.
      (isReplacing && pod.node === '' && forS < startGraceS) ||
      (ready >= wanted && !isError && !isAvailable && forS < patienceS),
  );
  if (worst === undefined && ready >= wanted && isObserved && !isRollingOut) return undefined;
  const why: Why =
    timeout !== undefined && isObserved && isRollingOut && worst?.isStarting !== false
      ? { ...failed(`its rollout has failed: ${timeout}`), ...(worst && { mayBeOver: true }) }
      : (worst ?? refusalOf(controller, pods, evidence) ?? withoutCause(controller, pods, evidence.nowS));
  return {
    kind,
    namespace,
    name,
    ready,
    wanted,
    ...(serving < wanted ? unlessLasting(why, controller, pods, evidence) : why),
  };
}

/** Only ReplicaSets and their kin have a condition for it. */
function refusalOf(
  controller: Controller,
  pods: readonly JudgedPod[],
  { nowS, events }: Evidence,
): Why | undefined {
  const { uid, refusal, wanted, createdAtS } = controller;
  if (refusal !== undefined) return failed(refusalText(refusal));
  if (pods.filter(isLive).length >= wanted) return undefined;
  // A DaemonSet creates the pod of each node by itself.
  const newestS = controller.kind === 'DaemonSet' ? [] : pods.map(({ pod }) => pod.createdAtS + 1);
  const own = events.filter((one) => one.uid === uid);
  return refusalIn(own, Math.max(createdAtS, ...newestS), nowS);
}

/** Why a workload is not complete although none of its pods has a problem. */
function withoutCause(controller: Controller, pods: readonly JudgedPod[], nowS: number): Why {
  const { wanted, changedAtS, patienceS, isObserved } = controller;
  const isMissing = pods.filter(isLive).length < wanted;
  const ending = endingOf(pods);
  if (ending !== undefined) return ending;
  const [lost] = pods
    .filter(({ pod }) => pod.phase === 'Failed')
    .sort((a, b) => b.pod.readinessAtS - a.pod.readinessAtS);
  // A pod that failed long ago says nothing about a rollout.
  if (isMissing && lost !== undefined && nowS - lost.pod.readinessAtS < startGraceS)
    return failed(`the pod ${lost.pod.name} has ended: ${lost.verdict.reason}`);
  // The status lags behind the pods, by a minute while the controllers start.
  const movedAtS = Math.max(changedAtS, ...pods.filter(isLive).map(({ pod }) => pod.readinessAtS));
  if (nowS - movedAtS < Math.max(startGraceS, isMissing ? 0 : patienceS))
    return { reason: 'it is starting', isStarting: true };
  if (isMissing) return failed('its controller has not created the missing pods');
  return failed(
    isObserved ? 'its rollout makes no progress' : 'its controller has not acted on its last change',
  );
}
