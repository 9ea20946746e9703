import { formatDuration } from '../core/duration-text.ts';
import { kept } from '../core/once-per.ts';
import { count, oneLine } from '../core/wording.ts';
import type { ClustersTally } from './clusters-tally.ts';
import { type ClustersOptions, pauseLine } from './clusters-text.ts';
import { ClusterWork } from './clusters-work.ts';
import type { Frame, LiveContent, Row } from './live-content.ts';

/** Several clusters on a terminal: a row for each running cluster, and counts of all others. */
export class ClustersBoard implements LiveContent {
  readonly work = new Map<string, ClusterWork>();
  readonly #now: () => number;
  readonly #since: number;
  #pause: (() => string) | undefined;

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

  frame(): Frame {
    const { dim, red, yellow } = this.options.palette;
    const { tally } = this;
    const toGo = tally.left - this.work.size;
    const pause: readonly Row[] =
      this.#pause === undefined ? [] : [{ state: 'waiting', text: this.#pause() }];
    return {
      title: `fleet ${oneLine(this.options.command)}`,
      details: [
        `${tally.count('well') + tally.count('changed')} of ${count(tally.all, 'cluster')} done`,
        ...(tally.count('failed') > 0 ? [red(`${tally.count('failed')} failed`)] : []),
        ...(tally.count('postponed') > 0 ? [yellow(`${tally.count('postponed')} postponed`)] : []),
        ...(toGo > 0 ? [`${toGo} to go`] : []),
        dim(formatDuration(this.#now() - this.#since)),
      ],
      rows: [...[...this.work].map(([name, work]) => this.#row(name, work)), ...pause],
      noun: 'cluster',
    };
  }

  #row(name: string, work: ClusterWork): Row {
    const { dim } = this.options.palette;
    const clock = dim(formatDuration(this.#now() - work.since).padEnd(4));
    return {
      state: work.wait === undefined ? 'running' : 'waiting',
      name: oneLine(name),
      text: `${clock}  ${work.status(this.#now()).join(dim(' · ')) || 'starting'}`,
    };
  }
}
