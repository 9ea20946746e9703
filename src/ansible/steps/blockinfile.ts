import { defineStep, refuse, unchanged } from '../../engine/step.ts';
import { argumentsOf, choice, flag, text } from './arguments.ts';
import { type Edit, editArguments, editedPath, planEdit } from './edited-file.ts';
import { missingAttributes } from './file-attributes.ts';
import { fileTargetQueries } from './file-write.ts';
import { insertArguments, type Placement, placement } from './insert-place.ts';

const args = argumentsOf(
  ['path'],
  {
    path: editedPath,
    ...editArguments,
    block: text('The lines between the markers. Without it the block is removed.', { aliases: ['content'] }),
    marker: text(
      'The marker lines, with {mark} for BEGIN or END. Default: # {mark} ANSIBLE MANAGED BLOCK. Each block in a file needs its own marker.',
    ),
    marker_begin: text('The text for {mark} before the block. Default BEGIN.'),
    marker_end: text('The text for {mark} after the block. Default END.'),
    state: choice(['present', 'absent'], 'Whether the block exists. Default present.'),
    ...insertArguments,
    append_newline: flag('Adds an empty line after the block, unless it is at the end.'),
    prepend_newline: flag('Adds an empty line before the block, unless it is at the start.'),
  },
  missingAttributes,
);

export const blockinfileStep = defineStep({
  name: 'blockinfile',
  module: { checkMode: { failsWithoutFile: true } },
  summary: 'Inserts, updates or removes a block of lines between two markers in a text file.',
  args,
  examples: [
    `- blockinfile:\n    path: /etc/hosts\n    block: |\n      10.0.0.1 server1\n      10.0.0.2 agent1`,
  ],
  alters: ['file', 'content'],
  look: (args) => fileTargetQueries(args.path),
  plan(observed, args) {
    const { marker = '# {mark} ANSIBLE MANAGED BLOCK', block = '' } = args;
    const markerLine = (mark: string): string => `${marker.replaceAll('{mark}', () => mark)}\n`;
    const begin = markerLine(args.marker_begin ?? 'BEGIN');
    const end = markerLine(args.marker_end ?? 'END');
    const place = placement(args);
    if (typeof place === 'string') return refuse(place, 'Correct insertafter or insertbefore.');
    const isPresent = args.state !== 'absent';
    const create = args.create === true;
    const isMissing = observed.file.followed === undefined;
    if (!isPresent && isMissing && create)
      return unchanged(`${args.path} does not exist`, { msg: `File ${args.path} not present` });
    const desired: Block = {
      begin,
      end,
      text: isPresent && block !== '' ? `${begin}${withNewline(block)}${end}` : '',
      prepend: isPresent && args.prepend_newline === true,
      append: isPresent && args.append_newline === true,
    };
    const edit = (old: string): Edit => {
      const text = withBlock(old, desired, place);
      const done = desired.text === '' ? 'Block removed' : 'Block inserted';
      return { text, msg: isMissing ? 'File created' : text === old ? '' : done };
    };
    return planEdit(observed, args, {
      create,
      createsEmpty: true,
      edit,
      result: (backupFile, diff) => ({
        diff,
        ...(backupFile === undefined ? {} : { backup_file: backupFile }),
      }),
    });
  },
});

interface Block {
  /** The marker lines, with their newlines. */
  readonly begin: string;
  readonly end: string;
  /** With the markers; empty to remove the block. */
  readonly text: string;
  /** Whether to add an empty line before or after the block. */
  readonly prepend: boolean;
  readonly append: boolean;
}

function withNewline(text: string): string {
  return text.endsWith('\n') ? text : `${text}\n`;
}

/** Replaces the existing block in place, or inserts a new one. */
function withBlock(text: string, block: Block, place: Placement): string {
  const lines: readonly string[] = text.match(/[^\r\n]*(?:\r\n|\r|\n)|[^\r\n]+/g) ?? [];
  const from = lines.lastIndexOf(block.begin);
  const to = lines.lastIndexOf(block.end);
  const exists = from >= 0 && to >= 0;
  const at = exists ? Math.min(from, to) : insertIndex(text, lines, place);
  const head = lines.slice(0, at);
  const tail = lines.slice(exists ? Math.max(from, to) + 1 : at);
  const gap = (isEnabled: boolean, neighbour = '\n'): string => (isEnabled && neighbour !== '\n' ? '\n' : '');
  return [
    head.length === 0 ? '' : withNewline(head.join('')),
    gap(block.prepend, head.at(-1)),
    block.text,
    gap(block.append, tail[0]),
    ...tail,
  ].join('');
}

/** The line index at which to insert a new block. A `(?m)` pattern is matched against the whole text; the first match wins. */
function insertIndex(
  text: string,
  lines: readonly string[],
  { atStart, before, pattern }: Placement,
): number {
  if (pattern === undefined) return atStart === true ? 0 : lines.length;
  let index = -1;
  if (pattern.multiline) {
    const match = pattern.exec(text);
    const offset = match === null ? undefined : match.index + (before === true ? 0 : match[0].length);
    if (offset !== undefined) index = text.slice(0, offset).split('\n').length - 1;
  } else index = lines.findLastIndex((line) => pattern.test(line));
  if (index < 0) return lines.length;
  return before === true ? index : index + 1;
}
