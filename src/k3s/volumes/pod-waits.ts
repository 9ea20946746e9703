import { type Wait, waitUntil } from '../../engine/action.ts';
import { type Ending, endPod } from '../pods/end-pod.ts';
import { controlledWait, type Decision, type Poll } from '../workloads/controlled-wait.ts';
import { refusalIn } from '../workloads/evictions.ts';
import type { Pod } from '../workloads/workload-state.ts';
import { claimPods, type Unavailable, whyNotBack } from './claim-pods.ts';
import { moveStopped, refillStopped } from './error-codes.ts';
import { usedPaths } from './facts/directories.ts';
import { claimsText, type MovedVolume, type MoveEnd } from './rules/move.ts';

/** The waits in which the pods of moving volumes end, and come back. */

type Pods = readonly Pod[] | Unavailable;

interface Waiting {
  readonly server: string;
  readonly volumes: readonly MovedVolume[];
  readonly on: MoveEnd;
  readonly timeoutS: number;
}

/** A kubelet that is down confirms nothing, so there the mounts must show first that no container runs. */
export function releaseVolumes(waiting: Waiting, isNodeReady: boolean, how: Ending): readonly Wait[] {
  const unmounted = unmountedWait(
    waiting.on.host,
    waiting.volumes.map(({ path }) => path),
  );
  return isNodeReady ? [endPodsWait(waiting, how), unmounted] : [unmounted, endPodsWait(waiting, 'force')];
}

/** Ends every pod of the volumes that has a node. Their successors stay Pending, because the node is cordoned or the volumes are gone. */
function endPodsWait({ server, volumes, on, timeoutS }: Waiting, how: Ending): Wait {
  return controlledWait({
    what: `the pods of ${claimsText(volumes)} to end`,
    host: server,
    about: on.host,
    fact: claimPods(volumes),
    deadlineMs: timeoutS * 1000,
    initial: undefined,
    decide: (_state, poll) => endPods(how, poll),
    timedOut: (reason) => moveStopped({ reason }),
  });
}

function endPods(how: Ending, { reading, results = [] }: Poll<Pods>): Decision<undefined> {
  const state = undefined;
  if ('unavailable' in reading) return { state, waitsFor: reading.unavailable };
  const placed = reading.filter(({ node }) => node !== '');
  if (placed.length === 0) return { state };
  const running = placed.filter(({ isTerminating }) => how === 'force' || !isTerminating);
  const refusal = results.map(({ failure }) => refusalIn(failure)).find((one) => one !== undefined);
  const names = placed.map(({ namespace, name }) => `${namespace}/${name}`).join(', ');
  const waitsFor =
    refusal === undefined ? `${names} must end` : `for ${names} the API answers "${refusal.message}"`;
  if (refusal?.isRetried === false) return { state, failure: moveStopped({ reason: waitsFor }) };
  return {
    state,
    waitsFor,
    writes: running.length === 0 ? undefined : [running.map((pod) => endPod(pod, how))],
  };
}

/**
 * Has the present pods of volumes deleted, and does not wait for their end. One that could not mount its volume would try again only after
 * minutes. A pod without a controller stays.
 */
export function replacePodsWait(
  server: string,
  volumes: readonly MovedVolume[],
  on: Pick<MoveEnd, 'host'>,
): Wait {
  return controlledWait<readonly string[] | undefined, Pods>({
    what: `the deletion of the pods of ${claimsText(volumes)}`,
    host: server,
    about: on.host,
    fact: claimPods(volumes),
    deadlineMs: 120_000,
    initial: undefined,
    decide: (known, poll) => {
      if ('unavailable' in poll.reading) return { state: known, waitsFor: poll.reading.unavailable };
      const state = known ?? poll.reading.map(({ uid }) => uid);
      const reading = poll.reading.filter(
        (pod) => state.includes(pod.uid) && !pod.isTerminating && !pod.workload.startsWith('Pod '),
      );
      return { ...endPods('delete', { ...poll, reading }), state, nextPollInMs: 100 };
    },
    timedOut: (reason) => refillStopped({ volumes, reason }),
  });
}

/** The API forgets a pod that was deleted by force while its containers still run. */
export function unmountedWait(host: string, paths: readonly string[]): Wait {
  return waitUntil({
    what: `the pods on ${host} to unmount their volumes`,
    host,
    fact: usedPaths(paths),
    holds: (used) => used.length === 0 || `${used.join(', ')} is mounted`,
    deadlineMs: 120_000,
    everyMs: 200,
    isPreparation: true,
  });
}

/** The application is down meanwhile. The scheduler and the kubelet each try again several times within this. */
const givesUpAfterS = 45;

/** Ends when the workloads are back, when no pod can start, or at the deadline. It never fails: the next step decides. */
export function podsBackWait({ server, volumes, on, timeoutS }: Waiting, awaited: readonly string[]): Wait {
  return controlledWait<number | undefined, Pods>({
    what: `the pods of ${claimsText(volumes)} to be ready on ${on.host}`,
    host: server,
    about: on.host,
    fact: claimPods(volumes),
    deadlineMs: timeoutS * 1000,
    isOptional: true,
    initial: undefined,
    decide: (stuckSinceS, poll) => awaitPods(awaited, on.node, stuckSinceS, poll),
    timedOut: (reason) => moveStopped({ reason }),
  });
}

/** @param stuckSinceS since when no pod has started or is starting */
export function awaitPods(
  awaited: readonly string[],
  node: string,
  stuckSinceS: number | undefined,
  { reading, elapsedS }: Poll<Pods>,
): Decision<number | undefined> {
  if ('unavailable' in reading) return { state: undefined, waitsFor: reading.unavailable };
  const isStuck = !reading.some(({ hasStarted, isStarting }) => hasStarted || isStarting);
  const state = isStuck ? (stuckSinceS ?? elapsedS) : undefined;
  if (state !== undefined && elapsedS - state >= givesUpAfterS) return { state };
  return { state, waitsFor: whyNotBack(awaited, reading, node) };
}
