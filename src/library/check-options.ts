import { isDict } from '../core/dict.ts';
import { usageError } from '../core/errors.ts';
import type { OperationOptions } from './api.ts';
import {
  optionMissing,
  optionOfWrongType,
  optionsNotAnObject,
  optionTooLarge,
  optionUnknown,
} from './error-codes.ts';
import { objectLimits } from './object-limits.ts';

const isString = (value: unknown): boolean => typeof value === 'string' && value !== '';
// `every` alone would skip the holes of a sparse array.
const isStrings = (value: unknown): boolean => Array.isArray(value) && Array.from(value).every(isString);

const types = {
  'a string': isString,
  'a boolean': (value) => typeof value === 'boolean',
  'a function': (value) => typeof value === 'function',
  'an object': isDict,
  'an AbortSignal': (value) => value instanceof AbortSignal,
  'a number above 0': (value) => typeof value === 'number' && value > 0 && Number.isFinite(value),
  'a whole number from 1': (value) => Number.isSafeInteger(value) && Number(value) > 0,
  'a list of strings': isStrings,
  'a list of at least one string': (value) => Array.isArray(value) && value.length > 0 && isStrings(value),
  '"auto" or a list of strings': (value) => value === 'auto' || isStrings(value),
} satisfies Readonly<Record<string, (value: unknown) => boolean>>;

type OptionType = keyof typeof types;

/** The type of each option besides `emit` and `signal`. A required one is wrapped in a list. */
export type OptionTypes<Options> = {
  readonly [Name in Exclude<keyof Options, keyof OperationOptions>]-?: undefined extends Options[Name]
    ? OptionType
    : readonly [OptionType];
};

/** Checks at run time, for JavaScript callers: an ignored `dryRun: true` must not change a cluster. Values may be secrets, and are not quoted. */
export function checkOptions<Options>(call: string, options: Options, own: OptionTypes<Options>): void {
  const known: Readonly<Record<string, OptionType | readonly [OptionType]>> = {
    emit: 'a function',
    signal: 'an AbortSignal',
    ...own,
  };
  const signature = { call, options: Object.keys(known) };
  const given: unknown = options ?? {};
  if (!isDict(given)) throw usageError(optionsNotAnObject(signature));
  const unknown = Object.keys(given).find((name) => !Object.hasOwn(known, name));
  if (unknown !== undefined) throw usageError(optionUnknown({ ...signature, name: unknown }));
  for (const [name, entry] of Object.entries(known)) {
    const type = typeof entry === 'string' ? entry : entry[0];
    if (given[name] === undefined && typeof entry !== 'string')
      throw usageError(optionMissing({ ...signature, name }));
    requireWithinLimits(name, given[name]);
    if (given[name] !== undefined && !types[type](given[name]))
      throw usageError(optionOfWrongType({ ...signature, name, type }));
  }
}

/** Checks the size of a string or of a list of strings. @throws FleetError INVENTORY_OBJECT */
export function requireWithinLimits(name: string, value: unknown): void {
  const { optionEntries, optionCharacters } = objectLimits;
  const items: readonly unknown[] = Array.isArray(value) ? value : [value];
  if (items.length > optionEntries)
    throw usageError(optionTooLarge({ name, limit: optionEntries, unit: 'entries' }));
  const characters = items.reduce(
    (sum: number, item) => sum + (typeof item === 'string' ? item.length : 0),
    0,
  );
  if (characters > optionCharacters)
    throw usageError(optionTooLarge({ name, limit: optionCharacters, unit: 'characters' }));
}
