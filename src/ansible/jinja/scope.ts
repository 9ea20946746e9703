import { Secret } from '../../core/secrets/secret.ts';
import type { Budget } from './budget.ts';
import type { ControlMachine } from './control-machine.ts';
import { converted } from './converted.ts';
import { TemplateError } from './error.ts';
import type { EvaluationContext, NamedArguments, Vocabulary } from './evaluator.ts';
import { FUNCTIONS } from './functions.ts';
import { ITEM_LOOKUPS } from './item-lookups.ts';
import { mergeVariables } from './merge-variables.ts';
import { missingInterface } from './missing-interface.ts';
import { toPlain } from './plain.ts';
import { toText } from './python-text.ts';
import { randomString, unstoredPassword } from './random-string.ts';
import { compileRegex, firstMatch } from './regex.ts';
import { checkCall, whyNoLookup, withoutCollection } from './signatures.ts';
import type { Block } from './syntax.ts';
import type { TemplateFile, TemplateFiles } from './template-file.ts';
import { type Callable, defined, isMapping, isTrue, LazyMap, Undefined } from './value.ts';

/** The variables of a template. */
export interface TemplateScope {
  /**
   * The value of a variable, itself templated; `undefined` when there is none. It may hold Secrets and LazyMaps.
   * A `TemplateError` of kind `undefined` that it throws makes the name undefined, so that `default()` applies.
   */
  get(name: string): unknown;
  /** The value of a variable before templating. */
  raw?(name: string): unknown;
  names?(): readonly string[];
  /** The default of one of fleet's variables. Only `lookup('setting')` sees it. */
  defaultOf?(name: string): unknown;
  /** The result of `lookup('input')`; `undefined` if the input is not set and has no default. */
  input?(name: string): unknown;
  /** Whether a result stays a string although it reads like a list, a dict or a boolean. */
  isPlainText?(value: unknown): boolean;
  readonly templates?: TemplateFiles;
  /** The lookups for files and environment variables. Templates have no other access to them. */
  readonly lookups?: ReadonlyMap<string, Lookup>;
  /** For tests and filters that check files of the control machine (`is file`, `fileglob`). */
  readonly control?: ControlMachine;
}

/** A lookup returns a list of results for its terms and options. @throws TemplateError */
export type Lookup = (
  terms: readonly unknown[],
  options: NamedArguments,
  /** The value of a variable of the template; `undefined` if there is none. */
  variable: (name: string) => unknown,
) => readonly unknown[];

/** The value of `omit` inside of a template. */
export const OMIT = '__omit_place_holder__7f3b2c1e';

/** Resolves variables and Ansible's global functions, and tracks whether a secret was used. */
export class ScopeContext implements EvaluationContext {
  touchedSecret = false;
  readonly control?: ControlMachine;
  /** The secrets that were used, keyed by their plain value. */
  readonly revealed = new Map<unknown, Secret>();
  readonly texts = new Set<unknown>();
  readonly #values = new Map<string, unknown>();

  constructor(
    readonly scope: TemplateScope,
    readonly budget: Budget,
    readonly vocabulary: Vocabulary,
    private readonly parse: (file: TemplateFile) => Block,
    /** The file that is rendered; none for a value. */
    private readonly file?: TemplateFile,
  ) {
    this.control = scope.control;
  }

  name(name: string, at: number): unknown {
    const known = this.#values.get(name);
    if (known !== undefined) return known;
    const value = this.#find(name, at);
    // Secrets are not cached, so that every use of one marks the result as secret.
    if (!this.touchedSecret) this.#values.set(name, value);
    return value;
  }

  withoutTainting<T>(check: () => T): T {
    const before = this.touchedSecret;
    try {
      return check();
    } finally {
      this.touchedSecret = before;
    }
  }

