import { existsSync } from 'node:fs';
import { isAbsolute, join, relative } from 'node:path';
import type { AnsibleConfig, ConfigValue } from '../ansible/config/config-file.ts';
import { realPath } from '../ansible/inventory/control-machine.ts';
import type { Problem } from '../core/errors.ts';
import { configuredInventoryMissing, defaultInventoryMissing, inventoryAmbiguous } from './error-codes.ts';

export const usualInventoryFile = 'inventory.yml';

/** The inventory of a command without -i and FLEET_INVENTORY. */
export interface DefaultInventory {
  readonly sources: readonly string[];
  /** Names the inventory if Ansible's configuration chose it. */
  readonly note?: string;
  readonly warning?: Problem;
  /** Set if a source does not exist. */
  readonly missing?: Problem;
}

/** `inventory.yml` in the working directory, or else the inventory of Ansible's configuration. */
export function defaultInventory(config: AnsibleConfig): DefaultInventory {
  const value = config.value({ variables: ['ANSIBLE_INVENTORY'], keys: ['defaults.inventory'] });
  const written = value?.text.split(',').map((path) => path.trim()) ?? [];
  const paths = value === undefined ? [] : written.filter(Boolean).map((path) => config.path(path, value));
  const usual = join(config.cwd, usualInventoryFile);
  if (value === undefined || paths.every((path) => realPath(path) === realPath(usual)))
    return { sources: [usualInventoryFile], missing: existsSync(usual) ? undefined : noInventory() };
  const sources = paths.map((path) => shortPath(path, config.cwd));
  const origin = originOf(value, config.cwd);
  if (existsSync(usual)) {
    const warning: Problem = {
      ...inventoryAmbiguous({ used: usualInventoryFile, origin, sources }),
      where: value.where,
      blame: 'usage',
    };
    return { sources: [usualInventoryFile], warning };
  }
  const absent = sources[paths.findIndex((path) => !existsSync(path))];
  if (absent === undefined)
    return { sources, note: `Using the inventory ${sources.join(', ')}, which ${origin} names.` };
  const missing: Problem = {
    ...configuredInventoryMissing({ source: absent, origin }),
    where: value.where,
    blame: 'usage',
  };
  return { sources, missing };
}

function noInventory(): Problem {
  return { ...defaultInventoryMissing({ file: usualInventoryFile }), blame: 'usage' };
}

function originOf({ name, where }: ConfigValue, cwd: string): string {
  return where === undefined ? name : shortPath(where.file, cwd);
}

/** As the user would write it after -i. */
function shortPath(path: string, cwd: string): string {
  const inside = relative(cwd, path);
  return inside.startsWith('..') || isAbsolute(inside) ? path : inside || '.';
}
