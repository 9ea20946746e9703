import { isDict } from '../../../core/dict.ts';

/** The values of a Helm chart. They may hold Secrets. */
export type Values = Readonly<Record<string, unknown>>;

/** Merges values as Helm does: dicts are merged recursively; anything else is replaced, even by null. */
export function mergedValues(low: Values, high: Values): Values {
  const merged: Record<string, unknown> = { ...low };
  for (const [key, value] of Object.entries(high)) {
    const before = merged[key];
    merged[key] = isDict(before) && isDict(value) ? mergedValues(before, value) : value;
  }
  return merged;
}
