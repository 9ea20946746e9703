import { isAlias, isCollection, isPair, isScalar, type Node } from 'yaml';
import type { SyntaxFinding } from './yaml-finding.ts';

export const MAX_DEPTH = 200;
/** The parser needs about 10 µs and 1 kB for each. CustomResourceDefinitions have some 20,000 in each megabyte. */
const MAX_ENTRIES = 1_000_000;
/** Empty lines and comments take time too. */
const MAX_LINES = 2_000_000;
/** With aliases expanded. More come only from aliases that multiply (a "billion laughs" file). */
const MAX_VALUES = 2_000_000;
const MAX_CHARACTERS = 64 * 1024 * 1024;

export function tooDeep(offset: number): SyntaxFinding {
  const message = `the YAML is nested more than ${MAX_DEPTH} levels deep`;
  return { kind: 'depth', message, fix: 'Use fewer levels, or close the brackets that are open.', offset };
}

/** Estimates the number of keys and list items from the punctuation, because parsing would take too long. */
export function tooManyEntries(text: string): SyntaxFinding | undefined {
  if (text.length <= MAX_ENTRIES) return undefined;
  const exceeds = (pattern: RegExp, limit: number): boolean => {
    let count = 0;
    while (count <= limit && pattern.test(text)) count += 1;
    return count > limit;
  };
  // A key in braces has both a colon and a comma, so the two styles are counted separately.
  const hasTooMany = exceeds(/[-:?](?=\s)|":/g, MAX_ENTRIES) || exceeds(/[,[{]/g, MAX_ENTRIES);
  if (!hasTooMany && !exceeds(/\n/g, MAX_LINES)) return undefined;
  const limit = hasTooMany ? `${MAX_ENTRIES} keys and list items` : `${MAX_LINES} lines`;
  return { kind: 'size', message: `the YAML has more than ${limit}`, fix: 'Split the file.', offset: 0 };
}

interface Extent {
  readonly values: number;
  readonly characters: number;
  readonly depth: number;
}

const nothing: Extent = { values: 1, characters: 0, depth: 1 };

/** The first limit that a document exceeds once its aliases are expanded. Nothing is expanded to find it. */
export function exceededLimit(root: Node | null): SyntaxFinding | undefined {
  const anchors = new Map<string, Extent>();
  let finding: SyntaxFinding | undefined;
  const measure = (node: unknown, level: number): Extent => {
    if (finding !== undefined || !(isAlias(node) || isScalar(node) || isCollection(node))) return nothing;
    const extent = isAlias(node)
      ? (anchors.get(node.source) ?? nothing)
      : isScalar(node)
        ? { ...nothing, characters: String(node.value).length }
        : ofItems(node.items, level);
    if (node.anchor !== undefined) anchors.set(node.anchor, extent);
    finding ??= findingFor(extent, level, node.range?.[0] ?? 0);
    return extent;
  };
  const ofItems = (items: readonly unknown[], level: number): Extent => {
    let { values, characters, depth } = nothing;
    for (const item of items) {
      if (isPair(item)) characters += measure(item.key, level + 1).characters;
      // The pairs of a merge key stay on the level of their mapping.
      const step = isPair(item) && isScalar(item.key) && item.key.value === '<<' ? 0 : 1;
      const inner = measure(isPair(item) ? item.value : item, level + step);
      values += inner.values;
      characters += inner.characters;
      depth = Math.max(depth, inner.depth + step);
    }
    return { values, characters, depth };
  };
  measure(root, 0);
  return finding;
}

function findingFor(extent: Extent, level: number, offset: number): SyntaxFinding | undefined {
  if (level + extent.depth > MAX_DEPTH) return tooDeep(offset);
  if (extent.values <= MAX_VALUES && extent.characters <= MAX_CHARACTERS) return undefined;
  const limit = extent.values > MAX_VALUES ? `${MAX_VALUES} values` : `${MAX_CHARACTERS} characters`;
  const message = `the YAML has more than ${limit} once its aliases are expanded`;
  return { kind: 'size', message, fix: 'Use fewer aliases, and do not nest aliases in aliases.', offset };
}
