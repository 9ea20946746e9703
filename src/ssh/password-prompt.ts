/** Time without output before an unknown prompt counts as one: the text may be the first half of a message. */
const QUIET_PERIOD_MS = 1000;

/** The prompts of PAM, sudo, su and doas in English and German. */
const KNOWN_PROMPT = /(password|passwort|passphrase)[^\n]*:\s*$/i;

/**
 * Colons as bytes: the plain one, the full-width one (UTF-8, GBK, Big5) and the Khmer one. A no-break space may precede the colon.
 */
const COLONS = [
  ':',
  ...['：', '៖'].map((colon) => Buffer.from(colon).toString('latin1')),
  '\xa3\xba',
  '\xa1\x47',
];

/** An unfinished line that ends with a colon, in any language and encoding: probably a prompt. */
const ANY_PROMPT = new RegExp(`^.*\\S.*(?:${COLONS.join('|')})[ \\t\\xa0\\xc2]*$`);

/** Prompts for something other than a password, and the beginning of a message (`su: `, `[sudo: `). */
const NOT_FOR_PASSWORD =
  /\b(code|otp|token|pin|role|level|login|user ?name|yes\/no|response)\b|^\s*[-[]?(su|sudo|doas|env|\w*sh):\s*$/i;

/**
 * Detects a password prompt. fleet runs the program in the C locale, but PAM modules may have custom prompts, in any
 * language.
 */
export class PasswordPrompt {
  #line = '';
  #quietTimer: NodeJS.Timeout | undefined;

  constructor(private readonly onPrompt: () => void) {}

  feed(bytes: Buffer): void {
    clearTimeout(this.#quietTimer);
    this.#line = (this.#line + bytes.toString('latin1')).split('\n').at(-1)?.slice(-1000) ?? '';
    if (KNOWN_PROMPT.test(this.#line)) this.#prompted();
    else if (ANY_PROMPT.test(this.#line) && !NOT_FOR_PASSWORD.test(this.#line))
      this.#quietTimer = setTimeout(() => this.#prompted(), QUIET_PERIOD_MS);
  }

  /** Cancels the detection: later output is not a prompt. */
  stop(): void {
    clearTimeout(this.#quietTimer);
  }

  #prompted(): void {
    this.#line = '';
    this.onPrompt();
  }
}
