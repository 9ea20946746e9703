import type { Place } from '../../core/errors.ts';
import { lookAlikeIn } from '../../core/look-alikes.ts';
import { kept } from '../../core/once-per.ts';
import { placeOf, type WrittenValue } from '../../engine/written-value.ts';
import type { NameKind } from './error-codes.ts';
import {
  groupLoop,
  groupPriorityInvalid,
  hostTwice,
  nameWithLookAlike,
  rangeInvalid,
} from './error-codes.ts';
import type { Findings } from './findings.ts';
import { countHosts, expandHostPattern, HostRangeError } from './host-pattern.ts';
import { InventorySize } from './inventory-limits.ts';

/** A host while inventories are being read: later files may add to it. */
export class DraftHost {
  readonly vars = new Map<string, WrittenValue>();
  /** The groups that list the host directly. */
  readonly groups = new Set<DraftGroup>();

  constructor(
    readonly name: string,
    /** The first source that lists the host, for `inventory_file` and `inventory_dir`. */
    readonly source: string,
    readonly where: Place | undefined,
  ) {}
}

/** A group while inventories are being read. */
export class DraftGroup {
  readonly vars = new Map<string, WrittenValue>();
  readonly hosts = new Set<DraftHost>();
  readonly children = new Set<DraftGroup>();
  readonly parents = new Set<DraftGroup>();
  /** Names of the parent groups in which the hosts of this group are written. */
  readonly writtenBelow = new Set<string>();
  priority = 1;
  depth = 0;

  constructor(
    readonly name: string,
    readonly where: Place | undefined,
  ) {}

  /** The group and all groups below it, level by level as in Ansible. */
  descendants(): readonly DraftGroup[] {
    const visited = new Set<DraftGroup>([this]);
    for (const group of visited) for (const child of group.children) visited.add(child);
    return [...visited];
  }

  /** Puts a group below this one; `false` if that would make a loop. */
  addChild(child: DraftGroup): boolean {
    if (this.children.has(child)) return true;
    // `all` is above every group, so it cannot be a child.
    if (child === this || child.name === 'all' || this.ancestors().has(child)) return false;
    this.children.add(child);
    child.parents.add(this);
    return true;
  }

  ancestors(): ReadonlySet<DraftGroup> {
    const visited = new Set<DraftGroup>(this.parents);
    for (const group of visited) for (const parent of group.parents) visited.add(parent);
    return visited;
  }

  /** The hosts of this group and its descendants, in inventory order. */
  allHosts(): readonly DraftHost[] {
    const hosts = new Set<DraftHost>();
    for (const group of this.descendants()) for (const host of group.hosts) hosts.add(host);
    return [...hosts];
  }
}

/** The number of parent edges above a group, which is the cost of finding its ancestors. */
function ancestorEdgeCount(group: DraftGroup): number {
  return [...group.ancestors()].reduce((sum, { parents }) => sum + parents.size, group.parents.size);
}

/** The depth along first parents only, which is enough to reject a long chain early. */
function firstParentDepth({ parents: [first] }: DraftGroup): number {
  return first === undefined ? 0 : 1 + firstParentDepth(first);
}

type WrittenVars = readonly (readonly [name: string, value: WrittenValue])[];

/** The hosts and variables that one source declares, before later sources override them. */
export interface Declarations {
  readonly hosts: {
    readonly group: DraftGroup;
    readonly names: readonly string[];
    readonly vars: WrittenVars;
  }[];
  readonly groupVars: (readonly [group: DraftGroup, name: string, value: WrittenValue])[];
}

/** A host pattern that has been counted but not yet expanded. */
interface HostEntry {
  readonly group: DraftGroup;
  readonly pattern: string;
  readonly source: string;
  readonly written: Omit<WrittenValue, 'value'>;
  readonly vars: WrittenVars;
}

/**
 * The groups and hosts of all sources read so far. As in Ansible's InventoryData, `all` and `ungrouped` always exist, and a
 * name means the same group or host in all sources.
 */
