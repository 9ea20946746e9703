import { usageError } from '../../core/errors.ts';
import { listed } from '../../core/words.ts';
import { failureText, hasEnded, type ListedPod } from '../pods/listed-pod.ts';
import { judgePod, readyNodes } from '../pods/pod-verdict.ts';
import type { Decision, Poll } from './controlled-wait.ts';
import { nodeCheckFailed, pressureWatchInvalid, testPodUnstarted } from './error-codes.ts';
import type { ListedNode } from './facts/listed-node.ts';
import type { NodeReading } from './facts/node-health.ts';
import type { NodeHealth } from './facts/rollout-record.ts';
import { createTestPod, deleteTestPod, testPodName } from './facts/test-pod.ts';

/** Decides from the reports of its kubelet whether a restarted node runs pods as well as before. */

/**
 * A kubelet looks for pressure every 10 s (`evictionMonitoringPeriod`), and reports its Node every 10 s (`nodeStatusUpdateFrequency`).
 * @throws FleetError PRESSURE_WATCH_INVALID
 */
export function pressureWatchS(text: string | undefined): number {
  if (text === undefined || text === '') return 20;
  if (/^\d{1,3}$/.test(text)) return Number(text);
  throw usageError(pressureWatchInvalid({ text }));
}

const watchPollS = 2;

export interface NodeCheck {
  readonly before: NodeHealth;
  readonly watchS: number;
  /** How long the test pod may take. A sandbox can fail until the network plugin has noticed the restart. */
  readonly podTimeoutS: number;
  readonly image: string;
  /** The node has failed this check before, and may have been repaired since. The pods that it evicted then still exist. */
  readonly isRepeated?: boolean;
  readonly staysAt?: string | undefined;
}

export interface CheckState {
  readonly createdAtS?: number;
  /** The reading may lag behind the creation, so a pod that is missing is only gone once it was there. */
  readonly isSeen?: true;
  /** Present once the test pod has shown all that it can. */
  readonly result?: { readonly whyUntested?: string };
}

export function newPressure(before: NodeHealth, now: Pick<NodeHealth, 'pressure'>): readonly string[] {
  return now.pressure.filter((type) => !before.pressure.includes(type));
}

export function checkNode(
  check: NodeCheck,
  state: CheckState,
  { reading, ...poll }: Poll<NodeReading | { readonly unavailable: string }>,
): Decision<CheckState> {
  if ('unavailable' in reading) return { state, waitsFor: `the API does not answer: ${reading.unavailable}` };
  const { before, watchS } = check;
  const harm = harmIn(reading, check);
  if (harm !== undefined) return { state, failure: failed(check, reading, harm) };
  if (before.isReady && !reading.node.isReady) return { state, waitsFor: 'it is not Ready' };
  // A node without a network plugin cannot start the pod.
  const decision =
    before.isReady && state.result === undefined
      ? testWithPod(check, state, { ...poll, reading })
      : { state };
  if (decision.waitsFor !== undefined || decision.failure !== undefined) return decision;
  if (poll.elapsedS < watchS)
    return {
      ...decision,
      waitsFor: `it is watched for pressure for ${watchS} s`,
      nextPollInMs: Math.min(watchPollS, watchS - poll.elapsedS) * 1000,
    };
  const reason = decision.state.result?.whyUntested;
  return {
    ...decision,
    warning: reason === undefined ? undefined : testPodUnstarted({ node: reading.node.name, reason }),
  };
}

function failed({ staysAt }: NodeCheck, { node }: NodeReading, reason: string): Decision<never>['failure'] {
  return nodeCheckFailed({ node: node.name, reason, staysAt });
}

/** Only a resource that the change has reduced counts: for any other, the node was full before, or the scheduler has filled it. */
function reducedResources(before: NodeHealth, node: ListedNode): readonly string[] {
  return Object.entries(node.health.allocatable).flatMap(([name, amount]) =>
    amount < (before.allocatable[name] ?? 0) ? name : [],
  );
}

