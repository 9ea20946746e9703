import { readAnsibleConfig } from '../ansible/config/config-file.ts';
import { loadFleet } from '../ansible/inventory/load-fleet.ts';
import type { Fleet } from '../engine/fleet.ts';
import { clustersOf } from '../k3s/inventory/cluster.ts';
import type { SharedFlagSpelling } from './catalogue/entries.ts';
import { defaultInventory } from './default-inventory.ts';

type Names = readonly (readonly [name: string, what: string])[];

/** Hosts and groups for completion. Never prompts or prints: a broken inventory completes nothing. */
export function inventoryNames(words: readonly string[]): Promise<Names> {
  return fromInventory(words, (fleet) => [
    ...[...fleet.groups.values()].map(({ name, hosts }) => [name, `group of ${hosts.length}`] as const),
    ...[...fleet.hosts.keys()].map((name) => [name, 'host'] as const),
  ]);
}

/** Cluster names for completion. With --all, the names of the inventory files and directories. */
export async function clusterNames(words: readonly string[]): Promise<Names> {
  if (words.includes('--all' satisfies SharedFlagSpelling)) {
    const { inventoriesIn } = await import('../clusters/read-members.ts');
    const found = await Promise.all(sourcesIn(words).map((source) => inventoriesIn(source).catch(() => [])));
    return found.flat().map(({ name, path }) => [name, path] as const);
  }
  return fromInventory(words, (fleet) =>
    clustersOf(fleet).map(({ name, nodes }) => [name, `cluster of ${nodes.length}`] as const),
  );
}

function valuesOf(words: readonly string[], ...spellings: readonly SharedFlagSpelling[]): readonly string[] {
  const flags: readonly string[] = spellings;
  return words.flatMap((word, index) => {
    if (flags.includes(word)) return words[index + 1] ?? [];
    const [flag = '', ...value] = word.split('=');
    return flags.includes(flag) && value.length > 0 ? value.join('=') : [];
  });
}

function sourcesIn(words: readonly string[]): readonly string[] {
  const named = valuesOf(words, '-i', '--inventory');
  const fromEnv = process.env.FLEET_INVENTORY;
  if (named.length > 0) return named;
  return fromEnv
    ? [fromEnv]
    : defaultInventory(readAnsibleConfig(process.env, process.cwd(), () => {})).sources;
}

async function fromInventory(words: readonly string[], names: (fleet: Fleet) => Names): Promise<Names> {
  try {
    const vaultIds = valuesOf(words, '--vault-id').filter(
      (one) => !one.endsWith('@prompt') && one !== 'prompt',
    );
    return names(
      await loadFleet({
        sources: sourcesIn(words),
        vaultIds,
        vaultPasswordFiles: valuesOf(words, '--vault-password-file'),
      }),
    );
  } catch {
    return [];
  }
}
