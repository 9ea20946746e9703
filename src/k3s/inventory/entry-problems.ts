import { amended, type DeclaredProblem } from '../../core/declare-error.ts';
import { isDict } from '../../core/dict.ts';
import { FleetError } from '../../core/errors.ts';
import { ifReadable } from '../../core/or-else.ts';
import { Secret } from '../../core/secrets/secret.ts';
import { commaParts } from '../../core/words.ts';
import type { Host } from '../../engine/fleet.ts';
import { type EntryAddress, entryPosition } from './entry-position.ts';
import { normalizeValue } from './normalize-value.ts';
import { variableProblem } from './variable-problem.ts';

/** More errors in one variable would only hide those of the others. */
const maxErrors = 20;

/** The errors of the first invalid entries of one variable. The last error counts those that are left out. */
export function firstErrors<Entry>(
  invalid: readonly Entry[],
  errorOf: (entry: Entry) => FleetError,
): readonly FleetError[] {
  const errors = invalid.slice(0, maxErrors).map(errorOf);
  const last = errors.at(-1);
  if (last === undefined || invalid.length === errors.length) return errors;
  const more = (invalid.length - errors.length).toLocaleString('en');
  const counted = amended(last, ({ message, fix }) => ({
    message: `${message} (and ${more} more in this variable)`,
    fix,
  }));
  return errors.with(-1, new FleetError({ ...last.toFault(), ...counted }));
}

/** An error at the position of one entry of a variable. */
export function entryProblem(
  host: Pick<Host, 'name' | 'vars'>,
  name: string,
  address: EntryAddress,
  problem: DeclaredProblem,
): FleetError {
  return variableProblem(host, name, { ...problem, where: entryPosition(host, name, address) });
}

interface ListEntry extends EntryAddress {
  /** With secrets revealed. */
  readonly text: string;
}

/** The entries of a list, or of a string with commas, as `SettingValues` reads them. Those of another type are left to the type check. */
export function listEntries({ vars }: Pick<Host, 'vars'>, name: string): readonly ListEntry[] {
  const value = ifReadable(() => vars.get(name));
  if (value === undefined) return [];
  // Normalizing splits items, after which their indexes are no longer those that the user sees.
  const written = Array.isArray(value) ? (ifReadable(() => vars.levels(name).at(-1)) ?? value) : value;
  const textsOf = (one: unknown): readonly string[] =>
    [normalizeValue(name, one)].flat().flatMap((item) => textOf(item) ?? []);
  if (Array.isArray(written))
    return written.flatMap((item, index) => textsOf([item]).map((text) => ({ text, keys: [index] })));
  if (isDict(written))
    return Object.keys(written).flatMap((key) =>
      textsOf({ [key]: written[key] }).map((text) => ({ text, keys: [key] })),
    );
  const texts = Array.isArray(value) ? textsOf(value) : commaParts(textOf(value) ?? '');
  return texts.map((text) => ({ text, keys: [] }));
}

/** The errors of a list variable. @param problemOf `undefined` for a valid entry */
export function listErrors(
  host: Pick<Host, 'name' | 'vars'>,
  name: string,
  problemOf: (text: string, index: number) => DeclaredProblem | undefined,
): readonly FleetError[] {
  const invalid = listEntries(host, name).flatMap((entry, index) => {
    const problem = problemOf(entry.text, index);
    return problem === undefined ? [] : [{ entry, problem }];
  });
  return firstErrors(invalid, ({ entry, problem }) => entryProblem(host, name, entry, problem));
}

function textOf(value: unknown): string | undefined {
  if (value instanceof Secret) return value.reveal();
  return typeof value === 'object' || value === undefined ? undefined : String(value);
}
