import { rmSync } from 'node:fs';
import { kept } from '../core/once-per.ts';
import type { StampedEvent } from '../engine/event.ts';
import { type Tree, withRelativePaths } from './checkout.ts';
import { failureOf, type Job, type JobResult, type PerformJob, type Tip } from './job.ts';

export type ToChild =
  | { readonly tree: Tree; readonly settings: unknown }
  | { readonly id: number; readonly job: Job; readonly tip?: Tip }
  | { readonly stop: number };

export type FromChild = { readonly id: number } & (
  | { readonly event: StampedEvent }
  | { readonly result: JobResult }
);

/** Answers the messages of `JobProcesses`, in the process that it has started. */
export class JobServer<Settings> {
  readonly #stops = new Map<number, AbortController>();
  #perform: PerformJob | undefined;
  #tree: Tree | undefined;

  /** @param prepare is called once, in the worker's directory */
  constructor(
    private readonly prepare: (settings: Settings, tree: Tree) => PerformJob,
    private readonly send: (message: FromChild) => void,
  ) {}

  async receive(message: ToChild): Promise<void> {
    if ('stop' in message) return this.#stops.get(message.stop)?.abort();
    if ('tree' in message) return this.#enter(message.tree, message.settings as Settings);
    const { id, job, tip } = message;
    const { signal } = kept(this.#stops, id, () => new AbortController());
    const result = await this.#perform?.(job, { signal, tip, emit: (event) => this.#answer({ id, event }) });
    this.#stops.delete(id);
    if (result !== undefined) this.#answer({ id, result });
  }

  /** In place of a worker that was killed. */
  removeTree(): void {
    if (this.#tree !== undefined) rmSync(this.#tree.root, { recursive: true, force: true });
  }

  #enter(tree: Tree, settings: Settings): void {
    this.#tree = tree;
    try {
      this.#perform = this.prepare(settings, tree);
    } catch (error) {
      this.#perform = async () => failureOf(error);
    }
  }

  #answer(message: FromChild): void {
    this.send(this.#tree ? withRelativePaths(message, this.#tree) : message);
  }
}
