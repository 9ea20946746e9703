import { dirname, join, resolve, sep } from 'node:path';
import { entriesOf, isFile, isFolder, stateOf } from '../../ansible/inventory/control-machine.ts';
import { firstVisits } from '../../ansible/inventory/first-visits.ts';
import { folderEntries } from '../../ansible/inventory/folder-entries.ts';
import { realFiles } from '../../ansible/inventory/inventory-files.ts';
import type { LoadedFleet } from '../../ansible/inventory/loaded-fleet.ts';
import { SOPS_EXTENSIONS, YAML_EXTENSIONS } from '../../ansible/inventory/vars-files.ts';
import { patternsIn, patternsOf } from '../../ansible/playbook/playbook-folder.ts';
import { expandHome, portablePath } from '../../core/local-system.ts';
import { ifReadable } from '../../core/or-else.ts';
import { withSecretsRevealed } from '../../core/secrets/secret.ts';
import type { Cluster } from '../inventory/cluster.ts';
import { allVariables } from '../inventory/variables.ts';
import type { ChangedFiles } from './changed-files.ts';

/** How many parent directories are searched for playbook variables, plus one. */
const MAX_PARENT_LEVELS = 4;
/** PATH_MAX on Linux, in bytes. */
const LONGEST_PATH = 4096;

/**
 * A changed file that a cluster may use: its inventory, variable files, the playbook next to them, or files that variables name or
 * templates read. Doubtful files count as used; `undefined` means that no change affects the cluster.
 */
export async function changedFileOf(
  fleet: LoadedFleet,
  cluster: Cluster,
  changed: ChangedFiles,
): Promise<string | undefined> {
  for await (const path of changedPathsOf(fleet, cluster, changed)) return changed.in(path) ?? path;
  return undefined;
}

/** Like `changedFileOf`, and yields all such files, or directories that contain them. */
export async function* changedPathsOf(
  fleet: LoadedFleet,
  cluster: Cluster,
  changed: ChangedFiles,
): AsyncGenerator<string> {
  yield* inInventory(fleet, changed);
  yield* besideInventory(fleet, cluster, changed);
  yield* inVariables(fleet, cluster, changed);
}

async function* inInventory({ sources }: LoadedFleet, changed: ChangedFiles): AsyncGenerator<string> {
  for (const source of sources) {
    const path = resolve(expandHome(source));
    if (stateOf(path).kind === 'missing') continue;
    // Markdown files are not part of an inventory. They count only if a variable names them.
    if (isFolder(path)) yield* changed.allIn(path).filter((file) => !file.endsWith('.md'));
    else if (changed.at(path) !== undefined) yield path;
    if (changed.isIgnored(path)) yield path;
    // A program can read any file.
    if (changed.first !== undefined && (await hasProgram(path))) yield* changed.differences.changed;
  }
}

async function hasProgram(path: string, isFirstVisit = firstVisits()): Promise<boolean> {
  if (!isFolder(path)) return realFiles.isProgram(path);
  if (!isFirstVisit(path)) return false;
  for await (const { path: entry, kind } of folderEntries(path, realFiles))
    if (kind !== 'skipped' && (await hasProgram(entry, isFirstVisit))) return true;
  return false;
}

/** Checks group_vars and host_vars next to the inventory and in every possible playbook directory, including deleted ones. */
async function* besideInventory(
  { folders, playbookFolder }: LoadedFleet,
  { nodes }: Cluster,
  changed: ChangedFiles,
): AsyncGenerator<string> {
  const groups = new Set(['all', ...nodes.flatMap((host) => host.groups)]);
  const names = { group_vars: groups, host_vars: new Set(nodes.map(({ name }) => name)) };
  for (const folder of new Set([...folders.flatMap(foldersAbove), playbookFolder])) {
    for (const [kind, entryNames] of Object.entries(names)) {
      const path = join(folder, kind);
      if (changed.in(path) === undefined) continue;
      const entries = [...entryNames].flatMap((name) =>
        ['', ...YAML_EXTENSIONS, ...SOPS_EXTENSIONS].map((ending) => join(path, name + ending)),
      );
      yield* entries.filter((entry) => changed.in(entry) !== undefined);
    }
    if (folders.includes(folder) || !Object.keys(names).some((kind) => isFolder(join(folder, kind))))
      continue;
    for (const file of changed.allIn(folder))
      if (dirname(file) === folder && (await isPlaybook(file, changed))) yield file;
  }
}

/** Adding or deleting a playbook changes whether the variables next to it are loaded. */
async function isPlaybook(file: string, changed: ChangedFiles): Promise<boolean> {
  if (!/\.ya?ml$/.test(file)) return false;
  if (isFile(file)) return patternsOf(file).length > 0;
  return patternsIn(await changed.textBefore(changed.at(file) ?? file), file).length > 0;
}

function foldersAbove(start: string): readonly string[] {
  const folders = [start];
  for (let folder = start; folders.length <= MAX_PARENT_LEVELS; folders.push(folder)) {
    if (entriesOf(folder).includes('.git') || folder === dirname(folder)) break;
    folder = dirname(folder);
  }
  return folders.flatMap((folder) => [folder, join(folder, 'playbooks')]);
}

/** Files that fleet's variables name, and those that their templates read. */
function* inVariables(fleet: LoadedFleet, { nodes }: Cluster, changed: ChangedFiles): Generator<string> {
  const { folders, playbookFolder } = fleet;
  const searched = [...folders, playbookFolder].flatMap((folder) => [folder, join(folder, 'files')]);
  const places = [...new Set([...searched, process.cwd()])];
  const visited = { paths: new Set<string>(), texts: new Set<string>() };
  for (const { vars } of nodes) {
    for (const { name } of allVariables()) {
      if (!vars.has(name)) continue;
      const value = ifReadable(() => vars.get(name)) ?? vars.raw(name);
      const isPath = name.endsWith('_dir');
      for (const word of wordsIn(withSecretsRevealed(value), isPath ? visited.paths : visited.texts))
        yield* named(word, isPath, places, folders, changed);
    }
  }
  for (const path of fleet.askedPaths) {
    if (/[*?[]/.test(path)) yield* changed.matching(path);
    else if (changed.in(path) !== undefined) yield path;
  }
}

/** Yields each string in a value, and its words, once: a path may be part of a string, as in `-F ssh/config`. */
function* wordsIn(value: unknown, visited: Set<string>, depth = 0): Generator<string> {
  if (typeof value === 'string') {
    if (visited.has(value)) return;
    for (const word of [value, ...value.split(/[\s'"=,;]+/)]) {
      if (word === '' || word.length > LONGEST_PATH || visited.has(word)) continue;
      visited.add(word);
      yield word;
    }
    visited.add(value);
  } else if (value !== null && typeof value === 'object' && depth < 20) {
    for (const inner of Object.values(value)) yield* wordsIn(inner, visited, depth + 1);
  }
}

/** The changed file that a word names, or the directory with changed files. */
function* named(
  word: string,
  isPath: boolean,
  places: readonly string[],
  inventories: readonly string[],
  changed: ChangedFiles,
): Generator<string> {
  for (const place of places) {
    const path = resolve(place, expandHome(word));
    if (changed.at(path) !== undefined) yield path;
    // A bare word such as `north` is more often a label than a directory, and `.` contains all clusters.
    const isAbove = inventories.some((folder) => join(folder, sep).startsWith(join(path, sep)));
    if (isAbove || !(isPath || portablePath(word).includes('/'))) continue;
    if (changed.in(path) !== undefined) yield path;
  }
}
