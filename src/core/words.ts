/** How a program splits a line into words. A backslash that escapes nothing is kept. */
interface Dialect {
  /** The characters that a backslash escapes: unquoted, in double quotes and in single quotes. */
  readonly escapes: Readonly<Record<'' | '"' | "'", RegExp>>;
  /** A backslash at the end of a line joins it with the next. */
  readonly joinsLines?: true;
  /** A `#` ends the line, even in the middle of a word. */
  readonly comments?: true;
}

const anything = /[\s\S]/;
const nothing = /$^/;
const python: Dialect = { escapes: { '': anything, '"': /["\\]/, "'": nothing } };

const dialects = {
  /** Python's `shlex.split`: Ansible's commands, ssh arguments and `-e`. */
  python,
  /** The same with `comments=True`: the host lines of INI inventories. */
  'python with comments': { ...python, comments: true },
  /** POSIX sh without expansions. */
  sh: { escapes: { '': anything, '"': /["\\$`]/, "'": nothing }, joinsLines: true },
  /** OpenSSH's config files (`argv_split` in its misc.c). */
  ssh_config: { escapes: { '': /["'\\ ]/, '"': /["'\\]/, "'": /["'\\]/ } },
} satisfies Readonly<Record<string, Dialect>>;

/** The words of a line, each with its offset. */
export interface SplitLine {
  readonly words: readonly { readonly text: string; readonly at: number }[];
  /** The word that was cut off by a `#`, if any. */
  readonly cut?: string;
}

/** `undefined` when a quote is never closed, or, in the Python dialects, when nothing follows a backslash. */
export function splitLine(line: string, dialect: keyof typeof dialects): SplitLine | undefined {
  const { escapes, joinsLines, comments }: Dialect = dialects[dialect];
  const words: { text: string; at: number }[] = [];
  let word: { text: string; at: number } | undefined;
  let quote: '' | '"' | "'" = '';
  for (let at = 0; at < line.length; at += 1) {
    const character = line.charAt(at);
    if (quote === '' && /[ \t\r\n]/.test(character)) {
      word = undefined;
      continue;
    }
    if (quote === '' && character === '#' && comments) return { words, cut: word?.text };
    const next = line.charAt(at + 1);
    if (character === '\\' && joinsLines && next === '\n' && quote !== "'") {
      at += 1;
      continue;
    }
    if (word === undefined) {
      word = { text: '', at };
      words.push(word);
    }
    if (character === '\\' && escapes[quote].test(next)) {
      word.text += next;
      at += 1;
    } else if (character === '\\' && next === '' && dialect.startsWith('python')) return undefined;
    else if (character === quote) quote = '';
    else if (quote === '' && (character === '"' || character === "'")) quote = character;
    else word.text += character;
  }
  return quote === '' ? { words } : undefined;
}

/** The words of a line; `undefined` as for `splitLine`. */
export function splitWords(line: string, dialect: keyof typeof dialects): string[] | undefined {
  return splitLine(line, dialect)?.words.map(({ text }) => text);
}

/** Splits at commas, trims the parts and drops empty ones. */
export function commaParts(text: string): string[] {
  return text
    .split(',')
    .map((part) => part.trim())
    .filter((part) => part !== '');
}

/** `a`, `a and b`, `a, b and c`. */
export function listed(names: readonly string[], conjunction: 'and' | 'or' = 'and'): string {
  const last = names.at(-1) ?? '';
  return names.length < 2 ? last : `${names.slice(0, -1).join(', ')} ${conjunction} ${last}`;
}
