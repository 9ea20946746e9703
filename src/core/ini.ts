/** INI files as Python's configparser reads them. Inventories in INI have another syntax. */

export interface IniValue {
  readonly text: string;
  readonly line: number;
  /** A key without `=`. */
  readonly isBare: boolean;
}

export type IniSection = ReadonlyMap<string, IniValue>;

export interface IniOptions {
  /** Whether ` ;` begins a comment after a value. */
  readonly hasInlineComments?: boolean;
  /** Default: keys are converted to lower case. */
  readonly keepsCase?: boolean;
  /** Whether a line may be a key alone. Its text is empty. */
  readonly allowsBareKeys?: boolean;
}

/** The message never quotes the line, which may hold a password. */
export class IniError extends Error {
  constructor(
    message: string,
    readonly line: number,
  ) {
    super(message);
  }
}

const maxInheritedKeys = 100_000;

/**
 * The sections by name. Indented lines continue a value, and each section includes the keys of `DEFAULT`.
 * @throws IniError
 */
export function parseIni(text: string, options: IniOptions = {}): ReadonlyMap<string, IniSection> {
  const sections = new Map<string, Map<string, IniValue>>();
  let section: Map<string, IniValue> | undefined;
  let last: { readonly key: string; readonly indent: number } | undefined;
  let blankLines = 0;
  for (const [index, written] of text.split(/\r?\n/).entries()) {
    if (/^\s*[#;]/.test(written)) continue;
    const content = (options.hasInlineComments ? written.replace(/\s;.*/s, '') : written).trim();
    if (content === '') {
      blankLines += 1;
      continue;
    }
    const line = index + 1;
    const indent = written.search(/\S/);
    const continued = last !== undefined && indent > last.indent ? section?.get(last.key) : undefined;
    const [, heading] = /^\[(.+)\]/.exec(content) ?? [];
    if (last !== undefined && continued !== undefined) {
      section?.set(last.key, { ...continued, text: continued.text + '\n'.repeat(blankLines + 1) + content });
    } else if (heading !== undefined) {
      if (sections.has(heading) && heading !== 'DEFAULT') throw new IniError('a section is repeated', line);
      section = sections.get(heading) ?? new Map();
      sections.set(heading, section);
      last = undefined;
    } else {
      if (section === undefined) throw new IniError('a line precedes the first [section]', line);
      const [key, value] = keyAndValue(content, line, options);
      if (section.has(key)) throw new IniError('a key is repeated in its section', line);
      section.set(key, { text: value ?? '', line, isBare: value === undefined });
      last = { key, indent };
    }
    blankLines = 0;
  }
  const defaults = sections.get('DEFAULT') ?? new Map<string, IniValue>();
  const [first] = defaults.values();
  if (first !== undefined && defaults.size * sections.size > maxInheritedKeys)
    throw new IniError(`the sections inherit more than ${maxInheritedKeys} keys from [DEFAULT]`, first.line);
  return new Map([...sections].map(([name, values]) => [name, new Map([...defaults, ...values])]));
}

function keyAndValue(
  content: string,
  line: number,
  options: IniOptions,
): readonly [string, string | undefined] {
  const at = content.search(/[=:]/);
  if (at === 0 || (at < 0 && !options.allowsBareKeys))
    throw new IniError("a line is neither '[section]' nor 'key = value'", line);
  const key = at < 0 ? content : content.slice(0, at).trim();
  return [options.keepsCase ? key : key.toLowerCase(), at < 0 ? undefined : content.slice(at + 1).trim()];
}
