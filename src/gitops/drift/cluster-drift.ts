import type { ShownProblem } from '../../engine/events/event-error.ts';

/** One way in which a cluster differs from its inventory. */
export interface DriftItem {
  /** Absent for cluster-wide drift, such as a node that is not in the inventory. */
  readonly host?: string;
  readonly play?: string;
  /** The task of `fleet up` that would change it; for cluster-wide drift, its description. */
  readonly task: string;
  readonly item?: string;
  /** The reason. Absent for drift that only an earlier check has found. */
  readonly because?: string;
  /** When it was first found, UTC in ISO 8601. */
  readonly since: string;
}

/** The drift of a cluster, compared with the previous check. */
export interface ClusterDrift {
  readonly cluster: string;
  /** The time of the previous check, UTC in ISO 8601. Absent for the first one. */
  readonly lastLook?: string;
  /** Whether the settings of the cluster in the inventory have changed since the previous check. Absent if that is unknown. */
  readonly inventoryChanged?: boolean;
  readonly new: readonly DriftItem[];
  readonly known: readonly DriftItem[];
  readonly gone: readonly DriftItem[];
  /** Known drift that this check could not observe, because a host failed or was left out by `--limit`. */
  readonly unseen: readonly DriftItem[];
  /** Why the check is incomplete. */
  readonly errors: readonly ShownProblem[];
  /** About the history of the cluster, such as CHECKOUT_BEHIND. Absent without any. */
  readonly warnings?: readonly ShownProblem[];
}
