import { dirname } from 'node:path';
import type { Dict } from '../../core/dict.ts';
import { FleetError, type Place, usageError } from '../../core/errors.ts';
import { oncePer } from '../../core/once-per.ts';
import { reveal, Secret } from '../../core/secrets/secret.ts';
import { SharedResults } from '../../core/shared-results.ts';
import { truthOf } from '../../core/truth.ts';
import { WholeFloat, withFloats } from '../../core/whole-float.ts';
import { withBigintsAsStrings } from '../../core/whole-number.ts';
import {
  ChangingValue,
  OPERATION_INPUTS,
  type Rendering,
  type Variables,
  type WrittenArguments,
} from '../../engine/fleet.ts';
import { asData } from '../../engine/tasks/as-data.ts';
import { placeOf, type WrittenValue } from '../../engine/written-value.ts';
import type { ControlMachine } from '../jinja/control-machine.ts';
import { TemplateError } from '../jinja/error.ts';
import type { Lookup, TemplateScope } from '../jinja/scope.ts';
import { quotable, withSecretPlaces } from '../jinja/secretly.ts';
import type { Expression } from '../jinja/syntax.ts';
import { evaluateExpression, renderFile, renderTemplate, testExpression } from '../jinja/template.ts';
import { TemplateFile } from '../jinja/template-file.ts';
import { isRenderedEmpty, isTemplate } from '../jinja/template-text.ts';
import { drawCount, unrepeatable } from '../jinja/unrepeatable.ts';
import { LazyMap, toPlainNumber } from '../jinja/value.ts';
import { fileAccesses } from './control-machine.ts';
import { deepFreeze } from './deep-freeze.ts';
import { templateLoop } from './error-codes.ts';
import { CONNECTION_DEFAULTS, CONNECTION_KEYWORDS, CONNECTION_NAMES } from './implied-connection.ts';
import { plainText } from './lookups.ts';
import { MAGIC_NAMES } from './magic-names.ts';
import { basesOfTask, searchFolders } from './search-path.ts';
import { insideVariable, type TemplatePlace, templateFailure } from './template-failure.ts';
import { includedPath, templatePath, templateVariables } from './template-files.ts';
import { templatedValue } from './templated-value.ts';
import type { VarLayer } from './vars-files.ts';

/** Coerces the value of a variable to its intended type, if the spelling is unambiguous. */
export type NormalizeValue = (name: string, value: unknown) => unknown;

/** Derives the value of an unset variable from other variables. Such a variable is not listed in `names()`. */
export type Implied = (name: string, vars: HostVariables) => WrittenValue | undefined;

/** State shared by the variables of all hosts. */
export interface SharedVariables {
  readonly normalizeValue: NormalizeValue;
  readonly implied: Implied;
  readonly defaultOf: TemplateScope['defaultOf'];
  /** Variables that Ansible provides, such as `hostvars`, `groups` and `inventory_hostname`, and known facts. */
  magic(host: string | undefined, name: string): unknown;
  /** The value of `ansible_host` for a host that does not set it. */
  addressOf(host: string): string;
  readonly lookups: ReadonlyMap<string, Lookup>;
  /** The files on the control node that templates may check. */
  readonly control: ControlMachine;
  /** Whether facts were gathered. If so, a host without facts was unreachable. */
  readonly factsGathered: boolean;
  /** The strings that a user of the library has marked as plain text. */
  readonly plainTexts?: ReadonlySet<string>;
}

/** The facts that inventories use, including network interfaces. */
const FACT =
  /^ansible_(?:facts|(?:default|all)_ipv[46]\w*|hostname|nodename|fqdn|domain|interfaces|architecture|machine\w*|kernel\w*|os_family|distribution\w*|processor\w*|mem\w*|virtualization\w*|(?:en|eth|wl|br|bond|team|vlan|wg|ib|tailscale|zt|tun|tap)\w*)$/;

/** A variable that is being templated, for errors about loops. */
interface PendingVariable {
  readonly layers: HostVariables;
  readonly name: string;
}

