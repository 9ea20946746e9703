import { visible } from '../core/terminal-text.ts';
import { oneLine } from '../core/wording.ts';
import type { StampedEvent } from '../engine/event.ts';
import { problemIn, type ShownProblem } from '../engine/events/event-error.ts';
import type { Palette } from './color.ts';
import { problemsView, problemView } from './problem-view.ts';
import type { Renderer, Sink } from './renderer.ts';

export interface AdhocOptions {
  /** For the hosts' output. */
  readonly out: Sink;
  readonly outPalette: Palette;
  /** For errors and warnings. */
  readonly err: Sink;
  readonly errPalette: Palette;
  /** Leaves out the host's name before each line. */
  readonly isOneHost: boolean;
}

/** `fleet run`: each host's output when it is done, with the host's name before every line. */
export class AdhocRenderer implements Renderer {
  readonly #errors: ShownProblem[] = [];

  constructor(private readonly options: AdhocOptions) {}

  handle(event: StampedEvent): void {
    const { err, errPalette } = this.options;
    const problem = problemIn(event);
    if (problem !== undefined) this.#errors.push(problem);
    if (event.kind === 'message') this.#print(event.host, event.text);
    else if (event.kind === 'warning') err.write(`${problemView(event, errPalette, 'warning')}\n`);
    else if (event.kind === 'task-finished') {
      if (event.output !== undefined && event.output.trim() !== '') this.#print(event.host, event.output);
      else if (event.status !== 'failed') this.#print(event.host, `${event.status}: ${event.because}`);
    } else if (event.kind === 'run-finished' && this.#errors.length > 0)
      err.write(`${problemsView(this.#errors, errPalette)}\n`);
  }

  async end(): Promise<void> {}

  #print(host: string, text: string): void {
    const { out, outPalette, isOneHost } = this.options;
    const prefix = isOneHost ? '' : `${outPalette.bold(`${oneLine(host)}:`)} `;
    for (const line of visible(text).trimEnd().split('\n')) out.write(`${prefix}${line}\n`);
  }
}
