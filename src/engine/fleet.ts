import type { FleetError, Place } from '../core/errors.ts';
import { kept } from '../core/once-per.ts';
import type { WrittenValue } from './written-value.ts';

/**
 * The variables of one host, with Ansible's precedence applied. Templates are rendered when a value is read, so errors in unused ones do
 * not matter.
 */
export interface Variables {
  /** The results of `oncePerScope`. */
  readonly derived?: Map<object, unknown>;
  /** All names, sorted. */
  names(): readonly string[];
  has(name: string): boolean;
  /** The value as written, before templating. */
  raw(name: string): unknown;
  /** Where the value was written, if it came from a file. */
  where(name: string): Place | undefined;
  /**
   * The templated value; `undefined` when there is no such variable. Values from a vault are `Secret`s.
   * @throws FleetError naming the variable, host, place and expression.
   */
  get(name: string): unknown;
  /**
   * An input of the playbook: from `OPERATION_INPUTS` if an operation runs it, else the variable if `-e` or a playbook sets it. Never from
   * the inventory.
   * @throws FleetError as `get` does
   */
  input?(name: string): unknown;
  /**
   * The values of a variable at every level that sets it (group, host, play, `-e` …), lowest precedence first. For the few lists that are
   * merged across levels.
   * @throws FleetError as `get` does
   */
  levels(name: string): readonly unknown[];
  /**
   * Adds variables with higher precedence (play vars, registered results, loop items). Templates in them see all variables.
   * @param outranksExtra they override `-e` too
   */
  with(more: Readonly<Record<string, unknown>>, where?: Place, outranksExtra?: boolean): Variables;
  /**
   * The same variables for a step that takes them as they are written: only values from a vault are `Secret`s, and integers beyond 2^53
   * are strings.
   */
  asWritten?(): Variables;
  /** The same variables, rendered again at every read. So are those that `with` and `asWritten` derive from them. */
  uncached?(): Variables;
  /** Whether a variable that was read depends on a file, the clock, a random generator or a `ChangingValue`. A later task may see another value. */
  hasReadOutside?(): boolean;
  /** Whether a user of the library has marked this string as plain text, which is never read as a list, a number or a boolean. */
  isPlainText?(value: unknown): boolean;
  /** Renders the templates in any value. As in Ansible, a string that is one expression keeps the type of its result. */
  template(value: unknown, where?: Place): unknown;
  /** Like `template`. Scopes in which the templates read the same values get the same object, which must not be modified. */
  templateArguments?(task: WrittenArguments): Rendering;
  /** Tests a Jinja expression without braces (`when`, `until`, `changed_when`). */
  test(expression: string | boolean, where?: Place): boolean;
}

/** Holds all inputs of an operation, by name. The space keeps templates from referencing it. */
export const OPERATION_INPUTS = 'operation inputs';

/** The value of a variable that may change after `Variables.with`. Reading it counts as a read outside, like that of the clock. */
export class ChangingValue {
  constructor(public value: unknown) {}
}

export interface WrittenArguments {
  readonly args: unknown;
  readonly where?: Place;
}

export interface Rendering {
  readonly value: unknown;
}

export interface Host {
  readonly name: string;
  /** Sorted, with parent groups and without `all`. */
  readonly groups: readonly string[];
  readonly vars: Variables;
  readonly where?: Place;
}

export interface Group {
  readonly name: string;
  /** Host names in inventory order, including those of child groups. */
  readonly hosts: readonly string[];
  /** Host names that the group itself lists. */
  readonly ownHosts: readonly string[];
  readonly children: readonly string[];
  readonly parents: readonly string[];
  /** The groups under which the inventory lists this group's direct hosts. More than one is usually a mistake. */
  readonly writtenBelow: readonly string[];
  /** The variables that the inventory itself sets for the group, without those of `group_vars`. */
  readonly ownVars: ReadonlyMap<string, WrittenValue>;
  readonly where?: Place;
}

/** A whole inventory. It does not change during a run. */
export interface Fleet {
  /** The files, directories or host lists that the inventory was read from, as the user named them. */
  readonly sources: readonly string[];
  /** In inventory order. */
  readonly hosts: ReadonlyMap<string, Host>;
  readonly groups: ReadonlyMap<string, Group>;
  /** Variables that belong to no host: those given by `-e`, and `groups`, `hostvars`, `playbook_dir`. */
  readonly vars: Variables;
  /** For example a key that Ansible would silently ignore. */
  readonly warnings: readonly FleetError[];
  /**
   * The hosts that an Ansible pattern names (`server:agent`, `all:!db`, `&eu`, `node[0:2]`, `web*`, `~re`), in inventory order.
   * @throws FleetError if a name in it is neither a host nor a group
   */
  select(pattern: string): readonly Host[];
  /**
   * The host that `localhost`, `127.0.0.1` or `::1` stands for: the inventory's host with one of these names, or else the implicit
   * localhost, which is in no group but has the variables of `all`. `undefined` for other names.
   * @throws FleetError(s) if its files in `host_vars` cannot be read
   */
  localhost?(name: string): Host | undefined;
  /** Makes `hostvars` for templates from the variables of each host. @param names its keys; default: the hosts of the inventory */
  hostvars(variablesOf: (host: string) => Variables | undefined, names?: readonly string[]): unknown;
}

/** The host that `hostvars` or `delegate_to` means by a name. */
export function hostNamed(fleet: Fleet, name: string): Host | undefined {
  return fleet.hosts.get(name) ?? fleet.localhost?.(name);
}

/**
 * Caches a function of a host's variables in their scope. Most scopes are short-lived, and in a WeakMap each result would keep its
 * scope in memory until a full garbage collection.
 */
export function oncePerScope<Subject extends Pick<Host, 'vars'>, Result>(
  compute: (host: Subject) => Result,
): (host: Subject) => Result {
  return (host) => kept(host.vars.derived ?? new Map(), compute, () => compute(host)) as Result;
}
