import { chmodSync, mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { selectHosts } from '../../../src/ansible/inventory/host-selection.ts';
import { withLimitFiles } from '../../../src/ansible/inventory/limit-file.ts';
import { loadFleet } from '../../../src/ansible/inventory/load-fleet.ts';
import { inventoryList } from '../../../src/ansible/inventory/render.ts';
import { asFleetErrors, FleetError } from '../../../src/core/errors.ts';
import { jsonText, readJson } from '../../../src/core/whole-number.ts';
import { askAnsible } from '../ask-ansible.ts';
import type { NastyInventory } from './nasty-inventories.ts';
import type { WrittenText } from './random-values.ts';

/** The hosts of a pattern, `null` where it was refused or warned of. */
interface Selection {
  /** As `hosts` of a play, in that order. */
  readonly play: readonly string[] | null;
  /** What `--limit` leaves of all hosts. */
  readonly limit: readonly string[] | null;
}

/** What a program makes of an inventory: in the form of `ansible-inventory --list`, and hosts by pattern. */
export interface Reading {
  /** `null` where the inventory was refused, or, by Ansible, skipped with a warning. */
  readonly list: unknown;
  readonly patterns: Readonly<Record<string, Selection>>;
  /** What was said about it. */
  readonly said: readonly string[];
}

function sourcesOf(inventory: NastyInventory): readonly string[] {
  return inventory.sources ?? Object.keys(inventory.files).slice(0, 1);
}

async function askPython<Answer>(program: string, asked: unknown): Promise<Answer> {
  return readJson(await askAnsible('2.18', new URL(program, import.meta.url), asked)) as Answer;
}

/** What Ansible makes of single values, as JSON; `null` for one that it refuses. */
export function valuesByAnsible(
  texts: readonly WrittenText[],
): Promise<readonly (readonly [string] | null)[]> {
  return askPython('./ansible-values.py', texts);
}

/** What ansible-core 2.18 makes of inventories. */
export async function readByAnsible(inventories: readonly NastyInventory[]): Promise<readonly Reading[]> {
  const cases = inventories.map((inventory) => ({ ...inventory, sources: sourcesOf(inventory) }));
  const answers = await askPython<readonly (Reading & { readonly failed: boolean })[]>(
    './ansible-inventory.py',
    cases,
  );
  return answers.map(({ list, patterns, said, failed }) => ({ list: failed ? null : list, patterns, said }));
}

/** What fleet makes of an inventory. */
export async function readByFleet(inventory: NastyInventory): Promise<Reading> {
  const cwd = realpathSync(mkdtempSync(join(tmpdir(), 'fleet-nasty-')));
  try {
    for (const [path, text] of Object.entries(inventory.files)) {
      mkdirSync(dirname(join(cwd, path)), { recursive: true });
      writeFileSync(join(cwd, path), text);
      if (text.startsWith('#!')) chmodSync(join(cwd, path), 0o755);
    }
    if (inventory.vaultPassword !== undefined)
      writeFileSync(join(cwd, 'vault-password'), inventory.vaultPassword);
    const fleet = await loadFleet({
      cwd,
      env: {},
      sources: sourcesOf(inventory).map((source) => (source.includes(',') ? source : join(cwd, source))),
      extraVars: (inventory.extra ?? []).map((extra) => extra.replace(/^@/, `@${cwd}/`)),
      ...(inventory.playbook === undefined ? {} : { playbookFolder: join(cwd, inventory.playbook) }),
      ...(inventory.vaultPassword === undefined ? {} : { vaultPasswordFiles: [join(cwd, 'vault-password')] }),
    });
    const selected = (pattern: string | readonly string[]): readonly string[] | null => {
      try {
        return selectHosts(fleet, pattern).map((host) => host.name);
      } catch (error) {
        if (!(error instanceof FleetError)) throw error;
        return null;
      }
    };
    const patterns: Record<string, Selection> = {};
    for (const pattern of inventory.patterns ?? []) {
      const limit = selected(await withLimitFiles(pattern, cwd));
      patterns[pattern] = {
        play: selected(pattern),
        limit: limit === null ? null : [...fleet.hosts.keys()].filter((name) => limit.includes(name)),
      };
    }
    return {
      list: readJson(jsonText(inventoryList(fleet))),
      patterns,
      said: fleet.warnings.map((warning) => `${warning.code}: ${warning.message}`.replaceAll(cwd, '')),
    };
  } catch (error) {
    const said = asFleetErrors(error).map((problem) =>
      `${problem.code}: ${problem.message}`.replaceAll(cwd, ''),
    );
    return { list: null, patterns: {}, said };
  } finally {
    rmSync(cwd, { recursive: true });
  }
}
