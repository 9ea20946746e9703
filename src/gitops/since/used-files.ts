import { readFile } from 'node:fs/promises';
import { dirname, join, resolve, sep } from 'node:path';
import { entriesOf, isFile, isFolder, stateOf } from '../../ansible/inventory/control-machine.ts';
import { folderEntries } from '../../ansible/inventory/folder-entries.ts';
import { realFiles } from '../../ansible/inventory/inventory-files.ts';
import type { LoadedFleet } from '../../ansible/inventory/loaded-fleet.ts';
import { patternsIn } from '../../ansible/playbook/playbook-folder.ts';
import { expandHome, portablePath } from '../../core/local-system.ts';
import { ifReadable } from '../../core/or-else.ts';
import { withSecretsRevealed } from '../../core/secret.ts';
import type { Cluster } from '../../k3s/inventory/cluster.ts';
import { allVariables } from '../../k3s/inventory/variables.ts';
import type { ChangedFiles } from './changed-files.ts';

/** How far above an inventory the variables of its playbook are searched, and one more. */
const MOST_ABOVE = 4;
/** Of Linux, in bytes. */
const LONGEST_PATH = 4096;

/**
 * A changed file that a cluster may use: its inventory, variables, the playbook beside these, and files that variables name or
 * templates read. In doubt it counts; `undefined` means that the change cannot matter.
 */
export async function changedFileOf(
  fleet: LoadedFleet,
  cluster: Cluster,
  changed: ChangedFiles,
): Promise<string | undefined> {
  return (
    (await inInventory(fleet, changed)) ??
    (await besideInventory(fleet, cluster, changed)) ??
    inVariables(fleet, cluster, changed)
  );
}

async function inInventory({ sources }: LoadedFleet, changed: ChangedFiles): Promise<string | undefined> {
  for (const source of sources) {
    const path = resolve(expandHome(source));
    if (stateOf(path).kind === 'missing') continue;
    // Texts for people are no part of an inventory, but may be named in one.
    const found = isFolder(path)
      ? changed.allIn(path).find((file) => !file.endsWith('.md'))
      : changed.at(path);
    if (found !== undefined) return found;
    if (changed.isIgnored(path)) return path;
    // A program can read any file.
    if (changed.first !== undefined && (await hasProgram(path))) return changed.first;
  }
  return undefined;
}

async function hasProgram(path: string, depth = 0): Promise<boolean> {
  if (!isFolder(path)) return realFiles.isProgram(path);
  if (depth > 20) return false;
  for await (const { path: entry, kind } of folderEntries(path, realFiles))
    if (kind !== 'skipped' && (await hasProgram(entry, depth + 1))) return true;
  return false;
}

/** Variables beside the inventory, and wherever those beside a playbook are searched, which may have been there before. */
async function besideInventory(
  { folders, playbookFolder }: LoadedFleet,
  { nodes }: Cluster,
  changed: ChangedFiles,
): Promise<string | undefined> {
  const groups = new Set(['all', ...nodes.flatMap((host) => host.groups)]);
  const names = { group_vars: groups, host_vars: new Set(nodes.map(({ name }) => name)) };
  for (const folder of new Set([...folders.flatMap(foldersAbove), playbookFolder])) {
    for (const [kind, own] of Object.entries(names)) {
      const path = join(folder, kind);
      if (changed.in(path) === undefined) continue;
      const entries = [...own].flatMap((name) =>
        ['', '.yml', '.yaml', '.json'].map((ending) => join(path, name + ending)),
      );
      for (const entry of entries) {
        const found = changed.in(entry);
        if (found !== undefined) return found;
      }
    }
    if (folders.includes(folder) || !Object.keys(names).some((kind) => isFolder(join(folder, kind))))
      continue;
    for (const file of changed.allIn(folder))
      if (dirname(file) === folder && (await isPlaybook(file, changed))) return file;
  }
  return undefined;
}

/** A playbook decides whether the variables beside it count, also one that is gone. */
async function isPlaybook(file: string, changed: ChangedFiles): Promise<boolean> {
  if (!/\.ya?ml$/.test(file)) return false;
  const text = isFile(file)
    ? await readFile(file, 'utf8')
    : await changed.textBefore(changed.at(file) ?? file);
  return patternsIn(text, file).length > 0;
}

function foldersAbove(start: string): readonly string[] {
  const folders = [start];
  for (let folder = start; folders.length <= MOST_ABOVE; folders.push(folder)) {
    if (entriesOf(folder).includes('.git') || folder === dirname(folder)) break;
    folder = dirname(folder);
  }
  return folders.flatMap((folder) => [folder, join(folder, 'playbooks')]);
}

/** Files that fleet's variables name, and those that their templates read. */
function inVariables(fleet: LoadedFleet, { nodes }: Cluster, changed: ChangedFiles): string | undefined {
  const { folders, playbookFolder } = fleet;
  const places = [...new Set([...folders, playbookFolder, join(playbookFolder, 'files'), process.cwd()])];
  const observed = { paths: new Set<string>(), texts: new Set<string>() };
  for (const { vars } of nodes) {
    for (const { name } of allVariables()) {
      if (!vars.has(name)) continue;
      const value = ifReadable(() => vars.get(name)) ?? vars.raw(name);
      const isPath = name.endsWith('_dir');
      for (const word of wordsIn(withSecretsRevealed(value), isPath ? observed.paths : observed.texts)) {
        const found = named(word, isPath, places, folders, changed);
        if (found !== undefined) return found;
      }
    }
  }
  for (const path of fleet.askedPaths) {
    const found = /[*?[]/.test(path) ? changed.matching(path) : changed.in(path);
    if (found !== undefined) return found;
  }
  return undefined;
}

/** The texts in a value and their words, each once: a path may be a part of a text, as in `-F ssh/config`. */
function* wordsIn(value: unknown, observed: Set<string>, depth = 0): Generator<string> {
  if (typeof value === 'string') {
    if (observed.has(value)) return;
    for (const word of [value, ...value.split(/[\s'"=,;]+/)]) {
      if (word === '' || word.length > LONGEST_PATH || observed.has(word)) continue;
      observed.add(word);
      yield word;
    }
    observed.add(value);
  } else if (value !== null && typeof value === 'object' && depth < 20) {
    for (const inner of Object.values(value)) yield* wordsIn(inner, observed, depth + 1);
  }
}

/** The changed file that a word names, or one in the folder that it names. */
function named(
  word: string,
  isPath: boolean,
  places: readonly string[],
  inventories: readonly string[],
  changed: ChangedFiles,
): string | undefined {
  for (const place of places) {
    const path = resolve(place, expandHome(word));
    const file = changed.at(path);
    if (file !== undefined) return file;
    // `north` is a label more often than a folder, and `.` is no folder of one cluster.
    const isAbove = inventories.some((folder) => join(folder, sep).startsWith(join(path, sep)));
    if (isAbove || !(isPath || portablePath(word).includes('/'))) continue;
    const below = changed.in(path);
    if (below !== undefined) return below;
  }
  return undefined;
}
