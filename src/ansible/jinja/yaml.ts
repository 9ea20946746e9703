import { compareText } from './compare.ts';
import { TemplateError } from './error.ts';
import { repr, toText } from './python-text.ts';
import { dictEntries, isMapping, isNumber, typeName, Undefined } from './value.ts';
import { limitValue } from './value-limit.ts';
import { resolvePlain } from './yaml-scalar.ts';

export interface YamlStyle {
  readonly indent: number;
  /** Beyond this column lines are broken at blanks. */
  readonly width: number;
  /** `block`: one item per line. `flow`: `[a, b]`. `auto`, PyYAML's default: flow style for the innermost collections only. */
  readonly flow: 'block' | 'flow' | 'auto';
  readonly sortKeys: boolean;
  /** Whether it begins with `---`. */
  readonly hasStart: boolean;
}

/** YAML as PyYAML's `dump` writes it: sorted keys, lists not indented below their key, long texts folded. */
export function dumpYaml(value: unknown, given: Partial<YamlStyle>): string {
  const style: YamlStyle = { indent: 2, width: 80, flow: 'auto', sortKeys: true, hasStart: false, ...given };
  limitValue(value);
  const start = style.hasStart ? '--- ' : '';
  const text = inline(value, style, start.length, style.indent);
  if (text !== undefined) return `${start}${text}\n`;
  return (style.hasStart ? '---\n' : '') + block(value, style, 0, 0);
}

/** A value that starts on the line of its key; `undefined` for a block. */
function inline(value: unknown, style: YamlStyle, column: number, indent: number): string | undefined {
  const isInline =
    isScalar(value) || isEmpty(value) || style.flow === 'flow' || (style.flow === 'auto' && isFlat(value));
  return isInline ? flow(value, style, { column, indent, width: style.width }) : undefined;
}

function isScalar(value: unknown): boolean {
  return !Array.isArray(value) && !isMapping(value);
}

function isEmpty(value: unknown): boolean {
  return (
    (Array.isArray(value) && value.length === 0) || (isMapping(value) && dictEntries(value).length === 0)
  );
}

function isFlat(value: unknown): boolean {
  if (Array.isArray(value)) return value.every(isScalar);
  return isMapping(value) && dictEntries(value).every(([, item]) => isScalar(item));
}

function entriesOf(value: unknown, style: YamlStyle): [string, unknown][] {
  if (!isMapping(value)) return [];
  const entries = dictEntries(value).map(([key, item]): [string, unknown] => [scalar(key), item]);
  return style.sortKeys ? entries.sort(([a], [b]) => compareText(unquote(a), unquote(b))) : entries;
}

function unquote(text: string): string {
  return text.startsWith("'") ? text.slice(1, -1) : text;
}

function flow(
  value: unknown,
  style: YamlStyle,
  position: Required<Omit<Position, 'inFlow'>> & Position,
): string {
  if (isScalar(value)) return scalar(value, position);
  const { column, indent, width } = position;
  if (indent > 60 * style.indent) throw new TemplateError('limit', 'the value is nested too deeply for YAML');
  const isList = Array.isArray(value);
  const entries = isList
    ? value.map((item): [string, unknown] => ['', item])
    : entriesOf(value, style).map(([key, item]): [string, unknown] => [`${key}: `, item]);
  const parts: string[] = [];
  let at = column;
  const write = (text: string): void => {
    parts.push(text);
    at = text.includes('\n') ? text.length - text.lastIndexOf('\n') - 1 : at + text.length;
  };
  write(isList ? '[' : '{');
  for (const [index, [key, item]] of entries.entries()) {
    if (index > 0) write(',');
    write((at > width ? `\n${' '.repeat(indent)}` : index > 0 ? ' ' : '') + key);
    write(flow(item, style, { column: at, indent: indent + style.indent, width, inFlow: true }));
  }
  return parts.join('') + (isList ? ']' : '}');
}

