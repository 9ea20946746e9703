import { escapeRegExp } from '../../core/glob.ts';
import type { Edit } from './edited-file.ts';

/** A section must have this option and, unless `values` is empty, one of these values. */
export interface SectionCondition {
  readonly option: string;
  readonly values: readonly string[];
}

/** The arguments of `ini_file`, with their defaults. */
export interface IniRequest {
  /** Empty for the lines before the first section. */
  readonly section: string;
  readonly conditions: readonly SectionCondition[];
  /** Empty for the whole section. */
  readonly option: string;
  readonly values: readonly string[];
  readonly isPresent: boolean;
  readonly exclusive: boolean;
  readonly separator: string;
  readonly ignoresSpaces: boolean;
  readonly allowsNoValue: boolean;
  readonly modifiesComments: boolean;
}

/** Lines without their endings. */
interface EditedLines {
  readonly lines: readonly string[];
  /** Absent if nothing has changed. */
  readonly msg?: string;
}

/** As in Ansible, a file that changes loses its byte order mark and gets `\n` at the end of every line. */
export function editedIni(text: string, request: IniRequest): Edit {
  const clean = text.replace(/^\uFEFF/, '').replace(/\r\n?/g, '\n');
  // An empty file counts as one blank line.
  const { lines, msg } = editedLines(clean.replace(/\n$/, '').split('\n'), request);
  const isKept = msg === undefined && (clean === '' || clean.endsWith('\n'));
  return { text: isKept ? text : lines.map((line) => `${line}\n`).join(''), msg: msg ?? 'OK' };
}

function editedLines(lines: readonly string[], request: IniRequest): EditedLines {
  const range = sectionRange(lines, request);
  if (range === undefined) return request.isPresent ? withNewSection(lines, request) : { lines };
  const section = lines.slice(range.start, range.end);
  const edited = request.isPresent ? withOption(section, request) : withoutOption(section, request);
  return { ...edited, lines: lines.toSpliced(range.start, section.length, ...edited.lines) };
}

/** The first section of the name that meets the conditions, with its header. */
function sectionRange(
  lines: readonly string[],
  { section, conditions }: IniRequest,
): { readonly start: number; readonly end: number } | undefined {
  const headers = lines.flatMap((line, index) => (line.startsWith('[') ? [index] : []));
  if (section === '') return { start: 0, end: headers[0] ?? lines.length };
  const header = new RegExp(`^\\[\\s*${escapeRegExp(section.trim())}\\s*\\]`);
  const meets = (line: string, { option, values }: SectionCondition): boolean => {
    const setting = settingIn(line, option);
    return setting !== undefined && (values.length === 0 || values.includes(setting.value));
  };
  return headers
    .map((start, index) => ({ start, end: headers[index + 1] ?? lines.length }))
    .filter(({ start }) => header.test(lines[start] ?? ''))
    .find(({ start, end }) =>
      conditions.every((one) => lines.slice(start, end).some((line) => meets(line, one))),
    );
}

interface Setting {
  readonly isComment: boolean;
  readonly hasSeparator: boolean;
  readonly value: string;
}

/** Reads `option = value` or `option`, also after `#` or `;`. */
function settingIn(line: string, option: string): Setting | undefined {
  const match = new RegExp(`^[ \\t]*([#;]?)[ \\t]*${escapeRegExp(option)}[ \\t]*(=|$)[ \\t]*(.*)`, 's').exec(
    line,
  );
  if (match === null) return undefined;
  return { isComment: match[1] !== '', hasSeparator: match[2] !== '', value: match[3] ?? '' };
}

/** The lines that set an option. */
function linesFor(option: string, values: readonly string[], request: IniRequest): readonly string[] {
  if (values.length === 0) return request.allowsNoValue ? [option] : [];
  return values.map((value) => `${option}${request.separator}${value}`);
}

/**
 * A line that has a desired value keeps it. With `exclusive`, the other lines of the option take the remaining values or are
 * removed. Values that are left over follow the last setting of the section.
 */
function withOption(section: readonly string[], request: IniRequest): EditedLines {
  const { option, allowsNoValue, separator } = request;
  if (option === '') return { lines: section };
  const settings = section.flatMap((line, index) => {
    const setting = settingIn(line, option);
    return setting === undefined || (setting.isComment && !request.modifiesComments)
      ? []
      : [{ ...setting, index }];
  });
  const missing = new Set(request.values);
  /** By index; `null` removes the line. */
  const rewritten = new Map<number, string | null>();
  const rewrite = ({ index, isComment, value: old }: (typeof settings)[number], value: string): void => {
    const line = value === '' && allowsNoValue ? option : `${option}${separator}${value}`;
    rewritten.set(
      index,
      request.ignoresSpaces && !isComment && old === value ? (section[index] ?? '') : line,
    );
  };
  for (const setting of settings) if (missing.delete(setting.value)) rewrite(setting, setting.value);
  const [first] = settings;
  if (request.values.length === 0 && first !== undefined) rewrite(first, '');
  if (request.exclusive && !allowsNoValue) {
    for (const setting of settings) {
      // A comment that only names the option is documentation.
      if (rewritten.has(setting.index) || (setting.isComment && !setting.hasSeparator)) continue;
      const [value] = missing;
      if (value === undefined) rewritten.set(setting.index, null);
      else if (missing.delete(value)) rewrite(setting, value);
    }
  }
  const lines = section.flatMap((line, index) =>
    rewritten.has(index) ? (rewritten.get(index) ?? []) : line,
  );
  const added = missing.size > 0 || rewritten.size === 0 ? linesFor(option, [...missing], request) : [];
  if (added.length === 0)
    return { lines, msg: lines.join('\n') === section.join('\n') ? undefined : 'option changed' };
  const end = lines.findLastIndex((line) => !/^[ \t]*(?:[#;]|$)/.test(line)) + 1;
  return { lines: lines.toSpliced(end, 0, ...added), msg: 'option added' };
}

function withoutOption(section: readonly string[], { option, values, exclusive }: IniRequest): EditedLines {
  if (option === '') return { lines: [], msg: 'section removed' };
  const lines = section.filter((line) => {
    const setting = settingIn(line, option);
    return setting === undefined || setting.isComment || !(exclusive || values.includes(setting.value));
  });
  return { lines, msg: lines.length === section.length ? undefined : 'option changed' };
}

/** The new section gets the options of the conditions too, so that the next run finds it. */
function withNewSection(lines: readonly string[], request: IniRequest): EditedLines {
  const { section, conditions, option, exclusive } = request;
  const others = conditions.filter((one) => one.option !== option);
  const kept = exclusive
    ? []
    : conditions.filter((one) => one.option === option).flatMap((one) => one.values);
  const own = option === '' ? [] : linesFor(option, [...new Set([...request.values, ...kept])], request);
  return {
    lines: [
      ...lines,
      `[${section}]`,
      ...others.flatMap((one) => linesFor(one.option, one.values, request)),
      ...own,
    ],
    msg: own.length === 0 ? 'only section added' : 'section and option added',
  };
}
