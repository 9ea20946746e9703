import { basename, join } from 'node:path';
import type { Problem } from '../../core/errors.ts';
import type { YamlNode } from '../jinja/yaml-node.ts';
import { inventoryFileSkipped } from './error-codes.ts';
import type { InventoryFiles } from './inventory-files.ts';

const IGNORED_NAMES = /^\.|^(?:host_vars|group_vars|vars_plugins)$/;
const IGNORED_EXTENSIONS = /(?:\.(?:pyc|pyo|swp|bak|rpm|md|txt|rst|orig|cfg|retry)|~)$/;
/** In a directory, such files usually configure other programs, so they are read only if passed explicitly. */
const SKIPPED_EXTENSION = '.ini';

/** The file that defines the rollout order of a directory's clusters for `--all`. */
export const wavesFileNames: readonly string[] = ['waves.yml', 'waves.yaml'];

export interface FolderEntry {
  readonly name: string;
  readonly path: string;
  /** `skipped`: Ansible ignores the file too, but the user may expect it to be read. */
  readonly kind: 'file' | 'folder' | 'skipped';
}

/** The entries that Ansible reads in an inventory directory, sorted by name. */
export async function* folderEntries(folder: string, files: InventoryFiles): AsyncGenerator<FolderEntry> {
  for (const name of await files.list(folder)) {
    if (IGNORED_NAMES.test(name) || IGNORED_EXTENSIONS.test(name)) continue;
    const path = join(folder, name);
    if (name.endsWith(SKIPPED_EXTENSION)) yield { name, path, kind: 'skipped' };
    else yield { name, path, kind: (await files.kind(path)) === 'folder' ? 'folder' : 'file' };
  }
}

export function skippedFile({ path }: FolderEntry): Problem {
  return { ...inventoryFileSkipped({ path, extension: SKIPPED_EXTENSION }), where: { file: path } };
}

/** Whether a file only defines the rollout order. A file of the same name that defines groups is an inventory. */
export function isWavesFile(path: string, { entries, value }: YamlNode): boolean {
  if (!wavesFileNames.includes(basename(path))) return false;
  if (entries === undefined) return value === null;
  const isDict = entries.some(({ node }) => node.entries !== undefined);
  return !isDict && entries.some(({ node }) => node.value !== null);
}
