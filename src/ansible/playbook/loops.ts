import type { DeclaredProblem } from '../../core/declare-error.ts';
import { type FleetError, type Place, usageError } from '../../core/errors.ts';
import { filesMatching, firstFound } from '../inventory/lookups.ts';
import { TemplateError } from '../jinja/error.ts';
import { ITEM_LOOKUPS } from '../jinja/item-lookups.ts';
import { loopLookupFailed, loopNotList } from './error-codes.ts';

export type Expand = (templated: unknown) => readonly unknown[];

/**
 * Makes the items of a `with_…` loop out of its templated value, with the lookup of the same name, as Ansible does.
 * `undefined` for a loop that does not exist.
 * @param folders where `with_fileglob` and `with_first_found` look for files
 */
export function expansionOf(
  form: string,
  folders: readonly string[],
  where: Place | undefined,
): Expand | undefined {
  const name = form.replace(/^with_/, '');
  const lookup =
    name === 'fileglob'
      ? (terms: readonly unknown[]) => terms.flatMap((pattern) => filesMatching(String(pattern), folders))
      : name === 'first_found'
        ? (terms: readonly unknown[]) => firstFound(terms, folders)
        : ITEM_LOOKUPS.get(name);
  if (lookup === undefined) return undefined;
  const wrong = (problem: DeclaredProblem): FleetError => usageError({ ...problem, where });
  return (value) => {
    if (form === 'with_list' && !Array.isArray(value)) throw wrong(loopNotList({ form, value }));
    const isNothing = value === null || value === undefined || value === '';
    const terms: readonly unknown[] = Array.isArray(value) ? value : isNothing ? [] : [value];
    try {
      return lookup(terms);
    } catch (error) {
      throw error instanceof TemplateError ? wrong(loopLookupFailed({ form, reason: error.message })) : error;
    }
  };
}
