import { mapLeaves } from '../../core/dict.ts';
import { usageError } from '../../core/errors.ts';
import { Secret } from '../../core/secrets/secret.ts';
import type { Fleet, Group, Host } from '../../engine/fleet.ts';
import { UnsafeText } from '../../engine/written-value.ts';
import { toText } from '../jinja/python-text.ts';
import { withSecretPlaces } from '../jinja/secretly.ts';
import { graphGroupUnknown, graphTooLarge } from './error-codes.ts';
import { HostVariables } from './host-variables.ts';
import { MAGIC_NAMES } from './magic-names.ts';
import { VaultText } from './vault-text.ts';

/** A value as JSON for listings, with secrets and vault texts as Ansible shows them. */
function shown(value: unknown): unknown {
  return mapLeaves(value, (leaf) =>
    leaf instanceof VaultText || leaf instanceof UnsafeText || leaf instanceof Secret ? leaf.toJSON() : leaf,
  );
}

/** The variables of a host as written, for `fleet inventory --host H`. Secrets are hidden unless the user asked for them. */
export function hostVariables(host: Host, reveals = false): Readonly<Record<string, unknown>> {
  return Object.fromEntries(
    host.vars
      .names()
      .filter((name) => !MAGIC_NAMES.has(name))
      .map((name) => {
        const { vars } = host;
        const written = vars instanceof HostVariables ? vars.typed(name) : vars.raw(name);
        return [name, shown(reveals ? written : withSecretPlaces(name, written))];
      }),
  );
}

/**
 * The whole inventory in the form of `ansible-inventory --list`: groups with hosts and children, and every host's
 * variables, not templated, below `_meta.hostvars`.
 */
export function inventoryList(
  fleet: Fleet,
  varsOf: (host: Host) => Readonly<Record<string, unknown>> = (host) => hostVariables(host),
): Readonly<Record<string, unknown>> {
  const hostvars = [...fleet.hosts.values()].flatMap((host) => {
    const vars = varsOf(host);
    return Object.keys(vars).length === 0 ? [] : [[host.name, vars] as const];
  });
  const list: [string, unknown][] = [['_meta', { hostvars: Object.fromEntries(sortByName(hostvars)) }]];
  for (const group of reachable(fleet)) {
    const entry: Record<string, unknown> = {};
    if (group.children.length > 0) entry.children = group.children;
    if (group.name !== 'all' && group.ownHosts.length > 0) entry.hosts = group.ownHosts;
    if (Object.keys(entry).length > 0) list.push([group.name, entry]);
  }
  return Object.fromEntries(sortByName(list));
}

function sortByName<T>(entries: readonly (readonly [string, T])[]): readonly (readonly [string, T])[] {
  return entries.toSorted(([a], [b]) => (a < b ? -1 : a > b ? 1 : 0));
}

function reachable(fleet: Fleet): readonly Group[] {
  const all = fleet.groups.get('all');
  const observed = new Set<Group>(all === undefined ? [] : [all]);
  for (const group of observed) {
    for (const name of group.children) {
      const child = fleet.groups.get(name);
      if (child !== undefined) observed.add(child);
    }
  }
  return [...observed];
}

export interface GraphOptions {
  /** The group to start at; `all` by default. */
  readonly group?: string;
  /** Whether to show variables below hosts. */
  readonly vars?: boolean;
}

/**
 * The tree of groups in the form of `ansible-inventory --graph`.
 * @throws FleetError for a group that does not exist.
 */
export function inventoryGraph(fleet: Fleet, options: GraphOptions = {}): string {
  const start = fleet.groups.get(options.group ?? 'all');
  if (start === undefined) {
    throw usageError(graphGroupUnknown({ group: options.group ?? 'all', known: [...fleet.groups.keys()] }));
  }
  const lines: string[] = [];
  addGraph(lines, fleet, start, 0, options);
  return lines.join('\n');
}

/** A group is drawn below each of its parents, which can multiply the lines. */
const MAX_LINES = 500_000;

function addGraph(lines: string[], fleet: Fleet, group: Group, depth: number, options: GraphOptions): void {
  if (lines.length > MAX_LINES) {
    throw usageError(graphTooLarge());
  }
  lines.push(branch(`@${group.name}:`, depth));
  for (const name of group.children) {
    const child = fleet.groups.get(name);
    if (child !== undefined) addGraph(lines, fleet, child, depth + 1, options);
  }
  if (group.name === 'all') return;
  for (const name of group.ownHosts) {
    lines.push(branch(name, depth + 1));
    const host = options.vars === true ? fleet.hosts.get(name) : undefined;
    if (host === undefined) continue;
    for (const [key, value] of Object.entries(hostVariables(host))) {
      lines.push(branch(`{${key} = ${toText(value)}}`, depth + 2));
    }
  }
}

function branch(text: string, depth: number): string {
  return depth === 0 ? text : `${'  |'.repeat(depth)}--${text}`;
}
