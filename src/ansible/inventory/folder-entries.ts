import { basename, join } from 'node:path';
import type { Problem } from '../../core/errors.ts';
import type { YamlNode } from '../jinja/yaml-node.ts';
import type { InventoryFiles } from './inventory-files.ts';

const IGNORED_NAMES = /^\.|^(?:host_vars|group_vars|vars_plugins)$/;
const IGNORED_EXTENSIONS = /(?:\.(?:pyc|pyo|swp|bak|rpm|md|txt|rst|orig|cfg|retry)|~)$/;
/** In a folder these files are mostly configuration of other programs, so they are read only if named. */
const NOT_IN_FOLDERS = '.ini';

/** What the file is called that orders the clusters of a folder for `--all`. */
export const wavesFileNames: readonly string[] = ['waves.yml', 'waves.yaml'];

/** A file or folder in a folder of inventories. */
export interface FolderEntry {
  readonly name: string;
  readonly path: string;
  /** `skipped`: Ansible does not read it either, but its owner may expect that. */
  readonly kind: 'file' | 'folder' | 'skipped';
}

/** What Ansible reads in a folder of inventories, sorted by name. */
export async function* folderEntries(folder: string, files: InventoryFiles): AsyncGenerator<FolderEntry> {
  for (const name of await files.list(folder)) {
    if (IGNORED_NAMES.test(name) || IGNORED_EXTENSIONS.test(name)) continue;
    const path = join(folder, name);
    if (name.endsWith(NOT_IN_FOLDERS)) yield { name, path, kind: 'skipped' };
    else yield { name, path, kind: (await files.kind(path)) === 'folder' ? 'folder' : 'file' };
  }
}

/** The warning of a file that is not read although its owner may expect it. */
export function skippedFile({ path }: FolderEntry): Problem {
  return {
    code: 'INVENTORY_FILE_SKIPPED',
    message: `${path} is not read: in a folder Ansible ignores *${NOT_IN_FOLDERS} files`,
    fix: `Rename it to hosts or *.yml, or pass it with -i ${path}`,
    where: { file: path },
  };
}

/** Whether a file in a folder of inventories only orders clusters. One of the same name that has groups is an inventory. */
export function isWavesFile(path: string, { entries, value }: YamlNode): boolean {
  if (!wavesFileNames.includes(basename(path))) return false;
  if (entries === undefined) return value === null;
  const isDict = entries.some(({ node }) => node.entries !== undefined);
  return !isDict && entries.some(({ node }) => node.value !== null);
}
