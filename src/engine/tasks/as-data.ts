import { isDict } from '../../core/dict.ts';
import { Secret } from '../../core/secrets/secret.ts';
import { keepingFloats } from '../../core/whole-float.ts';
import { UnsafeText } from '../written-value.ts';

/**
 * Protects a value from being read as a template. Otherwise a node could print `{{ lookup('file', …) }}` and read files of the
 * control node. Keys without a value are left out, because templates would treat them as defined.
 */
export function asData<Value>(value: Value): Value {
  return wrapped(value) as Value;
}

/** How a template begins. */
const opening = /\{[{%#]/;

function wrapped(value: unknown): unknown {
  if (typeof value === 'string') return opening.test(value) ? new UnsafeText(value) : value;
  if (value instanceof Secret) {
    const text = value.reveal();
    return opening.test(text) ? value.standingFor(new UnsafeText(text)) : value;
  }
  if (Array.isArray(value)) {
    const items = value.map(wrapped);
    return items.some((item, index) => item !== value[index]) ? keepingFloats(value, items) : value;
  }
  if (!isDict(value)) return value;
  const entries = Object.entries(value);
  const kept = entries.flatMap(([key, item]) => (item === undefined ? [] : [[key, wrapped(item)] as const]));
  return kept.length < entries.length || kept.some(([key, item]) => item !== value[key])
    ? keepingFloats(value, Object.fromEntries(kept))
    : value;
}
