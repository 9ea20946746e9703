import { dirname, isAbsolute } from 'node:path';
import { type FleetError, FleetErrors, type Place } from '../../core/errors.ts';
import { portablePath } from '../../core/local-system.ts';
import { kept, oncePer } from '../../core/once-per.ts';
import { type Fleet, type Group, type Host, hostNamed, type Variables } from '../../engine/fleet.ts';
import { asData } from '../../engine/tasks/as-data.ts';
import type { WrittenValue } from '../../engine/written-value.ts';
import type { ControlMachine } from '../jinja/control-machine.ts';
import type { Lookup } from '../jinja/scope.ts';
import { LOCALHOST, localhostAlias, selectHosts } from './host-selection.ts';
import { HostVariables, type Implied, type NormalizeValue, type SharedVariables } from './host-variables.ts';
import { HostVarsMap } from './host-vars-map.ts';
import type { Declarations, DraftGroup, DraftHost, InventoryDraft } from './inventory-draft.ts';
import type { VarLayer, VarsOfFolder } from './vars-files.ts';
import type { Vault } from './vault.ts';

/** The variables and lookups that the playbook directory adds to an inventory. */
interface PlaybookParts {
  readonly playbookFolder: string;
  /** `undefined` if the playbook is in the directory of the last inventory. */
  readonly besidePlaybook: VarsOfFolder | undefined;
  readonly lookups: ReadonlyMap<string, Lookup>;
  readonly warnings: readonly FleetError[];
}

export interface FleetParts extends PlaybookParts {
  readonly sources: readonly string[];
  /** The folders of the inventories, in the order of the sources; host lists have none. */
  readonly folders: readonly string[];
  readonly draft: InventoryDraft;
  readonly besideInventory: readonly VarsOfFolder[];
  readonly extra: VarLayer;
  readonly plainTexts?: ReadonlySet<string>;
  readonly normalizeValue: NormalizeValue;
  readonly implied: Implied;
  readonly defaultOf: SharedVariables['defaultOf'];
  readonly vault: Vault;
  /** The files on the control node that templates may check. */
  readonly control: ControlMachine;
  /** The paths that templates have accessed. */
  readonly askedPaths: ReadonlySet<string>;
  /** Reads the variables of another playbook directory. Lookups also search the `earlier` one. @throws FleetErrors */
  readonly readBeside: (folder: string, earlier: string) => Promise<PlaybookParts>;
  readonly facts?: HostsFacts;
  readonly edits?: InventoryEdits;
}

export interface InventoryEdits {
  readonly removedHosts: readonly string[];
  /** By host. They are no templates, and only extra variables override them. */
  readonly hostVars?: ReadonlyMap<string, Readonly<Record<string, unknown>>>;
}

function dataLayer(vars: Readonly<Record<string, unknown>>, where?: Place): VarLayer {
  return new Map(Object.entries(asData(vars)).map(([name, value]) => [name, { value, where }]));
}

/** Facts by host and variable (`ansible_default_ipv4` …). They are never templated. */
export type HostsFacts = ReadonlyMap<string, Readonly<Record<string, unknown>>>;

/** As in Ansible, the implicit localhost keeps the name by which it is first used, in all plays of an inventory. */
const implicitNameOf = oncePer((_draft: InventoryDraft): { name?: string } => ({}));

export class LoadedFleet implements Fleet {
  readonly sources: readonly string[];
  readonly hosts: ReadonlyMap<string, Host>;
  readonly groups: ReadonlyMap<string, LoadedGroup>;
  readonly vars: HostVariables;
  readonly warnings: readonly FleetError[];
  readonly #hostNames: readonly string[];
  readonly #shared: FleetVariables;
  #implicit: Host | undefined;
  readonly #selections = new Map<string, readonly Host[]>();