function harmIn({ node, pods }: NodeReading, { before, isRepeated }: NodeCheck): string | undefined {
  const now = node.health;
  const pressure = newPressure(before, now).map((type) => `${type} (${node.pressureMessages[type]})`);
  const reduced = reducedResources(before, node);
  const showsPressure = ({ name, failureReason, failureMessage }: ListedPod): boolean =>
    failureReason === 'Evicted' &&
    // A pod is also evicted for exceeding its own limit.
    failureMessage.includes('The node ') &&
    before.pressure.length === 0 &&
    (isRepeated !== true || name === testPodName(node.name));
  const lost = pods
    .filter(({ uid }) => !before.failedPods.includes(uid))
    .find(
      (pod) => showsPressure(pod) || reduced.some((resource) => pod.failureReason === `OutOf${resource}`),
    );
  const running = pods.filter(
    (pod) => !hasEnded(pod) && !pod.isTerminating && pod.name !== testPodName(node.name),
  ).length;
  const { pods: admitted = 0 } = now.allocatable;
  const reasons = [
    ...(pressure.length === 0 ? [] : [`its kubelet reports ${listed(pressure)}`]),
    ...(reduced.includes('pods') && running > admitted
      ? [`it runs ${running} pods, but its kubelet admits only ${admitted} (max-pods)`]
      : []),
    ...(lost === undefined ? [] : [failureText(lost)]),
  ];
  return reasons.length === 0 ? undefined : reasons.join('; ');
}

function testWithPod(
  check: NodeCheck,
  state: CheckState,
  { reading, elapsedS, results, delay }: Poll<NodeReading>,
): Decision<CheckState> {
  const { node, pods } = reading;
  const pod = pods.find(({ name }) => name === testPodName(node.name));
  const ended = (whyUntested?: string): Decision<CheckState> => ({
    state: { ...state, result: { whyUntested } },
  });
  const isLate = elapsedS - (state.createdAtS ?? 0) >= check.podTimeoutS;
  const waitsFor = 'its test pod is starting';
  if (state.createdAtS === undefined) {
    if (pod !== undefined)
      return isLate
        ? ended('an earlier test pod cannot be deleted')
        : { state, waitsFor, writes: [deleteTestPod(node.name)] };
    const requests = reducedResources(check.before, node).filter((resource) => resource !== 'pods');
    return {
      state: { createdAtS: elapsedS },
      waitsFor,
      writes: [createTestPod(node, check.image, requests)],
    };
  }
  if (pod === undefined) {
    const refusal = results?.[0]?.failure;
    if (refusal !== undefined) return ended(`its test pod cannot be created: ${refusal.message}`);
    return state.isSeen || isLate ? ended('its test pod is gone') : { state, waitsFor };
  }
  // `harmIn` has excused these refusals.
  if (pod.phase === 'Running' || /^(?:OutOf|Evicted$)/.test(pod.failureReason)) return ended();
  if (pod.failureReason !== '') return { state, failure: failed(check, reading, failureText(pod)) };
  // The pod gets its full time once its image is there.
  if (delay !== undefined) return { state: { createdAtS: elapsedS, isSeen: true }, waitsFor };
  // Any error of a container shows that it has a sandbox.
  const { isError, reason } = judgePod(pod, {
    nowS: pod.createdAtS,
    nodes: readyNodes,
    lastEvent: () => undefined,
  });
  if (isError && !pod.isTerminating) return ended(`its test pod has a sandbox, but ${reason}`);
  const sandboxError = reading.sandboxError && `its test pod gets no sandbox: ${reading.sandboxError}`;
  if (!isLate) return { state: { ...state, isSeen: true }, waitsFor: sandboxError ?? waitsFor };
  return sandboxError === undefined
    ? ended(`its test pod has not started within ${check.podTimeoutS} s`)
    : { state, failure: failed(check, reading, sandboxError) };
}
