import { isAlias, isMap, isNode, isScalar, isSeq, type Node, Scalar, type YAMLMap, type YAMLSeq } from 'yaml';
import type { DeclaredProblem } from '../../core/declare-error.ts';
import type { Place, Problem } from '../../core/errors.ts';
import { type LookAlike, lookAlikeAtEdge } from '../../core/look-alikes.ts';
import type { SourceText } from '../../core/source-text.ts';
import { firstNonUtf8Byte } from '../../core/user-text.ts';
import { holdsFloats, noteFloat } from '../../core/whole-float.ts';
import { readJson } from '../../core/whole-number.ts';
import {
  oddCharacter,
  yamlAliasUnresolved,
  yamlDuplicateKey,
  yamlEmptyBlock,
  yamlKeyNotScalar,
  yamlMergeInvalid,
  yamlNotUtf8,
  yamlTagUnsupported,
} from './error-codes.ts';
import { setOwn } from './value.ts';
import type { LookAlikes } from './yaml-read.ts';
import { resolvePlain } from './yaml-scalar.ts';

/** A YAML value with its source position. */
export class YamlNode {
  constructor(
    /** Plain data, read as PyYAML reads it. Lists and dicts are frozen. */
    readonly value: unknown,
    readonly source: SourceText,
    /** The first character of the value. */
    readonly offset: number,
    /** The pairs of a dict, merge keys resolved. */
    readonly entries?: readonly YamlEntry[],
    readonly items?: readonly YamlNode[],
    /** Whether it is a whole float such as `1.0`, which Python prints with the `.0`. */
    readonly isWholeFloat = false,
  ) {}

  get place(): Place {
    return this.source.place(this.offset);
  }
}

export class YamlEntry {
  constructor(
    /** The key in plain data: `80`, `true`, `null`. */
    readonly key: string,
    /** The key itself, which may be a number, a boolean or null. */
    readonly keyNode: YamlNode,
    readonly node: YamlNode,
  ) {}

  get keyPlace(): Place {
    return this.keyNode.place;
  }
}

export interface YamlOptions {
  /** The value of a scalar with a tag of Ansible's (`!vault`, `!unsafe`); `undefined` for an unknown tag. */
  readonly tagged?: (tag: string, text: string, where: Place) => unknown;
  /** Keeps the keys `on` and `yes` as they are written, instead of `true`. */
  readonly keepsWords?: boolean;
  /** Reads text that is JSON by the rules of JSON, as Ansible does with files: `1e3` is a number there. */
  readonly orJson?: boolean;
  /** Default: `refused`. */
  readonly lookAlikes?: LookAlikes;
}

/** Reads the values of a document, and collects errors and warnings. */
export class NodeReader {
  readonly errors: Problem[] = [];
  readonly warnings: Problem[] = [];
  /** `undefined` while the value is being read. */
  readonly #anchors = new Map<string, YamlNode | undefined>();
  /** How many lists and dicts with the tag `!unsafe` are around the value. */
  #unsafe = 0;
  readonly #hasNonUtf8: boolean;

  constructor(
    private readonly source: SourceText,
    private readonly options: YamlOptions,
    private readonly isJson: boolean,
  ) {
    this.#hasNonUtf8 = firstNonUtf8Byte(source.text) !== undefined;
  }

  /** Reads in the order of the text, so that an alias means the last anchor of its name before it. */
  read(node: Node | null, offset = node?.range?.[0] ?? 0): YamlNode {
    if (isAlias(node)) {
      const target = this.#anchors.get(node.source);
      if (target !== undefined) return target;
      const isRecursive = this.#anchors.has(node.source);
      return this.#refused(yamlAliasUnresolved({ anchor: node.source, isRecursive }), offset);
    }
    const anchor = isNode(node) ? node.anchor : undefined;
    if (anchor !== undefined) this.#anchors.set(anchor, undefined);
    const built = this.#build(node, offset);
    if (anchor !== undefined) this.#anchors.set(anchor, built);
    return built;
  }

