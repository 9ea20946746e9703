import type { ClusterRow } from '../clusters/cluster-row.ts';
import type { ClustersEvent } from '../engine/clusters-event.ts';
import type { StampedEvent } from '../engine/event.ts';
import { ClustersTally } from './clusters-tally.ts';
import type { ClustersView } from './clusters-view.ts';
import { safeJson } from './json.ts';
import type { Sink } from './renderer.ts';

/** One JSON event per line: the events of each run, tagged with the cluster name, and the events of the whole command. */
export class ClustersJson implements ClustersView {
  readonly #tally = new ClustersTally();
  readonly #startedAt = new Map<string, number>();
  readonly #now: () => number;
  #since = 0;
  #sequence = 0;

  constructor(
    private readonly options: { readonly out: Sink; readonly command: string; readonly now?: () => number },
  ) {
    this.#now = options.now ?? Date.now;
  }

  begin(names: readonly string[]): void {
    this.#since = this.#now();
    this.#tally.begin(names.length);
    this.#emit({ kind: 'clusters-started', command: this.options.command, clusters: [...names] });
  }

  working(name: string): void {
    this.#startedAt.set(name, this.#now());
    this.#emit({ cluster: name, kind: 'cluster-started' });
  }

  event(name: string, event: StampedEvent): void {
    this.#write({ cluster: name, ...event });
  }

  ended(row: ClusterRow): void {
    const since = this.#startedAt.get(row.name) ?? this.#now();
    this.#startedAt.delete(row.name);
    this.#tally.ended(row);
    if (row.state === 'waiting' || row.state === 'working') return;
    const { name, state, inventory, labels, versions, nodes, drift, fault } = row;
    this.#emit({
      cluster: name,
      kind: 'cluster-finished',
      state,
      inventory,
      labels,
      versions: [...versions],
      ...(nodes === undefined ? {} : { nodes }),
      ...(drift === undefined ? {} : { drift }),
      ...(fault === undefined ? {} : { error: fault }),
      durationMs: this.#now() - since,
    });
  }

  paused(after: string, until?: Date): void {
    this.#emit({
      kind: 'clusters-paused',
      after,
      ...(until === undefined ? {} : { until: until.toISOString() }),
    });
  }

  stopping(): void {
    this.#tally.isInterrupted = true;
    this.#emit({ kind: 'clusters-stopping' });
  }

  stopped(rule: string): void {
    this.#tally.rule = rule;
    this.#emit({ kind: 'clusters-stopping', rule });
  }

  async end(): Promise<void> {
    const tally = this.#tally;
    this.#emit({
      kind: 'clusters-finished',
      status: tally.verdict,
      well: tally.count('well'),
      changed: tally.count('changed'),
      postponed: tally.count('postponed'),
      failed: tally.count('failed'),
      left: tally.left,
      durationMs: this.#now() - this.#since,
    });
  }

  #emit(event: ClustersEvent): void {
    this.#sequence += 1;
    this.#write({ ...event, at: new Date(this.#now()).toISOString(), sequence: this.#sequence });
  }

  #write(event: object): void {
    this.options.out.write(`${safeJson(event)}\n`);
  }
}