function block(value: unknown, style: YamlStyle, column: number, depth: number): string {
  if (depth > 60) throw new TemplateError('limit', 'the value is nested too deeply for YAML');
  const step = style.indent;
  const pad = ' '.repeat(column);
  if (Array.isArray(value)) {
    return value
      .map((item) => {
        const text = inline(item, style, column + 2, column + step);
        if (text !== undefined) return `${pad}- ${text}\n`;
        return `${pad}-${' '.repeat(step - 1)}${block(item, style, column + step, depth + 1).slice(column + step)}`;
      })
      .join('');
  }
  return entriesOf(value, style)
    .map(([key, item]) => {
      const text = inline(item, style, column + key.length + 2, column + step);
      if (text !== undefined) return `${pad}${key}: ${text}\n`;
      return `${pad}${key}:\n${block(item, style, Array.isArray(item) ? column : column + step, depth + 1)}`;
    })
    .join('');
}

/** The first column of a scalar, and the indentation of its other lines. */
interface Position {
  readonly column?: number;
  readonly indent?: number;
  readonly width?: number;
  readonly inFlow?: boolean;
}

function scalar(value: unknown, position: Position = {}): string {
  if (value instanceof Undefined) throw value.error();
  if (value === null || value === undefined) return 'null';
  if (typeof value === 'boolean') return String(value);
  // YAML needs a point in a number with an exponent, and one before infinity.
  if (isNumber(value))
    return repr(value)
      .replace(/^(-?\d+)e/, '$1.0e')
      .replace(/inf|nan/, '.$&');
  if (typeof value !== 'string')
    throw new TemplateError('failed', `a ${typeName(value)} cannot be written as YAML`);
  const text = toText(value);
  if (text === '') return "''";
  const special = /[\u0000-\u0009\u000b-\u001f\u007f-\u0084\u0086-\u009f\ufeff]/.test(text);
  // Only double quotes keep blanks before or after a line break.
  if (special || / \n|\n /.test(text)) return doubleQuoted(text);
  if (needsQuotes(text, position.inFlow === true)) return `'${folded(text.replaceAll("'", "''"), position)}'`;
  return folded(text, position);
}

function needsQuotes(text: string, inFlow: boolean): boolean {
  return (
    text.includes('\n') ||
    /^[-?:](?:\s|$)|^[,[\]{}#&*!|>'"%@`]|:(?:\s|$)|\s#|^\s|\s$|^(?:---|\.\.\.)/.test(text) ||
    (inFlow && /[,[\]{}?]|^[-?:]/.test(text)) ||
    typeof resolvePlain(text) !== 'string' ||
    text === '=' ||
    text === '<<'
  );
}

/** Breaks long lines at single blanks, and writes a line break in the text as an empty line. */
function folded(text: string, { column = 0, indent, width = Infinity }: Position): string {
  if (indent === undefined) return text.replaceAll('\n', '\n\n');
  const pad = `\n${' '.repeat(indent)}`;
  let at = column;
  return text
    .split(/(\n+| +)/)
    .map((part, index, parts) => {
      if (part.startsWith('\n')) {
        at = indent;
        return `\n${part}${' '.repeat(indent)}`;
      }
      const isEdge =
        index === 0 || index === parts.length - 1 || parts[index - 1] === '' || parts[index + 1] === '';
      if (part === ' ' && at > width && !isEdge) {
        at = indent;
        return pad;
      }
      at += part.length;
      return part;
    })
    .join('');
}

const SHORT: Readonly<Record<string, string>> = {
  '\0': '\\0',
  '\n': '\\n',
  '\t': '\\t',
  '\r': '\\r',
  '\\': '\\\\',
  '"': '\\"',
  '\u001b': '\\e',
  '\u0007': '\\a',
  '\b': '\\b',
  '\v': '\\v',
  '\f': '\\f',
};

function doubleQuoted(text: string): string {
  const body = text.replace(
    /["\\\u0000-\u001f\u007f-\u009f\ufeff]/g,
    (one) => SHORT[one] ?? `\\x${one.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`,
  );
  return `"${body}"`;
}
