import { basename, isAbsolute, join, resolve } from 'node:path';
import { isDict } from '../../core/dict.ts';
import { portablePath } from '../../core/local-system.ts';
import { ifReadable, orElse } from '../../core/or-else.ts';
import type { Variables } from '../../engine/fleet.ts';
import type { Loop } from '../../engine/play.ts';
import { itemsOf } from '../../engine/tasks/loop.ts';
import { linuxNames } from '../facts/ansible-facts.ts';
import { matching } from '../inventory/control-machine.ts';
import { inspect } from '../jinja/inspect.ts';
import { blockOf } from '../jinja/template.ts';
import { hasTemplate, soleExpression } from '../jinja/template-text.ts';
import { type Context, withInherited } from './context.ts';

/** A file name that may be a template, the loop of its task, and the directories in which it is searched. */
export interface NameTemplate {
  readonly written: string;
  readonly loop: Loop | undefined;
  readonly folders: readonly string[];
  /** The endings that the search may add. */
  readonly extensions?: readonly string[];
}

/** What a file name with a template can stand for, as far as that is known before the run. */
export interface PossibleFiles {
  /** The names for the hosts of the play, if their variables decide them. The files need not exist. */
  readonly names: readonly string[];
  /** Otherwise the paths that the name can match on a Linux host. */
  readonly matches: readonly string[];
  /** The paths that it matches only with other variables or on other systems. Only a syntax check lists them. */
  readonly others: readonly string[];
}

export function possibleFiles(context: Context, name: NameTemplate): PossibleFiles {
  if (!hasTemplate(name.written)) return { names: [name.written], matches: [], others: [] };
  const scopes = scopesOf(context);
  const names = renderedNames(context, name, scopes);
  const [scope = context.scope] = scopes;
  const completed = (all: readonly string[]): readonly string[] =>
    all.flatMap((one) => (name.extensions ?? ['']).map((extension) => one + extension));
  const alternatives = completed(alternativesOf(name.written, name.loop, scope));
  const matches =
    names === undefined
      ? alternatives.flatMap((one) => selectedBy(partsOf(context, one, scopes), name.folders))
      : [];
  const all = context.compilation.isSyntaxCheck
    ? (alternatives.length > 0 ? alternatives : [name.written]).flatMap((one) =>
        pathsLike(fixedPartsOf(one, scope), name.folders),
      )
    : [];
  const chosen = new Set([
    ...matches,
    ...completed(names ?? []).flatMap((one) =>
      name.folders.map((folder) => portablePath(resolve(folder, one))),
    ),
  ]);
  return {
    names: names ?? [],
    matches: [...new Set(matches)],
    others: [...new Set(all)].filter((path) => !chosen.has(path)),
  };
}

/** The variables of each host of the play at this task, without facts and results. */
function scopesOf({ scope, play, inherited }: Context): readonly Variables[] {
  const included = Object.entries(play.includedVars).map(([name, [value]]) => [name, value] as const);
  const all = { ...inherited, params: { ...Object.fromEntries(included), ...inherited.params } };
  const scopes = play.hostScopes().length === 0 ? [scope] : play.hostScopes();
  return scopes.map((host) => withInherited(host, { play, inherited: all }));
}

/** The distinct values for all hosts and items; `undefined` if one depends on facts or results. */
function renderedNames(
  { compilation, play }: Context,
  { written, loop }: Pick<NameTemplate, 'written' | 'loop'>,
  scopes: readonly Variables[],
): readonly string[] | undefined {
  const isSetLater = (name: string): boolean =>
    compilation.earlier.variables.has(name) ||
    (Object.hasOwn(play.includedVars, name) && play.includedVars[name]?.length !== 1);
  if (variablesOf(written).some(isSetLater)) return undefined;
  return ifReadable(() => {
    const passes = scopes.flatMap((scope) =>
      loop === undefined
        ? [scope]
        : // A variable that is undefined now may be a fact.
          itemsOf({ ...loop, skipsUndefined: false }, scope).map((item) =>
            scope.with({ [loop.variable]: item }),
          ),
    );
    return [...new Set(passes.map((pass) => String(pass.template(written)).trim()))];
  });
}

function variablesOf(template: string): readonly string[] {
  // A template that is not valid Jinja has its own error.
  return orElse(() => [...inspect(blockOf(template)).variables], []);
}

/** How many variables may stand between a task and the list of its files. */
const MAX_INDIRECTIONS = 4;