  #find(name: string, at: number): unknown {
    if (name === 'omit') return OMIT;
    const value = undefinedIfMissing(() => this.scope.get(name), at);
    if (value !== undefined) return this.#reveal(value, 0);
    return this.global(name, at);
  }

  included(names: readonly string[]): ReturnType<EvaluationContext['included']> {
    const file = this.scope.templates?.included(names, this.file);
    return file && { path: file.path, block: this.parse(file) };
  }

  global(name: string, at: number): unknown {
    if (name === 'lookup') return this.#lookup;
    if (name === 'query' || name === 'q') return this.#query;
    const create = Object.hasOwn(FUNCTIONS, name) ? FUNCTIONS[name] : undefined;
    if (create === undefined) {
      const hint = name.startsWith('ansible_')
        ? missingInterface(name, (other) => this.scope.get(other))
        : undefined;
      return new Undefined(
        `'${name}' is undefined${hint === undefined ? '' : `: ${hint}`}`,
        at,
        false,
        hint !== undefined,
      );
    }
    return ((args, named) => {
      checkCall('function', name, args, named);
      return create(this.budget)(args, named);
    }) satisfies Callable;
  }

  /** Replaces Secrets with their plain values. Dicts that contain Secrets are wrapped, so that only those read count as used. */
  #reveal(value: unknown, depth: number): unknown {
    if (value instanceof Secret) {
      this.touchedSecret = true;
      const { plain } = value;
      const known = this.revealed.get(plain);
      if (known === undefined || known.isPartial) this.revealed.set(plain, value);
      return plain;
    }
    if (value === null || typeof value !== 'object' || depth > 60) return value;
    if (value instanceof LazyMap) return new RevealingMap(value, (inner) => this.#reveal(inner, 0));
    if (!holdsSecret(value)) return value;
    if (Array.isArray(value)) return value.map((item) => this.#reveal(item, depth + 1));
    return new GuardedDict(value as Readonly<Record<string, unknown>>, (inner) =>
      this.#reveal(inner, depth + 1),
    );
  }

  readonly #query: Callable = ([lookup, ...terms], named) => [...(this.#results(lookup, terms, named) ?? [])];

  readonly #lookup: Callable = (args, named) => {
    if (isTrue(named.get('wantlist'))) return this.#query(args, named);
    const results = this.#results(args[0], args.slice(1), named);
    if (results === undefined) return null;
    if (results.length === 1) return results[0];
    const isText = results.length > 0 && results.every((result) => typeof result === 'string');
    return isText ? results.join(',') : [...results];
  };

  /** `undefined` for a failure that the `errors` option ignores. */
  #results(
    name: unknown,
    terms: readonly unknown[],
    options: NamedArguments,
  ): readonly unknown[] | undefined {
    [name, ...terms].forEach(defined);
    const short = withoutCollection(toText(name));
    const refusal = whyNoLookup(short);
    if (refusal !== undefined) throw new TemplateError('failed', refusal);
    checkCall('lookup', short, terms, options);
    try {
      return this.#run(short, terms, options).map((result) =>
        result instanceof Secret || short === 'template' ? this.#reveal(result, 0) : result,
      );
    } catch (error) {
      if (!(error instanceof TemplateError) || error.kind === 'barred') throw error;
      const how = options.get('errors');
      if (error.kind !== 'undefined' && (how === 'ignore' || how === 'warn')) return undefined;
      throw ITEM_LOOKUPS.has(short)
        ? new TemplateError(
            error.kind,
            `lookup('${short}') ${error.message}`,
            undefined,
            error.isAboutInterface,
          )
        : error;
    }
  }

  #run(name: string, terms: readonly unknown[], options: NamedArguments): readonly unknown[] {
    if (name === 'vars') return terms.map((term) => this.#variable(toText(term), options.get('default')));
    if (name === 'setting')
      return terms.map(toText).map((term) => this.#variable(term, this.scope.defaultOf?.(term)));
    if (name === 'input') return terms.map((term) => this.#input(toText(term)));
    if (name === 'random_string') return [randomString(options)];
    if (name === 'password') return terms.flat().map((term) => unstoredPassword(toText(term), options));
    if (name === 'varnames') return terms.flat().flatMap((term) => this.#namesMatching(toText(term)));
    if (name === 'merge_variables')
      return mergeVariables(terms.flat(), options, {
        names: this.scope.names?.() ?? [],
        get: (other) => this.name(other, 0),
      });
    const lookupOptions = new Map(
      [...options].filter(([key]) => !['wantlist', 'errors', 'allow_unsafe'].includes(key)),
    );
    const onItems = ITEM_LOOKUPS.get(name);
    if (lookupOptions.size > 0 && onItems !== undefined && terms.length > 0)
      throw new TemplateError('failed', 'takes a term or named arguments, not both');
    if (onItems !== undefined) return onItems(lookupOptions.size > 0 ? [lookupOptions] : terms);
    const { lookups, templates } = this.scope;
    if (name === 'template' && templates !== undefined)
      return terms.flat().map((term) => this.#rendered(templates, toText(term), lookupOptions));
    const lookup = lookups?.get(name);
    if (lookup === undefined) throw new TemplateError('failed', `lookup('${name}') is not available here`);
    return lookup(terms.flat(), lookupOptions, this.scope.get);
  }

  #rendered(templates: TemplateFiles, name: string, options: NamedArguments): unknown {
    const variables = defined(options.get('template_vars') ?? {});
    if (!isMapping(variables)) throw new TemplateError('failed', 'template_vars must be a dict');
    const text = templates.render(name, toPlain(variables) as Readonly<Record<string, unknown>>);
    if (isTrue(options.get('convert_data') ?? true)) return converted(text);
    this.texts.add(text instanceof Secret ? text.reveal() : text);
    return text;
  }

  #namesMatching(pattern: string): readonly string[] {
    const regex = compileRegex(pattern);
    return (this.scope.names?.() ?? []).filter((name) => firstMatch(regex, name) !== null);
  }

  #input(name: string): unknown {
    const value = this.scope.input?.(name);
    return value === undefined ? new Undefined(`the input '${name}' is undefined`) : this.#reveal(value, 0);
  }

  /** `lookup('vars', name)` and `lookup('setting', name)`. */
  #variable(name: string, fallback: unknown): unknown {
    const value = this.name(name, 0);
    return value instanceof Undefined && fallback !== undefined ? fallback : defined(value);
  }
}