/** The variables that are being templated, each needed by the one before it. */
const pendingVariables: PendingVariable[] = [];

/** By inventory and task. Only scalars and lists of them count as the same: a dict may hold `hostvars`, whose content changes. */
const renderingsOf = oncePer(({ control }: SharedVariables) =>
  oncePer(
    (_task: WrittenArguments) =>
      new SharedResults<TemplateScope, Rendering>({
        isSame: (one, other) =>
          Object.is(one, other) &&
          (one === control || (Array.isArray(one) ? one.every(isScalar) : isScalar(one))),
        otherInputs: () => fileAccesses() + drawCount(),
      }),
  ),
);

function isScalar(value: unknown): boolean {
  return value === null || typeof value !== 'object';
}

/** The variables of one host in one scope. A variable is templated when it is first read. */
export class HostVariables implements Variables {
  readonly derived = new Map<object, unknown>();
  readonly #cache = new Map<string, { readonly value: unknown } | { readonly error: unknown }>();
  readonly #scope: TemplateScope;
  /** The variables whose templates produced a whole float such as `1.0`. */
  readonly #floats = new Set<string>();
  #hasReadOutside = false;
  #names: readonly string[] | undefined;
  #asWritten: HostVariables | undefined;

  constructor(
    readonly shared: SharedVariables,
    /** `undefined` for variables without a host. */
    readonly host: string | undefined,
    /** In order of precedence, lowest first. */
    readonly layers: readonly VarLayer[],
    /** The variables of `-e`, which override all others. */
    readonly extra: VarLayer,
    /** The variables of plays, steps and loops, lowest precedence first. */
    readonly overlays: readonly VarLayer[] = [],
    /** If set, only vault values are Secrets, and large integers are strings. */
    readonly isAsWritten = false,
    /** If set, a variable is templated at every read. */
    readonly isUncached = false,
  ) {
    this.#scope = {
      get: (name) => this.#forTemplates(name),
      raw: (name) => this.#find(name)?.value,
      names: () => this.names(),
      input: (name) => this.#input(name),
      isPlainText: (value) => this.isPlainText(value),
      templates: {
        included: (names, from) => this.#included(names, from),
        render: (name, variables) => this.#renderNamed(name, variables),
      },
      defaultOf: shared.defaultOf,
      lookups: shared.lookups,
      control: shared.control,
    };
  }

  #templateFolders(): readonly string[] {
    const bases = [...basesOfTask((name) => this.raw(name)), this.raw('playbook_dir')];
    return searchFolders(
      bases.filter((folder) => typeof folder === 'string'),
      'templates',
    );
  }

  #included(names: readonly string[], from: TemplateFile | undefined): TemplateFile | undefined {
    const path = includedPath(names, from ?? { searchPath: this.#templateFolders() }, this.shared.control);
    return path === undefined ? undefined : new TemplateFile(path, plainText(path), [], from?.whitespace);
  }

  #renderNamed(name: string, variables: Readonly<Record<string, unknown>>): string | Secret {
    const folders = this.#templateFolders();
    const path = templatePath(name, folders, this.shared.control);
    // The `unvault` lookup reads a file verbatim, and decrypts it if needed.
    const [text] = this.shared.lookups.get('unvault')?.([path], new Map(), () => undefined) ?? [];
    const file = new TemplateFile(path, String(reveal(text as string | Secret)), [dirname(path), ...folders]);
    const scope = this.with(
      asData({ ...templateVariables(name, path, null, this), ...variables }),
    ) as HostVariables;
    const rendered = renderFile(file, scope.#scope);
    return text instanceof Secret ? new Secret(reveal(rendered)) : rendered;
  }

  names(): readonly string[] {
    this.#names ??= [
      ...new Set([...this.layers, ...this.overlays, this.extra].flatMap((layer) => [...layer.keys()])),
    ]
      .filter((name) => name !== CONNECTION_KEYWORDS && name !== OPERATION_INPUTS)
      .sort();
    return this.#names;
  }

  has(name: string): boolean {
    return this.#find(name) !== undefined || this.#magic(name) !== undefined;
  }

  raw(name: string): unknown {
    const written = this.#find(name);
    if (written !== undefined) return written.value;
    return name === 'ansible_connection' ? this.#implied(name) : this.#magic(name);
  }

  isPlainText(value: unknown): boolean {
    return typeof value === 'string' && this.shared.plainTexts?.has(value) === true;
  }

  where(name: string): Place | undefined {
    return placeOf(this.#find(name) ?? { value: undefined });
  }

  /** The value with the highest precedence and its source position, for locating nested values. */
  written(name: string): WrittenValue | undefined {
    return this.#find(name);
  }

  /** What `levels` are rendered from. */
  writtenLevels(name: string): readonly WrittenValue[] {
    return [...this.layers, ...this.overlays, this.extra].flatMap((layer) => layer.get(name) ?? []);
  }

  /** The untemplated value for `with`, with whole floats such as `1.0` preserved. */
  typed(name: string): unknown {
    const written = this.#find(name);
    return written === undefined ? this.#magic(name) : asTyped(written);
  }

  get(name: string): unknown {
    try {
      return this.#value(name);
    } catch (error) {
      const needsFacts = error instanceof TemplateError && error.kind === 'unasked';
      // An unreachable host needs no value. If another host needs one of its facts, the error is raised for that host.
      if (needsFacts && this.shared.factsGathered && this.#isUngatheredFact('ansible_facts'))
        return undefined;
      throw this.#variableError(error, name);
    }
  }

  input(name: string): unknown {
    try {
      return this.#input(name);
    } catch (error) {
      throw this.#variableError(error, name);
    }
  }

  #input(name: string): unknown {
    const byDefault = this.shared.defaultOf?.(name);
    if (lastOf(this.overlays, OPERATION_INPUTS) !== undefined)
      return (this.#value(OPERATION_INPUTS) as Dict)[name] ?? byDefault;
    if (!this.extra.has(name) && lastOf(this.overlays, name) === undefined) return byDefault;
    const value = this.#value(name);
    // `-e name=false` gives a string.
    return typeof byDefault === 'boolean' ? (truthOf(value) ?? value) : value;
  }

  levels(name: string): readonly unknown[] {
    try {
      return this.writtenLevels(name).map(({ value }) => deepFreeze(toPlainNumber(this.#template(value))));
    } catch (error) {
      throw this.#variableError(error, name);
    }
  }

  with(more: Readonly<Record<string, unknown>>, where?: Place, outranksExtra = false): Variables {
    const names = Object.keys(more);
    if (names.length === 0) return this;
    const layer = new Map<string, WrittenValue>();
    for (const name of names) {
      const value = more[name];
      if (value !== undefined) layer.set(name, written(value, where));
    }
    return new HostVariables(
      this.shared,
      this.host,
      this.layers,
      outranksExtra ? new Map([...this.extra].filter(([name]) => !layer.has(name))) : this.extra,
      [...this.overlays, layer],
      this.isAsWritten,
      this.isUncached,
    );
  }

  asWritten(): Variables {
    if (this.isAsWritten) return this;
    this.#asWritten ??= new HostVariables(
      this.shared,
      this.host,
      this.layers,
      this.extra,
      this.overlays,
      true,
      this.isUncached,
    );
    return this.#asWritten;
  }

  uncached(): Variables {
    const { shared, host, layers, extra, overlays, isAsWritten } = this;
    return new HostVariables(shared, host, layers, extra, overlays, isAsWritten, true);
  }

  hasReadOutside(): boolean {
    return this.#hasReadOutside || this.#asWritten?.hasReadOutside() === true;
  }

  /** Wraps sensitive parts of a value in Secrets, by their names and positions. */
  #marked(name: string, value: unknown): unknown {
    return this.isAsWritten ? withBigintsAsStrings(value) : withSecretPlaces(name, value);
  }

  template(value: unknown, where?: Place): unknown {
    return this.#rendered(value, where, this.#scope);
  }

  templateArguments(task: WrittenArguments): Rendering {
    const render = (scope: TemplateScope): Rendering => ({
      value: this.#rendered(task.args, task.where, scope),
    });
    if (this.isUncached || this.isAsWritten) return render(this.#scope);
    return renderingsOf(this.shared)(task).of(this.#scope, render);
  }

  #rendered(value: unknown, where: Place | undefined, scope: TemplateScope): unknown {
    try {
      return toPlainNumber(templatedValue(this.#marked('', value), scope));
    } catch (error) {
      throw this.#toFleetError(error, { expression: quotable('', value), where });
    }
  }

  test(expression: string | boolean, where?: Place): boolean {
    if (typeof expression === 'boolean') return expression;
    try {
      const rendered = isTemplate(expression) ? renderTemplate(expression, this.#scope) : expression;
      if (typeof rendered === 'boolean') return rendered;
      const text = rendered instanceof Secret ? rendered.reveal() : rendered;
      if (typeof text !== 'string') return Boolean(text);
      return text.trim() === '' ? true : testExpression(text, this.#scope);
    } catch (error) {
      throw this.#toFleetError(error, { expression: quotable('', expression), where });
    }
  }

  /** The value of a part of a parsed template. @throws TemplateError */
  evaluate(expression: Expression): unknown {
    return evaluateExpression(expression, this.#scope);
  }

  /** The value for templates of other hosts. An undefined part throws a TemplateError, so that `default()` works. */
  getForHostvars(name: string): unknown {
    return this.hasForHostvars(name) ? this.#forTemplates(name) : undefined;
  }

  /** Whether the variable exists for templates of other hosts. Facts that have not been gathered yet count as existing. */
  hasForHostvars(name: string): boolean {
    return this.has(name) || this.#isUngatheredFact(name);
  }

  /** `ansible_facts` exists once facts have been gathered. */
  #isUngatheredFact(name: string): boolean {
    return this.host !== undefined && FACT.test(name) && !this.has('ansible_facts');
  }

  /** As in Ansible, connection variables are visible in the host's templates, but not in `hostvars`. */
  #implied(name: string): unknown {
    const names = CONNECTION_NAMES.get(name);
    if (names === undefined || this.host === undefined) return undefined;
    const [main = name] = names;
    const given = this.#find(CONNECTION_KEYWORDS)?.value as Readonly<Record<string, unknown>> | undefined;
    // Outside of a play there is only the address.
    if (given === undefined && main !== 'ansible_host') return undefined;
    const set = names.find((other) => this.#find(other) !== undefined);
    if (set !== undefined) return this.#value(set);
    return main === 'ansible_host'
      ? this.shared.addressOf(this.host)
      : (this.#template(given?.[main]) ?? CONNECTION_DEFAULTS[main]);
  }

  #magic(name: string): unknown {
    if (name === 'vars') return new ScopeMap(this);
    return this.shared.magic(this.host, name);
  }

  #find(name: string): WrittenValue | undefined {
    const overlaid = lastOf(this.overlays, name);
    if (MAGIC_NAMES.has(name) || name === OPERATION_INPUTS) return overlaid;
    const written = this.extra.get(name) ?? overlaid ?? lastOf(this.layers, name);
    return written ?? (this.host === undefined ? undefined : this.shared.implied(name, this));
  }

  /** The value with whole floats such as `1.0` preserved. */
  #forTemplates(name: string): unknown {
    const value = this.#value(name);
    if (value === null && isRenderedEmpty(this.#find(name)?.value)) return '';
    return typeof value === 'number' && this.#floats.has(name) ? new WholeFloat(value) : withFloats(value);
  }

  #value(name: string): unknown {
    const known = this.isUncached ? undefined : this.#cache.get(name);
    if (known !== undefined) {
      if ('error' in known) throw known.error;
      return known.value;
    }
    const written = this.#find(name);
    if (written === undefined) {
      const magic = this.#magic(name);
      const known = magic === undefined ? this.#implied(name) : magic;
      if (known === undefined && this.#isUngatheredFact(name))
        throw new TemplateError(
          'unasked',
          `${name} of ${this.host} is a fact that has not been gathered yet`,
        );
      return known;
    }
    const loop = pendingVariables.findIndex((one) => one.layers === this && one.name === name);
    if (loop >= 0)
      throw this.#loopError([...pendingVariables.slice(loop).map((one) => one.name), name], written);
    pendingVariables.push({ layers: this, name });
    const [accesses, draws] = [fileAccesses(), drawCount()];
    try {
      const templated = this.#template(this.#marked(name, asTyped(written)));
      if (templated instanceof WholeFloat) this.#floats.add(name);
      const value = deepFreeze(this.#marked(name, this.#normalizeValue(name, toPlainNumber(templated))));
      if (accesses === fileAccesses()) this.#cache.set(name, { value });
      return value;
    } catch (error) {
      const problem = error instanceof TemplateError ? insideVariable(error, name, written) : error;
      // Not cached: a loop has another message for each of its variables, and limits depend on earlier work.
      const isCacheable =
        problem instanceof TemplateError ? problem.kind !== 'limit' : pendingVariables.length === 1;
      if (isCacheable && accesses === fileAccesses()) this.#cache.set(name, { error: problem });
      throw problem;
    } finally {
      pendingVariables.pop();
      if (accesses !== fileAccesses() || draws !== drawCount()) this.#hasReadOutside = true;
    }
  }

  /** Play variables are not coerced, because they may share a name with a fleet setting. */
  #normalizeValue(name: string, value: unknown): unknown {
    const isPlayVariable = !this.extra.has(name) && lastOf(this.overlays, name) !== undefined;
    return this.isAsWritten || isPlayVariable ? value : this.shared.normalizeValue(name, value);
  }

  #template(value: unknown): unknown {
    return templatedValue(value, this.#scope);
  }

  #loopError(chain: readonly string[], written: WrittenValue): FleetError {
    return usageError({ ...templateLoop({ chain }), host: this.host, where: placeOf(written) });
  }

  #variableError(error: unknown, name: string): unknown {
    const written = this.#find(name);
    const expression = quotable(name, written?.value);
    return this.#toFleetError(error, { variable: name, expression, where: this.where(name) });
  }

  #toFleetError(error: unknown, about: TemplatePlace): unknown {
    if (error instanceof FleetError) {
      return error.host === undefined && this.host !== undefined ? error.within({ host: this.host }) : error;
    }
    return error instanceof TemplateError ? templateFailure(error, about, this.host) : error;
  }
}

/** A value of a playbook or a loop, which may be a number such as `1.0`. */
function written(value: unknown, where: Place | undefined): WrittenValue {
  if (value instanceof ChangingValue)
    return {
      get value() {
        return unrepeatable(value.value);
      },
      where,
    };
  return value instanceof WholeFloat ? { value: value.value, isWholeFloat: true, where } : { value, where };
}

function asTyped({ value, isWholeFloat }: WrittenValue): unknown {
  return isWholeFloat === true && typeof value === 'number' ? new WholeFloat(value) : value;
}

function lastOf(layers: readonly VarLayer[], name: string): WrittenValue | undefined {
  // The most frequent call of a run, so it allocates nothing.
  for (let index = layers.length - 1; index >= 0; index -= 1) {
    const written = layers[index]?.get(name);
    if (written !== undefined) return written;
  }
  return undefined;
}

/** `vars` and the values of `hostvars`: a dict that templates a variable when it is read. */
export class ScopeMap extends LazyMap {
  constructor(readonly variables: HostVariables) {
    super();
  }

  keys(): readonly string[] {
    const magic = [...MAGIC_NAMES].filter(
      (name) => name !== 'hostvars' && name !== 'vars' && name !== 'groups',
    );
    return [...this.variables.names(), ...magic.filter((name) => this.variables.has(name))];
  }

  has(key: string): boolean {
    return this.variables.hasForHostvars(key);
  }

  get(key: string): unknown {
    return this.variables.getForHostvars(key);
  }
}
