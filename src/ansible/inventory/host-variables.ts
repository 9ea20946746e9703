import { FleetError, type Place, usageError } from '../../core/errors.ts';
import { reveal, Secret } from '../../core/secret.ts';
import { WholeFloat, withFloats } from '../../core/whole-float.ts';
import { withTextForLarge } from '../../core/whole-number.ts';
import { asData } from '../../engine/as-data.ts';
import type { Variables } from '../../engine/fleet.ts';
import { placeOf, type WrittenValue } from '../../engine/written-value.ts';
import type { ControlMachine } from '../jinja/control-machine.ts';
import { TemplateError } from '../jinja/error.ts';
import type { Lookup, TemplateScope } from '../jinja/scope.ts';
import { quotable, withSecretPlaces } from '../jinja/secretly.ts';
import { renderFile, renderTemplate, testExpression } from '../jinja/template.ts';
import { TemplateFile } from '../jinja/template-file.ts';
import { isRenderedEmpty, isTemplate } from '../jinja/template-text.ts';
import { toPlainNumber } from '../jinja/value.ts';
import { fileAccesses } from './control-machine.ts';
import { deepFreeze } from './deep-freeze.ts';
import { CONNECTION_DEFAULTS, CONNECTION_KEYWORDS, CONNECTION_NAMES } from './implied-connection.ts';
import { plainText } from './lookups.ts';
import { MAGIC_NAMES } from './magic-names.ts';
import { ScopeMap } from './scope-map.ts';
import { insideVariable, type TemplatePlace, templateProblem } from './template-fault.ts';
import { includedPath, templateFolders, templatePath, templateVariables } from './template-files.ts';
import { templatedValue } from './templated-value.ts';
import type { VarLayer } from './vars-files.ts';

/** The value of a variable in the form that is meant, if its spelling leaves no doubt. */
export type AsMeant = (name: string, value: unknown) => unknown;

/**
 * The value of a variable that nothing sets, if others say what it would be. It does not belong to the names of the host.
 * @param vars the variables of the host
 */
export type Implied = (name: string, vars: HostVariables) => WrittenValue | undefined;

/** What the variables of all hosts have in common. */
export interface VariableWorld {
  readonly asMeant: AsMeant;
  readonly implied: Implied;
  /** Variables that Ansible provides, such as `hostvars`, `groups` and `inventory_hostname`, and known facts. */
  magic(host: string | undefined, name: string): unknown;
  readonly lookups: ReadonlyMap<string, Lookup>;
  /** The files of the control machine, as far as templates may check them. */
  readonly control: ControlMachine;
  /** Whether facts were read from the hosts. A host without facts did not answer then. */
  readonly factsAsked: boolean;
}

/** The facts that inventories use, network interfaces included. */
const FACT =
  /^ansible_(?:facts|(?:default|all)_ipv[46]\w*|hostname|nodename|fqdn|domain|interfaces|architecture|machine\w*|kernel\w*|os_family|distribution\w*|processor\w*|mem\w*|virtualization\w*|(?:en|eth|wl|br|bond|team|vlan|wg|ib|tailscale|zt|tun|tap)\w*)$/;

/** A variable that is being templated, for errors about loops. */
interface Working {
  readonly layers: HostVariables;
  readonly name: string;
}

/** The variables that are being templated, each needed by the one before it. */
const working: Working[] = [];

/** The variables of one host in one scope. A variable is templated when it is first read. */
export class HostVariables implements Variables {
  readonly #cache = new Map<string, { readonly value: unknown } | { readonly error: unknown }>();
  readonly #scope: TemplateScope;
  /** The variables whose templates gave a number such as `1.0`. */
  readonly #floats = new Set<string>();
  #names: readonly string[] | undefined;
  #asWritten: HostVariables | undefined;