/** For a name that is one expression, such as `{{ item }}` or a lookup of `first_found`, the names that it chooses from. */
function alternativesOf(
  value: unknown,
  loop: Loop | undefined,
  scope: Variables,
  depth = 0,
): readonly string[] {
  const within = (inner: unknown): readonly string[] => alternativesOf(inner, loop, scope, depth + 1);
  if (Array.isArray(value)) return value.flatMap((item) => alternativesOf(item, loop, scope, depth));
  if (depth > MAX_INDIRECTIONS) return [];
  if (isDict(value)) {
    const paths = [value.paths ?? ''].flat().map(String);
    return within(value.files).flatMap((file) =>
      paths.map((path) => (path === '' ? file : `${path}/${file}`)),
    );
  }
  if (typeof value !== 'string') return [];
  const expression = soleExpression(value);
  if (expression === undefined || factValuesOf(value) !== undefined) return [value];
  if (!/^\w+$|first_found/.test(expression)) return [];
  return variablesOf(value).flatMap((name) => within(name === loop?.variable ? loop.over : scope.raw(name)));
}

/** A part of a name: text, or an expression with the values that it can have on a Linux host. */
type Part = string | { readonly values: RegExp };

const EXPRESSIONS = /(\{\{[\s\S]*?\}\}|\{%[\s\S]*%\})/;
const OTHER_SYSTEMS = /darwin|macos|bsd|windows|solaris|sunos|\baix\b/i;

/** The values of the facts that commonly choose a file. */
const FACT_VALUES: readonly (readonly [RegExp, RegExp])[] = [
  [/os_family|distribution\b/, new RegExp(linuxNames.join('|').replaceAll(' ', '.?'))],
  [/ansible_system\b|facts\W+system\b/, /linux/],
  [/pkg_mgr/, /apt|dnf5?|yum|zypper|pacman|apk/],
  [/service_mgr/, /systemd|openrc/],
];

/** Only for a plain fact: a condition or a mapping may turn it into any text. */
function factValuesOf(template: string): RegExp | undefined {
  const isPlain = /^\{\{\s*ansible_[\w.[\]'"]+\s*(?:\|\s*(?:lower|upper|default\([^)]*\))\s*)*\}\}$/.test(
    template,
  );
  return isPlain ? FACT_VALUES.find(([fact]) => fact.test(template))?.[1] : undefined;
}

function partsOf(context: Context, written: string, scopes: readonly Variables[]): readonly Part[] {
  return written.split(EXPRESSIONS).map((part): Part => {
    if (!hasTemplate(part)) return part;
    const [value, another] = renderedNames(context, { written: part, loop: undefined }, scopes) ?? [];
    if (value !== undefined && another === undefined) return value;
    return { values: factValuesOf(part) ?? /[^/]*/ };
  });
}

/** Like `partsOf`, where only the directories of the role and the playbook are known. */
function fixedPartsOf(written: string, scope: Variables): readonly Part[] {
  return written.split(EXPRESSIONS).map((part): Part => {
    if (!hasTemplate(part)) return part;
    const isFolder = /^(?:role_path|playbook_dir)$/.test(soleExpression(part) ?? '');
    return (isFolder ? ifReadable(() => String(scope.template(part))) : undefined) ?? { values: /[^/]*/ };
  });
}

function pathsLike(parts: readonly Part[], folders: readonly string[]): readonly string[] {
  const glob = parts.map((part) => (typeof part === 'string' ? part.replace(/[*[]/g, '?') : '*')).join('');
  const patterns = isAbsolute(glob)
    ? [glob]
    : folders.map((folder) => join(folder.replace(/[*[]/g, '?'), glob));
  // The files of a pattern with too many matches are checked when a host selects one.
  return [...new Set(patterns)].flatMap((pattern) => orElse(() => matching(pattern), []));
}

function selectedBy(parts: readonly Part[], folders: readonly string[]): readonly string[] {
  const source = parts
    .map((part) => (typeof part === 'string' ? part.replace(/[^\w/]/g, '\\$&') : `(?:${part.values.source})`))
    .join('');
  // The glob has matched the directories, which may be written with `..`.
  const fileName = new RegExp(`^${source.split(/(?<!\[\^)\//).at(-1)}$`, 'i');
  return pathsLike(parts, folders).filter(
    (path) => fileName.test(basename(path)) && !OTHER_SYSTEMS.test(basename(path)),
  );
}
