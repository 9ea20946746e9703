import type { Fault } from '../core/errors.ts';
import type { StampedEvent } from '../engine/event.ts';
import type { Renderer } from '../ui/renderer.ts';

/** How a cluster is, or how work on it ended, in a command over several clusters. */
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

/** What tables and pages over several clusters show of one. */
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
  /** The first error, or why it is not well. */
  readonly fault?: Fault;
}

/** Shows a command over several clusters while it runs. What it is given has no secrets any more. */
export interface ClustersView extends Pick<Renderer, 'print' | 'aside'> {
  /** @param names all clusters, in the order in which they are planned */
  begin(names: readonly string[]): void;
  working(name: string): void;
  /** An event of the run in one cluster. */
  event(name: string, event: StampedEvent): void;
  ended(row: ClusterRow): void;
  /** Nothing runs until a pause is over. @param until absent if somebody must answer */
  paused(after: string, until?: Date): void;
  /** Ctrl-C was pressed: running clusters are finished. */
  stopping(): void;
  /** The rule for stopping holds: no other cluster is begun. @param rule for users: `3 clusters have failed` */
  stopped(rule: string): void;
  /** Resolves when all is on the screen. */
  end(): Promise<void>;
}
