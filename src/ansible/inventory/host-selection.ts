import { type FleetError, usageError } from '../../core/errors.ts';
import { globMatcher } from '../../core/glob.ts';
import { mayBeSlow, timedSearch } from '../../core/slow-regex.ts';
import { whyFailed } from '../../core/system-failure.ts';
import type { Fleet, Host } from '../../engine/fleet.ts';
import { regexTooSlow } from '../../engine/tasks/error-codes.ts';
import { hostIndexOutOfRange, hostPatternTooLong, hostRegexInvalid, hostsUnknown } from './error-codes.ts';
import { splitPort } from './host-pattern.ts';

/** The hosts and groups that a pattern may match, or other things with names and groups, such as clusters. */
export interface Selectable<Item extends { readonly name: string } = Host> {
  readonly hosts: ReadonlyMap<string, Item>;
  readonly groups: ReadonlyMap<string, { readonly name: string; readonly hosts: readonly string[] }>;
  /** The item for a name that is neither a host nor a group. */
  readonly implicit?: (name: string) => Item | undefined;
  /** Builds the error for a name without a match, if the items are not hosts. */
  readonly unknown?: (name: string) => FleetError;
}

/** The hosts that a play and its `--limit` can name: those of the inventory, and the implicit localhost. */
export function withLocalhost(fleet: Fleet): Selectable {
  return { hosts: fleet.hosts, groups: fleet.groups, implicit: (name) => fleet.localhost?.(name) };
}

/** `&` keeps only the hosts of a term, `!` removes them. */
export type Operator = '' | '&' | '!';

export interface PatternTerm {
  readonly operator: Operator;
  readonly name: string;
  /** A `host` or `group` name is literal. A `pattern` may have wildcards, a subscript or a regular expression. */
  readonly kind: 'host' | 'group' | 'pattern';
}

/**
 * The hosts that match an Ansible pattern, or a list of patterns and names.
 * @throws FleetError `HOSTS_UNKNOWN` or `HOSTS_PATTERN`.
 */
export function selectHosts<Item extends { readonly name: string }>(
  fleet: Selectable<Item>,
  patterns: string | readonly string[],
): readonly Item[] {
  return hostsOfTerms(fleet, termsOf(fleet, [patterns].flat()));
}

/** Parses patterns. Text that is exactly the name of a host or group is not parsed, whatever characters it has. */
export function termsOf<Item extends { readonly name: string }>(
  fleet: Selectable<Item>,
  patterns: readonly string[],
): readonly PatternTerm[] {
  const literal = (operator: Operator, name: string): PatternTerm | undefined => {
    // `!all` must exclude every host, even if a host is named `all`.
    if (operator !== '' && name === 'all') return undefined;
    // As in Ansible, a host wins over a group of the same name.
    if (fleet.hosts.has(name)) return { operator, name, kind: 'host' };
    return name !== 'all' && fleet.groups.has(name) ? { operator, name, kind: 'group' } : undefined;
  };
  const named = (text: string): PatternTerm | undefined =>
    literal('', text) ?? literal(...withOperator(text));
  const parsed = (text: string): PatternTerm => {
    const [operator, name] = withOperator(text);
    return { operator, name, kind: 'pattern' };
  };
  return patterns.flatMap(
    (pattern) => named(pattern) ?? splitPattern(pattern.trim()).map((part) => named(part) ?? parsed(part)),
  );
}

function withOperator(text: string): [Operator, string] {
  const first = text.charAt(0);
  return first === '!' || first === '&' ? [first, text.slice(1)] : ['', text];
}

/**
 * Terms with `&` and `!` are applied last, wherever they appear. If there are no other terms, they apply to all hosts.
 * @throws FleetError `HOSTS_UNKNOWN` or `HOSTS_PATTERN`.
 */
export function hostsOfTerms<Item extends { readonly name: string }>(
  fleet: Selectable<Item>,
  terms: readonly PatternTerm[],
): readonly Item[] {
  const matches = (operator: Operator): readonly (readonly Item[])[] =>
    terms.filter((term) => term.operator === operator).map((term) => matchTerm(fleet, term));
  const added = matches('');
  const chosen = new Set(added.length === 0 ? fleet.hosts.values() : added.flat());
  const kept = matches('&').map((hosts) => new Set(hosts));
  const excluded = new Set(matches('!').flat());
  return [...chosen].filter((host) => !excluded.has(host) && kept.every((hosts) => hosts.has(host)));
}

