import type { DeclaredProblem } from '../../core/declare-error.ts';
import { nearest } from '../../core/nearest.ts';
import { YamlEntry, YamlNode } from '../jinja/yaml-node.ts';
import {
  dictBelowGroup,
  groupSkipped,
  groupsTooDeep,
  hostNotDict,
  inventoryEmpty,
  inventoryNotDict,
  inventoryPlugin,
  nameNotString,
  sectionAtTopLevel,
  sectionNotDict,
  variableBelowGroup,
} from './error-codes.ts';
import type { DraftGroup, InventoryDraft } from './inventory-draft.ts';
import { inventoryLimits } from './inventory-limits.ts';
import { writtenValue } from './inventory-reader.ts';

const SECTIONS = ['vars', 'children', 'hosts'];

/** Reads a YAML inventory into the draft as Ansible's yaml plugin does. */
export function readYamlInventory(root: YamlNode, draft: InventoryDraft): void {
  new YamlInventoryReader(draft).read(root);
}

class YamlInventoryReader {
  constructor(readonly draft: InventoryDraft) {}

  read(root: YamlNode): void {
    const { file } = root.source;
    if (isEmpty(root)) {
      this.draft.findings.warn({ ...inventoryEmpty(), where: { file } });
      return;
    }
    const { entries } = root;
    if (entries === undefined) {
      this.#error(root, inventoryNotDict());
      return;
    }
    const plugin = entries.find(({ key }) => key === 'plugin');
    if (plugin !== undefined) {
      this.#error(plugin.keyNode, inventoryPlugin({ file, plugin: String(plugin.node.value) }));
      return;
    }
    for (const entry of entries) this.#group(entry, 0);
  }

  #error(node: YamlNode, problem: DeclaredProblem): undefined {
    return this.draft.findings.error({ ...problem, where: node.place });
  }

  #warn(node: YamlNode, problem: DeclaredProblem): undefined {
    return this.draft.findings.warn({ ...problem, where: node.place });
  }

  #group({ key: name, keyNode, node }: YamlEntry, depth: number): DraftGroup | undefined {
    if (typeof keyNode.value !== 'string') {
      return this.#error(keyNode, nameNotString({ kind: 'group', name, type: kindOf(keyNode) }));
    }
    if (node.value !== null && node.entries === undefined) {
      return this.#warn(keyNode, groupSkipped({ name, type: kindOf(node), isTopLevel: depth === 0 }));
    }
    if (depth > inventoryLimits.depth) {
      return this.#error(keyNode, groupsTooDeep());
    }
    if (depth === 0 && SECTIONS.includes(name)) {
      this.#warn(keyNode, sectionAtTopLevel({ section: name }));
    }
    const group = this.draft.addGroup(name, keyNode.place);
    for (const section of node.entries ?? []) this.#section(group, section, depth);
    return group;
  }

  #section(group: DraftGroup, { key: section, keyNode, node }: YamlEntry, depth: number): void {
    if (node.value === null) return;
    if (!SECTIONS.includes(section)) {
      this.#misplaced(group, section, keyNode, node);
      return;
    }
    const isName = typeof node.value === 'string' && section !== 'vars';
    // `hosts: node1` is the same as `hosts: {node1: }`.
    const entries = isName ? [nameAlone(node)] : node.entries;
    if (entries === undefined) {
      this.#error(keyNode, sectionNotDict({ section, group: group.name, type: kindOf(node) }));
      return;
    }
    for (const entry of entries) {
      if (section === 'vars') this.draft.setVariable(group, entry.key, writtenValue(entry));
      else if (section === 'hosts') this.#hosts(group, entry);
      else this.#child(group, entry, depth);
    }
  }

  /** Warns of a key beside `hosts`, `children` and `vars`, which Ansible ignores. */
  #misplaced(group: DraftGroup, key: string, keyNode: YamlNode, node: YamlNode): void {
    const isGroup = node.entries?.some((inner) => SECTIONS.includes(inner.key)) === true;
    this.#warn(
      keyNode,
      node.entries === undefined
        ? variableBelowGroup({ key, group: group.name })
        : dictBelowGroup({ key, group: group.name, isGroup, near: nearest(key, SECTIONS) }),
    );
  }

  #child(group: DraftGroup, entry: YamlEntry, depth: number): void {
    const child = this.#group(entry, depth + 1);
    if (child === undefined) return;
    if (entry.node.entries?.some(({ key }) => key === 'hosts')) child.writtenBelow.add(group.name);
    this.draft.addChild(group, child, entry.keyPlace);
  }

  #hosts(group: DraftGroup, { key, keyNode, node }: YamlEntry): void {
    if (typeof keyNode.value !== 'string') {
      this.#error(keyNode, nameNotString({ kind: 'host', name: key, type: kindOf(keyNode) }));
    } else if (!isEmpty(node) && node.entries === undefined) {
      this.#error(keyNode, hostNotDict({ host: key, type: kindOf(node) }));
    } else {
      const { source, offset } = keyNode;
      const vars = (node.entries ?? []).map((entry) => [entry.key, writtenValue(entry)] as const);
      this.draft.addHosts(group, key, { source, offset }, vars);
    }
  }
}

function nameAlone(node: YamlNode): YamlEntry {
  return new YamlEntry(String(node.value), node, new YamlNode(null, node.source, node.offset));
}

function isEmpty({ value }: YamlNode): boolean {
  return value === null || value === '';
}

function kindOf({ value, entries, items }: YamlNode): string {
  if (items !== undefined) return 'a list';
  if (entries !== undefined) return 'a dict';
  if (value === null) return 'null';
  return typeof value === 'string' ? 'text' : `a ${typeof value}`;
}
