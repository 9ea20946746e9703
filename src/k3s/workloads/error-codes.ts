import { declareError, runAgain } from '../../core/declare-error.ts';
import { nameList, oneLine } from '../../core/wording.ts';
import { listed } from '../../core/words.ts';
import { parseVersion } from '../rules/version.ts';
import { type OpenRollout, recordPath } from './facts/rollout-record.ts';
import { unreadableText } from './unavailable.ts';

type Upgrade = OpenRollout['upgrade'];

const exampleShortfall =
  'Deployment shop/web has 1 of 2 replicas available (pod web-7d4b9 on node1: it is starting)';

interface StoppedRollout {
  /** How long fleet has waited, for what, and the last reason. */
  readonly waited: string;
  readonly changed: readonly string[];
  readonly upgrade?: Upgrade;
}

export const workloadUnavailable = declareError('WORKLOAD_UNAVAILABLE', {
  explanation:
    'A workload that was available before a node changed has not come back within workload_timeout, so no other node is changed.',
  message: ({ waited, changed }: StoppedRollout) =>
    `the rollout stops: ${waited}\nnodes changed so far: ${nameList(changed, 20) || 'none'}`,
  fix: ({ upgrade }) =>
    `To go on, repair the workload or raise workload_timeout, and run the same command again; to go on without the workload, add --accept-unavailable. ${wayBack(upgrade)}`,
  library: {
    fix: ({ upgrade }) =>
      `To continue, repair the workload or raise workload_timeout, and repeat the call; to continue without the workload, set the option acceptUnavailable. ${wayBack(upgrade)}`,
  },
  example: { waited: `waited 300 s for the workloads: ${exampleShortfall}`, changed: ['node1'] },
});

export const rolloutHeld = declareError('ROLLOUT_HELD', {
  explanation:
    'Workloads that an earlier rollout disrupted are still unavailable. Only changes that may repair them are made. This is a warning.',
  message: ({ shortfalls }: { shortfalls: string; upgrade?: Upgrade }) =>
    `the change of an earlier run goes no further, and drains, reboots and upgrades wait for the workloads: ${shortfalls}`,
  fix: ({ upgrade }) =>
    `Repair the workloads, or accept their loss: fleet up --accept-unavailable. ${wayBack(upgrade)}`,
  library: {
    fix: ({ upgrade }) =>
      `Repair the workloads, or accept their loss: call apply with the option acceptUnavailable. ${wayBack(upgrade)}`,
  },
  example: { shortfalls: exampleShortfall },
});

export const rolloutAwaitsStart = rolloutHeld.variant({
  message: ({ shortfalls }: { shortfalls: string }) =>
    `the rollout continues when the pods that an earlier run has disrupted have started: ${shortfalls}`,
  fix: 'Let them start: fleet waits up to workload_timeout.',
  example: { shortfalls: exampleShortfall },
});

export const rolloutAwaitsNodes = rolloutHeld.variant({
  message: ({ shortfalls }: { shortfalls: string }) =>
    `the change of an earlier run goes no further: ${shortfalls}`,
  fix: 'Free that resource on the node. If a setting of the inventory is the cause, correct it and run fleet up.',
  example: { shortfalls: 'node1 has MemoryPressure since its change' },
});

export const drainStopped = workloadUnavailable.variant({
  message: ({ waited }: { waited: string }) =>
    `the drain stops, and the node stays in the cluster: ${waited}`,
  fix: (_, context) =>
    `Repair the workload or raise workload_timeout, and ${runAgain(context)}. To give up its remaining replicas, add it to workload_exempt.`,
  example: { waited: `waited 300 s for replicas to leave node1 one at a time: ${exampleShortfall}` },
});

export const replicaUnschedulable = declareError('REPLICA_UNSCHEDULABLE', {
  explanation:
    'A replica from a node that is being removed fits on no other node. The removal continues. This is a warning.',
  message: ({ node, shortfalls }: { node: string; shortfalls: string }) =>
    `replicas from ${node} fit on no other node: ${shortfalls}`,
  fix: 'Add a node, or lower the replicas or the requests of the workload.',
  example: {
    node: 'node1',
    shortfalls:
      'Deployment shop/web has 1 of 2 replicas available (pod web-7d4b9: it cannot be scheduled: Insufficient memory)',
  },
});

