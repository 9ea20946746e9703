import { dirname, join } from 'node:path';
import { orElse } from '../../core/or-else.ts';
import { readRegularFile, textOfFile, userFile } from '../../core/readable.ts';
import type { Fleet } from '../../engine/fleet.ts';
import { entriesOf, isFile, isFolder, isShared, stateOf } from '../inventory/control-machine.ts';
import { selectHosts } from '../inventory/host-selection.ts';
import { mayHoldVariables } from '../inventory/vars-files.ts';
import { entryOf, readYaml } from './located.ts';

/** Playbooks are small; other YAML files in the directory may not be. */
const LARGEST_PLAYBOOK = 1024 * 1024;
const MAX_PLAYBOOKS = 50;
/** How many levels above the inventory the playbook may be: `inventory/europe/production/hosts.yml`. */
const MAX_LEVELS_ABOVE = 3;

/** The usual file names of inventories. */
const USUAL_INVENTORY = /^(?:hosts|inventory)(?:\.(?:ya?ml|ini|json|py|sh))?$/;

/** group_vars and host_vars files that match an inventory but are not beside it. */
interface VarsElsewhere {
  readonly folder: string;
  /** Relative to `folder`: `group_vars/all.yml`. */
  readonly files: readonly string[];
}

export interface PlaybookNearby {
  /** The directory of the user's playbook, if it has variables for the inventory. */
  readonly found: (VarsElsewhere & { readonly playbook: string }) | undefined;
  /** Variables that Ansible may or may not use: that depends on which playbook it runs. */
  readonly unclear: readonly VarsElsewhere[];
}

/**
 * Finds the variables that Ansible would read beside the user's playbook, for commands that bring their own playbook.
 *
 * The playbook is searched for in the inventory's directory and its parents, and in `playbooks/` of each. Only a playbook with a play for
 * hosts of the inventory counts, and the nearest one ends the search.
 *
 * @param folders the inventory directories, whose variables are read anyway
 * @param cwd where the search begins if the inventory is a list of hosts
 */
export function playbookNearby(fleet: Fleet, folders: readonly string[], cwd: string): PlaybookNearby {
  const search = new Search(fleet, new Set(folders.map(identityOf)));
  for (const start of folders.length === 0 ? [cwd] : folders) search.from(start);
  // Somebody may run a playbook in the working directory with an inventory from elsewhere.
  if (folders.length > 0) search.besides(cwd);
  const [found, ...others] = search.found;
  return { found, unclear: [...others, ...search.unclear] };
}

class Search {
  readonly found: (VarsElsewhere & { readonly playbook: string })[] = [];
  readonly unclear: VarsElsewhere[] = [];
  readonly #visited = new Set<string>();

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
      for (const [index, folder] of level.entries()) this.#classify(folder, playbooks[index]);
      if (playbooks.some((playbook) => playbook !== undefined)) return;
    }
  }

  besides(folder: string): void {
    if (this.#visited.has(identityOf(folder)) || this.#varsIn(folder).length === 0) return;
    const files = this.#varsIn(folder);
    if (!hasInventory(folder) && playbookIn(folder, this.fleet) !== undefined)
      this.unclear.push({ folder, files });
  }

  #classify(folder: string, playbook: string | undefined): void {
    const files = this.#varsIn(folder);
    if (this.#visited.has(identityOf(folder)) || files.length === 0) return;
    this.#visited.add(identityOf(folder));
    const ofOther = hasInventory(folder);
    // In a shared directory the variables may belong to another user, and could read the current user's files and secrets.
    if (playbook !== undefined && !ofOther && !isShared(folder)) this.found.push({ folder, files, playbook });
    // Without a playbook, the variables belong to the inventory beside them.
    else if (playbook !== undefined || !ofOther) this.unclear.push({ folder, files });
  }

  /** The files for groups and hosts of the inventory, except for those that are read anyway. */
  #varsIn(folder: string): readonly string[] {
    if (this.inventories.has(identityOf(folder))) return [];
    const named = (kind: string, names: ReadonlyMap<string, unknown>): readonly string[] =>
      entriesOf(join(folder, kind))
        .filter((entry) => names.has(entry) || names.has(entry.replace(/(?:\.sops)?\.(?:ya?ml|json)$/, '')))
        .filter((entry) => !isEmptyFolder(join(folder, kind, entry)))
        .map((entry) => join(kind, entry))
        .toSorted();
    return [...named('group_vars', this.fleet.groups), ...named('host_vars', this.fleet.hosts)];
  }
}

/** The same for all paths to a directory, also through symlinks. */
function identityOf(folder: string): string {
  return stateOf(folder).identity ?? folder;
}

/** A directory and its parents, up to the root of its project. */
export function foldersAbove(start: string): readonly string[] {
  const folders = [start];
  for (let folder = start; folders.length <= MAX_LEVELS_ABOVE; ) {
    const isRoot = ['.git', 'ansible.cfg'].some((name) => stateOf(join(folder, name)).kind !== 'missing');
    folder = dirname(folder);
    if (isRoot || dirname(folder) === folder) break;
    folders.push(folder);
  }
  return folders;
}

/** Whether a variables directory holds nothing but hidden files, such as `.gitkeep`. */
function isEmptyFolder(path: string): boolean {
  return (
    isFolder(path) && !entriesOf(path).some((entry) => mayHoldVariables(entry, isFolder(join(path, entry))))
  );
}

function hasInventory(folder: string): boolean {
  return entriesOf(folder).some((name) => USUAL_INVENTORY.test(name) && isFile(join(folder, name)));
}

/** The name of a playbook in a directory with a play for hosts of the inventory. */
function playbookIn(folder: string, fleet: Fleet): string | undefined {
  const names = entriesOf(folder).filter((name) => /\.ya?ml$/.test(name));
  const isSite = (name: string): number => Number(/^site\./.test(name));
  return names
    .toSorted((a, b) => isSite(b) - isSite(a) || (a < b ? -1 : 1))
    .slice(0, MAX_PLAYBOOKS)
    .find((name) => patternsOf(join(folder, name)).some((pattern) => selects(fleet, pattern)));
}

/** The `hosts` of the plays in a file. */
export function patternsOf(path: string): readonly unknown[] {
  const kind = { ...userFile, maxBytes: LARGEST_PLAYBOOK };
  // An unreadable file does not count as a playbook.
  return orElse(() => patternsIn(textOfFile(readRegularFile(path, kind), path), path), []);
}

/** The `hosts` of the plays in the text of a file; none if it is not a playbook. */
export function patternsIn(text: string, path: string): readonly unknown[] {
  try {
    if (!/\bhosts["']?\s*:/.test(text)) return [];
    const { items = [] } = readYaml(text, path, { decrypt: () => '' });
    return items.flatMap((play) => entryOf(play, 'hosts')?.node.value ?? []);
  } catch {
    // Invalid YAML, which `fleet play` would report.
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
