import { nearest } from '../../core/nearest.ts';
import { YamlEntry, YamlNode } from '../jinja/yaml-node.ts';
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
      this.draft.findings.warn({
        code: 'INVENTORY_EMPTY',
        message: 'the inventory file is empty',
        fix: 'Add hosts to it; `fleet init` writes one to start from.',
        where: { file },
      });
      return;
    }
    const { entries } = root;
    if (entries === undefined) {
      this.#error(
        root,
        'INVENTORY_SHAPE',
        'a YAML inventory must be a dict of groups',
        'Start with "all:" or "k3s_cluster:".',
      );
      return;
    }
    const plugin = entries.find(({ key }) => key === 'plugin');
    if (plugin !== undefined) {
      this.#error(
        plugin.keyNode,
        'INVENTORY_PLUGIN',
        `the file configures Ansible's inventory plugin "${String(plugin.node.value)}", which fleet cannot run`,
        `Write its result to a file that fleet reads: ansible-inventory -i ${file} --list --yaml > inventory.yml`,
      );
      return;
    }
    for (const entry of entries) this.#group(entry, 0);
  }

  #error(node: YamlNode, code: string, message: string, fix: string): undefined {
    return this.draft.findings.error({ code, message, fix, where: node.place });
  }

  #warn(node: YamlNode, code: string, message: string, fix: string): undefined {
    return this.draft.findings.warn({ code, message, fix, where: node.place });
  }

  #group({ key: name, keyNode, node }: YamlEntry, depth: number): DraftGroup | undefined {
    if (typeof keyNode.value !== 'string') {
      return this.#error(
        keyNode,
        'INVENTORY_NAME',
        `the group name ${name} must be a string, not ${kindOf(keyNode)}`,
        'Put quotes around it.',
      );
    }
    if (node.value !== null && node.entries === undefined) {
      return this.#warn(
        keyNode,
        'INVENTORY_GROUP_SKIPPED',
        `"${name}" is not a group: it holds ${kindOf(node)}, so Ansible skips it`,
        depth === 0
          ? 'Variables belong below "vars:" of a group, for all hosts below "all: vars:".'
          : 'Remove it.',
      );
    }
    if (depth > inventoryLimits.depth.most) {
      return this.#error(
        keyNode,
        'INVENTORY_SHAPE',
        'groups are nested too deeply',
        'Flatten the inventory.',
      );
    }
    if (depth === 0 && SECTIONS.includes(name)) {
      this.#warn(
        keyNode,
        'INVENTORY_LEVEL',
        `"${name}:" is at the top level of the file, so it is read as a group named "${name}"`,
        'Put it below a group, such as "all:" or "k3s_cluster:".',
      );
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
      this.#error(
        keyNode,
        'INVENTORY_SHAPE',
        `"${section}" of group "${group.name}" must be a dict, not ${kindOf(node)}`,
        section === 'vars'
          ? 'Write "name: value" lines below it.'
          : 'Write each name with a colon after it, without "- ".',
      );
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
    const near = nearest(key, SECTIONS);
    const isGroup = node.entries?.some((inner) => SECTIONS.includes(inner.key));
    const [message, fix] =
      node.entries === undefined
        ? ['is ignored: a variable belongs below "vars:"', `Put it below "vars:" of "${group.name}".`]
        : [
            'is ignored: only hosts, children and vars are valid there',
            isGroup
              ? `Put "children:" between "${group.name}:" and "${key}:".`
              : near !== undefined
                ? `Rename it to "${near}" if it is a typo.`
                : `Put it below "hosts:", "children:" or "vars:" of "${group.name}".`,
          ];
    this.#warn(keyNode, 'INVENTORY_LEVEL', `"${key}" directly below group "${group.name}" ${message}`, fix);
  }

  #child(group: DraftGroup, entry: YamlEntry, depth: number): void {
    const child = this.#group(entry, depth + 1);
    if (child === undefined) return;
    if (entry.node.entries?.some(({ key }) => key === 'hosts')) child.writtenBelow.add(group.name);
    this.draft.addChild(group, child, entry.keyPlace);
  }

  #hosts(group: DraftGroup, { key, keyNode, node }: YamlEntry): void {
    if (typeof keyNode.value !== 'string') {
      this.#error(
        keyNode,
        'INVENTORY_NAME',
        `the host name ${key} must be a string, not ${kindOf(keyNode)}`,
        'Put quotes around it.',
      );
    } else if (!isEmpty(node) && node.entries === undefined) {
      this.#error(
        keyNode,
        'INVENTORY_SHAPE',
        `host "${key}" must hold variables, not ${kindOf(node)}`,
        'Write its variables as "name: value" lines below it.',
      );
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
