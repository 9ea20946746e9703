/** Characters that web pages and word processors put in place of others. */
const kinds: readonly { readonly found: RegExp; readonly what: string; readonly correct: string }[] = [
  { found: /[\u2010-\u2015\u2212\uFE58\uFE63\uFF0D]/gu, what: 'a typographic dash', correct: '-' },
  { found: /[\u201C-\u201F\u00AB\u00BB\u2033\uFF02]/gu, what: 'a typographic quote', correct: '"' },
  { found: /[\u2018-\u201B\u2032\uFF07]/gu, what: 'a typographic quote', correct: "'" },
  { found: /[\u00A0\u2000-\u200A\u202F\u205F\u3000]/gu, what: 'a no-break space', correct: ' ' },
  { found: /[\u200B-\u200D\u2060\uFEFF\u00AD]/gu, what: 'an invisible character', correct: '' },
];

export interface Typographic {
  /** `a typographic dash (—, U+2014)` */
  readonly what: string;
  /** The text with the characters that were probably meant. */
  readonly correct: string;
}

/** Finds a Unicode look-alike of an ASCII character; `undefined` if there is none. */
export function typographicIn(text: string): Typographic | undefined {
  const [first] = kinds.flatMap(({ found, what }) => {
    const [character] = text.match(found) ?? [];
    return character === undefined ? [] : [{ what, character }];
  });
  if (first === undefined) return undefined;
  const { what, character } = first;
  const code = `U+${(character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0')}`;
  const shown =
    /\S/u.test(character) && !/[\u200B-\u200D\u2060\u00AD]/u.test(character) ? `${character}, ` : '';
  return {
    what: `${what} (${shown}${code})`,
    correct: kinds.reduce((whole, { found, correct }) => whole.replace(found, correct), text),
  };
}
