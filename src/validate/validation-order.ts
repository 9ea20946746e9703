import { type ClusterOrder, type ClusterSet, orderClusters } from '../clusters/load-clusters.ts';
import { inOrder } from '../clusters/order.ts';
import { oneWave } from '../clusters/waves-file.ts';
import { FleetErrors } from '../core/errors.ts';

/** @throws FleetErrors if the waves file does not match the clusters, or inventories share a machine */
export function orderForValidation(set: ClusterSet): ClusterOrder {
  const { all, chosen, waves } = set;
  // The labels of an unreadable inventory are unknown.
  if (all.length > 0 && !all.some(({ isUnread }) => isUnread)) inOrder(all, all, waves);
  // Neither inventory is wrong by itself if two share a machine.
  FleetErrors.throwIfAny([...new Set(chosen.flatMap(({ conflicts }) => conflicts?.errors ?? []))]);
  return orderClusters({ ...set, waves: oneWave });
}
