import { builtinSchemaValidator } from '../../core/builtin-schemas.ts';
import type { Place, Problem } from '../../core/errors.ts';
import { whyFailed } from '../../core/system-failure.ts';
import { truthOf } from '../../core/truth.ts';
import type { Condition } from '../../engine/play.ts';
import { hasTemplate, soleExpression } from '../jinja/template-text.ts';
import {
  type Context,
  type Inherited,
  refuse,
  report,
  type Settings,
  stepsIn,
  warn,
  withInherited,
} from './context.ts';
import {
  conditionWithBraces,
  connectionIgnored,
  keywordIgnored,
  keywordUnknown,
  keywordValueInvalid,
  moduleDefaultsIgnored,
  notKnownYet,
  variableNameInvalid,
} from './error-codes.ts';
import { inheritedKeywords, type Keyword, type Keywords, taskKeywords } from './keywords.ts';
import { entryOf, type Located, type LocatedEntry, placeAlong, typedValue } from './located.ts';
import { findStep } from './step-library.ts';
import { checkExpression, checkTemplatesAt } from './syntax.ts';
import { tagList } from './tags.ts';

/** The keywords of a mapping with valid values; others were reported. */
export type Words = ReadonlyMap<string, LocatedEntry>;

/** Checks a mapping against a table of keywords. `isOther` accepts more keys, which are ignored here. */
export function readKeywords(
  context: Context,
  node: Located,
  keywords: Keywords,
  kind: string,
  isOther: (key: string) => boolean = () => false,
): Words {
  const words = new Map<string, LocatedEntry>();
  for (const entry of node.entries ?? []) {
    const keyword = Object.hasOwn(keywords, entry.key) ? keywords[entry.key] : undefined;
    if (keyword === undefined) {
      if (isOther(entry.key)) continue;
      report(context, {
        ...keywordUnknown({ kind, key: entry.key, known: Object.keys(keywords) }),
        where: entry.keyPlace,
      });
      continue;
    }
    const problem = keywordProblem(entry.key, keyword, entry.node);
    if (problem !== undefined) {
      report(context, problem);
      continue;
    }
    if (keyword.ignored !== undefined) {
      warn(context, {
        ...keywordIgnored({ key: entry.key, instead: keyword.ignored }),
        where: entry.keyPlace,
      });
      continue;
    }
    const { value } = entry.node;
    if (
      entry.key === 'connection' &&
      !hasTemplate(value) &&
      !/(?:^|\.)(?:local|ssh|smart|paramiko(?:_ssh)?)$/.test(String(value))
    )
      warn(context, { ...connectionIgnored({ connection: String(value) }), where: entry.keyPlace });
    words.set(entry.key, entry);
  }
  return words;
}

/** The value of a keyword; `undefined` if it is missing, null or not valid. */
export function keywordValue(words: Words, key: string): unknown {
  return words.get(key)?.node.value ?? undefined;
}

/** The value as text, also of a number or boolean. */
export function textOf(words: Words, key: string): string | undefined {
  const value = keywordValue(words, key);
  return value === undefined ? undefined : String(value);
}

/** A boolean, or the template of one. */
export function flagOf(words: Words, key: string): boolean | string | undefined {
  return truthOf(keywordValue(words, key)) ?? textOf(words, key);
}

/** A number, or the template of one. */
export function numberOf(words: Words, key: string): number | string | undefined {
  const value = keywordValue(words, key);
  if (value === undefined) return undefined;
  return hasTemplate(value) ? String(value) : Number(value);
}

/** A list of strings, from one string or a list. */
export function namesOf(words: Words, key: string): readonly string[] {
  return [keywordValue(words, key) ?? []].flat().map(String);
}

/** The conditions of `when`, `until` and others, without a pair of braces around the whole. */
export function conditionsOf(context: Context, words: Words, key: string): readonly Condition[] | undefined {
  const entry = words.get(key);
  return entry && conditionsIn(context, key, entry.node);
}

export function conditionsIn(context: Context, key: string, written: Located): readonly Condition[] {
  return (written.items ?? [written]).flatMap((node): Condition[] => {
    const expression = conditionText(context, key, node);
    return expression === undefined ? [] : [{ expression, where: node.place }];
  });
}

