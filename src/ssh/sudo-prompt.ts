import { PasswordPrompt } from './password-prompt.ts';

/** Enough for any prompt; a longer line is not kept whole. */
const LINE_LIMIT = 4096;

/**
 * Detects the password prompts on sudo's stderr. sudo prints the text of `-p` alone. sudo-rs adds PAM's prompt to it
 * (`[sudo: TEXT] Password: `), so the rest of that line is part of the same prompt. PAM modules may also print prompts without the text.
 */
export class SudoPrompt {
  /** The current line, after the last occurrence of the text. */
  #rest = '';
  #lineHasText = false;
  readonly #pamPrompt: PasswordPrompt;

  /** @param text the argument of `sudo -p` */
  constructor(
    private readonly text: string,
    private readonly onPrompt: () => void,
  ) {
    this.#pamPrompt = new PasswordPrompt(onPrompt);
  }

  feed(bytes: Buffer): void {
    for (const piece of bytes.toString('latin1').split(/(?<=\n)/)) {
      const parts = (this.#rest + piece).split(this.text);
      for (let found = 1; found < parts.length; found += 1) this.onPrompt();
      const endsLine = piece.endsWith('\n');
      this.#lineHasText = !endsLine && (this.#lineHasText || parts.length > 1);
      this.#rest = endsLine ? '' : (parts.at(-1) ?? '').slice(-LINE_LIMIT);
      // A line break resets the detector's current line.
      this.#pamPrompt.feed(Buffer.from(this.#lineHasText ? '\n' : piece, 'latin1'));
    }
  }

  stop(): void {
    this.#pamPrompt.stop();
  }
}

/** sudo's output without the text of `-p`, for error messages. */
export function withoutPromptText(output: string, text: string): string {
  return output.replaceAll(`[sudo: ${text}] `, '').replaceAll(text, '');
}
