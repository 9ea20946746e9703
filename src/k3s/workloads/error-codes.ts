import { declareError } from '../../core/declare-error.ts';
import { nameList } from '../../core/wording.ts';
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
    `drains, reboots and upgrades wait for workloads that are not back since an earlier run: ${shortfalls}`,
  fix: ({ upgrade }) =>
    `Repair the workloads, or accept their loss: fleet up --accept-unavailable. ${wayBack(upgrade)}`,
  library: {
    fix: ({ upgrade }) =>
      `Repair the workloads, or accept their loss: call apply with the option acceptUnavailable. ${wayBack(upgrade)}`,
  },
  example: { shortfalls: exampleShortfall },
});

function wayBack(upgrade: Upgrade): string {
  if (upgrade === undefined) return 'If a change of the inventory is the cause, revert it and run fleet up.';
  return parseVersion(upgrade.from)?.minor === parseVersion(upgrade.to)?.minor
    ? `To go back, set k3s_version: ${upgrade.from} and run fleet up.`
    : `To go back to ${upgrade.from}, put that binary on the changed nodes, and run fleet snapshot restore with the snapshot from before the upgrade: see "Going back" in docs/workloads.md.`;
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
    'fleet cannot list the workloads, so it does not wait for them between the waves of a rollout. This is a warning.',
  message: ({ lacks }: { lacks: 'server' | 'api' }) =>
    `fleet proceeds without checking the workloads, because ${lacks === 'server' ? 'the inventory has no server' : 'the API does not answer'}`,
  fix: checkAfterwards,
  example: { lacks: 'api' },
});

export const workloadsUnreadable = workloadsUnchecked.variant({
  message: (reading: { unavailable: string }) =>
    `fleet proceeds without checking the workloads, because ${unreadableText(reading)}`,
  fix: checkAfterwards,
  example: { unavailable: 'Error from server (ServiceUnavailable): apiserver not ready' },
});

export const budgetBlocksDrain = declareError('BUDGET_BLOCKS_DRAIN', {
  explanation:
    'A PodDisruptionBudget forbids the eviction of pods on a node that the plan drains, so that drain would time out. This is a warning.',
  message: ({
    budget,
    healthy,
    required,
    hosts,
  }: {
    budget: string;
    healthy: number;
    required: number;
    hosts: readonly string[];
  }) =>
    `the PodDisruptionBudget ${budget} allows no disruption (healthy pods: ${healthy}, required: ${required}), which blocks the drain of ${listed(hosts)}`,
  fix: 'Add a replica or relax the budget, unless an operator moves these pods off a cordoned node; or set drain: false for these hosts.',
  example: { budget: 'shop/db', healthy: 1, required: 1, hosts: ['node1'] },
});

export const baselineUnreadable = declareError('BASELINE_UNREADABLE', {
  explanation:
    'The servers keep a record of the workloads that were available before an unfinished rollout, and no copy of it can be read. Drains, reboots and upgrades are refused.',
  message: ({ reason }: { reason: string }) =>
    `an earlier rollout has not ended, and its baseline ${recordPath} is damaged or from a newer fleet: ${reason}`,
  fix: 'Use the fleet that began the rollout. Or check the workloads with fleet status, and add --accept-unavailable.',
  library: {
    fix: 'Use the fleet that began the rollout. Or check the workloads with the function status, and set the option acceptUnavailable.',
  },
  example: { reason: 'format must be 1' },
});

export const baselineNotSaved = declareError('BASELINE_NOT_SAVED', {
  explanation:
    'The record of the workloads that were available before the rollout could not be written. This run still waits for them, but a later run cannot. This is a warning.',
  message: ({ reason }: { reason: string | undefined }) =>
    `no server could save the baseline of the workloads: ${reason}`,
  fix: 'If this run fails, check the workloads with fleet status before you run it again.',
  example: { reason: 'No space left on device' },
});
