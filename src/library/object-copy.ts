import { isIP } from 'node:net';
import { inventoryLimits } from '../ansible/inventory/inventory-limits.ts';
import { Ciphertext, type Level, levelBelow } from '../ansible/inventory/object-source.ts';
import { isVaultText } from '../ansible/inventory/vault.ts';
import { isTemplate } from '../ansible/jinja/template-text.ts';
import { setOwn } from '../ansible/jinja/value.ts';
import type { DeclaredProblem } from '../core/declare-error.ts';
import { type Dict, isDict } from '../core/dict.ts';
import { type FleetError, usageError } from '../core/errors.ts';
import { type PathKey, pathBelow } from '../core/object-path.ts';
import { readJson } from '../core/whole-number.ts';
import { UnsafeText } from '../engine/written-value.ts';
import {
  inventoryNotAnObject,
  objectTooDeep,
  objectTooLarge,
  plainNameInvalid,
  stringTooLong,
  valueContainsItself,
  valueNotPlainData,
  valueUnreadable,
} from './error-codes.ts';
import { objectLimits } from './object-limits.ts';
import { PlainValue } from './plain.ts';

/**
 * A copy of an argument of `loadCluster`, in which each property has been read once. Values that JSON cannot hold, such as an unset
 * environment variable, are refused.
 * @param plainTexts receives the strings that are marked as plain text
 * @throws FleetError INVENTORY_OBJECT
 */
export function copyOfObject(data: unknown, name: 'inventory' | 'extraVars', plainTexts: Set<string>): Dict {
  return new ObjectCopier(name, plainTexts).copy(data, name === 'inventory' ? 'groups' : 'variables');
}

/** Each level of groups takes two objects: the group and its `children`. The last group has `hosts` and a host. */
const maxStructureDepth = 2 * (inventoryLimits.depth + 1) + 2;

/** Without the characters of ranges, ports and host patterns. */
const literalName = /^[\p{L}\p{N}_][\p{L}\p{N}_.-]*$/u;

/** V8 reserves 12 kB for the one key 1000, as for an array, unless the object has had a much larger index. */
function emptyDict([first = '']: readonly string[]): Record<string, unknown> {
  if (!/^\d/.test(first)) return {};
  const dict: Record<string, unknown> = { [2 ** 30]: null };
  delete dict[2 ** 30];
  return dict;
}

class ObjectCopier {
  /** The keys and the containers that lead to the value that is being read. */
  readonly #keys: PathKey[] = [];
  readonly #parents: object[] = [];
  /** How many of the keys lead to the variable that is being read. */
  #variableDepth = 0;
  #values = 0;
  #characters = 0;
  #refusal: FleetError | undefined;

  constructor(
    private readonly name: string,
    private readonly plainTexts: Set<string>,
  ) {}

  copy(data: unknown, level: Level): Dict {
    try {
      const copy = isDict(data) ? this.#copy(data, level, false) : undefined;
      return isDict(copy) ? copy : this.#refuse(inventoryNotAnObject({ name: this.name }));
    } catch {
      // The error of a getter or proxy is not quoted, because it may contain a secret.
      throw this.#refusal ?? usageError(valueUnreadable({ path: this.#path() }));
    }
  }

