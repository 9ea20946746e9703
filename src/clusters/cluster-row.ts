import type { Problem } from '../core/errors.ts';

/** The state of a cluster, or the outcome of an operation on it. */
export type ClusterState =
  | 'waiting'
  | 'working'
  /** `status`: all nodes are ready. `up` and others: nothing was left to do. */
  | 'well'
  /** `up` and others: changed. `plan` and `status`: something would change. */
  | 'changed'
  /** Its maintenance window is closed. */
  | 'postponed'
  | 'failed';

/** One cluster in a table or page of several. */
export interface ClusterRow {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  /** Its inventory as the user would name it with `-i`. */
  readonly inventory: string;
  /** Whether its inventory holds several clusters: a command for it alone needs `--cluster` too. */
  readonly isOneOfSeveral?: boolean;
  readonly state: ClusterState;
  /** The versions of k3s that its nodes run, newest first; empty if unknown. */
  readonly versions: readonly string[];
  readonly nodes?: { readonly ready: number; readonly all: number };
  /** How many steps `fleet up` would change. */
  readonly drift?: number;
  /** The first error, or the reason why it is unhealthy. */
  readonly fault?: Problem;
}
