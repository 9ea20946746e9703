import cliTruncate from 'cli-truncate';
import { formatDuration } from '../core/duration-text.ts';
import { kept } from '../core/once-per.ts';
import { count, oneLine } from '../core/wording.ts';
import type { ClustersTally } from './clusters-tally.ts';
import { type ClustersOptions, pauseLine } from './clusters-text.ts';
import { ClusterWork } from './clusters-work.ts';
import { alignRows, type LiveContent, type NamedRow, type Row } from './live-list.ts';

const WIDEST_NAME = 32;

/** The content of a live list: a line for each running cluster, and counts of all others. */
export class ClustersBoard implements LiveContent {
  readonly work = new Map<string, ClusterWork>();
  readonly #now: () => number;
  readonly #since: number;
  #pause: (() => string) | undefined;
  #endedAt: number | undefined;

  constructor(
    private readonly tally: ClustersTally,
    private readonly options: ClustersOptions,
  ) {
    this.#now = options.now ?? Date.now;
    this.#since = this.#now();
  }

  working(name: string): ClusterWork {
    this.#pause = undefined;
    return kept(this.work, name, () => new ClusterWork(this.#now()));
  }

  paused(after: string, until?: Date): void {
    this.#pause = () => this.options.palette.yellow(pauseLine(after, until, this.#now()));
  }

  close(): void {
    this.#pause = undefined;
    this.#endedAt = this.#now();
  }

  hasFailed(): boolean {
    return this.tally.count('failed') > 0 || this.tally.rule !== undefined;
  }

  title(): string {
    const { bold, dim, red, yellow } = this.options.palette;
    const { tally } = this;
    const done = tally.count('well') + tally.count('changed');
    const toGo = tally.left - this.work.size;
    const isOver = this.#endedAt !== undefined;
    const parts = [
      count(tally.all, 'cluster'),
      `${done} done`,
      ...(tally.count('failed') > 0 ? [red(`${tally.count('failed')} failed`)] : []),
      ...(tally.count('postponed') > 0 ? [yellow(`${tally.count('postponed')} postponed`)] : []),
      ...(toGo > 0 ? [isOver ? `${toGo} not started` : `${toGo} to go`] : []),
      dim(formatDuration((this.#endedAt ?? this.#now()) - this.#since)),
      ...(isOver ? [] : this.#stopping()),
    ];
    return `${bold(`fleet ${oneLine(this.options.command)}`)}  ${parts.join(dim(' · '))}`;
  }

  rows(most: number): readonly Row[] {
    const all = [...this.work];
    const shown = all.length <= most ? all : all.slice(0, most - 1);
    const more = all.length - shown.length;
    return [
      ...alignRows(
        shown.map(([name, work]) => this.#row(name, work)),
        this.options.palette,
      ),
      ...(more > 0
        ? [
            {
              state: 'working',
              text: this.options.palette.dim(`and ${count(more, 'more cluster')} in progress`),
            } as const,
          ]
        : []),
      ...(this.#pause === undefined ? [] : [{ state: 'waiting', text: this.#pause() } as const]),
    ];
  }

  #stopping(): readonly string[] {
    const { yellow } = this.options.palette;
    if (this.tally.isInterrupted) return [yellow('finishing running clusters, Ctrl-C again stops them too')];
    return this.tally.rule === undefined ? [] : [yellow(`stopping because ${oneLine(this.tally.rule)}`)];
  }

  #row(name: string, work: ClusterWork): NamedRow {
    const { dim } = this.options.palette;
    const clock = dim(formatDuration(this.#now() - work.since).padStart(6));
    return {
      state: 'working',
      // Cluster names often differ only at the end.
      name: cliTruncate(oneLine(name), WIDEST_NAME, { position: 'middle' }),
      text: `${clock}  ${work.now().join(dim(' · ')) || 'starting'}`,
    };
  }
}