  /** The draft must be reconciled, and must not change afterwards. */
  constructor(private readonly parts: FleetParts) {
    this.sources = parts.sources;
    this.warnings = parts.warnings;
    const { draft, edits } = parts;
    const stays = ({ name }: DraftHost): boolean => edits?.removedHosts.includes(name) !== true;
    this.groups = new Map([...draft.groups].map(([name, group]) => [name, new LoadedGroup(group, stays)]));
    const shared = new FleetVariables(this, parts);
    this.#shared = shared;
    const all = draft.groups.get('all');
    this.hosts = new Map(
      (all?.allHosts() ?? []).filter(stays).map((host) => [host.name, new LoadedHost(host, parts, shared)]),
    );
    this.#hostNames = Object.freeze([...this.hosts.keys()]);
    this.vars = new HostVariables(shared, undefined, [], parts.extra);
    Object.freeze(this);
  }

  select(pattern: string): readonly Host[] {
    return kept(this.#selections, pattern, () => Object.freeze(selectHosts(this, pattern)));
  }

  localhost(name: string): Host | undefined {
    if (!LOCALHOST.includes(name)) return undefined;
    const listed = localhostAlias(this, name);
    if (listed !== undefined) return listed;
    FleetErrors.throwIfAny(foldersOf(this.parts).flatMap(({ localhostErrors }) => localhostErrors));
    const first = implicitNameOf(this.parts.draft);
    first.name ??= name;
    this.#implicit ??= implicitLocalhost(first.name, this.parts, this.#shared);
    return this.#implicit;
  }

  /** The implicit localhost under each name for which `host_vars/` has a file. */
  get localhostsWithVars(): readonly Host[] {
    return LOCALHOST.filter(
      (name) => !this.hosts.has(name) && layersOf(foldersOf(this.parts), 'hosts', [name]).length > 0,
    ).map((name) => implicitLocalhost(name, this.parts, this.#shared));
  }

  hostvars(variablesOf: (host: string) => Variables | undefined, names = this.#hostNames): HostVarsMap {
    return new HostVarsMap(names, variablesOf);
  }

  /** The inventory directories, whose group_vars and host_vars are read. */
  get folders(): readonly string[] {
    return this.parts.folders;
  }

  /** The declarations of each inventory source, by path. */
  get declarations(): ReadonlyMap<string, Declarations> {
    return this.parts.draft.declarations;
  }

  /** Holds the passwords that the inventory was loaded with. */
  get vault(): Vault {
    return this.parts.vault;
  }

  /** The paths and glob patterns that templates have accessed so far. */
  get askedPaths(): ReadonlySet<string> {
    return this.parts.askedPaths;
  }

  /** The folder of the playbook: the value of `playbook_dir`. */
  get playbookFolder(): string {
    return this.parts.playbookFolder;
  }

  /** Whether group_vars or host_vars beside the playbook set variables, in addition to those beside the inventories. */
  get hasVarsBesidePlaybook(): boolean {
    const { besidePlaybook } = this.parts;
    return besidePlaybook !== undefined && besidePlaybook.groups.size + besidePlaybook.hosts.size > 0;
  }

  /** The same inventory for a playbook in another folder, with the group_vars and host_vars there. @throws FleetErrors */
  async beside(folder: string): Promise<LoadedFleet> {
    const { parts } = this;
    const added = await parts.readBeside(folder, parts.playbookFolder);
    return new LoadedFleet({ ...parts, ...added, warnings: [...parts.warnings, ...added.warnings] });
  }

  withWarnings(more: readonly FleetError[]): LoadedFleet {
    return new LoadedFleet({ ...this.parts, warnings: [...this.warnings, ...more] });
  }

  /** The same fleet with more variables of the highest precedence, which are not templates. */
  withExtraVars(vars: Readonly<Record<string, unknown>>): LoadedFleet {
    return new LoadedFleet({
      ...this.parts,
      extra: new Map<string, WrittenValue>([...this.parts.extra, ...dataLayer(vars, { file: '-e' })]),
    });
  }

  /** Templates see the edits too. */
  edited(edits: InventoryEdits): LoadedFleet {
    return new LoadedFleet({ ...this.parts, edits });
  }

  /** The same fleet with facts of its hosts. Variables of the inventory override them. */
  withFacts(facts: HostsFacts): LoadedFleet {
    return new LoadedFleet({ ...this.parts, facts });
  }
}

class LoadedGroup implements Group {
  readonly name: string;
  readonly children: readonly string[];
  readonly parents: readonly string[];
  #hosts: readonly string[] | undefined;

  constructor(
    private readonly draft: DraftGroup,
    private readonly stays: (host: DraftHost) => boolean,
  ) {
    this.name = draft.name;
    this.children = namesOf(draft.children);
    this.parents = namesOf(draft.parents);
  }

  get hosts(): readonly string[] {
    this.#hosts ??= namesOf(this.draft.allHosts().filter(this.stays));
    return this.#hosts;
  }

  get ownHosts(): readonly string[] {
    return namesOf([...this.draft.hosts].filter(this.stays));
  }

  get writtenBelow(): readonly string[] {
    return [...this.draft.writtenBelow];
  }

  get ownVars(): VarLayer {
    return this.draft.vars;
  }

  get priority(): number {
    return this.draft.priority;
  }

  get where() {
    return this.draft.where ?? { file: '' };
  }
}

function namesOf(named: Iterable<{ readonly name: string }>): readonly string[] {
  return Object.freeze(Array.from(named, ({ name }) => name));
}

class LoadedHost implements Host {
  readonly name: string;
  /** The first file or program that names the host. */
  readonly source: string;
  #vars: Variables | undefined;
  #groups: readonly string[] | undefined;

  constructor(
    private readonly draft: DraftHost,
    private readonly parts: FleetParts,
    private readonly shared: FleetVariables,
  ) {
    this.name = draft.name;
    this.source = draft.source;
  }

  get where() {
    return this.draft.where ?? { file: this.source };
  }

  get groups(): readonly string[] {
    this.#groups ??= Object.freeze(
      namesOf(this.shared.groupsOf(this.draft))
        .filter((name) => name !== 'all')
        .sort(),
    );
    return this.#groups;
  }

  get vars(): Variables {
    const { extra, edits } = this.parts;
    this.#vars ??= new HostVariables(
      this.shared,
      this.name,
      [
        ...this.shared.groupLayers(this.draft),
        this.draft.vars,
        ...layersOf(foldersOf(this.parts), 'hosts', [this.name]),
        dataLayer(edits?.hostVars?.get(this.name) ?? {}, this.where),
      ].filter((layer) => layer.size > 0),
      extra,
    );
    return this.#vars;
  }
}

/** As in Ansible, its local connection overrides the variables of `all`, and `host_vars/` overrides that. */
function implicitLocalhost(name: string, parts: FleetParts, shared: FleetVariables): Host {
  const layers: readonly VarLayer[] = [
    parts.draft.groups.get('all')?.vars ?? new Map(),
    ...layersOf(foldersOf(parts), 'groups', ['all']),
    new Map([['ansible_connection', { value: 'local' }]]),
    ...layersOf(foldersOf(parts), 'hosts', [name]),
  ];
  return { name, groups: [], vars: new HostVariables(shared, name, layers, parts.extra) };
}

/** In order of precedence, lowest first. */
function foldersOf({ besideInventory, besidePlaybook }: FleetParts): readonly VarsOfFolder[] {
  return besidePlaybook === undefined ? besideInventory : [...besideInventory, besidePlaybook];
}

function layersOf(
  folders: readonly VarsOfFolder[],
  kind: 'groups' | 'hosts',
  names: readonly string[],
): VarLayer[] {
  return folders.flatMap((folder) => names.flatMap((name) => folder[kind].get(name) ?? []));
}

/** State shared by all hosts: Ansible's magic variables, and the layers of each combination of groups. */
class FleetVariables implements SharedVariables {
  readonly lookups: ReadonlyMap<string, Lookup>;
  readonly normalizeValue: NormalizeValue;
  readonly implied: Implied;
  readonly defaultOf: SharedVariables['defaultOf'];
  readonly control: ControlMachine;
  readonly factsGathered: boolean;
  readonly plainTexts: ReadonlySet<string> | undefined;
  readonly #layers = new Map<string, readonly VarLayer[]>();
  readonly #ancestors = new Map<DraftGroup, ReadonlySet<DraftGroup>>();
  #groups: Readonly<Record<string, readonly string[]>> | undefined;
  #hostvars: HostVarsMap | undefined;