  #build(node: Node | null, offset: number): YamlNode {
    if (!isMap(node) && !isSeq(node)) return this.#single(isScalar(node) ? node : null, offset);
    const { tag } = node;
    if (tag === '!unsafe') this.#unsafe += 1;
    else if (tag !== undefined && !/^(?:!|tag:yaml\.org,2002:(?:map|seq|set))$/.test(tag))
      return this.#refused(yamlTagUnsupported({ tag }), offset);
    const built = this.#collection(node, offset);
    if (tag === '!unsafe') this.#unsafe -= 1;
    return built;
  }

  #single(node: Scalar | null, offset: number): YamlNode {
    const value = node === null ? null : this.#scalar(node, offset);
    const isFloat =
      Number.isInteger(value) && node?.type === Scalar.PLAIN && /\.|^[^x]*e/i.test(String(node.value));
    return new YamlNode(value, this.source, offset, undefined, undefined, isFloat);
  }

  #collection(node: YAMLMap | YAMLSeq, offset: number): YamlNode {
    if (isMap(node)) return this.#dict(node, offset);
    const items = node.items.map((item) => this.read(item as Node | null));
    const value = Object.freeze(items.map((item) => item.value));
    for (const [index, item] of items.entries()) this.#noteFloat(value, index, item);
    return new YamlNode(value, this.source, offset, undefined, items);
  }

  #dict(map: YAMLMap, offset: number): YamlNode {
    const explicit = new Map<string, YamlEntry>();
    const merged: YamlEntry[] = [];
    for (const [index, pair] of map.items.entries()) {
      const [written, content] = [pair.key as Node | null, pair.value as Node | null];
      const keyNode = this.read(written);
      const node = this.read(content, content?.range?.[0] ?? keyNode.offset);
      if (isScalar(written) && written.value === '<<' && written.type === Scalar.PLAIN) {
        for (const entry of this.#merged(node)) merged.push(entry);
        continue;
      }
      if (keyNode.entries !== undefined || keyNode.items !== undefined) {
        this.#refused(yamlKeyNotScalar(), keyNode.offset);
        continue;
      }
      const lookAlike =
        typeof node.value === 'string' && isPlain(content) ? lookAlikeAtEdge(node.value) : undefined;
      if (lookAlike !== undefined) this.#warnOfEdge(String(keyNode.value), lookAlike, node);
      const isWord = this.options.keepsWords === true && typeof keyNode.value === 'boolean';
      const key = String(isWord && isScalar(written) ? written.value : keyNode.value);
      if (explicit.has(key)) {
        this.warnings.push({ ...yamlDuplicateKey({ key }), where: keyNode.place });
      }
      explicit.set(key, new YamlEntry(key, keyNode, node));
      const next = map.items[index + 1]?.key;
      if (next !== undefined && isEmptyBlock(content)) this.#warnOfEmptyBlock(key, keyNode, next);
    }
    // As in PyYAML, merged pairs come first in a dict, and its own pairs replace them.
    const all =
      merged.length === 0
        ? explicit
        : new Map([...merged.map((entry) => [entry.key, entry] as const), ...explicit]);
    const entries = [...all.values()];
    const special = this.isJson && entries.length === 1 ? this.#specialOf(entries[0]) : undefined;
    if (special !== undefined) return new YamlNode(special, this.source, offset);
    const value: Record<string, unknown> = {};
    for (const { key, node } of entries) {
      setOwn(value, key, node.value);
      this.#noteFloat(value, key, node);
    }
    return new YamlNode(Object.freeze(value), this.source, offset, entries);
  }

  #noteFloat(container: object, key: string | number, { value, isWholeFloat }: YamlNode): void {
    if (isWholeFloat || holdsFloats(value)) noteFloat(container, key);
  }

  /** The value of `{"__ansible_vault": …}` or `{"__ansible_unsafe": …}`, as `ansible-inventory --list` writes them. */
  #specialOf(entry: YamlEntry | undefined): unknown {
    const tag = /^__ansible_(vault|unsafe)$/.exec(entry?.key ?? '')?.[1];
    const value = entry?.node.value;
    if (tag === undefined || entry === undefined || typeof value !== 'string') return undefined;
    return this.options.tagged?.(`!${tag}`, value, entry.keyPlace);
  }

  /** The pairs that `<<` merges, lowest precedence first: in a list of dicts the first wins. */
  #merged(node: YamlNode): readonly YamlEntry[] {
    const dicts = node.items?.toReversed() ?? [node];
    if (dicts.some(({ entries }) => entries === undefined)) this.#refused(yamlMergeInvalid(), node.offset);
    return dicts.flatMap(({ entries }) => entries ?? []);
  }

  #scalar(node: Scalar, offset: number): unknown {
    const text = this.#textOf(node);
    const { tag } = node;
    if (this.#hasNonUtf8) this.#refuseNonUtf8(text, offset);
    if (tag === undefined) {
      const value = node.type !== Scalar.PLAIN ? text : this.isJson ? readJson(text) : resolvePlain(text);
      if (this.#unsafe === 0 || typeof value !== 'string') return value;
      return this.options.tagged?.('!unsafe', text, this.source.place(offset)) ?? value;
    }
    switch (tag) {
      case '!':
      case 'tag:yaml.org,2002:str':
        return text;
      case 'tag:yaml.org,2002:int':
      case 'tag:yaml.org,2002:float': {
        const value = resolvePlain(text);
        return typeof value === 'number' || typeof value === 'bigint' ? value : Number(text);
      }
      case 'tag:yaml.org,2002:bool':
      case 'tag:yaml.org,2002:null':
        return resolvePlain(text);
      default: {
        const value = this.options.tagged?.(tag, text, this.source.place(offset));
        if (value === undefined) this.#refused(yamlTagUnsupported({ tag }), offset);
        return value ?? text;
      }
    }
  }

  #warnOfEdge(key: string, lookAlike: LookAlike, node: YamlNode): void {
    this.warnings.push({ ...oddCharacter({ key, lookAlike }), where: node.place });
  }

  /** As in PyYAML, a block scalar at the end of a file has no final newline if the file has none. */
  #textOf(node: Scalar): string {
    const text = String(node.value ?? '');
    const { source } = this;
    const isCut =
      (node.type === Scalar.BLOCK_LITERAL || node.type === Scalar.BLOCK_FOLDED) &&
      (node.range?.[1] ?? 0) >= source.text.length &&
      !source.text.endsWith('\n');
    return isCut ? text.replace(/\n$/, '') : text;
  }

  #refuseNonUtf8(text: string, offset: number): void {
    const foreign = firstNonUtf8Byte(text);
    if (foreign === undefined) return;
    const at = this.source.text.indexOf(text.charAt(foreign.at), offset);
    this.#refused(yamlNotUtf8(foreign), Math.max(at, offset));
  }

  /** `key: |` without an indented line below it is an empty string, and the following lines are separate keys. */
  #warnOfEmptyBlock(key: string, keyNode: YamlNode, next: unknown): void {
    const following = isScalar(next) ? String(next.value) : '';
    this.warnings.push({ ...yamlEmptyBlock({ key, following }), where: keyNode.place });
  }

  /** Records an error, once per message, and returns a null node. */
  #refused(problem: DeclaredProblem, offset: number): YamlNode {
    if (!this.errors.some((error) => error.message === problem.message))
      this.errors.push({ ...problem, where: this.source.place(offset) });
    return new YamlNode(null, this.source, offset);
  }
}

function isPlain(node: Node | null): boolean {
  return isScalar(node) && node.type === Scalar.PLAIN;
}

function isEmptyBlock(node: Node | null): boolean {
  return (
    isScalar(node) &&
    (node.type === Scalar.BLOCK_LITERAL || node.type === Scalar.BLOCK_FOLDED) &&
    String(node.value).trim() === ''
  );
}
