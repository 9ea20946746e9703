import { apiPath, conditionOf } from '../../../kubernetes/api-object.ts';
import type { Collection } from '../../../kubernetes/collection.ts';
import { amountOf } from '../../../kubernetes/quantity.ts';
import {
  cordonAnnotation,
  drainAnnotation,
  drainBaselineAnnotation,
  type NodeObject,
  pressureIn,
  unfinishedMove,
} from '../../facts/nodes.ts';
import type { PodHost } from '../workload-state.ts';
import { drainBaselineIn, type NodeHealth } from './rollout-record.ts';

/** What the workload gate keeps of a Node. It has no heartbeat, which would wake a wait for nothing. */
export interface ListedNode extends Omit<PodHost, 'health'> {
  readonly uid: string;
  readonly health: Omit<NodeHealth, 'failedPods'>;
  /** The kubelet's words for each type in `health.pressure`. */
  readonly pressureMessages: Readonly<Record<string, string | undefined>>;
}

/** Without the resources of device plugins, which are zero after each restart until the plugin has registered again. */
const resources = ['pods', 'cpu', 'memory', 'ephemeral-storage'];

export const listedNodes: Collection<ListedNode> = {
  path: apiPath('v1', 'nodes'),
  pick: listedNode,
  staysWatched: true,
};

function listedNode({ metadata, spec = {}, status = {} }: NodeObject): ListedNode {
  const { uid, name, labels = {}, annotations = {} } = metadata;
  const { taints = [], unschedulable = false } = spec;
  const { conditions = [], allocatable = {} } = status;
  const isReady = conditionOf(conditions, 'Ready')?.status === 'True';
  const pressure = pressureIn(conditions);
  return {
    uid,
    name,
    labels,
    taints: taints.map(({ key = '', value = '', effect = '' }) => ({ key, value, effect })),
    isReady,
    cordonedBy: unschedulable ? (annotations[cordonAnnotation] ? 'fleet' : 'user') : undefined,
    isDrained: unschedulable && !['', unfinishedMove].includes(annotations[drainAnnotation] ?? ''),
    bootId: status.nodeInfo?.bootID ?? '',
    drainBaseline: drainBaselineIn(annotations[drainBaselineAnnotation] ?? ''),
    health: {
      isReady,
      pressure,
      allocatable: Object.fromEntries(
        resources.map((resource) => [resource, amountOf(allocatable[resource])]),
      ),
    },
    pressureMessages: Object.fromEntries(
      pressure.map((type) => [type, conditionOf(conditions, type)?.message]),
    ),
  };
}