function conditionText(context: Context, key: string, node: Located): string | boolean | undefined {
  const { value } = node;
  if (typeof value === 'boolean') return value;
  if (typeof value === 'number') return value !== 0;
  const text = String(value);
  const inside = soleExpression(text);
  if (inside !== undefined) {
    checkExpression(context, inside, node.place);
    return inside;
  }
  if (/\{\{|\{%/.test(text.replace(/'[^']*'|"[^"]*"/g, ''))) {
    return report(context, { ...conditionWithBraces({ key }), where: node.place });
  }
  if (text.trim() === '') return undefined;
  checkExpression(context, text, node.place);
  return text;
}

/** Variables from a mapping, or from a list of mappings as in old playbooks. */
export function varsOf(context: Context, words: Words, key = 'vars'): Readonly<Record<string, unknown>> {
  const entry = words.get(key);
  if (entry === undefined) return {};
  checkTemplatesAt(context, entry.node);
  return variablesIn(context, entry.node);
}

/** The variables of a mapping or a list of mappings. Reports names that no template could use. */
export function variablesIn(context: Context, node: Located): Readonly<Record<string, unknown>> {
  const pairs = (node.items ?? [node]).flatMap((part) => part.entries ?? []);
  return Object.fromEntries(
    pairs.flatMap(({ key, keyPlace, node: value }) => {
      if (/^[A-Za-z_][A-Za-z0-9_]*$/.test(key)) return [[key, typedValue(value)] as const];
      return refuse(context, { ...variableNameInvalid({ name: key }), where: keyPlace });
    }),
  );
}

/** Tags of a play, block, task or role. Templates in them are rendered without a host. */
export function tagsOf(context: Context, words: Words): readonly string[] {
  const entry = words.get('tags');
  if (entry === undefined) return [];
  const { value, place } = entry.node;
  if (!hasTemplate(value)) return tagList(value);
  return tagList(templateNow(context, value, place) ?? []);
}

/** Renders a template that must be known without a host: names of files, hosts, tags. Reports an error if it is not. */
export function templateNow(context: Context, value: unknown, where: Place): unknown {
  if (!hasTemplate(value)) return value;
  try {
    return withInherited(context.scope, context).template(value, where);
  } catch (error) {
    return report(context, { ...notKnownYet({ reason: whyFailed(error) }), where });
  }
}

/** The keywords of a play, block or task, merged with what it inherits. */
export function inherit(context: Context, words: Words): Inherited {
  const above = context.inherited;
  for (const [key, { node }] of words)
    if (key === 'environment' || inheritedKeywords[key]?.kind !== undefined) checkTemplatesAt(context, node);
  return {
    settings: settingsOf(words, above.settings),
    tags: [...new Set([...above.tags, ...tagsOf(context, words)])],
    when: [...above.when, ...(conditionsOf(context, words, 'when') ?? [])],
    vars: { ...above.vars, ...varsOf(context, words) },
    params: above.params,
    includeParams: above.includeParams,
    roleVars: above.roleVars,
    defaults: above.defaults,
    environment: [...above.environment, ...environmentOf(words.get('environment')?.node)],
    moduleDefaults: mergeDefaults(context, above.moduleDefaults, words.get('module_defaults')?.node),
    collections: [...new Set([...above.collections, ...namesOf(words, 'collections')])],
  };
}

const isLocal = /^(?:ansible[.]builtin[.])?local$/;

const readers = { flag: flagOf, number: numberOf, text: textOf, names: namesOf };

function settingsOf(words: Words, above: Settings): Settings {
  const own: Partial<Record<keyof Settings, unknown>> = {};
  for (const [name, { kind, setting }] of Object.entries(taskKeywords)) {
    if (kind === undefined || setting === undefined || !words.has(name)) continue;
    const value = readers[kind](words, name);
    if (value !== undefined) own[setting] ??= value;
  }
  // The step runs on the control node, with this host's variables.
  const connection = textOf(words, 'connection') ?? '';
  const expression = soleExpression(connection);
  if (isLocal.test(connection)) own.delegateTo ??= 'localhost';
  else if (expression !== undefined)
    own.delegateTo ??= `{{ 'localhost' if (${expression}) is match('${isLocal.source}') else omit }}`;
  if (own.delegateTo !== undefined) own.isLocalConnection = !words.has('delegate_to');
  const replaced = Object.entries(above).filter(
    ([name, value]) => typeof own[name as keyof Settings] === 'string' && typeof value !== 'string',
  );
  const ifOmitted =
    replaced.length === 0 ? {} : { ifOmitted: { ...above.ifOmitted, ...Object.fromEntries(replaced) } };
  return { ...above, ...(own as Settings), ...ifOmitted };
}

function environmentOf(node: Located | undefined): Inherited['environment'] {
  const parts = node === undefined ? [] : (node.items ?? [node]);
  return parts.flatMap(({ value, entries }): Inherited['environment'] => {
    if (typeof value === 'string') return [value];
    return entries === undefined
      ? []
      : [Object.fromEntries(entries.map(({ key, node: inner }) => [key, typedValue(inner)]))];
  });
}

function mergeDefaults(
  context: Context,
  above: Inherited['moduleDefaults'],
  node: Located | undefined,
): Inherited['moduleDefaults'] {
  if (node === undefined) return above;
  const merged = new Map(above);
  for (const part of node.items ?? [node]) {
    for (const { key, keyPlace, node: value } of part.entries ?? []) {
      const own = (value.entries === undefined ? {} : value.value) as Readonly<Record<string, unknown>>;
      const step = findStep(stepsIn(context), key);
      if (step === undefined) {
        warn(context, { ...moduleDefaultsIgnored({ key }), where: keyPlace });
        continue;
      }
      merged.set(step, { ...merged.get(step), ...own });
    }
  }
  return merged;
}

/** The text of one entry of a mapping. */
export function textIn(node: Located, key: string): string | undefined {
  const value = entryOf(node, key)?.node.value;
  return value === undefined || value === null ? undefined : String(value);
}

const problemsBy = builtinSchemaValidator();

/** The error in the value of a keyword, or `undefined`. */
function keywordProblem(name: string, keyword: Keyword, node: Located): Problem | undefined {
  const problems = problemsBy(keyword.schema, node.value);
  if (problems.length === 0) return undefined;
  const extra = problems.find((error) => error.keyword === 'additionalProperties');
  const deepest = problems.reduce((a, b) => (b.instancePath.length > a.instancePath.length ? b : a));
  const path = deepest.instancePath.split('/').slice(1);
  const wrong = placeAlong(node, path);
  const extraKey = extra === undefined ? undefined : String(extra.params.additionalProperty);
  const where = (extraKey === undefined ? undefined : entryOf(node, extraKey)?.keyPlace) ?? wrong;
  return { ...keywordValueInvalid({ name, keyword, value: node.value, extraKey }), where, blame: 'usage' };
}
