import type { Palette } from './color.ts';
import { type LiveContent, LiveList } from './live-list.ts';

/** A terminal with at most one live list, which is hidden during a prompt. Prompts run one after the other. */
export class LiveScreen {
  #content: LiveContent | undefined;
  #list: LiveList | undefined;
  #delayed: (() => void)[] | undefined;
  #lastPrompt: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly stream: NodeJS.WriteStream,
    private readonly palette: Palette,
  ) {}

  open(content: LiveContent | undefined): void {
    this.#content = content;
    this.#list = content && new LiveList(content, this.stream, this.palette);
  }

  close(how: 'finish' | 'remove'): void {
    this.#list?.[how]();
    this.open(undefined);
  }

  print(text: string): void {
    if (this.#list === undefined) this.stream.write(text);
    else this.#list.above(text);
  }

  /** Postpones output until the open prompt is answered. @returns false if no prompt is open */
  delay(show: () => void): boolean {
    this.#delayed?.push(show);
    return this.#delayed !== undefined;
  }

  ask<Answer>(ask: () => Promise<Answer>): Promise<Answer> {
    const asked = this.#lastPrompt.then(async () => {
      const delayed: (() => void)[] = [];
      this.#delayed = delayed;
      this.#list?.remove();
      this.#list = undefined;
      try {
        return await ask();
      } finally {
        this.#delayed = undefined;
        this.open(this.#content);
        for (const show of delayed) show();
      }
    });
    this.#lastPrompt = asked.catch(() => {});
    return asked;
  }

  /** Resolves when the last prompt is answered. */
  async answered(): Promise<void> {
    await this.#lastPrompt;
  }
}
