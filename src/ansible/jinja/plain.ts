import { isTime } from './date-time.ts';
import { TemplateError } from './error.ts';
import { toText } from './python-text.ts';
import { defined, dictEntries, isCallable, isMapping, Namespace, numberOf, WholeFloat } from './value.ts';
import { limitValue } from './value-limit.ts';
import { setPlain } from './written-floats.ts';

/** A copy of a value as plain data, for use outside of templates. */
export function toPlain(value: unknown, depth = 0): unknown {
  if (depth > 60) throw new TemplateError('limit', 'a value is nested too deeply');
  if (depth === 0) limitValue(value);
  if (defined(value) instanceof WholeFloat) return numberOf(value as WholeFloat);
  // As in Ansible, dates become text outside of a template.
  if (isTime(value)) return String(value);
  if (Array.isArray(value)) {
    // A list that grows reserves room for 16 more items.
    const items = new Array<unknown>(value.length);
    for (const [index, item] of value.entries()) setPlain(items, index, plainItem(item, depth));
    return items;
  }
  if (isMapping(value)) {
    const plain: Record<string, unknown> = {};
    for (const [key, item] of dictEntries(value)) setPlain(plain, toText(key), plainItem(item, depth));
    return plain;
  }
  if (isCallable(value) || value instanceof Namespace) {
    throw new TemplateError('failed', 'the value of a template cannot be a function');
  }
  return value;
}

/** Whole floats such as `1.0` are kept, so that `setPlain` can record them. */
function plainItem(item: unknown, depth: number): unknown {
  return item instanceof WholeFloat ? item : toPlain(item, depth + 1);
}