function matchTerm<Item extends { readonly name: string }>(
  fleet: Selectable<Item>,
  { name, kind }: PatternTerm,
): readonly Item[] {
  if (kind === 'pattern') return matchPattern(fleet, name);
  const names = kind === 'host' ? [name] : fleet.groups.get(name)?.hosts;
  if (names === undefined) throw unknownName(fleet, name);
  return names.flatMap((member) => fleet.hosts.get(member) ?? []);
}

/** Splits at commas or, if there are none, at colons, unless the pattern is a single address or range. */
export function splitPattern(pattern: string): readonly string[] {
  const parts = pattern.includes(',')
    ? pattern.split(',')
    : pattern.startsWith('~') || splitPort(pattern) !== undefined
      ? [pattern]
      : (pattern.match(/(?:[^\s:[\]]|\[[^\]]*\])+/g) ?? []);
  return parts.map((part) => part.trim()).filter((part) => part !== '' && part !== '!' && part !== '&');
}

export const LOCALHOST: readonly string[] = ['localhost', '127.0.0.1', '::1'];

/** Finds localhost under any of its aliases in the inventory. */
export function localhostAlias<Item extends { readonly name: string }>(
  fleet: Selectable<Item>,
  name: string,
): Item | undefined {
  if (!LOCALHOST.includes(name)) return undefined;
  return LOCALHOST.map((one) => fleet.hosts.get(one)).find((host) => host !== undefined);
}

const SUBSCRIPT = /^(.+)\[(?:(-?[0-9]+)|([0-9]+)([:-])([0-9]*))\]$/s;

function matchPattern<Item extends { readonly name: string }>(
  fleet: Selectable<Item>,
  part: string,
): readonly Item[] {
  const local = localhostAlias(fleet, part);
  if (local !== undefined) return [local];
  const subscript = part.startsWith('~') ? null : SUBSCRIPT.exec(part);
  if (subscript === null) return matchName(fleet, part);
  const [, name = '', single, from, , to] = subscript;
  const hosts = matchName(fleet, name);
  if (single !== undefined) {
    const host = hosts.at(Number(single));
    if (host === undefined) {
      throw usageError(hostIndexOutOfRange({ pattern: part, index: single, count: hosts.length, name }));
    }
    return [host];
  }
  return hosts.slice(Number(from), to === undefined || to === '' ? undefined : Number(to) + 1);
}

function matchName<Item extends { readonly name: string }>(
  fleet: Selectable<Item>,
  name: string,
): readonly Item[] {
  if (name === 'all' || name === '*') return [...fleet.hosts.values()];
  const matches = matcherOf(name);
  const hosts = new Set<Item>();
  const groups = [...fleet.groups.values()].filter((group) => matches(group.name));
  for (const group of groups) {
    for (const member of group.hosts) {
      const host = fleet.hosts.get(member);
      if (host !== undefined) hosts.add(host);
    }
  }
  const special = name.startsWith('~') || /[.?*[]/.test(name);
  if (groups.length === 0 || special) {
    for (const host of fleet.hosts.values()) if (matches(host.name)) hosts.add(host);
  }
  if (hosts.size > 0 || groups.length > 0) return [...hosts];
  const implicit = fleet.implicit?.(name);
  if (implicit === undefined) throw unknownName(fleet, name);
  return [implicit];
}

function unknownName<Item extends { readonly name: string }>(
  fleet: Selectable<Item>,
  name: string,
): FleetError {
  return fleet.unknown?.(name) ?? usageError(hostsUnknown({ name, groups: [...fleet.groups.keys()] }));
}

/** A longer pattern matches no host name, and could take very long. */
const MAX_PATTERN_LENGTH = 1000;

function matcherOf(name: string): (candidate: string) => boolean {
  if (name.length > MAX_PATTERN_LENGTH) {
    throw usageError(hostPatternTooLong());
  }
  if (!name.startsWith('~')) return globMatcher(name);
  const source = name.slice(1);
  try {
    const regex = new RegExp(`^(?:${source.replaceAll('(?P<', '(?<')})`, 'u');
    const timedOut = (): FleetError => usageError(regexTooSlow({ source }));
    return (candidate) =>
      mayBeSlow(regex, candidate)
        ? timedSearch(() => regex.test(candidate), timedOut)
        : regex.test(candidate);
  } catch (error) {
    throw usageError(hostRegexInvalid({ source, reason: whyFailed(error) }));
  }
}