/** The value, or `Undefined` if a part of it does not exist. */
function undefinedIfMissing(read: () => unknown, at?: number): unknown {
  try {
    return read();
  } catch (error) {
    if (error instanceof TemplateError && error.kind === 'undefined')
      return new Undefined(error.message, at, false, error.isAboutInterface);
    throw error;
  }
}

class RevealingMap extends LazyMap {
  constructor(
    readonly inner: LazyMap,
    readonly reveal: (value: unknown) => unknown,
  ) {
    super();
  }

  keys(): readonly string[] {
    return this.inner.keys();
  }

  has(key: string): boolean {
    return this.inner.has(key);
  }

  get(key: string): unknown {
    return undefinedIfMissing(() => this.reveal(this.inner.get(key)));
  }
}

/** A dict that holds Secrets, as a template sees it. */
class GuardedDict extends LazyMap {
  constructor(
    readonly original: Readonly<Record<string, unknown>>,
    readonly reveal: (value: unknown) => unknown,
  ) {
    super();
  }

  keys(): readonly string[] {
    return Object.keys(this.original);
  }

  has(key: string): boolean {
    return Object.hasOwn(this.original, key);
  }

  get(key: string): unknown {
    return this.reveal(this.original[key]);
  }
}

/** Unwraps the dicts in a value, restoring their Secrets for use outside the template. */
export function withSecretsRestored(value: unknown, depth = 0): unknown {
  if (value instanceof GuardedDict) return value.original;
  if (value instanceof RevealingMap) return value.inner;
  if (depth > 60) return value;
  if (value instanceof Map) {
    const entries = [...value].map(([key, item]) => [key, withSecretsRestored(item, depth + 1)] as const);
    return entries.some(([key, item]) => item !== value.get(key)) ? new Map(entries) : value;
  }
  if (!Array.isArray(value)) return value;
  const items = value.map((item) => withSecretsRestored(item, depth + 1));
  return items.some((item, index) => item !== value[index]) ? items : value;
}

/** Cache for frozen values: large ones, such as `groups`, are checked for every host. */
const holdsSecretCache = new WeakMap<object, boolean>();

function holdsSecret(value: unknown, depth = 0): boolean {
  if (value instanceof Secret || value instanceof LazyMap) return true;
  if (value === null || typeof value !== 'object' || depth > 60) return false;
  const known = holdsSecretCache.get(value);
  if (known !== undefined) return known;
  const holds = Object.values(value).some((item) => holdsSecret(item, depth + 1));
  if (Object.isFrozen(value)) holdsSecretCache.set(value, holds);
  return holds;
}
