import { equals } from './compare.ts';
import { TemplateError } from './error.ts';
import type { NamedArguments } from './evaluator.ts';
import { toText } from './python-text.ts';
import { compileRegex, firstMatch } from './regex.ts';
import { defined, dictEntries, dictGet, dictKeys, isMapping, typeName } from './value.ts';

/** The variables of one host. */
export interface NamedVariables {
  readonly names: readonly string[];
  readonly get: (name: string) => unknown;
}

/** `lookup('community.general.merge_variables')`: for each pattern, the lists or dicts of the matching variables, merged in the order of their names. */
export function mergeVariables(
  terms: readonly unknown[],
  options: NamedArguments,
  own: NamedVariables,
): readonly unknown[] {
  const choice = (name: string, choices: readonly string[]): string => {
    const value = toText(defined(options.get(name)) ?? choices[0]);
    if (choices.includes(value)) return value;
    throw failed(`takes one of ${choices.join(', ')} as ${name}, not '${value}'`);
  };
  const kind = choice('pattern_type', ['regex', 'prefix', 'suffix']);
  const mayOverride = choice('override', ['error', 'warn', 'ignore']) !== 'error';
  const groups = [defined(options.get('groups')) ?? []].flat().flatMap((one) => toText(one).split(/\s*,\s*/));
  const hosts = groups.length === 0 ? [own] : hostsIn(groups, own.get('hostvars'));
  return terms.map((term) => {
    const matches = matcherOf(kind, toText(term));
    let result: unknown = defined(options.get('initial_value')) ?? null;
    for (const { names, get } of hosts) {
      for (const name of names.filter(matches).toSorted()) {
        const value = defined(get(name));
        if (!Array.isArray(value) && !isMapping(value))
          throw failed(`merges lists or dicts, and ${name} is a ${typeName(value)}`);
        if (result !== null && typeName(result) !== typeName(value))
          throw failed(`cannot merge the ${typeName(value)} ${name} into a ${typeName(result)}`);
        result = result === null ? value : merged(result, value, name, mayOverride);
      }
    }
    return result;
  });
}

function matcherOf(kind: string, pattern: string): (name: string) => boolean {
  if (kind === 'prefix') return (name) => name.startsWith(pattern);
  if (kind === 'suffix') return (name) => name.endsWith(pattern);
  const regex = compileRegex(pattern);
  return (name) => firstMatch(regex, name) !== null;
}

function hostsIn(groups: readonly string[], hostvars: unknown): readonly NamedVariables[] {
  return (isMapping(hostvars) ? dictEntries(hostvars) : []).flatMap(([, variables]) => {
    if (!isMapping(variables)) return [];
    const get = (name: string): unknown => dictGet(variables, name);
    const isChosen = ['all', get('group_names')].flat().some((group) => groups.includes(toText(group)));
    return isChosen ? [{ names: dictKeys(variables).map(toText), get }] : [];
  });
}

/** @param path names the value in an error, which must not quote it: it may be a secret */
function merged(low: unknown, high: unknown, path: string, mayOverride: boolean, depth = 0): unknown {
  if (depth > 60) throw new TemplateError('limit', 'dicts are nested too deeply to merge');
  if (Array.isArray(low) && Array.isArray(high)) return [...low, ...high];
  if (!isMapping(low) || !isMapping(high)) {
    if (mayOverride || equals(low, high)) return high;
    throw failed(`would overwrite a value with ${path}; override='ignore' allows that`);
  }
  const result = new Map(dictEntries(low));
  for (const [key, value] of dictEntries(high)) {
    const inner = `${path}.${toText(key)}`;
    result.set(key, result.has(key) ? merged(result.get(key), value, inner, mayOverride, depth + 1) : value);
  }
  return result;
}

function failed(message: string): TemplateError {
  return new TemplateError('failed', `lookup('merge_variables') ${message}`);
}
