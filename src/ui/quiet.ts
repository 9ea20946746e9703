import type { StampedEvent } from '../engine/event.ts';
import { problemIn, type ShownProblem } from '../engine/events/event-error.ts';
import type { Palette } from './color.ts';
import { problemsView } from './problem-view.ts';
import type { Renderer, Sink } from './renderer.ts';

/** Prints only the errors, when the run has ended. */
export class QuietRenderer implements Renderer {
  readonly #errors: ShownProblem[] = [];

  constructor(private readonly options: { readonly out: Sink; readonly palette: Palette }) {}

  handle(event: StampedEvent): void {
    const problem = problemIn(event);
    if (problem !== undefined) this.#errors.push(problem);
    if (event.kind !== 'run-finished' || this.#errors.length === 0) return;
    this.options.out.write(`${problemsView(this.#errors, this.options.palette)}\n`);
    this.#errors.length = 0;
  }

  async end(): Promise<void> {}
}
