import { inspect } from 'node:util';
import { orElse } from '../or-else.ts';
import { keepingFloats, WholeFloat } from '../whole-float.ts';
import { jsonText } from '../whole-number.ts';
import { commonWords } from './common-words.ts';
import { base64Forms, formsOf } from './secret-forms.ts';
import { MASK, secretSpans } from './secret-places.ts';
import {
  afterLabelPattern,
  anyOf,
  byLine,
  isWordLike,
  type Origin,
  WORD_END,
  wordStartPattern,
} from './secret-search.ts';

export type { Origin } from './secret-search.ts';

interface SecretDetails {
  /** The original value, if it is not a string: a password may be a number. */
  readonly plain?: unknown;
  /** For a text that is secret only in parts, such as a command with a password: the text with those parts replaced. */
  readonly shown?: string;
  /** The secret parts that `shown` masks. */
  readonly parts?: readonly string[];
}

/**
 * A value that must not be shown. It prints as `[secret]` wherever it is stringified, logged, inspected or
 * serialised; only `reveal()` gives the text, and only code that writes to a host or a 0600 file calls it.
 */
export class Secret {
  readonly #text: string;
  readonly #details: SecretDetails;

  constructor(text: string, details: SecretDetails = {}) {
    this.#text = text;
    this.#details = details;
  }

  reveal(): string {
    return this.#text;
  }

  /** The YAML value: the string, a number or a boolean. As sensitive as `reveal()`. */
  get plain(): unknown {
    return this.#details.plain ?? this.#text;
  }

