import { HostVariables } from '../../ansible/inventory/host-variables.ts';
import { readYamlDocument } from '../../ansible/jinja/yaml-document.ts';
import type { YamlNode } from '../../ansible/jinja/yaml-node.ts';
import { isDict } from '../../core/dict.ts';
import type { Place } from '../../core/errors.ts';
import { type PathKey, placeBelow } from '../../core/object-path.ts';
import { oncePer } from '../../core/once-per.ts';
import type { SourceText } from '../../core/source-text.ts';
import type { Host } from '../../engine/fleet.ts';
import { placeOf, type WrittenValue } from '../../engine/written-value.ts';

/** A part of the value of a variable. */
export interface EntryAddress {
  readonly keys: readonly PathKey[];
  /** The entry, if it may be one of several in a string: `a=b,c=d`. */
  readonly text?: string;
  /** An index into `levels` of the variable. Default: the level with the highest precedence. */
  readonly level?: number;
}

/** The position of an entry, or else of the nearest value around it that is written out and not the result of a template. */
export function entryPosition(
  { vars }: Pick<Host, 'vars'>,
  name: string,
  { keys, text, level }: EntryAddress,
): Place | undefined {
  if (!(vars instanceof HostVariables)) return vars.where(name);
  const written = level === undefined ? vars.written(name) : vars.writtenLevels(name)[level];
  if (written === undefined) return undefined;
  const place = placeOf(written);
  if (place?.path !== undefined) return placeBelow(place, writtenKeys(written.value, keys));
  return positionInFile(written, keys, text) ?? place;
}

/** The first of the keys, as far as the value has them. */
function writtenKeys(value: unknown, [key, ...rest]: readonly PathKey[]): readonly PathKey[] {
  if (key === undefined || !(typeof key === 'number' ? Array.isArray(value) : isDict(value))) return [];
  const container = value as Readonly<Record<PathKey, unknown>>;
  return Object.hasOwn(container, key) ? [key, ...writtenKeys(container[key], rest)] : [];
}

function positionInFile(
  { source, offset, value }: WrittenValue,
  keys: readonly PathKey[],
  text: string | undefined,
): Place | undefined {
  if (source === undefined || offset === undefined) return undefined;
  let node = valuesByKeyOffset(source).get(offset);
  // An INI inventory has each value in one line.
  if (node === undefined) return positionOfText(source, offset, text, source.text.indexOf('\n', offset));
  let at: number | undefined;
  for (const key of writtenKeys(value, keys)) {
    const entry: { keyNode?: YamlNode; node?: YamlNode } | undefined =
      typeof key === 'number' ? { node: node?.items?.[key] } : node?.entries?.find((one) => one.key === key);
    node = entry?.node;
    at = (entry?.keyNode ?? node)?.offset ?? at;
  }
  const whole = node?.value;
  const isPart = typeof whole === 'string' && text !== undefined && whole !== text && whole.includes(text);
  const inside = isPart ? positionOfText(source, node?.offset ?? offset, text) : undefined;
  return inside ?? (at === undefined ? undefined : source.place(at));
}

/** The first occurrence of a text that is not a part of a longer word. @param end -1 for the end of the source */
function positionOfText(source: SourceText, from: number, text = '', end = -1): Place | undefined {
  if (text === '') return undefined;
  const isInWord = (index: number): boolean => /[\w./-]/.test(source.text.charAt(index));
  let at = source.text.indexOf(text, from);
  while (at >= 0 && (isInWord(at - 1) || isInWord(at + text.length))) at = source.text.indexOf(text, at + 1);
  return at < 0 || (end >= 0 && at > end) ? undefined : source.place(at);
}

/** Variables keep only the position of their name, so a file with an invalid entry is parsed a second time. */
const valuesByKeyOffset = oncePer((source: SourceText): ReadonlyMap<number, YamlNode> => {
  const values = new Map<number, YamlNode>();
  const visit = (dict: YamlNode | undefined): void => {
    for (const { keyNode, node } of dict?.entries ?? []) {
      if (values.has(keyNode.offset)) continue;
      values.set(keyNode.offset, node);
      visit(node);
    }
  };
  visit(readYamlDocument(source, { orJson: true, tagged: (_tag, text) => text }).root);
  return values;
});