export const replicaNotMoved = declareError('REPLICA_NOT_MOVED', {
  explanation:
    'The last ready replica of a Deployment has got no replacement on another node, so the drain evicts it like any other pod. This is a warning.',
  message: ({ node, reasons }: { node: string; reasons: readonly string[] }) =>
    `the drain of ${node} evicts last replicas that have no replacement: ${oneLine(reasons.join('; '))}`,
  fix: 'Remove the cause before the next drain. If a second pod can never be ready, add the workload to workload_exempt.',
  example: {
    node: 'node1',
    reasons: ['Deployment shop/web: pod web-7d4b9: it cannot be scheduled: Insufficient memory'],
  },
});

export const sharedServiceInterrupted = declareError('SHARED_SERVICE_INTERRUPTED', {
  explanation:
    'The plan interrupts the ingress controller or cluster DNS, and with it workloads that stay available themselves. This is a warning.',
  message: ({ provides, workload, because }: { provides: string; workload: string; because: string }) =>
    `${provides} will be interrupted, and with it all that depends on it: ${workload}, because ${because}`,
  fix: 'To avoid that, give it a ready replica on a second node. Otherwise choose a quiet time.',
  example: {
    provides: 'cluster DNS',
    workload: 'Deployment kube-system/coredns',
    because: 'there is only one replica',
  },
});

export const podReleased = declareError('POD_RELEASED', {
  explanation:
    'A drain has taken a pod out of its ReplicaSet to start its replacement first, and has not finished. The pod still serves, but no rollout updates it. This is a warning.',
  message: ({ pod, node }: { pod: string; node: string }) =>
    `the pod ${pod} on ${node} is released from its ReplicaSet by a drain that has not finished`,
  fix: 'If no run is draining that node now, run the interrupted command again, or undo the move: fleet repair.',
  example: { pod: 'shop/web-7d4b9-x2k4q', node: 'node1' },
});

interface FailedCheck {
  readonly node: string;
  readonly reason: string;
  /** The k3s version from which the node cannot be rolled back. */
  readonly staysAt?: string | undefined;
}

export const nodeCheckFailed = declareError('NODE_CHECK_FAILED', {
  explanation:
    'After a restart with another version or configuration, a node is under new pressure, rejects pods or cannot start one. No other node gets that change.',
  message: ({ node, reason, staysAt }: FailedCheck) =>
    `${node} cannot run pods after its change: ${reason}${staysAt === undefined ? '' : `\nit stays at ${staysAt}, because the minor version of k3s or etcd has changed`}`,
  fix: ({ node, staysAt }, context) =>
    `${staysAt === undefined ? `Revert or correct ${context.variable ?? 'the change'} in the inventory` : 'Correct the settings in the inventory'}, or repair ${node}. Then ${runAgain(context)}: no other node gets this change before ${node} has passed its check.${staysAt === undefined ? '' : ' To undo the upgrade, set the previous k3s_version and run fleet rollback.'}`,
  example: { node: 'node1', reason: 'its kubelet reports MemoryPressure' },
});

export const testPodUnstarted = declareError('TEST_POD_NOT_STARTED', {
  explanation:
    'The pod that tests a changed node could not be created or started, for a reason that is not the fault of the node. The rollout continues. This is a warning.',
  message: ({ node, reason }: { node: string; reason: string }) =>
    `fleet cannot test whether ${node} starts pods: ${reason}`,
  fix: ({ node }) => `Check with fleet status that the pods of ${node} run.`,
  example: { node: 'node1', reason: 'pods "fleet-node-check-1a2b3c4d5e" is forbidden: exceeded quota' },
});

export const changeHeld = declareError('CHANGE_HELD', {
  explanation:
    'An earlier run has made the same change on another node, which has not passed its check since.',
  message: ({ host, first, hasFailed }: { host: string; first: string; hasFailed: boolean }) =>
    `${host} does not get this change, because ${first} ${hasFailed ? 'has failed its check' : 'has not been checked'} with it`,
  fix: ({ first }) =>
    `Revert the change in the inventory, or run fleet up --limit ${first}. If the cause is only on ${first}, add --accept-unavailable.`,
  library: {
    fix: ({ first }) =>
      `Revert the change in the inventory, or apply it to ${first}. If the cause is only on ${first}, set the option acceptUnavailable.`,
  },
  example: { host: 'node2', first: 'node1', hasFailed: true },
});