  constructor(
    private readonly fleet: LoadedFleet,
    private readonly parts: FleetParts,
  ) {
    this.control = parts.control;
    this.normalizeValue = parts.normalizeValue;
    this.implied = parts.implied;
    this.defaultOf = parts.defaultOf;
    this.plainTexts = parts.plainTexts;
    this.factsGathered = parts.facts !== undefined;
    this.lookups = new Map<string, Lookup>([
      ...parts.lookups,
      [
        'inventory_hostnames',
        (terms) => terms.flatMap((term) => fleet.select(String(term)).map((host) => host.name)),
      ],
    ]);
  }

  /** All groups of a host, lowest precedence first: by depth, priority and name. */
  groupsOf(host: DraftHost): readonly DraftGroup[] {
    const groups = new Set<DraftGroup>();
    for (const group of host.groups) {
      groups.add(group);
      for (const ancestor of kept(this.#ancestors, group, () => group.ancestors())) groups.add(ancestor);
    }
    return [...groups].sort(
      (a, b) => a.depth - b.depth || a.priority - b.priority || (a.name < b.name ? -1 : 1),
    );
  }

  /**
   * Ansible's order: variables in the inventory for `all`, then for the groups; then the files for `all`, beside the inventory and
   * beside the playbook; then those for the groups.
   */
  groupLayers(host: DraftHost): readonly VarLayer[] {
    const key = [...host.groups].map((group) => group.name).join('\n');
    return kept(this.#layers, key, () => {
      const { draft } = this.parts;
      const folders = foldersOf(this.parts);
      const groups = this.groupsOf(host).filter((group) => group.name !== 'all');
      const names = groups.map((group) => group.name);
      return [
        draft.groups.get('all')?.vars ?? new Map(),
        ...groups.map((group) => group.vars),
        ...layersOf(folders, 'groups', ['all']),
        ...layersOf(folders, 'groups', names),
      ].filter((layer) => layer.size > 0);
    });
  }

  addressOf(host: string): string {
    return this.fleet.hosts.has(host) ? host : '127.0.0.1';
  }

  magic(host: string | undefined, name: string): unknown {
    if (name === 'groups') {
      this.#groups ??= Object.freeze(
        Object.fromEntries([...this.fleet.groups].map(([group, { hosts }]) => [group, hosts])),
      );
      return this.#groups;
    }
    if (name === 'hostvars') {
      this.#hostvars ??= this.fleet.hostvars((key) => hostNamed(this.fleet, key)?.vars);
      return this.#hostvars;
    }
    if (name === 'playbook_dir') return portablePath(this.parts.playbookFolder);
    if (host === undefined) return undefined;
    // Absent for the implicit localhost.
    const found = this.fleet.hosts.get(host);
    switch (name) {
      case 'group_names':
        return found?.groups ?? [];
      case 'inventory_hostname':
        return host;
      case 'inventory_hostname_short':
        return host.split('.')[0];
      case 'inventory_file':
      case 'inventory_dir':
        if (!(found instanceof LoadedHost)) return undefined;
        if (isHostList(found.source)) return null;
        return portablePath(name === 'inventory_dir' ? dirname(found.source) : found.source);
      default:
        return this.parts.facts?.get(host)?.[name];
    }
  }
}

/** Whether a source is a list of hosts (`a,b,`) and not an absolute path. */
function isHostList(source: string): boolean {
  return source.includes(',') && !isAbsolute(source);
}
