import { readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { orElse } from '../../core/or-else.ts';
import type { Fleet } from '../../engine/fleet.ts';
import { entriesOf, isFile, isFolder, isShared, stateOf } from '../inventory/control-machine.ts';
import { selectHosts } from '../inventory/host-selection.ts';
import { mayHoldVariables } from '../inventory/vars-files.ts';
import { entryOf, readYaml } from './located.ts';

/** Playbooks are small; other YAML files in the folder may not be. */
const LARGEST_PLAYBOOK = 1024 * 1024;
const MOST_PLAYBOOKS = 50;
/** How many folders above the inventory may be the one of the playbook: `inventory/europe/production/hosts.yml`. */
const MOST_ABOVE = 3;

/** The usual file names of inventories. */
const USUAL_INVENTORY = /^(?:hosts|inventory)(?:\.(?:ya?ml|ini|json|py|sh))?$/;

/** Files of variables for hosts and groups of an inventory that are not beside it. */
interface VarsElsewhere {
  readonly folder: string;
  /** Relative to the folder: `group_vars/all.yml`. */
  readonly files: readonly string[];
}

export interface PlaybookNearby {
  /** The folder of the user's playbook, if it has variables for the inventory. */
  readonly found: (VarsElsewhere & { readonly playbook: string }) | undefined;
  /** Variables that Ansible may or may not use: that depends on which playbook it runs. */
  readonly unclear: readonly VarsElsewhere[];
}

/**
 * Finds the variables that Ansible would read beside the user's playbook, for commands that bring their own playbook.
 *
 * The playbook is searched in the folder of the inventory and in those above it, and in `playbooks/` of each. Only a playbook with
 * a play for hosts of the inventory counts, and the nearest one ends the search.
 *
 * @param folders the folders of the inventories, whose own variables are read anyway
 * @param cwd where the search begins if the inventory is a list of hosts
 */
export function playbookNearby(fleet: Fleet, folders: readonly string[], cwd: string): PlaybookNearby {
  const search = new Search(fleet, new Set(folders.map(identityOf)));
  for (const start of folders.length === 0 ? [cwd] : folders) search.from(start);
  // Somebody may run a playbook of this folder with an inventory from elsewhere.
  if (folders.length > 0) search.besides(cwd);
  const [found, ...others] = search.found;
  return { found, unclear: [...others, ...search.unclear] };
}

class Search {
  readonly found: (VarsElsewhere & { readonly playbook: string })[] = [];
  readonly unclear: VarsElsewhere[] = [];
  readonly #seen = new Set<string>();

  constructor(
    private readonly fleet: Fleet,
    private readonly inventories: ReadonlySet<string>,
  ) {}

  from(start: string): void {
    const levels = foldersAbove(start).map((folder) => [folder, join(folder, 'playbooks')]);
    const last = levels.findLastIndex((level) => level.some((folder) => this.#varsIn(folder).length > 0));
    // Playbooks matter only if there are variables beside them or above.
    for (const level of levels.slice(0, last + 1)) {
      const playbooks = level.map((folder) => playbookIn(folder, this.fleet));
      for (const [index, folder] of level.entries()) this.#judge(folder, playbooks[index]);
      if (playbooks.some((playbook) => playbook !== undefined)) return;
    }
  }

  besides(folder: string): void {
    if (this.#seen.has(identityOf(folder)) || this.#varsIn(folder).length === 0) return;
    const files = this.#varsIn(folder);
    if (!hasInventory(folder) && playbookIn(folder, this.fleet) !== undefined)
      this.unclear.push({ folder, files });
  }

  #judge(folder: string, playbook: string | undefined): void {
    const files = this.#varsIn(folder);
    if (this.#seen.has(identityOf(folder)) || files.length === 0) return;
    this.#seen.add(identityOf(folder));
    const ofOther = hasInventory(folder);
    // In a shared folder they may be another user's, and variables can read files and secrets of this one.
    if (playbook !== undefined && !ofOther && !isShared(folder)) this.found.push({ folder, files, playbook });
    // Without a playbook, they belong to the inventory beside them.
    else if (playbook !== undefined || !ofOther) this.unclear.push({ folder, files });
  }

  /** The files for groups and hosts of the inventory, except for those that are read anyway. */
  #varsIn(folder: string): readonly string[] {
    if (this.inventories.has(identityOf(folder))) return [];
    const named = (kind: string, names: ReadonlyMap<string, unknown>): readonly string[] =>
      entriesOf(join(folder, kind))
        .filter((entry) => names.has(entry) || names.has(entry.replace(/\.(?:ya?ml|json)$/, '')))
        .filter((entry) => !isEmptyFolder(join(folder, kind, entry)))
        .map((entry) => join(kind, entry))
        .toSorted();
    return [...named('group_vars', this.fleet.groups), ...named('host_vars', this.fleet.hosts)];
  }
}

/** The same for all paths of a folder, also through links. */
function identityOf(folder: string): string {
  return stateOf(folder).identity ?? folder;
}

/** A folder and those above it, up to the root of its project. */
function foldersAbove(start: string): readonly string[] {
  const folders = [start];
  for (let folder = start; folders.length <= MOST_ABOVE; ) {
    const isRoot = ['.git', 'ansible.cfg'].some((name) => stateOf(join(folder, name)).kind !== 'missing');
    folder = dirname(folder);
    if (isRoot || dirname(folder) === folder) break;
    folders.push(folder);
  }
  return folders;
}

/** Whether a folder of variables holds nothing but hidden files, such as `.gitkeep`. */
function isEmptyFolder(path: string): boolean {
  return (
    isFolder(path) && !entriesOf(path).some((entry) => mayHoldVariables(entry, isFolder(join(path, entry))))
  );
}

function hasInventory(folder: string): boolean {
  return entriesOf(folder).some((name) => USUAL_INVENTORY.test(name) && isFile(join(folder, name)));
}

/** The name of a playbook in a folder with a play for hosts of the inventory. */
function playbookIn(folder: string, fleet: Fleet): string | undefined {
  const names = entriesOf(folder).filter((name) => /\.ya?ml$/.test(name));
  const isSite = (name: string): number => Number(/^site\./.test(name));
  return names
    .toSorted((a, b) => isSite(b) - isSite(a) || (a < b ? -1 : 1))
    .slice(0, MOST_PLAYBOOKS)
    .find((name) => patternsOf(join(folder, name)).some((pattern) => selects(fleet, pattern)));
}

function patternsOf(path: string): readonly unknown[] {
  if (!isFile(path) || statSync(path).size > LARGEST_PLAYBOOK) return [];
  // It cannot be read.
  return orElse(() => patternsIn(readFileSync(path, 'utf8'), path), []);
}

/** The `hosts` of the plays in the text of a file; none if it is no playbook. */
export function patternsIn(text: string, path: string): readonly unknown[] {
  try {
    if (!/\bhosts["']?\s*:/.test(text)) return [];
    const { items = [] } = readYaml(text, path, { decrypt: () => '' });
    return items.flatMap((play) => entryOf(play, 'hosts')?.node.value ?? []);
  } catch {
    // It is no YAML: `fleet play` would say so.
    return [];
  }
}

function selects(fleet: Fleet, written: unknown): boolean {
  try {
    const patterns = [fleet.vars.template(written)].flat().map((item) => String(item ?? ''));
    return patterns.some((pattern) => pattern !== '') && selectHosts(fleet, patterns).length > 0;
  } catch {
    // The pattern names other hosts, or needs variables of the playbook.
    return false;
  }
}