  constructor(
    readonly world: VariableWorld,
    /** `undefined` for variables without a host. */
    readonly host: string | undefined,
    /** From the weakest to the strongest. */
    readonly layers: readonly VarLayer[],
    /** The variables of `-e`, which override all others. */
    readonly extra: VarLayer,
    /** The variables of plays, steps and loops, the strongest last. */
    readonly overlays: readonly VarLayer[] = [],
    /** Whether only values from a vault are Secrets, and large integers are texts. */
    readonly isAsWritten = false,
  ) {
    this.#scope = {
      get: (name) => this.#forTemplates(name),
      raw: (name) => this.#find(name)?.value,
      templates: {
        included: (names, from) => this.#included(names, from),
        render: (name, variables) => this.#renderNamed(name, variables),
      },
      lookups: world.lookups,
      control: world.control,
    };
  }

  #templateFolders(): readonly string[] {
    const homes = [this.raw('role_path'), this.raw('playbook_dir')];
    return templateFolders(homes.filter((home) => typeof home === 'string'));
  }

  #included(names: readonly string[], from: TemplateFile | undefined): TemplateFile | undefined {
    const path = includedPath(names, from ?? { searchPath: this.#templateFolders() }, this.world.control);
    return path === undefined ? undefined : new TemplateFile(path, plainText(path), [], from?.whitespace);
  }

  #renderNamed(name: string, variables: Readonly<Record<string, unknown>>): string | Secret {
    const folders = this.#templateFolders();
    const path = templatePath(name, folders, this.world.control);
    // The lookup `unvault` reads a file as it is, and decrypts it if need be.
    const [text] = this.world.lookups.get('unvault')?.([path], new Map(), () => undefined) ?? [];
    const file = new TemplateFile(path, String(reveal(text as string | Secret)), folders);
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
      .filter((name) => name !== CONNECTION_KEYWORDS)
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

  where(name: string): Place | undefined {
    return placeOf(this.#find(name) ?? { value: undefined });
  }

  /** The strongest value with its place in the source, for places inside it. */
  written(name: string): WrittenValue | undefined {
    return this.#find(name);
  }

  /** The value as `with` takes it: before templating, and with numbers such as `1.0` as they were written. */
  typed(name: string): unknown {
    const written = this.#find(name);
    return written === undefined ? this.#magic(name) : asTyped(written);
  }

  get(name: string): unknown {
    try {
      return this.#value(name);
    } catch (error) {
      const isUnasked = error instanceof TemplateError && error.kind === 'unasked';
      // An unreachable host needs no value. If another host needs one of its facts, that is an error there.
      if (isUnasked && this.world.factsAsked && this.#isUnaskedFact('ansible_facts')) return undefined;
      throw this.#named(error, name);
    }
  }

  levels(name: string): readonly unknown[] {
    try {
      return [...this.layers, ...this.overlays, this.extra].flatMap((layer) => {
        const written = layer.get(name);
        return written === undefined ? [] : [deepFreeze(toPlainNumber(this.#template(written.value)))];
      });
    } catch (error) {
      throw this.#named(error, name);
    }
  }

  with(more: Readonly<Record<string, unknown>>, where?: Place, outranksExtra = false): Variables {
    const names = Object.keys(more);
    if (names.length === 0) return this;
    const layer = new Map<string, WrittenValue>();
    for (const name of names) {
      const value = more[name];
      if (value !== undefined) layer.set(name, { ...written(value), where });
    }
    return new HostVariables(
      this.world,
      this.host,
      this.layers,
      outranksExtra ? new Map([...this.extra].filter(([name]) => !layer.has(name))) : this.extra,
      [...this.overlays, layer],
      this.isAsWritten,
    );
  }

  asWritten(): Variables {
    if (this.isAsWritten) return this;
    this.#asWritten ??= new HostVariables(
      this.world,
      this.host,
      this.layers,
      this.extra,
      this.overlays,
      true,
    );
    return this.#asWritten;
  }

  /** Marks the secrets in a value by their places. */
  #marked(name: string, value: unknown): unknown {
    return this.isAsWritten ? withTextForLarge(value) : withSecretPlaces(name, value);
  }

  template(value: unknown, where?: Place): unknown {
    try {
      return toPlainNumber(this.#template(this.#marked('', value)));
    } catch (error) {
      throw this.#fault(error, { expression: quotable('', value), where });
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
      throw this.#fault(error, { expression: quotable('', expression), where });
    }
  }

  /** The value for templates of other hosts. An undefined part throws a TemplateError, so that `default()` works. */
  fromOutside(name: string): unknown {
    return this.hasOutside(name) ? this.#forTemplates(name) : undefined;
  }

  /** Whether the variable exists for templates of other hosts, which includes facts that were not read yet. */
  hasOutside(name: string): boolean {
    return this.has(name) || this.#isUnaskedFact(name);
  }

  /** Whether a fact was not read yet. Once facts were read, `ansible_facts` exists. */
  #isUnaskedFact(name: string): boolean {
    return this.host !== undefined && FACT.test(name) && !this.has('ansible_facts');
  }

  /** As in Ansible, a host has the variables of its connection in its own templates, but not in `hostvars`. */
  #implied(name: string): unknown {
    const names = CONNECTION_NAMES.get(name);
    if (names === undefined || this.host === undefined) return undefined;
    const [main = name] = names;
    const given = this.#find(CONNECTION_KEYWORDS)?.value as Readonly<Record<string, unknown>> | undefined;
    // Outside of a play there is only the address.
    if (given === undefined && main !== 'ansible_host') return undefined;
    const set = names.find((other) => this.#find(other) !== undefined);
    if (set !== undefined) return this.#value(set);
    return main === 'ansible_host' ? this.host : (this.#template(given?.[main]) ?? CONNECTION_DEFAULTS[main]);
  }

  #magic(name: string): unknown {
    if (name === 'vars') return new ScopeMap(this);
    return this.world.magic(this.host, name);
  }

  #find(name: string): WrittenValue | undefined {
    const overlaid = lastOf(this.overlays, name);
    if (MAGIC_NAMES.has(name)) return overlaid;
    const written = this.extra.get(name) ?? overlaid ?? lastOf(this.layers, name);
    return written ?? (this.host === undefined ? undefined : this.world.implied(name, this));
  }

  /** The value with numbers such as `1.0` as they were written. */
  #forTemplates(name: string): unknown {
    const value = this.#value(name);
    if (value === null && isRenderedEmpty(this.#find(name)?.value)) return '';
    return typeof value === 'number' && this.#floats.has(name) ? new WholeFloat(value) : withFloats(value);
  }

  #value(name: string): unknown {
    const known = this.#cache.get(name);
    if (known !== undefined) {
      if ('error' in known) throw known.error;
      return known.value;
    }
    const written = this.#find(name);
    if (written === undefined) {
      const magic = this.#magic(name);
      const known = magic === undefined ? this.#implied(name) : magic;
      if (known === undefined && this.#isUnaskedFact(name))
        throw new TemplateError(
          'unasked',
          `${name} of ${this.host} is a fact that has not been gathered yet`,
        );
      return known;
    }
    const loop = working.findIndex((one) => one.layers === this && one.name === name);
    if (loop >= 0) throw this.#loopError([...working.slice(loop).map((one) => one.name), name], written);
    working.push({ layers: this, name });
    const accesses = fileAccesses();
    try {
      const templated = this.#template(this.#marked(name, asTyped(written)));
      if (templated instanceof WholeFloat) this.#floats.add(name);
      const value = deepFreeze(this.#marked(name, this.#asMeant(name, toPlainNumber(templated))));
      if (accesses === fileAccesses()) this.#cache.set(name, { value });
      return value;
    } catch (error) {
      const problem = error instanceof TemplateError ? insideVariable(error, name, written) : error;
      // Not cached: a loop has another message for each of its variables, and limits depend on earlier work.
      const lasting = problem instanceof TemplateError ? problem.kind !== 'limit' : working.length === 1;
      if (lasting && accesses === fileAccesses()) this.#cache.set(name, { error: problem });
      throw problem;
    } finally {
      working.pop();
    }
  }

  /** Plays have variables of their own, whose names may be those of fleet. */
  #asMeant(name: string, value: unknown): unknown {
    const isOfPlay = !this.extra.has(name) && lastOf(this.overlays, name) !== undefined;
    return this.isAsWritten || isOfPlay ? value : this.world.asMeant(name, value);
  }

  #template(value: unknown): unknown {
    return templatedValue(value, this.#scope);
  }

  #loopError(chain: readonly string[], written: WrittenValue): FleetError {
    return usageError({
      code: 'TEMPLATE_LOOP',
      message: `variables refer to each other in a loop: ${chain.join(' → ')}`,
      fix: 'Give one of the variables a value that does not depend on the others.',
      host: this.host,
      where: placeOf(written),
    });
  }

  #named(error: unknown, name: string): unknown {
    const written = this.#find(name);
    const expression = quotable(name, written?.value);
    return this.#fault(error, { variable: name, expression, where: this.where(name) });
  }

  #fault(error: unknown, about: TemplatePlace): unknown {
    if (error instanceof FleetError) {
      return error.host === undefined && this.host !== undefined ? error.within({ host: this.host }) : error;
    }
    return error instanceof TemplateError ? templateProblem(error, about, this.host) : error;
  }
}

/** A value of a playbook or a loop, which may be a number such as `1.0`. */
function written(value: unknown): Pick<WrittenValue, 'value' | 'isWholeFloat'> {
  return value instanceof WholeFloat ? { value: value.value, isWholeFloat: true } : { value };
}

function asTyped({ value, isWholeFloat }: WrittenValue): unknown {
  return isWholeFloat === true && typeof value === 'number' ? new WholeFloat(value) : value;
}

function lastOf(layers: readonly VarLayer[], name: string): WrittenValue | undefined {
  return layers.findLast((layer) => layer.has(name))?.get(name);
}