export class InventoryDraft {
  readonly groups = new Map<string, DraftGroup>();
  readonly hosts = new Map<string, DraftHost>();
  /** The source being read. */
  source = '';
  /** By source. */
  readonly declarations = new Map<string, Declarations>();
  readonly #size: InventorySize;
  /** Ranges are expanded only once all files are counted. */
  readonly #entries: HostEntry[] = [];
  readonly #counted = new Set<string>();
  /** The number of direct hosts of each group. */
  readonly #hostCounts = new Map<DraftGroup, number>();
  /** The number of groups visited during cycle detection. */
  #visited = 0;

  constructor(readonly findings: Findings) {
    this.#size = new InventorySize(findings);
    this.addGroup('all').addChild(this.addGroup('ungrouped'));
  }

  /** Whether a size limit was exceeded and reported. Nothing is added afterwards. */
  get isTooLarge(): boolean {
    return this.#size.isExceeded;
  }

  addGroup(name: string, where?: Place): DraftGroup {
    const known = this.groups.get(name);
    if (known !== undefined) return known;
    this.#checkName('group', name, where);
    const group = new DraftGroup(name, where);
    this.groups.set(name, group);
    this.#size.add('groups', 1, where);
    return group;
  }

  /** Adds a host by its literal name, without expanding ranges. */
  addHost(name: string, group: DraftGroup, where?: Place): void {
    if (!this.#count(name, 1, group, where)) return;
    this.#expandEntries();
    this.#put(name, group, this.source, where);
    this.#declaredIn(this.source).hosts.push({ group, names: [name], vars: [] });
  }

  #put(name: string, group: DraftGroup, source: string, where: Place | undefined): DraftHost {
    const host = kept(this.hosts, name, () => new DraftHost(name, source, where));
    group.hosts.add(host);
    host.groups.add(group);
    return host;
  }