  /** A copy with another `plain` value, such as a string that must not be templated. */
  standingFor(plain: unknown): Secret {
    return new Secret(this.#text, { ...this.#details, plain });
  }

  /** Whether only parts of the text are secret. */
  get isPartial(): boolean {
    return this.#details.shown !== undefined;
  }

  /** The substrings that must be masked. */
  get parts(): readonly string[] {
    return this.#details.parts ?? [this.#text];
  }

  toString(): string {
    return this.#details.shown ?? MASK;
  }

  toJSON(): string {
    return this.toString();
  }

  [inspect.custom](): string {
    return this.toString();
  }
}

/** The text of a value that may be a Secret; only for code that hands it to a host. */
export function reveal(value: string | Secret): string {
  return value instanceof Secret ? value.reveal() : value;
}

/** Plain data with each Secret in it replaced, at any depth. */
export function withSecretsAs(value: unknown, replaced: (secret: Secret) => unknown): unknown {
  if (value instanceof Secret) return replaced(value);
  if (
    value === null ||
    typeof value !== 'object' ||
    value instanceof Uint8Array ||
    value instanceof WholeFloat
  )
    return value;
  const copy = Array.isArray(value)
    ? value.map((item) => withSecretsAs(item, replaced))
    : Object.fromEntries(Object.entries(value).map(([key, item]) => [key, withSecretsAs(item, replaced)]));
  return keepingFloats(value, copy);
}

/** The Secrets in plain data. */
export function secretsIn(value: unknown): readonly Secret[] {
  const found: Secret[] = [];
  withSecretsAs(value, (secret) => found.push(secret));
  return found;
}

/** Wraps a string that contains secrets, such as a config file or arguments, in a Secret that masks only those. Otherwise returns `plain`. */
export function withHiddenParts(text: string, plain: unknown = text): unknown {
  const spans = secretSpans(text);
  if (spans.length === 0) return plain;
  let shown = '';
  let at = 0;
  for (const [from, to] of spans) {
    shown += text.slice(at, from) + MASK;
    at = to;
  }
  const parts = spans.flatMap(([from, to]) => printedForms(text.slice(from, to)));
  return new Secret(text, { plain, shown: shown + text.slice(at), parts });
}

/** Masks further secrets in the visible part of a Secret. */
export function withMoreHidden(secret: Secret): Secret {
  const more = withHiddenParts(String(secret));
  if (!(more instanceof Secret)) return secret;
  const parts = [...secret.parts, ...more.parts.filter((part) => !part.includes(MASK))];
  return new Secret(secret.reveal(), { plain: secret.plain, shown: String(more), parts });
}

/** Plain data with the values of its Secrets, for a host. */
export function withSecretsRevealed(value: unknown): unknown {
  return withSecretsAs(value, (secret) => secret.plain);
}

/** JSON with Secrets revealed. If there are any, the result is a Secret that masks only their values. */
export function jsonOf(value: unknown, write: (data: unknown) => string = jsonText): string | Secret {
  const secrets = secretsIn(value);
  const text = write(withSecretsRevealed(value));
  if (secrets.length === 0) return text;
  return new Secret(text, { shown: jsonText(value), parts: secrets.flatMap(({ parts }) => parts) });
}

/** A secret as written in a file, and without its quotes and escapes. Programs may also print the decoded password of a URL. */
function printedForms(written: string): readonly string[] {
  const [, quote = '', inner = written] = /^(["'])([\s\S]*)\1$/.exec(written) ?? [];
  const plain = quote === "'" ? inner.replaceAll("''", "'") : quote === '"' ? unescaped(inner) : inner;
  return [...new Set([inner, plain, decoded(plain)])].filter((form) => form !== '');
}

function unescaped(text: string): string {
  return orElse(() => String(JSON.parse(`"${text}"`)), text.replace(/\\(.)/g, '$1'));
}

function decoded(text: string): string {
  return orElse(() => decodeURIComponent(text), text);
}

/** Base64 over several lines, as `base64` and `openssl` wrap it; the line ends as they are, or as JSON writes them. */
const WRAPPED = /(?<![A-Za-z0-9+/])[A-Za-z0-9+/]{40,}(?:(?:\r?\n[ \t]*|\\r\\n|\\n)[A-Za-z0-9+/]+)+/g;
const LINE_END = /(\r?\n[ \t]*|\\r\\n|\\n)/;

/**
 * The last line of defence: masks known secrets in text for the terminal, a log or the journal. Values that fleet knows to be
 * secret are `Secret`s and mask themselves. docs/internals.md has the rule for which secret is searched where, and why.
 */
export class Redactor {
  readonly #known = new Set<string>();
  readonly #names = new Set<string>();
  /** The base64 forms, which programs wrap at any line width. */
  readonly #encoded = new Set<string>();
  #patterns = new Map<Origin, RegExp | undefined>();

  add(secret: Secret | string): void {
    for (const text of typeof secret === 'string' ? [secret] : secret.parts) this.#register(text);
  }

  #register(text: string): void {
    if (this.#known.has(text)) return;
    const rows = text.split(/\r?\n/);
    const inside = withHiddenParts(text);
    const parts = inside instanceof Secret ? inside.parts.filter((part) => part !== text) : [];
    for (const part of parts) this.#register(part);
    // For a config file, register the secrets in it, not every line.
    const isConfig = rows.length > 1 && parts.length > 0;
    const pieces = isConfig ? [text] : [text, text.trim(), ...rows, ...rows.map((row) => row.trim())];
    for (const piece of pieces) {
      if (piece.trim() === '' || this.#known.has(piece)) continue;
      this.#known.add(piece);
      this.#patterns = new Map();
    }
  }

  /** Names of hosts, groups and variables. They stay readable, also where a secret equals them or is a part of them. */
  keepNames(names: Iterable<string>): void {
    for (const name of names) this.#names.add(name);
    this.#patterns = new Map();
  }

  /** The text with every known secret replaced by `[secret]`. */
  mask(text: string, origin: Origin = 'outside'): string {
    if (this.#known.size === 0) return text;
    if (origin === 'error') return byLine(text, (part, from) => this.mask(part, from));
    const pattern = this.#patternFor(origin);
    const masked =
      pattern === undefined
        ? text
        : text.replace(pattern, (found: string, ...groups: unknown[]) => {
            const { name, before = '' } = (groups.at(-1) ?? {}) as { name?: string; before?: string };
            return name === undefined ? `${before}${MASK}` : found;
          });
    return this.#encoded.size === 0 ? masked : masked.replace(WRAPPED, (lines) => this.#maskWrapped(lines));
  }

  #patternFor(origin: Origin): RegExp | undefined {
    if (!this.#patterns.has(origin)) this.#patterns.set(origin, this.#makePattern(origin));
    return this.#patterns.get(origin);
  }

  #makePattern(origin: Origin): RegExp | undefined {
    const known = [...this.#known];
    const searched = known.filter((text) => this.#isSearched(text, origin));
    const [words, marked] = [searched.filter(isWordLike), searched.filter((text) => !isWordLike(text))];
    for (const text of searched) for (const form of base64Forms(text)) this.#encoded.add(form);
    const names = [...this.#names].filter((name) => searched.some((text) => name.includes(text)));
    const alternatives = [
      names.length === 0 ? '' : `(?<![A-Za-z0-9_])(?<name>${anyOf(names)})(?![A-Za-z0-9_])`,
      origin === 'name' ? '' : afterLabelPattern(known.flatMap(formsOf)),
      marked.length === 0 ? '' : anyOf(marked.flatMap((text) => [...formsOf(text), ...base64Forms(text)])),
      words.length === 0 ? '' : anyOf(words.flatMap(base64Forms)),
      words.length === 0 ? '' : wordStartPattern(words) + WORD_END,
    ].filter((part) => part !== '');
    return alternatives.length === 0 ? undefined : new RegExp(alternatives.join('|'), 'g');
  }

  /** Whether a secret is masked everywhere. Other secrets are masked only after a label such as `password=`. */
  #isSearched(text: string, origin: Origin): boolean {
    if (text.length < 4 || /^\d{1,5}$/.test(text)) return false;
    if (commonWords.has(text.toLowerCase()) || this.#names.has(text)) return false;
    if (origin === 'outside') return true;
    // Host names and versions do not look like long random strings.
    return origin === 'own' ? !/^[A-Za-z]{1,15}$/.test(text) : text.length >= 16;
  }

  /** Masks secrets in wrapped base64, also across a line end. */
  #maskWrapped(lines: string): string {
    const pieces = lines.split(LINE_END);
    const joined = pieces.filter((_, index) => index % 2 === 0).join('');
    const hidden = [...this.#encoded].flatMap((form) => rangesOf(joined, form));
    if (hidden.length === 0) return lines;
    let shown = '';
    let at = 0;
    for (const [index, piece] of pieces.entries()) {
      if (index % 2 === 1) {
        shown += piece;
        continue;
      }
      const isHidden = Array.from(piece, (_, place) =>
        hidden.some(([from, to]) => at + place >= from && at + place < to),
      );
      shown += [...piece]
        .map((letter, place) =>
          isHidden[place] !== true ? letter : isHidden[place - 1] === true ? '' : MASK,
        )
        .join('');
      at += piece.length;
    }
    return shown;
  }

  /**
   * A deep copy of plain data with every string in it masked. Secrets become their mask, and keys stay.
   * @param originOf the origin of the strings under a key
   */
  maskDeep<T>(value: T, originOf: (key: string) => Origin = () => 'outside'): T {
    return this.#maskDeep(value, 'outside', originOf) as T;
  }

  #maskDeep(value: unknown, origin: Origin, originOf: (key: string) => Origin): unknown {
    if (typeof value === 'string') return this.mask(value, origin);
    if (value instanceof Secret) return value.toJSON();
    if (value instanceof Date) return value.toJSON();
    if (value === null || typeof value !== 'object' || value instanceof WholeFloat) return value;
    if (Array.isArray(value))
      return keepingFloats(
        value,
        value.map((item) => this.#maskDeep(item, origin, originOf)),
      );
    const copy: Record<string, unknown> = { ...value };
    for (const key of Object.keys(copy))
      if (copy[key] !== undefined) copy[key] = this.#maskDeep(copy[key], originOf(key), originOf);
    return keepingFloats(value, copy);
  }
}

function rangesOf(text: string, part: string): readonly (readonly [from: number, to: number])[] {
  const places: [number, number][] = [];
  for (let at = text.indexOf(part); at >= 0; at = text.indexOf(part, at + 1))
    places.push([at, at + part.length]);
  return places;
}
