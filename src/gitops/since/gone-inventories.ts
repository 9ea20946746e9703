import { basename, dirname, join, relative, resolve, sep } from 'node:path';
import { isFolder, realPath, stateOf } from '../../ansible/inventory/control-machine.ts';
import { folderEntries } from '../../ansible/inventory/folder-entries.ts';
import { realFiles } from '../../ansible/inventory/inventory-files.ts';
import { expandHome } from '../../core/local-system.ts';
import type { Differences } from '../../k3s/checkout/changed-files.ts';

/** An inventory that exists in the base commit, but not in the working tree. */
export interface GoneInventory {
  /** As `-i` would name it. */
  readonly inventory: string;
  /** Its new path, if it was only renamed. */
  readonly renamedTo?: string;
}

/**
 * The inventories of `-i` that are gone.
 * @param inFolders whether each file and each folder in a folder is an inventory, as with `--all`
 * @param isOther recognizes files that are not inventories
 */
export async function goneInventories(
  sources: readonly string[],
  { gone }: Pick<Differences, 'gone'>,
  inFolders: boolean,
  isOther: (name: string) => boolean = () => false,
): Promise<readonly GoneInventory[]> {
  const found: GoneInventory[] = [];
  for (const source of sources) {
    const path = resolve(expandHome(source));
    const top = realPathOf(path);
    const below = [...gone.keys()].filter((file) => file.startsWith(join(top, sep)));
    if (gone.has(top)) found.push(goneAt(source, top, gone));
    else if (!inFolders && below.length > 0 && stateOf(path).kind === 'missing')
      found.push({ inventory: source });
    else if (inFolders) {
      for (const name of await inventoriesBefore(top, below)) {
        const [file, shown] = [join(top, name), join(source, name)];
        // A partly deleted directory is still an inventory.
        if (isOther(name) || stateOf(file).kind !== 'missing') continue;
        found.push(goneAt(shown, file, gone));
      }
    }
  }
  return found;
}

function goneAt(inventory: string, path: string, gone: Differences['gone']): GoneInventory {
  const after = gone.get(path);
  if (after === undefined) return { inventory };
  return { inventory, renamedTo: join(dirname(inventory), relative(dirname(path), after)) };
}

/** The entries of a directory that were inventories before their files were deleted. */
async function inventoriesBefore(folder: string, deleted: readonly string[]): Promise<readonly string[]> {
  const files = new Set(deleted.filter((path) => dirname(path) === folder).map((path) => basename(path)));
  const names = new Set(deleted.map((path) => relative(folder, path).split(sep)[0] ?? ''));
  const before = {
    ...realFiles,
    list: async () => [...names].sort(),
    kind: async (path: string) => (files.has(basename(path)) ? 'file' : 'folder') as 'file' | 'folder',
  };
  const found: string[] = [];
  for await (const { name, kind } of folderEntries(folder, before)) if (kind !== 'skipped') found.push(name);
  return found;
}

/** git reports a file under the real path of its directory. */
function realPathOf(path: string): string {
  return isFolder(path) ? realPath(path) : join(realPath(dirname(path)), basename(path));
}
