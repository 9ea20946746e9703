import { resolve } from 'node:path';
import { type InventoryFiles, realFiles } from '../ansible/inventory/inventory-files.ts';
import { isDict } from '../core/dict.ts';
import { type Place, usageError } from '../core/errors.ts';
import type { InventoryOptions } from '../k3s/operation/loaded-cluster.ts';
import { inventoryNotAnObject, valueContainsItself, valueNotPlainData } from './error-codes.ts';

/** The name under which an inventory object is read, as if it were a file in the working directory. */
const objectSource = 'inventory';

/** How a path or an object is read. Each call has its own `files`, so that no output of a vault password program is reused. */
export function sourceOptions(
  inventory: unknown,
): Pick<InventoryOptions, 'sources' | 'files' | 'playbookDir' | 'isObject'> {
  if (typeof inventory === 'string' && inventory !== '')
    return { sources: [inventory], files: { ...realFiles } };
  const text = Buffer.from(jsonOfData(inventory, 'inventory'));
  const path = resolve(objectSource);
  // An object is complete: variables that happen to be in the working directory do not belong to it.
  const hidden = [resolve('group_vars'), resolve('host_vars')];
  const files: InventoryFiles = {
    ...realFiles,
    kind: async (at) => (at === path ? 'file' : hidden.includes(at) ? 'missing' : realFiles.kind(at)),
    read: async (at) => (at === path ? text : realFiles.read(at)),
    isProgram: async (at) => at !== path && realFiles.isProgram(at),
  };
  return { sources: [objectSource], files, playbookDir: '.', isObject: true };
}

/** Whether an error is located in an inventory object, where lines and columns mean nothing. */
export function isInObject({ file }: Place, { sources, isObject }: InventoryOptions): boolean {
  return isObject === true && sources.some((source) => resolve(source) === resolve(file));
}

/** Refuses the values that `JSON.stringify` would drop or alter, such as an unset environment variable. @throws FleetError INVENTORY_OBJECT */
export function jsonOfData(data: unknown, name: string): string {
  const check = (value: unknown, path: string, parents: readonly unknown[]): void => {
    if (value === null || typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value))
      return;
    if (parents.includes(value)) throw usageError(valueContainsItself({ path }));
    if (!Array.isArray(value) && !isDict(value)) throw usageError(valueNotPlainData({ path, value }));
    for (const [key, item] of Array.isArray(value) ? value.entries() : Object.entries(value))
      check(item, `${path}.${key}`, [...parents, value]);
  };
  if (!isDict(data)) throw usageError(inventoryNotAnObject({ name }));
  check(data, name, []);
  return JSON.stringify(data);
}
