import type { ClusterRow, ClusterState } from '../clusters/cluster-row.ts';
import { kept } from '../core/once-per.ts';
import type { ShownProblem } from '../engine/events/event-error.ts';

/**
 * The outcome of a command on several clusters, matching its exit code: `stopped` by `stop_after` or at a pause, `interrupted`
 * by Ctrl-C.
 */
export type ClustersVerdict = 'done' | 'failed' | 'stopped' | 'interrupted';

/** Clusters with the same warning. */
export interface SharedWarning {
  /** The warning of the first cluster. */
  readonly example: ShownProblem;
  readonly first: string;
  clusters: number;
}

/** Counts cluster outcomes. Keeps only the names of failed and postponed clusters. */
export class ClustersTally {
  /** Unfinished clusters, by error code. */
  readonly failed = new Map<string, string[]>();
  readonly postponed = new Map<string, string[]>();
  readonly warnings = new Map<string, SharedWarning>();
  /** The reason why the rollout was stopped, if it was. */
  rule: string | undefined;
  isInterrupted = false;
  readonly #ended = new Map<ClusterState, number>();
  #all = 0;

  begin(clusters: number): void {
    this.#all = clusters;
  }

  /** An interrupted cluster still counts as `left`. */
  ended(row: ClusterRow, warnings: ReadonlyMap<string, ShownProblem> = new Map()): void {
    if (row.state !== 'waiting' && row.state !== 'working') {
      this.#ended.set(row.state, this.count(row.state) + 1);
    }
    if (row.state === 'failed' || row.state === 'postponed') {
      kept(this[row.state], row.fault?.code ?? '', () => []).push(row.name);
    }
    for (const [code, example] of warnings) {
      kept(this.warnings, code, () => ({ example, first: row.name, clusters: 0 })).clusters += 1;
    }
  }

  get all(): number {
    return this.#all;
  }

  count(state: ClusterState): number {
    return this.#ended.get(state) ?? 0;
  }

  /** The number of clusters that have not ended. */
  get left(): number {
    return this.#all - [...this.#ended.values()].reduce((sum, amount) => sum + amount, 0);
  }

  /** The number of clusters that the next run resumes with. */
  get unfinished(): number {
    return this.left + this.count('failed') + this.count('postponed');
  }

  get verdict(): ClustersVerdict {
    if (this.isInterrupted && this.unfinished > 0) return 'interrupted';
    if (this.left > 0) return 'stopped';
    return this.count('failed') > 0 ? 'failed' : 'done';
  }
}
