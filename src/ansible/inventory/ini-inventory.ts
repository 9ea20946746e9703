import type { DeclaredProblem } from '../../core/declare-error.ts';
import type { SourceText } from '../../core/source-text.ts';
import { firstNonUtf8Byte } from '../../core/user-text.ts';
import { WholeFloat } from '../../core/whole-float.ts';
import { splitLine } from '../../core/words.ts';
import type { WrittenValue } from '../../engine/written-value.ts';
import { NOT_LITERAL, parseLiteral } from '../jinja/literal.ts';
import { toPlain } from '../jinja/plain.ts';
import { deepFreeze } from './deep-freeze.ts';
import {
  iniChildInvalid,
  iniCommentCutsValue,
  iniCommentInValue,
  iniGroupUnknown,
  iniGroupVariableInvalid,
  iniHostNameInvalid,
  iniQuoteOpen,
  iniSectionInvalid,
  iniSectionTypeUnknown,
  iniSpacesAroundEquals,
  iniWordAfterHost,
  inventoryNotUtf8,
} from './error-codes.ts';
import type { DraftGroup, InventoryDraft } from './inventory-draft.ts';

const SECTION = /^\[([^:\]\s]+)(?::(\w+))?\]\s*(?:#.*)?$/u;
const GROUP_NAME = /^([^:\]\s]+)\s*(?:#.*)?$/u;

type State = 'hosts' | 'children' | 'vars';

/** A group that is referenced before its section. */
interface Pending {
  readonly state: 'vars' | 'children';
  readonly offset: number;
  readonly parents: DraftGroup[];
}

/** Reads an INI inventory into the draft as Ansible's ini plugin does. */
export function readIniInventory(source: SourceText, draft: InventoryDraft): void {
  new IniReader(source, draft).read();
}

/**
 * The value of an INI variable: a Python literal (`5`, `True`, `[1, 2]`, `'quoted'`) has its type, everything else is text,
 * also `yes` and `true`.
 */
export function iniValue(text: string): Pick<WrittenValue, 'value' | 'isWholeFloat'> {
  const value = text.length > 100_000 ? NOT_LITERAL : parseLiteral(text);
  if (value === NOT_LITERAL) return { value: text };
  if (value instanceof WholeFloat) return { value: value.value, isWholeFloat: true };
  return { value: deepFreeze(toPlain(value)) };
}

class IniReader {
  readonly #pending = new Map<string, Pending>();
  #group: DraftGroup;
  #state: State = 'hosts';

  constructor(
    readonly source: SourceText,
    readonly draft: InventoryDraft,
  ) {
    this.#group = draft.addGroup('ungrouped');
  }

  read(): void {
    let offset = 0;
    // As Python's splitlines: pasted text may have the line separators of Unicode.
    for (const row of this.source.text.split(/(?<=[\n\v\f\u0085\u2028\u2029])/)) {
      const indent = /^\s*/.exec(row)?.[0].length ?? 0;
      const line = row.trim();
      if (line !== '' && !line.startsWith('#') && !line.startsWith(';')) this.#line(line, offset + indent);
      if (this.draft.isTooLarge) return;
      offset += row.length;
    }
    for (const [name, pending] of this.#pending) {
      const parent = pending.state === 'vars' ? undefined : pending.parents.at(-1)?.name;
      this.#error(pending.offset, iniGroupUnknown({ group: name, parent }));
    }
  }

  #error(offset: number, problem: DeclaredProblem): undefined {
    return this.draft.findings.error({ ...problem, where: this.source.place(offset) });
  }

  #line(line: string, offset: number): void {
    const section = SECTION.exec(line);
    if (section !== null) {
      this.#section(section[1] ?? '', section[2] ?? 'hosts', offset);
    } else if (line.startsWith('[') && (line.endsWith(']') || !line.includes(']'))) {
      this.#error(offset, iniSectionInvalid({ line }));
    } else if (this.#state === 'hosts') this.#hosts(line, offset);
    else if (this.#state === 'vars') this.#variable(line, offset);
    else this.#child(line, offset);
  }

  #section(name: string, state: string, offset: number): void {
    if (state !== 'hosts' && state !== 'children' && state !== 'vars') {
      this.#error(offset, iniSectionTypeUnknown({ group: name, type: state }));
      return;
    }
    if (state === 'vars' && !this.draft.groups.has(name) && !this.#pending.has(name))
      this.#pending.set(name, { state: 'vars', offset, parents: [] });
    if (!this.#isUtf8(name, offset)) return;
    const where = this.source.place(offset);
    this.#group = this.draft.addGroup(name, where);
    this.#state = state;
    if (state === 'vars') return;
    for (const parent of this.#pending.get(name)?.parents ?? [])
      this.draft.addChild(parent, this.#group, where);
    this.#pending.delete(name);
  }

  #hosts(line: string, offset: number): void {
    const split = splitLine(line, 'python with comments');
    const [first, ...rest] = split?.words ?? [];
    if (split === undefined || first === undefined) {
      this.#error(offset, iniQuoteOpen({ line }));
      return;
    }
    if (split.cut?.includes('=')) {
      this.draft.findings.warn({
        ...iniCommentCutsValue({ variable: split.cut.split('=')[0] ?? '' }),
        where: this.source.place(offset),
      });
    }
    const pattern = first.text;
    if (/^(?:---|```.*|~~~.*|.*:)?$/.test(pattern)) {
      this.#error(offset, iniHostNameInvalid({ name: pattern }));
      return;
    }
    const wrong = rest.find(({ text }) => text.indexOf('=') < 1);
    if (wrong !== undefined) {
      this.#reportInvalidVariables(pattern, rest, offset + wrong.at, wrong.text);
      return;
    }
    if (!split?.words.every(({ text, at }) => this.#isUtf8(text, offset + at))) return;
    const vars = rest.map(({ text, at }) => {
      const equals = text.indexOf('=');
      const literal = iniValue(text.slice(equals + 1));
      return [text.slice(0, equals), { ...literal, source: this.source, offset: offset + at }] as const;
    });
    this.draft.addHosts(this.#group, pattern, { source: this.source, offset }, vars);
  }

  /** Reports why the words after a host are not valid variables. */
  #reportInvalidVariables(
    host: string,
    words: readonly { readonly text: string }[],
    at: number,
    wrong: string,
  ): void {
    const texts = words.map(({ text }) => text);
    const equals = texts.findIndex((text) => /^=|=$/.test(text));
    if (equals >= 0) {
      const name = (texts[equals]?.startsWith('=') ? texts[equals - 1] : texts[equals])?.replace(/=.*/, '');
      this.#error(at, iniSpacesAroundEquals({ variable: name }));
    } else {
      const hasVariables = texts.some((text) => text.includes('='));
      this.#error(at, iniWordAfterHost({ word: wrong, host, hasVariables }));
    }
  }

  /** Whether the text is valid UTF-8. Comments are exempt. */
  #isUtf8(text: string, offset: number): boolean {
    const foreign = firstNonUtf8Byte(text);
    if (foreign === undefined) return true;
    const at = this.source.text.indexOf(text.charAt(foreign.at), offset);
    this.#error(Math.max(at, offset), inventoryNotUtf8(foreign));
    return false;
  }

  #variable(line: string, offset: number): void {
    if (!this.#isUtf8(line, offset)) return;
    const equals = line.indexOf('=');
    if (equals < 0) {
      this.#error(offset, iniGroupVariableInvalid({ line, group: this.#group.name }));
      return;
    }
    const literal = iniValue(line.slice(equals + 1).trim());
    const { value } = literal;
    const name = line.slice(0, equals).trim();
    if (typeof value === 'string' && /\s#/.test(value) && !/^["']/.test(line.slice(equals + 1).trim())) {
      this.draft.findings.warn({
        ...iniCommentInValue({ variable: name }),
        where: this.source.place(offset),
      });
    }
    this.draft.setVariable(this.#group, name, { ...literal, source: this.source, offset });
  }

  #child(line: string, offset: number): void {
    const name = GROUP_NAME.exec(line)?.[1];
    if (!this.#isUtf8(name ?? '', offset)) return;
    if (name === undefined) {
      this.#error(offset, iniChildInvalid({ line, group: this.#group.name }));
      return;
    }
    const known = this.draft.groups.get(name);
    const pending = this.#pending.get(name);
    if (known !== undefined) this.draft.addChild(this.#group, known, this.source.place(offset));
    else if (pending === undefined)
      this.#pending.set(name, { state: 'children', offset, parents: [this.#group] });
    else pending.parents.push(this.#group);
  }
}
