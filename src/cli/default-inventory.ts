import { existsSync } from 'node:fs';
import { isAbsolute, join, relative } from 'node:path';
import type { AnsibleConfig, ConfigValue } from '../ansible/config/config-file.ts';
import { realPath } from '../ansible/inventory/control-machine.ts';
import type { Problem } from '../core/errors.ts';
import { quote } from '../core/shell.ts';

const USUAL_FILE = 'inventory.yml';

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
  const usual = join(config.cwd, USUAL_FILE);
  if (value === undefined || paths.every((path) => realPath(path) === realPath(usual)))
    return { sources: [USUAL_FILE], missing: existsSync(usual) ? undefined : noInventory() };
  const sources = paths.map((path) => shortPath(path, config.cwd));
  const origin = originOf(value, config.cwd);
  if (existsSync(usual)) {
    const warning: Problem = {
      code: 'INVENTORY_AMBIGUOUS',
      message: `${USUAL_FILE} of the current directory is used, although ${origin} names ${sources.join(', ')}`,
      fix: `Choose one with -i ${USUAL_FILE} or ${sources.map((source) => `-i ${quote(source)}`).join(' ')}, or set FLEET_INVENTORY.`,
      where: value.where,
      blame: 'usage',
    };
    return { sources: [USUAL_FILE], warning };
  }
  const absent = sources[paths.findIndex((path) => !existsSync(path))];
  if (absent === undefined)
    return { sources, note: `Using the inventory ${sources.join(', ')}, which ${origin} names.` };
  const missing: Problem = {
    code: 'INVENTORY_MISSING',
    message: `there is no inventory ${absent}, which ${origin} names`,
    fix: 'Correct the path, or name an inventory with -i or FLEET_INVENTORY.',
    where: value.where,
    blame: 'usage',
  };
  return { sources, missing };
}

function noInventory(): Problem {
  return {
    code: 'INVENTORY_MISSING',
    message: `${USUAL_FILE} was not found in the current directory, and no other inventory was given`,
    fix: 'Name one with -i or FLEET_INVENTORY, or write one with: fleet init',
    blame: 'usage',
  };
}

function originOf({ name, where }: ConfigValue, cwd: string): string {
  return where === undefined ? name : shortPath(where.file, cwd);
}

/** As the user would write it after -i. */
function shortPath(path: string, cwd: string): string {
  const inside = relative(cwd, path);
  return inside.startsWith('..') || isAbsolute(inside) ? path : inside || '.';
}
