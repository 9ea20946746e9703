import type { ClusterRow } from '../clusters/cluster-row.ts';
import { oneLine } from '../core/wording.ts';
import type { StampedEvent } from '../engine/event.ts';
import { ClustersBoard } from './clusters-board.ts';
import { ClustersTally } from './clusters-tally.ts';
import { type ClustersOptions, clusterEndView, clustersRecap } from './clusters-text.ts';
import type { ClustersView } from './clusters-view.ts';
import { STOPPING } from './live-content.ts';
import { LiveScreen } from './live-screen.ts';
import type { LiveTerminal } from './live-task.ts';

/**
 * Several clusters on a terminal: a live task with the running ones. A cluster that failed or started a dangerous change is printed
 * above the task when it ends; the summary comes last.
 */
export class ClustersTerminal implements ClustersView {
  readonly #tally = new ClustersTally();
  readonly #now: () => number;
  #board: ClustersBoard | undefined;
  #since = 0;
  readonly #screen: LiveScreen;

  constructor(private readonly options: ClustersOptions & LiveTerminal) {
    this.#now = options.now ?? Date.now;
    this.#screen = new LiveScreen(options);
  }

  begin(names: readonly string[]): void {
    this.#since = this.#now();
    this.#tally.begin(names.length);
    this.#board = new ClustersBoard(this.#tally, this.options);
    this.#screen.open(this.#board);
  }

  working(name: string): void {
    this.#board?.working(name);
  }

  event(name: string, event: StampedEvent): void {
    this.#board?.work.get(name)?.handle(event);
    // The second Ctrl-C interrupts the running clusters.
    if (event.kind === 'interrupted') this.#screen.notice = STOPPING;
  }

  ended(row: ClusterRow): void {
    const work = this.#board?.work.get(row.name);
    this.#board?.work.delete(row.name);
    this.#tally.ended(row, work?.warnings);
    if (row.state !== 'failed' && (work?.dangers.length ?? 0) === 0) return;
    const durationMs = work === undefined ? 0 : this.#now() - work.since;
    this.print(
      `${clusterEndView(row, { durationMs, errors: work?.errors ?? [], dangers: work?.dangers }, this.options)}\n`,
    );
  }

  paused(after: string, until?: Date): void {
    this.#board?.paused(after, until);
  }

  stopping(): void {
    this.#tally.isInterrupted = true;
    this.#screen.notice = 'Stopping after the running clusters. Press Ctrl-C again to stop them too.';
  }

  stopped(rule: string): void {
    this.#tally.rule = rule;
    this.#screen.notice ||= `Stopping after the running clusters, because ${oneLine(rule)}.`;
  }

  async end(): Promise<void> {
    this.#screen.close();
    this.print(`${clustersRecap(this.#tally, this.#now() - this.#since, this.options)}\n`);
    await this.#screen.flushed();
  }

  print(text: string): void {
    this.#screen.print(text);
  }

  aside<Answer>(ask: () => Promise<Answer>): Promise<Answer> {
    return this.#screen.aside(ask);
  }
}
