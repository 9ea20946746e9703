import type { LiveContent, Summary } from './live-content.ts';
import { LiveTask, type LiveTerminal } from './live-task.ts';
import { wrapProse } from './wrap.ts';

/**
 * A terminal with at most one live task, which makes way for text and prompts. listr2 starts and ends asynchronously, so all output
 * goes through one queue and keeps its order.
 */
export class LiveScreen {
  /** A line of its own below the live task. */
  notice = '';
  #content: LiveContent | undefined;
  #task: LiveTask | undefined;
  #queue: Promise<unknown> = Promise.resolve();
  #queued = 0;

  constructor(private readonly terminal: LiveTerminal) {}

  open(content: LiveContent): void {
    void this.#enqueue(async () => {
      await this.#hide();
      this.#content = content;
    });
  }

  /** Ends the live task. Its summary stays on the screen; without one, nothing does. */
  close(summary?: Summary): void {
    void this.#enqueue(async () => {
      if (summary !== undefined) this.#draw();
      this.#content = undefined;
      await this.#hide(summary);
    });
  }

  /** Prints text above the live task. */
  print(text: string): void {
    const { screen } = this.terminal;
    void this.aside(async () => screen.write(wrapProse(text, screen.columns)));
  }

  /** Draws nothing until the prompt is answered. Prompts run one after the other. */
  aside<Answer>(ask: () => Promise<Answer>): Promise<Answer> {
    return this.#enqueue(async () => {
      await this.#hide();
      return ask();
    });
  }

  /** Resolves when all prompts are answered and all text is written. */
  async flushed(): Promise<void> {
    while (this.#queued > 0) await this.#queue;
  }

  #enqueue<Result>(work: () => Promise<Result>): Promise<Result> {
    this.#queued += 1;
    const done = this.#queue.then(work).finally(() => {
      this.#queued -= 1;
      if (this.#queued === 0) this.#draw();
    });
    this.#queue = done.catch(() => {});
    return done;
  }

  #draw(): void {
    if (this.#content !== undefined)
      this.#task ??= new LiveTask(this.#content, () => this.notice, this.terminal);
  }

  async #hide(summary?: Summary): Promise<void> {
    await this.#task?.end(summary);
    this.#task = undefined;
  }
}
