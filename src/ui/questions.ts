interface Screen<Item> {
  /** Removes what is drawn, so that a question can stand there. */
  clear(): void;
  draw(): void;
  show(item: Item): void;
}

/** Questions to a person while a screen is drawn, one after the other. Items that arrive meanwhile are shown after the answer. */
export class Queries<Item> {
  #delayed: Item[] | undefined;
  #last: Promise<unknown> = Promise.resolve();

  constructor(private readonly screen: Screen<Item>) {}

  /** Keeps an item for later if a question is on the screen. @returns whether it did */
  delay(item: Item): boolean {
    this.#delayed?.push(item);
    return this.#delayed !== undefined;
  }

  ask<Answer>(ask: () => Promise<Answer>): Promise<Answer> {
    const asked = this.#last.then(async () => {
      const delayed: Item[] = [];
      this.#delayed = delayed;
      this.screen.clear();
      try {
        return await ask();
      } finally {
        this.#delayed = undefined;
        this.screen.draw();
        for (const item of delayed) this.screen.show(item);
      }
    });
    this.#last = asked.catch(() => {});
    return asked;
  }

  /** Resolves when the last question is answered. */
  async answered(): Promise<void> {
    await this.#last;
  }
}