  /** The hosts of a repeated pattern are counted once. @returns whether the inventory is within its limits */
  #count(pattern: string, hosts: number, group: DraftGroup, where: Place | undefined): boolean {
    const isNew = !this.#counted.has(pattern);
    this.#counted.add(pattern);
    if (isNew) this.#checkName('host', pattern, where);
    this.#hostCounts.set(group, (this.#hostCounts.get(group) ?? 0) + hosts);
    return this.#size.add('hosts', isNew ? hosts : 0, where) && this.#size.add('memberships', hosts, where);
  }

  #declaredIn(source: string): Declarations {
    return kept(this.declarations, source, () => ({ hosts: [], groupVars: [] }));
  }

  /** Rejects names with look-alike or invisible characters, which would not match the name that the user sees. */
  #checkName(kind: NameKind, name: string, where: Place | undefined): void {
    const lookAlike = lookAlikeIn(name);
    if (lookAlike === undefined) return;
    this.findings.error({ ...nameWithLookAlike({ kind, name, lookAlike }), where });
  }

  /** Adds the hosts of a pattern such as `node[1:3]:2222` to a group. `written` has the place of the pattern. */
  addHosts(
    group: DraftGroup,
    pattern: string,
    written: Omit<WrittenValue, 'value'>,
    vars: WrittenVars = [],
  ): void {
    if (this.isTooLarge) return;
    const where = placeOf({ ...written, value: undefined });
    for (const [variable, written] of vars) this.#checkName('variable', variable, placeOf(written));
    try {
      const count = countHosts(pattern);
      if (
        this.#count(pattern, count, group, where) &&
        this.#size.add('variables', count * vars.length, where)
      )
        this.#entries.push({ group, pattern, source: this.source, written, vars });
    } catch (error) {
      if (!(error instanceof HostRangeError)) throw error;
      this.findings.error({ ...rangeInvalid({ pattern, reason: error.message }), where });
    }
  }

  #expandEntries(): void {
    for (const { group, pattern, source, written, vars } of this.#entries.splice(0)) {
      const where = placeOf({ ...written, value: undefined });
      const { names, port } = expandHostPattern(pattern);
      this.#declaredIn(source).hosts.push({ group, names, vars });
      for (const name of names) {
        const isNew = !this.hosts.has(name);
        const host = this.#put(name, group, source, where);
        if (port !== undefined && isNew) host.vars.set('ansible_port', { ...written, value: port });
        for (const [variable, value] of vars) {
          if (variable === 'ansible_host') this.#warnOfTwoAddresses(host, value);
          host.vars.set(variable, value);
        }
      }
    }
  }

  /** Inventories of different clusters often reuse host names. Such hosts are merged if the files are loaded together. */
  #warnOfTwoAddresses({ name, vars }: DraftHost, second: WrittenValue): void {
    const first = vars.get('ansible_host');
    const [one, two] = [first && placeOf(first), placeOf(second)];
    if (one === undefined || two === undefined || one.file === two.file || first?.value === second.value)
      return;
    this.findings.warn({ ...hostTwice({ host: name, first: one, second: two }), where: two });
  }

  addChild(parent: DraftGroup, child: DraftGroup, where: Place): void {
    if (this.isTooLarge) return;
    if (!this.#size.allows('depth', firstParentDepth(parent), where)) return;
    this.#visited += ancestorEdgeCount(parent);
    if (!this.#size.allows('memberships', this.#visited, where) || parent.addChild(child)) return;
    this.findings.error({ ...groupLoop({ parent: parent.name, child: child.name }), where });
  }

  /** Sets a variable of a group, or its priority, which Ansible writes as a variable. */
  setVariable(group: DraftGroup, name: string, written: WrittenValue): void {
    this.#checkName('variable', name, placeOf(written));
    if (name !== 'ansible_group_priority') {
      group.vars.set(name, written);
      this.#declaredIn(this.source).groupVars.push([group, name, written]);
      return;
    }
    const { value } = written;
    const isText = typeof value === 'string' && /^\s*[-+]?\d+\s*$/.test(value);
    const priority = typeof value === 'boolean' || isText ? Number(value) : value;
    if (typeof priority === 'number' && Number.isFinite(priority)) group.priority = Math.trunc(priority);
    else {
      this.findings.error({ ...groupPriorityInvalid(), where: placeOf(written) });
    }
  }

  /** Puts all groups below `all`, and hosts without a group into `ungrouped`, as Ansible does after reading all sources. */
  reconcile(): void {
    const all = this.addGroup('all');
    const ungrouped = this.addGroup('ungrouped');
    for (const group of this.groups.values()) {
      if (group !== all && group.parents.size === 0) all.addChild(group);
    }
    this.#measureDepths();
    if (!this.#isWithinLimits()) return;
    this.#expandEntries();
    for (const host of this.hosts.values()) {
      const elsewhere = [...host.groups].some((group) => group !== all && group !== ungrouped);
      if (elsewhere) {
        ungrouped.hosts.delete(host);
        host.groups.delete(ungrouped);
      } else {
        ungrouped.hosts.add(host);
        host.groups.add(ungrouped);
      }
    }
  }

  /** Each group, and each of its hosts, is a member of all groups above it. */
  #isWithinLimits(): boolean {
    const groups = [...this.groups.values()];
    return (
      // The top level of a file does not count.
      groups.every(({ depth, where }) => this.#size.allows('depth', depth - 1, where)) &&
      groups.every((group) =>
        this.#size.add(
          'memberships',
          ancestorEdgeCount(group) * (1 + (this.#hostCounts.get(group) ?? 0)),
          group.where,
        ),
      )
    );
  }

  /** A group's depth is the longest path to it from `all`. */
  #measureDepths(): void {
    const waiting = new Map([...this.groups.values()].map((group) => [group, group.parents.size]));
    const ready = [...this.groups.values()].filter((group) => group.parents.size === 0);
    for (let group = ready.shift(); group !== undefined; group = ready.shift()) {
      for (const child of group.children) {
        child.depth = Math.max(child.depth, group.depth + 1);
        const left = (waiting.get(child) ?? 0) - 1;
        waiting.set(child, left);
        if (left === 0) ready.push(child);
      }
    }
  }
}
