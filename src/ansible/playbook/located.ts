import type { DeclaredProblem } from '../../core/declare-error.ts';
import { type FleetError, type Place, type Problem, usageError } from '../../core/errors.ts';
import { SourceText } from '../../core/source-text.ts';
import { WholeFloat, withFloats } from '../../core/whole-float.ts';
import { yamlTooManyValues } from '../jinja/error-codes.ts';
import { readYamlDocument } from '../jinja/yaml-document.ts';
import type { LookAlikes } from '../jinja/yaml-read.ts';
import {
  playbookDuplicateKey,
  playbookEncrypted,
  playbookTooManyValues,
  playbookTwoDocuments,
  playbookYaml,
  unsafeTextEndsRaw,
} from './error-codes.ts';

/** A YAML value with its source position. */
export interface Located {
  /** Plain data. Never changed. */
  readonly value: unknown;
  readonly place: Place;
  /** The pairs of a mapping, merge keys resolved; `undefined` for anything else. */
  readonly entries?: readonly LocatedEntry[];
  /** The items of a list; `undefined` for anything else. */
  readonly items?: readonly Located[];
  /** Whether it is a number such as `1.0`, which Python prints with the fraction. */
  readonly isWholeFloat?: boolean;
}

export interface LocatedEntry {
  readonly key: string;
  readonly keyPlace: Place;
  readonly node: Located;
}

export interface ReadYamlOptions {
  /** Decrypts a `!vault` value. Without it such a value is an error. */
  readonly decrypt?: ((ciphertext: string, where: Place) => unknown) | undefined;
  readonly lookAlikes?: LookAlikes | undefined;
}

/** The playbook error for a problem of the YAML reader. In a playbook a duplicate key is an error, and other warnings are dropped. */
function asInPlaybooks(problem: Problem): DeclaredProblem | undefined {
  if (yamlTooManyValues.detailsOf(problem) !== undefined) return playbookTooManyValues(problem);
  if (problem.code === 'YAML_SYNTAX' || problem.code === 'YAML_VALUE') return playbookYaml(problem);
  if (problem.code === 'YAML_SEVERAL_DOCUMENTS') return playbookTwoDocuments(problem);
  return problem.code === 'YAML_DUPLICATE_KEY' ? playbookDuplicateKey(problem) : undefined;
}

/**
 * Reads one YAML document as Ansible does, with the position of every value.
 * @param duplicateKeys collects these errors, after which the document can still be read
 * @throws FleetError for the first error
 */
export function readYaml(
  text: string,
  file: string,
  { decrypt, lookAlikes }: ReadYamlOptions = {},
  duplicateKeys?: FleetError[],
): Located {
  const { root, errors, warnings } = readYamlDocument(new SourceText(file, text), {
    lookAlikes,
    keepsWords: true,
    orJson: true,
    tagged: (tag, written, where) => {
      if (tag === '!unsafe') return unsafeText(written, where);
      if (tag !== '!vault' && tag !== '!vault-encrypted') return undefined;
      if (decrypt !== undefined) return decrypt(written, where);
      throw usageError({ ...playbookEncrypted({}), where });
    },
  });
  for (const problem of [...errors, ...warnings]) {
    const own = asInPlaybooks(problem);
    if (own === undefined) continue;
    const error = usageError({ ...problem, ...own });
    if (duplicateKeys === undefined || problem.code !== 'YAML_DUPLICATE_KEY') throw error;
    duplicateKeys.push(error);
  }
  return root ?? { value: null, place: { file, line: 1, column: 1 } };
}

/** Text that is never templated: a template that gives the text back. */
function unsafeText(text: string, where: Place): string {
  if (!/\{[{%#]/.test(text)) return text;
  if (!/\{%-?\s*endraw/.test(text)) return `{% raw %}${text}{% endraw %}`;
  throw usageError({ ...unsafeTextEndsRaw(), where });
}

/** The value of a variable, in which `1.0` is not 1. */
export function typedValue({ value, isWholeFloat }: Located): unknown {
  return isWholeFloat === true ? new WholeFloat(Number(value)) : withFloats(value);
}

export function entryOf(node: Located, key: string): LocatedEntry | undefined {
  return node.entries?.find((entry) => entry.key === key);
}

/** The position at the end of a path of keys and indexes, or of the last part of the path that exists. */
export function placeAlong(node: Located, path: readonly (string | number)[]): Place {
  let current = node;
  for (const part of path) {
    const next: Located | undefined =
      current.items !== undefined ? current.items[Number(part)] : entryOf(current, String(part))?.node;
    if (next === undefined) return current.place;
    current = next;
  }
  return current.place;
}
