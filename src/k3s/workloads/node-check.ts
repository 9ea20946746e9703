import { usageError } from '../../core/errors.ts';
import { listed } from '../../core/words.ts';
import { lastError } from '../facts/last-error.ts';
import { podTrouble } from '../facts/pod-trouble.ts';
import type { Decision, Poll } from './controlled-wait.ts';
import { nodeCheckFailed, pressureWatchInvalid, testPodUnstarted } from './error-codes.ts';
import type { ObjectRow } from './facts/columns.ts';
import { failureText, hasEnded, healthOf, type NodeReading } from './facts/node-health.ts';
import type { NodeHealth } from './facts/rollout-record.ts';
import { createTestPod, deleteTestPod, listEvents, sandboxErrorIn, testPodName } from './facts/test-pod.ts';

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
/** For this long the test pod is polled without a pause to speak of, because every node adds its start to the rollout. */
const usualPodStartS = 3;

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
  readonly asksForEvents?: true;
  /** Present once the test pod has shown all that it can. */
  readonly result?: { readonly whyUntested?: string };
}

export function newPressure(before: NodeHealth, now: NodeHealth): readonly string[] {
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
  if (before.isReady && reading.node.ready !== 'True') return { state, waitsFor: 'it is not Ready' };
  // A node without a network plugin cannot start the pod.
  const decision =
    before.isReady && state.result === undefined
      ? testWithPod(check, state, { ...poll, reading })
      : { state };
  if (decision.waitsFor !== undefined || decision.failure !== undefined)
    return { ...decision, nextPollInMs: poll.elapsedS < usualPodStartS ? 100 : undefined };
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
function reducedResources(before: NodeHealth, node: ObjectRow): readonly string[] {
  return Object.entries(healthOf(node, []).allocatable).flatMap(([name, amount]) =>
    amount < (before.allocatable[name] ?? 0) ? name : [],
  );
}

function harmIn({ node, pods }: NodeReading, { before, isRepeated }: NodeCheck): string | undefined {
  const now = healthOf(node, []);
  const pressure = newPressure(before, now).map(
    (type) => `${type} (${node.conditions.find((one) => one.type === type)?.message})`,
  );
  const reduced = reducedResources(before, node);
  const showsPressure = ({ name, failureReason, failureMessage }: ObjectRow): boolean =>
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
    (pod) => !hasEnded(pod) && pod.deletedAtS === undefined && pod.name !== testPodName(node.name),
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
  { reading, elapsedS, answer, delay }: Poll<NodeReading>,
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
        : { state, waitsFor, script: deleteTestPod(node.name) };
    const requests = reducedResources(check.before, node).filter((resource) => resource !== 'pods');
    return { state: { createdAtS: elapsedS }, waitsFor, script: createTestPod(node, check.image, requests) };
  }
  if (pod === undefined)
    return ended(
      answer === undefined || answer.code === 0
        ? 'its test pod is gone'
        : `its test pod cannot be created: ${lastError(answer)}`,
    );
  // `harmIn` has excused these refusals.
  if (pod.phase === 'Running' || /^(?:OutOf|Evicted$)/.test(pod.failureReason)) return ended();
  if (pod.failureReason !== '') return { state, failure: failed(check, reading, failureText(pod)) };
  // The pod gets its full time once its image is there.
  if (delay !== undefined) return { state: { createdAtS: elapsedS }, waitsFor };
  // Any error of a container shows that it has a sandbox.
  const trouble = podTrouble({ status: pod, madeAtS: 0, nodeName: node.name }, 0);
  if (trouble?.isError === true) return ended(`its test pod has a sandbox, but ${trouble.reason}`);
  if (elapsedS - state.createdAtS < usualPodStartS) return { state, waitsFor };
  const events = state.asksForEvents && answer?.code === 0 ? answer.stdout : undefined;
  const cause = sandboxErrorIn(events ?? '');
  const sandboxError = cause && `its test pod gets no sandbox: ${cause}`;
  if (!isLate || events === undefined)
    return {
      state: { ...state, asksForEvents: true },
      waitsFor: sandboxError ?? waitsFor,
      script: listEvents(pod),
    };
  return sandboxError === undefined
    ? ended(`its test pod has not started within ${check.podTimeoutS} s`)
    : { state, failure: failed(check, reading, sandboxError) };
}
