import type { ClusterRow } from '../clusters/cluster-row.ts';
import type { StampedEvent } from '../engine/event.ts';
import type { Renderer } from './renderer.ts';

/** Shows a command over several clusters while it runs. Secrets are masked in its input. */
export interface ClustersView extends Pick<Renderer, 'print' | 'aside'> {
  /** @param names all clusters, in the order in which they are planned */
  begin(names: readonly string[]): void;
  working(name: string): void;
  /** An event of the run in one cluster. */
  event(name: string, event: StampedEvent): void;
  ended(row: ClusterRow): void;
  /** A pause has started. @param until absent if it waits for confirmation */
  paused(after: string, until?: Date): void;
  /** Ctrl-C was pressed: running clusters are finished. */
  stopping(): void;
  /** The stop rule applies: no other cluster starts. @param rule for users: `3 clusters have failed` */
  stopped(rule: string): void;
  /** Resolves when all output is written. */
  end(): Promise<void>;
}
