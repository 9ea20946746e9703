/** Text that is already valid POSIX sh. Only `sh` and `raw` make it, so nothing else can reach a host's shell unquoted. */
export class ShellScript {
  constructor(readonly text: string) {}

  toString(): string {
    return this.text;
  }
}

/**
 * One word for a POSIX shell, in single quotes (`$'…'` is wrong under dash). The only place in fleet that quotes.
 * @throws RangeError for a NUL byte, which no shell word can hold.
 */
export function quote(word: string): string {
  if (word.includes('\0')) throw new RangeError('a shell word cannot hold a NUL byte');
  if (/^[A-Za-z0-9_/:=.,@%+-]+$/.test(word)) return word;
  return `'${word.replaceAll("'", `'\\''`)}'`;
}

type Interpolated = string | number | ShellScript | readonly (string | number | ShellScript)[];

/**
 * A shell script from a template: every interpolated string is quoted as one word, every array as that many words,
 * and a nested `ShellScript` is inserted unquoted: sh`install -m ${mode} ${from} ${to}`.
 */
export function sh(strings: TemplateStringsArray, ...values: readonly Interpolated[]): ShellScript {
  return new ShellScript(
    strings.reduce((text, part, index) => {
      const value = values[index - 1];
      return `${text}${value === undefined ? '' : interpolate(value)}${part}`;
    }),
  );
}

/** A script written by the user (a `shell` step, a file). It is run as it is. */
export function raw(text: string): ShellScript {
  return new ShellScript(text);
}

/** Joins scripts with newlines. */
export function lines(...scripts: readonly ShellScript[]): ShellScript {
  return new ShellScript(scripts.map((script) => script.text).join('\n'));
}

function interpolate(value: Interpolated): string {
  if (value instanceof ShellScript) return value.text;
  if (typeof value === 'string') return quote(value);
  if (typeof value === 'number') return String(value);
  return value.map((item) => interpolate(item)).join(' ');
}

/**
 * A query that often runs for many subjects (files, kernel parameters). Queries of the same kind share one subshell, and
 * programs that take several subjects run once for all of them.
 */
export interface AskedOfMany {
  /** The subject: `$p` in `each`. */
  readonly about: string;
  /** Runs once, with all subjects as `"$@"`, which it must not change. */
  readonly before?: ShellScript;
  /** Runs for each subject. It must neither exit nor exec, and its messages must name the subject. */
  readonly each: ShellScript;
}

/** The script for a single subject. */
export function alone({ about, before, each }: AskedOfMany): ShellScript {
  return lines(sh`p=${about}`, ...(before === undefined ? [] : [sh`set -- "$p"`, before]), each);
}
