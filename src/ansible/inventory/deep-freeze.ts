import { isDict } from '../../core/dict.ts';

export function deepFreeze<T>(value: T, depth = 0): T {
  if (!(Array.isArray(value) || isDict(value)) || depth > 200 || Object.isFrozen(value)) return value;
  for (const item of Object.values(value)) deepFreeze(item, depth + 1);
  Object.freeze(value);
  return value;
}
