import type { ClusterRow } from '../clusters/cluster-row.ts';
import { count, oneLine } from '../core/wording.ts';
import type { StampedEvent } from '../engine/event.ts';
import { ClustersTally } from './clusters-tally.ts';
import { type ClustersOptions, clusterEndView, clustersRecap, pauseLine } from './clusters-text.ts';
import type { ClustersView } from './clusters-view.ts';
import { ClusterWork } from './clusters-work.ts';
import { dangersStarted, dangersView } from './dangers.ts';
import type { Sink } from './renderer.ts';

/**
 * Several clusters in logs and pipes: a line, prefixed with the cluster name, when a cluster or a danger starts and when a cluster
 * ends, then a summary. With `quiet`, only failed clusters, and the summary if a cluster is unfinished.
 */
export class ClustersLines implements ClustersView {
  readonly #tally = new ClustersTally();
  readonly #work = new Map<string, ClusterWork>();
  readonly #now: () => number;
  #since = 0;

  constructor(private readonly options: ClustersOptions & { readonly out: Sink; readonly quiet?: boolean }) {
    this.#now = options.now ?? Date.now;
  }

  begin(names: readonly string[]): void {
    this.#since = this.#now();
    this.#tally.begin(names.length);
    this.#progress(`fleet ${oneLine(this.options.command)}: ${count(names.length, 'cluster')}`);
  }

  working(name: string): void {
    this.#work.set(name, new ClusterWork(this.#now()));
    this.#progress(`${this.options.palette.bold(`${oneLine(name)}:`)} started`);
  }

  event(name: string, event: StampedEvent): void {
    this.#work.get(name)?.handle(event);
    const { palette } = this.options;
    for (const danger of dangersStarted(event))
      this.#progress(`${palette.bold(`${oneLine(name)}:`)} ${dangersView([danger], palette)}`);
  }

  ended(row: ClusterRow): void {
    const work = this.#work.get(row.name);
    this.#work.delete(row.name);
    this.#tally.ended(row, work?.warnings);
    const durationMs = work === undefined ? 0 : this.#now() - work.since;
    const text = clusterEndView(
      row,
      { durationMs, errors: work?.errors ?? [], dangers: work?.dangers },
      this.options,
    );
    if (row.state === 'failed') this.#line(text);
    else this.#progress(text);
  }

  paused(after: string, until?: Date): void {
    this.#progress(pauseLine(after, until, this.#now()));
  }

  stopping(): void {
    this.#tally.isInterrupted = true;
    this.#progress('interrupted: finishing running clusters, starting no others');
  }

  stopped(rule: string): void {
    this.#tally.rule = rule;
    this.#progress(`stopping because ${oneLine(rule)}: no further cluster is started`);
  }

  async end(): Promise<void> {
    if (this.options.quiet === true && this.#tally.unfinished === 0) return;
    this.#line(clustersRecap(this.#tally, this.#now() - this.#since, this.options));
  }

  #progress(text: string): void {
    // A plan prints no progress lines, because a table follows.
    if (this.options.quiet !== true && this.options.planOnly !== true) this.#line(text);
  }

  #line(text: string): void {
    this.options.out.write(`${text}\n`);
  }
}
