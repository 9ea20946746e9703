import type { SourceText } from '../../core/source-text.ts';
import { firstNonUtf8Byte } from '../../core/user-text.ts';
import { WholeFloat } from '../../core/whole-float.ts';
import { splitLine } from '../../core/words.ts';
import type { WrittenValue } from '../../engine/written-value.ts';
import { NOT_LITERAL, parseLiteral } from '../jinja/literal.ts';
import { toPlain } from '../jinja/plain.ts';
import { deepFreeze } from './deep-freeze.ts';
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
      const parent = pending.parents.at(-1);
      this.#error(
        pending.offset,
        'INVENTORY_GROUP_UNKNOWN',
        pending.state === 'vars'
          ? `[${name}:vars] sets variables of group "${name}", which no section defines`
          : `[${parent?.name ?? ''}:children] names group "${name}", which no section defines`,
        `Add a section [${name}], or correct the name.`,
      );
    }
  }

  #error(offset: number, code: string, message: string, fix: string): undefined {
    return this.draft.findings.error({ code, message, fix, where: this.source.place(offset) });
  }

  #line(line: string, offset: number): void {
    const section = SECTION.exec(line);
    if (section !== null) {
      this.#section(section[1] ?? '', section[2] ?? 'hosts', offset);
    } else if (line.startsWith('[') && (line.endsWith(']') || !line.includes(']'))) {
      this.#error(
        offset,
        'INI_SECTION',
        line.endsWith(']') ? `"${line}" is not a section` : `"${line}" is not closed by "]"`,
        'Write [name], [name:vars] or [name:children], without spaces.',
      );
    } else if (this.#state === 'hosts') this.#hosts(line, offset);
    else if (this.#state === 'vars') this.#variable(line, offset);
    else this.#child(line, offset);
  }

  #section(name: string, state: string, offset: number): void {
    if (state !== 'hosts' && state !== 'children' && state !== 'vars') {
      this.#error(
        offset,
        'INI_SECTION',
        `section [${name}:${state}] has an unknown type "${state}"`,
        'Use hosts, vars or children.',
      );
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
      this.#error(
        offset,
        'INI_QUOTES',
        `a quote is not closed: ${line}`,
        'Close the quote, or escape it with a backslash.',
      );
      return;
    }
    if (split.cut?.includes('=')) {
      this.draft.findings.warn({
        code: 'INI_COMMENT_IN_VALUE',
        message: `the value of "${split.cut.split('=')[0] ?? ''}" ends at the "#", which starts a comment`,
        fix: 'Quote the whole value if the "#" is part of it, or put a space before the comment.',
        where: this.source.place(offset),
      });
    }
    const pattern = first.text;
    if (/^(?:---|```.*|~~~.*|.*:)?$/.test(pattern)) {
      this.#error(
        offset,
        'INVENTORY_NAME',
        `"${pattern}" is not a host name`,
        pattern.startsWith('```')
          ? 'Remove the lines with ```, which belong to Markdown.'
          : 'Correct or remove the line. Name a YAML inventory *.yml.',
      );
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
      this.#error(
        at,
        'INI_VARIABLE',
        `there are spaces around the "=" after "${name ?? ''}"`,
        `Write ${name ?? 'name'}=value without spaces.`,
      );
    } else if (texts.every((text) => !text.includes('='))) {
      this.#error(
        at,
        'INI_VARIABLE',
        `"${wrong}" after "${host}" is not name=value`,
        'Write one host per line, "#" before a title or comment, and quotes around a value with spaces: name="a b".',
      );
    } else
      this.#error(
        at,
        'INI_VARIABLE',
        `"${wrong}" after host "${host}" is not name=value`,
        'Put quotes around a value with spaces: name="a b".',
      );
  }

  /** Whether the text is valid UTF-8. Comments are exempt. */
  #isUtf8(text: string, offset: number): boolean {
    const foreign = firstNonUtf8Byte(text);
    if (foreign === undefined) return true;
    const at = this.source.text.indexOf(text.charAt(foreign.at), offset);
    this.#error(Math.max(at, offset), 'INVENTORY_UNREADABLE', foreign.message, foreign.fix);
    return false;
  }

  #variable(line: string, offset: number): void {
    if (!this.#isUtf8(line, offset)) return;
    const equals = line.indexOf('=');
    if (equals < 0) {
      this.#error(
        offset,
        'INI_VARIABLE',
        `"${line}" in [${this.#group.name}:vars] is not name=value`,
        'Write name=value.',
      );
      return;
    }
    const literal = iniValue(line.slice(equals + 1).trim());
    const { value } = literal;
    const name = line.slice(0, equals).trim();
    if (typeof value === 'string' && /\s#/.test(value) && !/^["']/.test(line.slice(equals + 1).trim())) {
      this.draft.findings.warn({
        code: 'INI_COMMENT_IN_VALUE',
        message: `the "#" and the text after it are part of the value of "${name}"`,
        fix: 'In a vars section, put comments on a separate line. If the "#" is intended, quote the value.',
        where: this.source.place(offset),
      });
    }
    this.draft.setVariable(this.#group, name, { ...literal, source: this.source, offset });
  }

  #child(line: string, offset: number): void {
    const name = GROUP_NAME.exec(line)?.[1];
    if (!this.#isUtf8(name ?? '', offset)) return;
    if (name === undefined) {
      this.#error(
        offset,
        'INI_SECTION',
        `"${line}" in [${this.#group.name}:children] is not a group name`,
        'Write one group name per line.',
      );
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
