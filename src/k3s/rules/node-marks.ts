import { jsonText } from '../../core/whole-number.ts';
import { commaParts } from '../../core/words.ts';

export interface Taint {
  readonly key: string;
  readonly value: string;
  readonly effect: string;
}

export interface NodeMarks {
  readonly labels: Readonly<Record<string, string>>;
  readonly taints: readonly Taint[];
}

const part = '[A-Za-z0-9](?:[A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?';
const domain = '[a-z0-9](?:[a-z0-9.-]{0,251}[a-z0-9])?';
const keyForm = `(?:${domain}/)?${part}`;
const labelForm = new RegExp(`^(${keyForm})=(${part}|)$`);
const taintForm = new RegExp(`^(${keyForm})(?:=(${part}|))?:(NoSchedule|PreferNoSchedule|NoExecute)$`);

/**
 * Reads `disk=ssd`; `undefined` if the text is not a label.
 * @see https://kubernetes.io/docs/concepts/overview/working-with-objects/labels/#syntax-and-character-set
 */
export function parseLabel(text: string): readonly [key: string, value: string] | undefined {
  const match = labelForm.exec(text.trim());
  return match?.[1] === undefined ? undefined : [match[1], match[2] ?? ''];
}

/** Reads `dedicated=db:NoSchedule` or `dedicated:NoExecute`; `undefined` if the text is not a taint. */
export function parseTaint(text: string): Taint | undefined {
  const match = taintForm.exec(text.trim());
  return match?.[1] === undefined
    ? undefined
    : { key: match[1], value: match[2] ?? '', effect: match[3] ?? '' };
}

/** The form for `kubectl taint`. */
export function taintText({ key, value, effect }: Taint): string {
  return `${key}${value === '' ? '' : `=${value}`}:${effect}`;
}

/** Identifies a taint on a node: a second one with the same key and effect replaces the first. */
export function taintIdentity({ key, effect }: Taint): string {
  return `${key}:${effect}`;
}

/** Converts labels and taints from the inventory to strings for `parseLabel` and `parseTaint`. */
export interface WrittenMarks {
  readonly labels: (value: unknown) => readonly string[];
  readonly taints: (value: unknown) => readonly string[];
}

/**
 * People write labels and taints as kubectl takes them, or as they appear in a Node: `disk=ssd,size=big`, `{disk: ssd}`,
 * `[{key: disk, value: ssd}]`.
 */
export const writtenMarks: WrittenMarks = {
  labels: (value) => [value].flat().flatMap((item) => markTexts(item, ({ key, value }) => `${key}=${value}`)),
  taints: (value) =>
    [value].flat().flatMap((item) =>
      markTexts(item, ({ key, value, effect }) =>
        // `{dedicated: 'db:NoSchedule'}`, `{dedicated: NoSchedule}`, `{dedicated=db: NoSchedule}`
        effect === undefined
          ? `${key}${value.includes(':') ? '=' : ':'}${value}`
          : taintText({ key, value, effect }),
      ),
    ),
};

interface WrittenMark {
  readonly key: string;
  readonly value: string;
  readonly effect: string | undefined;
}

/** A dict with `key` and nothing unknown is one label or taint; any other has a key for each. */
const fieldNames: ReadonlySet<string> = new Set(['key', 'value', 'effect', 'timeAdded']);

function markTexts(item: unknown, textOf: (mark: WrittenMark) => string): readonly string[] {
  if (item === null || item === undefined) return [];
  if (typeof item !== 'object') return commaParts(String(item));
  const fields = item as Readonly<Record<string, unknown>>;
  const names = Object.keys(fields);
  if (names.length > 1 && names.includes('key') && names.every((name) => fieldNames.has(name)))
    return [
      textOf({
        key: plain(fields.key),
        value: plain(fields.value),
        effect: fields.effect === undefined ? undefined : plain(fields.effect),
      }),
    ];
  return Object.entries(fields).map(([key, inner]) => {
    const inside =
      inner !== null && typeof inner === 'object' && Object.keys(inner).every((name) => fieldNames.has(name));
    const { value, effect } = (inside ? inner : { value: inner }) as Readonly<Record<string, unknown>>;
    return textOf({ key, value: plain(value), effect: effect === undefined ? undefined : plain(effect) });
  });
}

/** A non-scalar value stays visible as JSON, which then fails to parse as a label or taint. */
function plain(value: unknown): string {
  if (value === null || value === undefined) return '';
  return typeof value === 'object' ? jsonText(value) : String(value);
}
