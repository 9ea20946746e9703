import { orElse } from '../../core/or-else.ts';
import { truthOf } from '../../core/truth.ts';
import type { Play } from '../../engine/play.ts';
import { hasTemplate } from '../jinja/template-text.ts';
import { type Context, refuse, report } from './context.ts';
import { maxFailPercentageInvalid, serialInvalid, strategyUnknown } from './error-codes.ts';
import { flagOf, templateNow, textOf, type Words } from './settings.ts';

/** The strategy of a play. Other Ansible strategy plugins are read as `free` or `linear`. */
export function strategyOf(context: Context, words: Words): Play['strategy'] {
  const node = words.get('strategy')?.node;
  const strategy = String((node && templateNow(context, node.value, node.place)) ?? 'linear');
  if (!/^(?:ansible\.builtin\.)?(?:linear|free|rolling|host_pinned|mitogen_\w+)$/.test(strategy)) {
    report(context, { ...strategyUnknown({ strategy }), where: node?.place ?? { file: context.file } });
  }
  if (strategy === 'rolling') return 'rolling';
  return /free|host_pinned/.test(strategy) ? 'free' : 'linear';
}

/** The name of a play, as written if its template needs a host. */
export function nameOf(context: Context, words: Words): string | undefined {
  const name = textOf(words, 'name');
  if (!hasTemplate(name)) return name;
  return orElse(() => String(context.scope.template(name)), name);
}

/** A boolean keyword of the play, with its template rendered. */
export function playFlag(context: Context, words: Words, key: string): boolean | undefined {
  const flag = flagOf(words, key);
  if (flag === undefined || typeof flag === 'boolean') return flag;
  const place = words.get(key)?.node.place ?? { file: context.file };
  return truthOf(templateNow(context, flag, place));
}

/** The sizes of the batches: numbers and percentages. */
export function serialOf(context: Context, words: Words): readonly (number | string)[] {
  const entry = words.get('serial');
  if (entry === undefined) return [];
  const value = templateNow(context, entry.node.value, entry.node.place);
  if (value === undefined) return [];
  return [value].flat(2).flatMap((size: unknown): (number | string)[] => {
    const text = String(size).trim();
    if (/^\d+$/.test(text)) return [Number(text)];
    if (/^\d+(?:\.\d+)?%$/.test(text)) return [text];
    return refuse(context, { ...serialInvalid({ value: size }), where: entry.node.place });
  });
}

/** The percentage of a batch that may fail before the run ends. */
export function maxFailPercentageOf(context: Context, words: Words): number | undefined {
  const entry = words.get('max_fail_percentage');
  if (entry === undefined) return undefined;
  const value = templateNow(context, entry.node.value, entry.node.place);
  if (value === undefined) return undefined;
  const number = Number(String(value).trim().replace(/%$/, ''));
  if (number >= 0 && number <= 100) return number;
  return report(context, { ...maxFailPercentageInvalid({ value }), where: entry.node.place });
}