export const pressureWatchInvalid = declareError('PRESSURE_WATCH_INVALID', {
  explanation:
    'FLEET_PRESSURE_WATCH, which sets how long the first changed nodes are watched for pressure, is not valid.',
  message: ({ text }: { text: string }) =>
    `FLEET_PRESSURE_WATCH must be a whole number of seconds from 0 to 999, not ${JSON.stringify(text)}`,
  fix: 'Set for example FLEET_PRESSURE_WATCH=60, or unset it.',
  example: { text: '1m' },
});

function wayBack(upgrade: Upgrade): string {
  if (upgrade === undefined) return 'If a change of the inventory is the cause, revert it and run fleet up.';
  return parseVersion(upgrade.from)?.minor === parseVersion(upgrade.to)?.minor
    ? `To go back, set k3s_version: ${upgrade.from} and run fleet up.`
    : `To go back to the snapshot from before the upgrade, set k3s_version: ${upgrade.from} and run fleet rollback.`;
}

export const lossAccepted = declareError('LOSS_ACCEPTED', {
  explanation:
    'The rollout continues as requested, although workloads are unavailable since an earlier run. This is a warning.',
  message: ({ shortfalls }: { shortfalls: string }) =>
    `this run does not protect these workloads, and may evict their last replicas: ${shortfalls}`,
  fix: 'Repair them afterwards; fleet status shows their state.',
  example: { shortfalls: exampleShortfall },
});

const checkAfterwards =
  'Check them afterwards on a server: sudo k3s kubectl get deployments,statefulsets,daemonsets -A. workload_gate: false turns this warning off.';

export const workloadsUnchecked = declareError('WORKLOADS_UNCHECKED', {
  explanation:
    'The inventory has no server, or the API was down when the run began, so fleet does not wait for the workloads between waves. Or a plan cannot list them. This is a warning.',
  message: ({ lacks }: { lacks: 'server' | 'api' }) =>
    `fleet proceeds without checking the workloads, because ${lacks === 'server' ? 'the inventory has no server' : 'the API does not answer'}`,
  fix: checkAfterwards,
  example: { lacks: 'api' },
});

export const workloadsUnreadable = workloadsUnchecked.variant({
  message: (reading: { unavailable: string }) =>
    `the plan does not say which workloads are moved or interrupted, because ${unreadableText(reading)}`,
  fix: 'Check the API with fleet status. No wave and no drain begins until the workloads can be listed.',
  example: { unavailable: 'apiserver not ready' },
});

export const workloadsUnlisted = declareError('WORKLOADS_UNLISTED', {
  explanation:
    'The API has answered in this run, but fleet could not list the workloads within workload_timeout. It begins no wave that it cannot protect.',
  message: ({ waited }: { waited: string }) => `the rollout stops: ${waited}`,
  fix: (_details, context) =>
    `Find the cause with fleet status, and ${runAgain(context)}: a run that finds the API down repairs it without this check. To continue without protecting the workloads, set workload_gate: false.`,
  example: {
    waited: 'waited 600 s for the workloads: the workloads cannot be listed: etcdserver: request timed out',
  },
});

const noDrain = 'set drain: false for these hosts';

const evictionAdvice = {
  overlap: 'Change the selectors, so that only one PodDisruptionBudget covers the pod.',
  sync: 'Change the selector of the budget, so that it covers no pod of a Job, or give it a whole number as minAvailable.',
  unhealthy:
    'If the pod does not become ready, repair or delete it. With unhealthyPodEvictionPolicy: AlwaysAllow, the budget lets a drain evict it.',
  tied: `Relax the budget while the node is drained, or ${noDrain}.`,
  operator:
    'The drain waits up to drain_timeout for the operator. If that is not enough, see its documentation on node maintenance.',
  deferred:
    'The drain tries again for up to drain_timeout. Raise it if the cause that the API names takes longer.',
  tight: `Add a replica or relax the budget, or ${noDrain}.`,
  other: `Remove the cause that the API names, or ${noDrain}.`,
} as const;

