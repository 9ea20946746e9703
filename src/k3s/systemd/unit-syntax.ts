/** The syntax of systemd's unit files. @see man systemd.syntax */

export interface Directive {
  readonly section: string;
  readonly key: string;
  readonly value: string;
}

const malformedHeader = /^\[(?![^'"\\]*\]$)/;

export function hasMalformedHeader(text: string): boolean {
  return joinedLines(text).some((line) => malformedHeader.test(line));
}

/** The assignments of a unit or drop-in, up to a malformed section header, at which systemd stops reading. */
export function directivesIn(text: string): readonly Directive[] {
  const directives: Directive[] = [];
  let section = '';
  for (const line of joinedLines(text)) {
    if (malformedHeader.test(line)) break;
    if (line.startsWith('[')) section = line.slice(1, -1);
    const [, key, value = ''] = /^([\w-]+)[ \t]*=[ \t]*(.*)$/s.exec(line) ?? [];
    if (key !== undefined) directives.push({ section, key, value });
  }
  return directives;
}

/** A comment neither ends nor continues a line. An empty line ends it, and so does a blank after the backslash. */
function joinedLines(text: string): readonly string[] {
  return text
    .replace(/\r\n|\n\r|\r/g, '\n')
    .replace(/(?<![^\n])[ \t]*[#;][^\n]*\n?/g, '')
    .replace(/^\uFEFF/, '')
    .replace(/\\(?:\n|$)|(\\.)/gs, (_all, escaped?: string) => escaped ?? ' ')
    .split('\n')
    .map((line) => line.replace(/^[ \t]+|[ \t]+$/g, ''));
}

export interface UnitWord {
  readonly written: string;
  /** Without quotes and escapes. An unknown escape keeps its backslash. */
  readonly text: string;
  readonly hasOpenQuote: boolean;
  readonly hasUnknownEscape: boolean;
}

const wordPattern = /(?:[^ \t\r\n'"\\]|\\.?|'(?:[^'\\]|\\.?)*'?|"(?:[^"\\]|\\.?)*"?)+/gs;

const letterEscapes: Readonly<Record<string, string>> = {
  ...{ a: '\x07', b: '\b', f: '\f', n: '\n', r: '\r', s: ' ', t: '\t', v: '\v' },
  ...{ '\\': '\\', '"': '"', "'": "'" },
};

/** What follows a backslash in a C escape. No escape stands for NUL. */
const numericEscape =
  /x(?!00)[\da-fA-F]{2}|(?!000)[0-3][0-7]{2}|u(?!0000)[\da-fA-F]{4}|U(?!0{8})00(?:0[\da-fA-F]|10)[\da-fA-F]{4}/;

const pieces = {
  /** The value of a directive. Unlike in sh, escapes count in single quotes too. */
  directive: new RegExp(`\\\\(?:${numericEscape.source}|.?)|.`, 'gsu'),
  /** The value of a variable that `$NAME` splits: a backslash only protects the next character. */
  variable: /\\.?|./gsu,
};

export function unitWords(value: string, kind: keyof typeof pieces = 'directive'): readonly UnitWord[] {
  return (value.match(wordPattern) ?? []).map((written) => {
    // Several escapes can be the bytes of one character.
    const bytes: Buffer[] = [];
    let quote = '';
    let hasUnknownEscape = false;
    for (const piece of written.match(pieces[kind]) ?? []) {
      if (piece === quote) quote = '';
      else if (quote === '' && (piece === '"' || piece === "'")) quote = piece;
      else if (!piece.startsWith('\\')) bytes.push(Buffer.from(piece));
      else {
        const meant = kind === 'variable' ? Buffer.from(piece.slice(1)) : escapedBytes(piece.slice(1));
        hasUnknownEscape ||= meant === undefined;
        bytes.push(meant ?? Buffer.from(piece));
      }
    }
    return { written, text: Buffer.concat(bytes).toString(), hasOpenQuote: quote !== '', hasUnknownEscape };
  });
}

function escapedBytes(code: string): Buffer | undefined {
  const letter = letterEscapes[code];
  if (letter !== undefined) return Buffer.from(letter);
  if (!numericEscape.test(code)) return undefined;
  if (/^\d/.test(code)) return Buffer.of(Number.parseInt(code, 8));
  const number = Number.parseInt(code.slice(1), 16);
  return code.startsWith('x') ? Buffer.of(number) : Buffer.from(String.fromCodePoint(number));
}

/** The directives of `[Service]` with this key that follow the last empty one, which clears the list. */
export function listOf<One extends Directive>(directives: readonly One[], key: string): readonly One[] {
  const all = directives.filter((one) => one.section === 'Service' && one.key === key);
  return all.slice(all.findLastIndex(({ value }) => value === '') + 1);
}

/** The specifiers that fleet resolves in paths and variables, for a service name without `.service`. @see man systemd.unit */
export function specifiersOf(name: string): Readonly<Record<string, string>> {
  return { '%N': name, '%p': name, '%n': `${name}.service`, '%E': '/etc', '%t': '/run', '%S': '/var/lib' };
}

/** Other specifiers stay. */
export function withSpecifiers(text: string, name: string): string {
  return text.replace(/%./g, (found) => (found === '%%' ? '%' : (specifiersOf(name)[found] ?? found)));
}

/** The specifiers that `withSpecifiers` leaves, such as `%H`. */
export function otherSpecifiers(text: string): readonly string[] {
  return (text.match(/%[%A-Za-z\d]/g) ?? []).filter((found) => withSpecifiers(found, '') === found);
}
