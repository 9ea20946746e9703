import { resolve } from 'node:path';
import { type InventoryFiles, realFiles } from '../ansible/inventory/inventory-files.ts';
import type { InventoryOptions } from '../k3s/operation/loaded-cluster.ts';
import { copyOfObject } from './object-copy.ts';

/**
 * How a path or an object is read. Each call has its own `files`, so that no output of a vault password program is reused.
 * @throws FleetError INVENTORY_OBJECT
 */
export function sourceOptions(
  inventory: unknown,
  extraVars: unknown,
): Pick<InventoryOptions, 'sources' | 'files' | 'playbookDir' | 'isObject' | 'objects'> {
  const isPath = typeof inventory === 'string' && inventory !== '';
  const plainTexts = new Set<string>();
  const objects = {
    inventory: isPath ? undefined : copyOfObject(inventory, 'inventory', plainTexts),
    extraVars: copyOfObject(extraVars ?? {}, 'extraVars', plainTexts),
    plainTexts,
  };
  if (isPath) return { sources: [inventory], files: { ...realFiles }, objects };
  // An object is complete: variables that happen to be in the working directory do not belong to it.
  const hidden = [resolve('group_vars'), resolve('host_vars')];
  const files: InventoryFiles = {
    ...realFiles,
    kind: async (at) => (hidden.includes(at) ? 'missing' : realFiles.kind(at)),
  };
  // Relative paths in it are searched as if it were a file in the working directory.
  return { sources: ['inventory'], files, playbookDir: '.', isObject: true, objects };
}
