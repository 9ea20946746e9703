import { stringify } from 'yaml';
import type { PlaybookCase } from '../../compat/playbooks/playbook-case.ts';
import type { Mapping } from '../generator/scene.ts';
import { effectFiles } from './effect-order.ts';
import { playsBeforeAll } from './exemptions.ts';

/** A generated playbook with its files and flags, as data that can be shrunk. */
export interface Scenario {
  readonly inventory: string;
  readonly hasUnreachableHost: boolean;
  readonly flags: Pick<PlaybookCase, 'check' | 'limit' | 'tags' | 'skipTags' | 'extra'>;
  readonly plays: readonly Mapping[];
  /** The other YAML files, by path. */
  readonly documents: Readonly<Record<string, Mapping | readonly Mapping[]>>;
}

export function caseOf(scenario: Scenario): PlaybookCase {
  const documents = Object.entries(usedDocuments(scenario)).map(([path, content]) => [path, yamlOf(content)]);
  return {
    ...scenario.flags,
    inventory: scenario.inventory,
    playbook: yamlOf([...playsBeforeAll(scenario.hasUnreachableHost), ...scenario.plays]),
    files: { ...Object.fromEntries(documents), ...effectFiles },
  };
}

/** Leaves out the roles (`r1`) and files (`f1`) that the plays do not lead to, and optional files that are empty. */
export function usedDocuments({ plays, documents }: Scenario): Scenario['documents'] {
  const namesIn = (value: unknown): readonly string[] => JSON.stringify(value).match(/\b[rf]\d+\b/g) ?? [];
  const used: Record<string, Mapping | readonly Mapping[]> = {};
  for (let count = -1; count < Object.keys(used).length; ) {
    count = Object.keys(used).length;
    const names = new Set(namesIn([plays, Object.values(used)]));
    for (const [path, content] of Object.entries(documents)) {
      const isNeeded = Object.keys(content).length > 0 || /tasks\/|\bf\d/.test(path);
      if (isNeeded && namesIn(path).every((name) => names.has(name))) used[path] = content;
    }
  }
  return used;
}

function yamlOf(content: unknown): string {
  return stringify(content, { version: '1.1', lineWidth: 0, aliasDuplicateObjects: false });
}
