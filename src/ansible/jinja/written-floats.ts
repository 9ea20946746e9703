import { holdsFloats, noteFloat, WholeFloat } from '../../core/whole-float.ts';
import { setOwn, toPlainNumber } from './value.ts';

/** Puts the result of a template into a list or dict of plain data. */
export function setPlain(
  container: unknown[] | Record<string, unknown>,
  key: string | number,
  value: unknown,
): void {
  if (Array.isArray(container)) container[Number(key)] = toPlainNumber(value);
  else setOwn(container, String(key), toPlainNumber(value));
  if (value instanceof WholeFloat || holdsFloats(value)) noteFloat(container, key);
}
