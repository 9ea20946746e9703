import { listed } from '../../core/words.ts';
import type { Shortfall } from './baseline.ts';
import type { Disruption } from './disruption.ts';
import { filesEdit } from './edits.ts';
import type { ChangedNode } from './facts/rollout-record.ts';
import { newPressure } from './node-check.ts';
import type { WorkloadState } from './workload-state.ts';

/** What a rollout remembers of the nodes that it has given another version or configuration. */

/** Whether all edits of a node restore values from before the rollout. */
export function isRevert(nodes: readonly ChangedNode[], { host, edits = [] }: Disruption): boolean {
  const { original, isReverted = false } = nodes.find((one) => one.host === host) ?? {};
  // A revert was killed before its restart.
  if (edits.includes(filesEdit)) return isReverted;
  return (
    edits.length > 0 && edits.every(({ setting, from, to }) => from !== to && original?.[setting] === to)
  );
}

/** Whether a change can give a node pressure. A patch version alone keeps the kubelet's thresholds, its defaults, and the pods. */
export function mayCausePressure({ check, edits = [], reboots }: Disruption): boolean {
  // The version is one edit.
  return check?.isPatch !== true || edits.length > 1 || reboots;
}

/**
 * A node whose wave begins. It keeps being compared with its health before the rollout, so that a second change does not make the harm
 * of the first one count as old.
 */
export function begunNode(
  earlier: ChangedNode | undefined,
  { host, node, edits = [], check }: Disruption,
  { nodes }: WorkloadState,
  { watchS, isReverted }: { readonly watchS: number; readonly isReverted: boolean },
): ChangedNode {
  const now = nodes.get(node)?.health;
  // The pods that an earlier attempt has cost stay in the API, and say nothing about this one.
  const before =
    earlier?.before === undefined ? check && now : { ...earlier.before, failedPods: now?.failedPods ?? [] };
  return {
    host,
    node,
    original: {
      ...Object.fromEntries(edits.map(({ setting, from }) => [setting, from])),
      ...earlier?.original,
    },
    before,
    check:
      isReverted || before === undefined
        ? undefined
        : check === undefined
          ? earlier?.check
          : {
              status: earlier?.check?.status === 'failed' ? 'failed' : 'pending',
              invocation: earlier?.check?.invocation ?? check.invocation,
              watchS,
              irreversibleAt: check.irreversibleAt ?? earlier?.check?.irreversibleAt,
            },
    isHarmed: earlier?.isHarmed ?? false,
    isReverted,
  };
}

/** `needless` for a node that runs with its last working files. */
export type CheckOutcome = 'passed' | 'needless' | 'failed' | 'aborted';

export function withOutcome(one: ChangedNode, outcome: CheckOutcome | undefined): ChangedNode {
  const { check } = one;
  if (check === undefined || outcome === undefined) return one;
  if (outcome === 'passed' || outcome === 'needless')
    return { ...one, check: undefined, isReverted: outcome === 'needless' && check.status !== 'pending' };
  return check.status === 'failed' ? one : { ...one, check: { ...check, status: outcome } };
}

/** A changed node with a pressure that it did not have before the rollout. */
export interface PressuredNode {
  readonly host: string;
  readonly reason: string;
}

export function pressuredNodes(
  changed: readonly ChangedNode[],
  { nodes }: WorkloadState,
): readonly PressuredNode[] {
  return changed.flatMap(({ host, node, before }) => {
    const now = nodes.get(node)?.health;
    const pressure = before === undefined || now === undefined ? [] : newPressure(before, now);
    return pressure.length === 0 ? [] : { host, reason: `${node} has ${listed(pressure)} since its change` };
  });
}

/** Whether a node has a failing pod of a workload that is not back, or has lost all of them. */
export function hasLostPods({ node }: ChangedNode, short: readonly Shortfall[]): boolean {
  return short.some(({ expectation, workload }) => {
    const here = workload.pods.filter((pod) => pod.node === node);
    return here.length === 0
      ? expectation.nodes.includes(node)
      : here.some(({ isAvailable }) => !isAvailable);
  });
}

/** The hosts that a further change goes to first: those that have not passed their check, the harmed ones, and the other changed ones. */
export function repairOrder(nodes: readonly ChangedNode[]): readonly (readonly string[])[] {
  const rankOf = ({ check, isHarmed }: ChangedNode): number => (check !== undefined ? 0 : isHarmed ? 1 : 2);
  return [0, 1, 2].map((rank) => nodes.filter((one) => rankOf(one) === rank).map(({ host }) => host));
}
