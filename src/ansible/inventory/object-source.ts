import { type Dict, isDict, mapLeaves } from '../../core/dict.ts';
import type { Place } from '../../core/errors.ts';
import { pathBelow } from '../../core/object-path.ts';
import { SourceText } from '../../core/source-text.ts';
import { YamlEntry, YamlNode } from '../jinja/yaml-node.ts';
import type { Vault } from './vault.ts';
import { VaultText } from './vault-text.ts';

/** What a user of the library passes in place of files. The values are copies, and may contain `UnsafeText` and `Ciphertext`. */
export interface InventoryObjects {
  /** It is read in place of the sources. */
  readonly inventory?: Dict;
  readonly extraVars?: Dict;
  /** The strings in both that are marked as plain text. */
  readonly plainTexts: ReadonlySet<string>;
}

/** The output of ansible-vault in an object. It becomes a `VaultText` once the passwords are known. */
export class Ciphertext {
  constructor(readonly text: string) {}
}

/** What the keys of a dict in an inventory name. A `value` is that of a variable, or a part of it. */
export type Level = 'groups' | 'sections' | 'hosts' | 'variables' | 'value';

export function levelBelow(level: Level, key: string): Level {
  if (level === 'groups') return 'sections';
  if (level === 'hosts') return 'variables';
  if (level !== 'sections') return 'value';
  return key === 'children' ? 'groups' : key === 'hosts' ? 'hosts' : 'variables';
}

/** A source whose offsets stand for paths in an object. */
class ObjectSource extends SourceText {
  readonly #keys: (readonly [parent: number, key: string])[] = [];

  constructor(
    file: string,
    private readonly name: string,
  ) {
    super(file, '');
  }

  /** @returns the offset of a key. The object itself has the offset 0. */
  add(parent: number, key: string): number {
    return this.#keys.push([parent, key]);
  }

  override place(offset: number): Place {
    return { file: this.file, path: this.#path(offset) };
  }

  #path(offset: number): string {
    const found = this.#keys[offset - 1];
    return found === undefined ? this.name : pathBelow(this.#path(found[0]), [found[1]]);
  }
}

/**
 * An object as the nodes that its YAML would have. The values of variables have no nodes for their parts.
 * @param name the beginning of all paths
 */
export function objectNode(
  object: Dict,
  { file, name, level }: { readonly file: string; readonly name: string; readonly level: Level },
  vault: Vault,
): YamlNode {
  const source = new ObjectSource(file, name);
  const nodeOf = (value: unknown, at: Level, offset: number): YamlNode => {
    if (at === 'value' || !isDict(value)) {
      const read = mapLeaves(value, (leaf) =>
        leaf instanceof Ciphertext ? new VaultText(leaf.text, vault, source.place(offset)) : leaf,
      );
      return new YamlNode(read, source, offset, undefined, Array.isArray(value) ? [] : undefined);
    }
    const entries = Object.entries(value).map(([key, item]) => {
      const inner = source.add(offset, key);
      return new YamlEntry(key, new YamlNode(key, source, inner), nodeOf(item, levelBelow(at, key), inner));
    });
    return new YamlNode(value, source, offset, entries);
  };
  return nodeOf(object, level, 0);
}