  #copy(value: unknown, level: Level, isPlain: boolean): unknown {
    if (typeof value === 'string') {
      this.#countText(value);
      return isPlain ? this.#plainText(value, level) : value;
    }
    if (value === null || typeof value === 'boolean') return value;
    if (typeof value === 'number' && Number.isFinite(value))
      return Math.abs(value) > Number.MAX_SAFE_INTEGER ? readJson(String(value)) : value;
    if (value instanceof PlainValue) return this.#copy(PlainValue.contentOf(value).value, level, true);
    if (!Array.isArray(value) && !isDict(value))
      return this.#refuse(valueNotPlainData({ path: this.#path(), value }));
    this.#enter(value, level);
    const copy = Array.isArray(value) ? this.#list(value, level, isPlain) : this.#dict(value, level, isPlain);
    this.#parents.pop();
    return copy;
  }

  #enter(container: object, level: Level): void {
    if (this.#parents.includes(container)) this.#refuse(valueContainsItself({ path: this.#path() }));
    const depth = this.#parents.push(container);
    if (level !== 'value' && depth > maxStructureDepth)
      this.#refuse(objectTooDeep({ path: this.#path(1), limit: inventoryLimits.depth, of: 'groups' }));
    if (level === 'value' && depth - this.#variableDepth > objectLimits.depth) {
      const path = this.#path(this.#variableDepth);
      this.#refuse(objectTooDeep({ path, limit: objectLimits.depth, of: 'values' }));
    }
  }

  #list(list: readonly unknown[], level: Level, isPlain: boolean): unknown[] {
    const { length } = list;
    this.#countValues(length);
    const copy = new Array<unknown>(length);
    for (let index = 0; index < length; index += 1) {
      this.#descend(index, level);
      copy[index] = this.#copy(list[index], 'value', isPlain);
      this.#keys.pop();
    }
    return copy;
  }

  #dict(dict: Dict, level: Level, isPlain: boolean): unknown {
    const keys = Object.keys(dict);
    this.#countValues(keys.length);
    const copy = emptyDict(keys);
    for (const key of keys) {
      if (key.length > objectLimits.keyLength)
        this.#refuse(stringTooLong({ path: this.#path(), limit: objectLimits.keyLength, isKey: true }));
      this.#countText(key);
      this.#descend(key, level);
      const item = dict[key];
      if (isPlain || (item instanceof PlainValue && PlainValue.contentOf(item).isMember))
        this.#requireLiteralName(key, level);
      const isTag = keys.length === 1 && level === 'value' && !isPlain && typeof item === 'string';
      const read = this.#copy(item, levelBelow(level, key), isPlain);
      this.#keys.pop();
      // The forms that `ansible-inventory --list` writes.
      if (isTag && key === '__ansible_unsafe') return this.#unsafeText(item);
      if (isTag && key === '__ansible_vault' && isVaultText(item.trimStart())) return new Ciphertext(item);
      setOwn(copy, key, read);
    }
    return copy;
  }

  #descend(key: PathKey, level: Level): void {
    const depth = this.#keys.push(key);
    if (level !== 'value') this.#variableDepth = depth;
  }

  #plainText(text: string, level: Level): unknown {
    // `hosts: 'node1'` names a host.
    if (level !== 'value') {
      this.#requireLiteralName(text, level);
      return text;
    }
    this.plainTexts.add(text);
    return isTemplate(text) ? new UnsafeText(text) : text;
  }

  #unsafeText(text: string): UnsafeText {
    this.plainTexts.add(text);
    return new UnsafeText(text);
  }

  #requireLiteralName(name: string, level: Level): void {
    if (level !== 'hosts' && level !== 'groups') return;
    if (literalName.test(name) || (level === 'hosts' && isIP(name) !== 0)) return;
    this.#refuse(plainNameInvalid({ path: this.#path(), kind: level === 'hosts' ? 'host' : 'group' }));
  }

  #countValues(count: number): void {
    this.#values += count;
    if (this.#values > objectLimits.values) this.#refuseSize(objectLimits.values, 'values');
  }

  #countText({ length }: string): void {
    if (length > objectLimits.stringLength)
      this.#refuse(stringTooLong({ path: this.#path(), limit: objectLimits.stringLength, isKey: false }));
    this.#characters += length;
    if (this.#characters > objectLimits.characters) this.#refuseSize(objectLimits.characters, 'characters');
  }

  #refuseSize(limit: number, unit: 'values' | 'characters'): never {
    const path = this.#path(this.#variableDepth);
    return this.#refuse(objectTooLarge({ name: this.name, path, limit, unit }));
  }

  #path(depth = this.#keys.length): string {
    return pathBelow(this.name, this.#keys.slice(0, depth));
  }

  #refuse(problem: DeclaredProblem): never {
    this.#refusal = usageError(problem);
    throw this.#refusal;
  }
}
