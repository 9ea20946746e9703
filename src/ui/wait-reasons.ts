import { messageKey, PrintedMessages } from '../core/repeated-messages.ts';

/** A reason that passes sooner is part of a normal start, and gets no line. */
export const NEW_REASON_MS = 2_000;

/** Decides when one wait prints its reason: once, when it has lasted for a moment. */
export class WaitReasons {
  readonly printed = new PrintedMessages();
  #present = '';
  #timer: NodeJS.Timeout | undefined;

  constructor(private readonly print: (text: string) => void) {}

  update(text: string): void {
    const isSame = messageKey(text) === messageKey(this.#present);
    this.#present = text;
    if (isSame) return;
    this.stop();
    this.#timer = setTimeout(() => {
      if (this.printed.has(this.#present)) return;
      this.printed.add(this.#present);
      this.print(this.#present);
    }, NEW_REASON_MS).unref();
  }

  stop(): void {
    clearTimeout(this.#timer);
  }
}
