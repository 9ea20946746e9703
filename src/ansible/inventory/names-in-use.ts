import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { homeFolder } from '../../core/local-system.ts';
import { orElse } from '../../core/or-else.ts';
import type { Fleet } from '../../engine/fleet.ts';
import { isTemplate } from '../jinja/template-text.ts';
import { realPath } from './control-machine.ts';
import { HostVariables } from './host-variables.ts';
import type { VarLayer } from './vars-files.ts';

/** Files that can reference variables: playbooks, templates, vars files, and scripts that write or read inventories. */
const scannedFiles = /\.(?:ya?ml|j2|jinja2?|ini|cfg|json|tf|tpl|tftpl|py|sh)$/;
const skippedFolders: ReadonlySet<string> = new Set([
  '.git',
  'node_modules',
  '.terraform',
  '.venv',
  'venv',
  '__pycache__',
]);

/** A larger project is only partly scanned, so a name that is in use may be reported as a typo. */
const maxFiles = 2000;
const maxFileBytes = 256 * 1024;
const maxDepth = 8;

const word = /[A-Za-z_]\w*/g;

/** The words in the templates of an inventory. */
export function wordsInTemplates(fleet: Fleet): ReadonlySet<string> {
  const words = new Set<string>();
  const visited = new Set<VarLayer>();
  const read = (value: unknown, depth: number): void => {
    if (typeof value === 'string') {
      if (isTemplate(value)) for (const [one] of value.matchAll(word)) words.add(one);
    } else if (value !== null && typeof value === 'object' && depth < 20) {
      for (const inner of Object.values(value)) read(inner, depth + 1);
    }
  };
  for (const { vars } of fleet.hosts.values()) {
    if (!(vars instanceof HostVariables)) continue;
    for (const layer of vars.layers) {
      if (visited.has(layer)) continue;
      visited.add(layer);
      for (const { value } of layer.values()) read(value, 0);
    }
  }
  return words;
}

/**
 * The words in the other files of the project that the inventory is part of: playbooks, roles, other inventories.
 * @param inventoryFiles the files of the inventory itself
 */
export function wordsInProject(
  sources: readonly string[],
  inventoryFiles: ReadonlySet<string>,
): ReadonlySet<string> {
  const words = new Set<string>();
  const inventoryPaths = new Set([...inventoryFiles].map(realPath));
  let left = maxFiles;
  const read = (folder: string, depth: number): void => {
    for (const entry of orElse(() => readdirSync(folder, { withFileTypes: true }), [])) {
      if (left <= 0) return;
      const path = join(folder, entry.name);
      if (entry.isDirectory()) {
        if (depth < maxDepth && !skippedFolders.has(entry.name)) read(path, depth + 1);
      } else if (entry.isFile() && scannedFiles.test(entry.name) && !inventoryPaths.has(realPath(path))) {
        left -= 1;
        for (const [one] of textOf(path).matchAll(word)) words.add(one);
      }
    }
  };
  for (const folder of new Set(sources.flatMap((source) => projectOf(source) ?? []))) read(folder, 0);
  return words;
}

/** The nearest folder above an inventory that looks like a project; else the folder of the inventory. */
function projectOf(source: string): string | undefined {
  const path = resolve(source);
  if (!existsSync(path)) return undefined;
  const start = statSync(path).isDirectory() ? path : dirname(path);
  for (let folder = start, up = 0; up < 5 && folder !== dirname(folder) && folder !== homeFolder(); up += 1) {
    if (
      ['.git', 'ansible.cfg', 'roles', 'site.yml', 'galaxy.yml'].some((name) =>
        existsSync(join(folder, name)),
      )
    )
      return folder;
    folder = dirname(folder);
  }
  return start;
}

function textOf(path: string): string {
  return orElse(() => (statSync(path).size > maxFileBytes ? '' : readFileSync(path, 'utf8')), '');
}
