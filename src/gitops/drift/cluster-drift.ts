import type { ShownFault } from '../../engine/event-error.ts';

/** One way in which a cluster differs from its inventory. */
export interface DriftItem {
  /** Absent for what concerns the cluster as a whole, such as a node that is not in the inventory. */
  readonly host?: string;
  readonly play?: string;
  /** The task of `fleet up` that would change it; for the cluster as a whole, what was found. */
  readonly task: string;
  readonly item?: string;
  /** The reason. Absent for drift that only an earlier look has found. */
  readonly because?: string;
  /** When it was first found, UTC in ISO 8601. */
  readonly since: string;
}

/** What a look at a cluster found, compared with the look before. */
export interface ClusterDrift {
  readonly cluster: string;
  /** When the last look was, UTC in ISO 8601. Absent for the first one. */
  readonly lastLook?: string;
  /** Whether the settings of the cluster in the inventory are others than at the last look. */
  readonly inventoryChanged?: boolean;
  readonly new: readonly DriftItem[];
  readonly known: readonly DriftItem[];
  readonly gone: readonly DriftItem[];
  /** Known drift that this look could not see, because a host failed or was left out by `--limit`. */
  readonly unseen: readonly DriftItem[];
  /** Why the look is incomplete. */
  readonly errors: readonly ShownFault[];
}
