import { isDeepStrictEqual } from 'node:util';
import { iniValue } from '../../../src/ansible/inventory/ini-inventory.ts';
import { readYamlDocument } from '../../../src/ansible/jinja/yaml-document.ts';
import { SourceText } from '../../../src/core/source-text.ts';
import { jsonText, readJson } from '../../../src/core/whole-number.ts';
import { UnsafeText } from '../../../src/engine/written-value.ts';
import type { Dice } from './random-inventory.ts';

/** A value as it stands in an INI inventory after `name=`, or in a YAML file after `name: `. */
export type WrittenText = readonly [kind: 'ini' | 'yaml', text: string];

/** What values are made of, so that most are almost a number, a list or a quoted text. */
const PIECES: Readonly<Record<WrittenText[0], readonly string[]>> = {
  ini: [
    ...'0 1 7 9 12 0755 00 1_000 1__0 _1 0x1F 0xfg 0o17 0b101 0b2 1e5 1.5 1. .5 1.10 1j 12345678901234567890 - + -- ~ * /'.split(
      ' ',
    ),
    ...'[ ] ( ) { } , : # = \\ \' " \'\' "" """ \'\'\' True False None true null set() ... u r b f x abc v1.2 10.0.0.1 a-b {{ }} \\n \\x41 \\u00e9 é'.split(
      ' ',
    ),
    ' ',
    "'a'",
    '"b c"',
    "b'x'",
    "r'\\d'",
    "'#'",
    '1, 2',
    '(1,)',
    "{'a': 1}",
    '\t',
  ],
  yaml: [
    ...'0 1 7 9 12 0755 08 00 1_000 0x1F 0x_ 0o17 0b101 1e5 1e+5 1.5 1. .5 -.5 1.10 1.5e3 1.5e+3 1:30 190:20:30 1:60 12345678901234567890 .inf .NaN - + ~ *'.split(
      ' ',
    ),
    ...'[ ] { } , : # ? | > ! % @ \' " \'\' "" yes No on OFF y n true True null Null !unsafe !!str !!int !!float !!bool {{ }} \\n \\x41 é \\'.split(
      ' ',
    ),
    ' ',
    ' ',
    ': ',
    ' #',
    '- ',
    "'a'",
    '"b c"',
    '[1, two]',
    '{a: 1}',
  ],
};

export function randomText(dice: Dice): WrittenText {
  const kind = dice.chance(50) ? 'ini' : 'yaml';
  const text = Array.from({ length: 1 + dice.roll(dice.chance(50) ? 2 : 6) }, () =>
    dice.pick(PIECES[kind]),
  ).join('');
  // Both formats cut the blanks around a value.
  return [kind, text.trim()];
}

/** The value as JSON, as fleet reads it; `null` if it refuses it. */
export function valueByFleet([kind, text]: WrittenText): readonly [string] | null {
  if (kind === 'ini') return [jsonText({ v: iniValue(text).value })];
  const { root, errors } = readYamlDocument(new SourceText('', `v: ${text}`), {
    orJson: true,
    tagged: (tag, content) => (tag === '!unsafe' ? new UnsafeText(content) : undefined),
  });
  const value = root?.entries?.find(({ key }) => key === 'v');
  return errors.length > 0 || value === undefined ? null : [jsonText({ v: value.node.value })];
}

/** Whether two texts of JSON have the same value. Python writes numbers that JSON does not have. */
export function sameValue(ours: readonly [string] | null, theirs: readonly [string]): boolean {
  const read = (text: string): unknown => readJson(text.replace(/\bNaN\b|-?\bInfinity\b/g, 'null'));
  return ours !== null && isDeepStrictEqual(read(ours[0]), read(theirs[0]));
}