/** Why pods cannot be evicted from some nodes. */
export interface EvictionObstacle {
  readonly cause: keyof typeof evictionAdvice;
  readonly budgets: readonly string[];
  readonly nodes: readonly string[];
  readonly reason: string;
}

const obstacleWording = {
  message: ({ cause, budgets, nodes, reason }: EvictionObstacle) => {
    const subject =
      budgets.length === 0
        ? 'the API'
        : `the PodDisruptionBudget${budgets.length > 1 ? 's' : ''} ${listed(budgets)}`;
    const verb =
      cause === 'operator' || cause === 'deferred' ? 'delays' : budgets.length > 1 ? 'block' : 'blocks';
    return `${subject} ${verb} the drain of ${nameList(nodes)}: ${reason}`;
  },
  fix: ({ cause }: EvictionObstacle) => evictionAdvice[cause],
  example: {
    cause: 'tied',
    budgets: ['shop/db'],
    nodes: ['node1'],
    reason: 'it lets 1 of its pods be down, but db-0 and db-1 can run on no other node',
  },
} as const;

export const budgetBlocksDrain = declareError('BUDGET_BLOCKS_DRAIN', {
  explanation:
    'A PodDisruptionBudget forbids the eviction of pods on a node that the plan drains, so that drain may fail. This is a warning.',
  ...obstacleWording,
});

export const evictionRefused = declareError('EVICTION_REFUSED', {
  explanation:
    'A pod cannot be evicted, and waiting does not change that. The drain has stopped, or a removal or a change of role was refused before it.',
  ...obstacleWording,
});

const removalAdvice: Readonly<Record<EvictionObstacle['cause'], string>> = {
  ...evictionAdvice,
  tight: 'Relax the budget, or add a replica on another node if that leaves the budget a pod to spare.',
  tied: 'Relax the budget.',
  other: 'Remove the cause that the API names.',
};

function removalFix(obstacles: readonly EvictionObstacle[], skipDrain: string): string {
  const advice = new Set(obstacles.map(({ cause }) => removalAdvice[cause]));
  return `${[...advice].join(' ')} To accept the downtime instead, ${skipDrain}: fleet then drains no node and ignores all budgets, but still moves the local volumes of a host that it removes.`;
}

export const removalBlocked = evictionRefused.variant({
  message: ({ obstacles }: { obstacles: readonly EvictionObstacle[] }) =>
    obstacles.map(obstacleWording.message).join('\n'),
  fix: ({ obstacles }) => removalFix(obstacles, 'add -e drain=false'),
  library: { fix: ({ obstacles }) => removalFix(obstacles, 'set drain: false') },
  example: {
    obstacles: [
      {
        cause: 'tight',
        budgets: ['shop/db-primary'],
        nodes: ['node1'],
        reason: 'it covers 1 pod and requires 1 healthy, so it never allows the eviction of db-1',
      },
    ],
  },
});

export const baselineUnreadable = declareError('BASELINE_UNREADABLE', {
  explanation:
    'The servers keep a record of the workloads that were available before an unfinished rollout, and no copy of it can be read. Drains, reboots and upgrades are refused, and the cluster is not reported as ready.',
  message: ({ reason }: { reason: string }) =>
    `an earlier rollout has not ended, and its baseline ${recordPath} is damaged or from a newer fleet: ${reason}`,
  fix: 'Use the fleet that began the rollout. Or check the workloads with fleet status, and add --accept-unavailable.',
  library: {
    fix: 'Use the fleet that began the rollout. Or check the workloads with the function status, and set the option acceptUnavailable.',
  },
  example: { reason: 'it is not JSON' },
});

export const baselineNotSaved = declareError('BASELINE_NOT_SAVED', {
  explanation:
    'The record of the workloads that were available before the rollout could not be written. This run still waits for them, but does not check the changed nodes, and a later run can do neither. This is a warning.',
  message: ({ reason }: { reason: string | undefined }) =>
    `no server could save the baseline of the workloads: ${reason}`,
  fix: 'If this run fails, check the workloads with fleet status before you run it again.',
  example: { reason: 'No space left on device' },
});
