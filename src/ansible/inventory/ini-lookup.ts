import { IniError, type IniSection, parseIni } from '../../core/ini.ts';
import { Secret } from '../../core/secrets/secret.ts';
import { truthOf } from '../../core/truth.ts';
import { TemplateError } from '../jinja/error.ts';
import { toText } from '../jinja/python-text.ts';
import { compileRegex, firstMatch } from '../jinja/regex.ts';
import { argumentError } from '../jinja/signatures.ts';

type Options = ReadonlyMap<string, unknown>;

/** Reads a local file in an encoding. @throws TemplateError */
type ReadFile = (name: string, encoding: string) => { readonly text: string; readonly encrypted: boolean };

/** The limit of Python's configparser. */
const MAX_INTERPOLATION_DEPTH = 10;
/** Nested references multiply the length of a value. */
const MAX_VALUE_LENGTH = 1024 * 1024;

/** `lookup('ini', key, file=…, section=…)`. Errors quote nothing from the file, which may hold passwords. */
export function iniLookup(terms: readonly unknown[], named: Options, read: ReadFile): readonly unknown[] {
  const options = new Map(named);
  return terms.flatMap((term) => {
    // Options are often written in the term, `user section=db file=a.ini`, and then hold for later terms too.
    const [key = '', ...inline] = toText(term)
      .trim()
      .split(/\s+(?=\w+=)/);
    if (key.includes('=')) throw failed('needs a key before the options in its term');
    for (const pair of inline)
      options.set(pair.slice(0, pair.indexOf('=')), pair.slice(pair.indexOf('=') + 1));
    const unknown = argumentError('lookup', 'ini', 0, options.keys());
    if (unknown !== undefined) throw new TemplateError('failed', unknown);
    return valuesOf(key, options, read);
  });
}

function valuesOf(key: string, options: Options, read: ReadFile): readonly unknown[] {
  const text = (name: string, usual: string): string => toText(options.get(name) ?? usual);
  const flag = (name: string, usual = false): boolean => truthOf(options.get(name) ?? usual) === true;
  const [file, type] = [text('file', 'ansible.ini'), text('type', 'ini')];
  if (type !== 'ini' && type !== 'properties')
    throw failed(`takes the type ini or properties, not '${type}'`);
  const content = read(file, text('encoding', 'utf-8'));
  const name = type === 'ini' ? text('section', 'global') : 'java_properties';
  const heading = type === 'ini' ? '' : `[${name}]\n`;
  const keepsCase = flag('case_sensitive');
  let section: IniSection | undefined;
  try {
    const allowsBareKeys = flag('allow_no_value') || flag('allow_none');
    section = parseIni(heading + content.text, { keepsCase, allowsBareKeys }).get(name);
  } catch (error) {
    if (!(error instanceof IniError)) throw error;
    throw failed(`cannot read line ${error.line - (heading === '' ? 0 : 1)} of ${file}: ${error.message}`);
  }
  if (section === undefined && name !== 'DEFAULT') throw failed(`finds no section '${name}' in ${file}`);
  const entry = (written: string): ReturnType<IniSection['get']> =>
    section?.get(keepsCase ? written : written.toLowerCase());
  const result = (written: string): string | Secret => {
    const value = flag('interpolation', true)
      ? interpolated(written, (other) => entry(other)?.text)
      : written;
    return content.encrypted ? new Secret(value) : value;
  };
  if (flag('re')) {
    const pattern = compileRegex(key);
    return [...(section ?? [])].flatMap(([other, value]) =>
      firstMatch(pattern, other, true) === null ? [] : [result(value.text)],
    );
  }
  const found = entry(key);
  if (found === undefined) return [options.get('default') ?? ''].flat();
  return found.isBare ? [] : [result(found.text)];
}

/** Replaces `%(key)s` with the value of that key, and `%%` with `%`. */
function interpolated(text: string, textOf: (key: string) => string | undefined, depth = 0): string {
  if (depth > MAX_INTERPOLATION_DEPTH) throw failed('finds %(key)s nested too deeply, or in a loop');
  let length = text.length;
  return text.replace(/%(?:%|\(([^)]+)\)s)?/g, (whole, key?: string) => {
    if (whole === '%%') return '%';
    const value = key === undefined ? undefined : textOf(key);
    if (value === undefined)
      throw failed(
        'finds a % that begins neither %% nor %(key)s of its section; interpolation=false keeps it',
      );
    const replaced = interpolated(value, textOf, depth + 1);
    length += replaced.length;
    if (length > MAX_VALUE_LENGTH)
      throw new TemplateError('limit', "lookup('ini') makes a value above 1 MiB");
    return replaced;
  });
}

function failed(message: string): TemplateError {
  return new TemplateError('failed', `lookup('ini') ${message}`);
}
