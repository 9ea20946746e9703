import { diffArrays } from 'diff';
import { MASK } from '../core/secrets/secret-places.ts';
import { visible } from '../core/terminal-text.ts';
import { oneLine } from '../core/wording.ts';
import { settingsIn } from '../core/yaml-settings.ts';
import type { ShortDiff } from '../engine/step.ts';
import { type DiffMark, diffMark, type ShownDiff } from './diff-view.ts';

/** A difference with its secrets masked. */
export type ShownValues = ShownDiff & Pick<ShortDiff, 'syntax'>;

/** One value that is added, removed or changed: `+ disable: traefik`. */
export interface ValueLine {
  readonly mark: DiffMark;
  readonly text: string;
  /** The file or chart of the value, if the text does not say what it belongs to. */
  readonly subject?: string;
}

export function valueLines(diff: ShownValues): readonly ValueLine[] {
  const { before, after, syntax } = diff;
  const subject = oneLine(diff.subject);
  if (syntax === 'item') return [{ mark: diffMark(diff), text: oneLine(after ?? before ?? '') }];
  if (before === after) return [];
  if (syntax === 'list') return changedLines(before, after);
  if (syntax === undefined && isSingleValue(diff)) return [changedValue(subject, before, after)];
  const keys = syntax === 'yaml' ? changedKeys(before, after) : [];
  const lines = keys.length > 0 ? keys : withoutReplacedLines(changedLines(before, after));
  return lines.map((line) => ({ ...line, subject }));
}

/** In a file that gains a secret, any removed line may have held the previous one. */
function withoutReplacedLines(lines: readonly ValueLine[]): readonly ValueLine[] {
  if (!lines.some(({ mark, text }) => mark === '+' && text.includes(MASK))) return lines;
  return lines.map((line) =>
    line.mark === '-' && !line.text.includes(MASK) ? { ...line, text: MASK } : line,
  );
}

export function isSingleValue({ before = '', after = '' }: ShownDiff): boolean {
  return !before.includes('\n') && !after.includes('\n');
}

function changedValue(name: string, before: string | undefined, after: string | undefined): ValueLine {
  const sides = [before, after].flatMap((side) => (side === undefined ? [] : oneLine(side) || '""'));
  // The value that a secret replaces is probably an older secret.
  const shown = after?.includes(MASK) === true ? sides.slice(-1) : sides;
  return { mark: diffMark({ subject: name, before, after }), text: `${name}: ${shown.join(' → ')}` };
}

/** The time for two texts grows with the square of their differences. */
const MAX_EDITS = 1000;

function changedLines(before: string | undefined, after: string | undefined): readonly ValueLine[] {
  const linesOf = (text = ''): string[] => (text === '' ? [] : text.replace(/\n$/, '').split('\n'));
  return changedItems(linesOf(before), linesOf(after)).map(({ mark, text }) => ({
    mark,
    text: visible(text).replaceAll('\t', '  ').trimEnd(),
  }));
}

function changedItems(before: string[], after: string[]): readonly ValueLine[] {
  const marked = (mark: DiffMark, texts: readonly string[]): readonly ValueLine[] =>
    texts.map((text) => ({ mark, text }));
  const missingIn = (others: ReadonlySet<string>, texts: readonly string[]): readonly string[] =>
    texts.filter((text) => !others.has(text));
  const lines = diffArrays(before, after, { maxEditLength: MAX_EDITS })?.flatMap(
    ({ added, removed, value }) => (added || removed ? marked(added ? '+' : '-', value) : []),
  ) ?? [...marked('-', missingIn(new Set(after), before)), ...marked('+', missingIn(new Set(before), after))];
  return withoutOldSecrets(lines);
}

/** Masks a removed line from where an added line with the same beginning has a secret. The inventory no longer knows the old secret. */
function withoutOldSecrets(lines: readonly ValueLine[]): readonly ValueLine[] {
  const starts = lines.flatMap(({ mark, text }) =>
    mark === '+' && text.includes(MASK) ? [text.slice(0, text.indexOf(MASK))] : [],
  );
  return lines.map((line) => {
    const start = line.mark === '-' ? starts.find((one) => line.text.startsWith(one)) : undefined;
    return start === undefined ? line : { ...line, text: `${start}${MASK}` };
  });
}

/** Empty if a side is not a YAML mapping. */
function changedKeys(before: string | undefined, after: string | undefined): readonly ValueLine[] {
  const [old, desired] = [settingsIn(before), settingsIn(after)];
  if (old === undefined || desired === undefined) return [];
  const secretKeys = [...desired].flatMap(([key, value]) => (value === MASK ? [key] : []));
  const isBelowSecret = (key: string): boolean =>
    secretKeys.some((secret) => key.startsWith(`${secret}.`) || key.startsWith(`${secret}[`));
  return [...new Set([...desired.keys(), ...old.keys()])].flatMap((key): readonly ValueLine[] => {
    const [was, is] = [old.get(key), desired.get(key)];
    if (was === is || isBelowSecret(key)) return [];
    if (!Array.isArray(was) && !Array.isArray(is)) return [changedValue(oneLine(key), was, is)];
    const inFlow = (side: typeof was): string | undefined => (Array.isArray(side) ? `[${side}]` : side);
    if (typeof was !== typeof is && String(was) === String(is))
      return [changedValue(oneLine(key), inFlow(was), inFlow(is))];
    return changedItems([was ?? []].flat(), [is ?? []].flat()).map(({ mark, text }) => ({
      mark,
      text: oneLine(`${key}: ${text}`),
    }));
  });
}
